"""Pages of a billing community for members, operators, auditors and visitors."""
