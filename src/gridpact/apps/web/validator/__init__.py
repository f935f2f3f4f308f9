"""Pages and HTTP API for a validator that runs in another process."""
