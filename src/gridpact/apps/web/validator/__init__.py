"""Pages and interface beside a validator, which runs in another process."""
