"""The two-stage double auction, [WANG24] section 3.2.2."""
