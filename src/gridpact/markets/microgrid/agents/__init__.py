"""The agent of a real microgrid, its battery's plan, and the solver duty."""
