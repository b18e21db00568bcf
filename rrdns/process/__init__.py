"""Operating-system concerns: privileges, open files, memory, threads, signals, logs, systemd."""
