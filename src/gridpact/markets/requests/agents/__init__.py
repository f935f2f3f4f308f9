"""The agent of a real member in the request market."""
