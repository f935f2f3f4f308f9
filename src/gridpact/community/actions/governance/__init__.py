"""Actions of validators and voters, and the anchoring on a parent chain."""
