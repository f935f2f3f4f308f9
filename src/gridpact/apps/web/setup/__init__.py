"""The wizard that sets up a new community, or restores one, in the browser."""
