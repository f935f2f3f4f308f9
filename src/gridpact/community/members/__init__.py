"""The member table, members' keys and terms, registration and erasure."""
