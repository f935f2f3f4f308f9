"""Process utilities: framing, logs, metrics, event loops, ports and worker pools."""
