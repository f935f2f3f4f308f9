"""Austria's EDA processes: requests to the grid operator by e-mail, and its answers."""
