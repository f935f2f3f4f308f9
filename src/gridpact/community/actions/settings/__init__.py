"""Actions on a community's settings and its public site."""
