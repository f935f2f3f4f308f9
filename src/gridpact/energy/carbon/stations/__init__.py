"""Carbon intensity at the stations of a grid operator, estimated from the few meters it has."""
