"""How simulated members share: they live, and their meters tell."""
