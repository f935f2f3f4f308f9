"""The share of malicious delegates, [WANG24] 4.2."""
