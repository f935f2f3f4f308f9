"""A neighbourhood that trades by requests: the simulation of [CESDT23], section 4."""
