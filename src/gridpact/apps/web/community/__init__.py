"""Pages of a community that bills: for members, the office, auditors and visitors."""
