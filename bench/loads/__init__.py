"""Load generators and simulated nodes for the benchmark."""
