"""The agent of a real member in an order-book market."""
