"""One deterministic application for any engine: core and mechanisms joined on the kernel."""
