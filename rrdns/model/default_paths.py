"""The default paths, apart from the settings because quick commands need only these."""

DEFAULT_CONTROL = "/run/rrdns/control.sock"
DEFAULT_STATE_DIRECTORY = "/var/lib/rrdns"
