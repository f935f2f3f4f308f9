"""Protocols on simulated hosts and links that take time, to measure the cost of a commit."""
