"""The demo village, and guests who take a role in it or in a simulation."""
