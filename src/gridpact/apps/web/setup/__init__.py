"""The wizard that sets up a new community in the browser."""
