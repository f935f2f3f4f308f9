"""A validator's name and files, and the peers, keys and quorums of its network."""
