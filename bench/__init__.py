"""The benchmark: rrdns's speed, memory and failover times, compared with other DNS servers."""
