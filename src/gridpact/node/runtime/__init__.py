"""Process utilities: framing, logs, event loops, ports and worker pools."""
