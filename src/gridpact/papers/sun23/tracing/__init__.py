"""Carbon tracing outsourced to providers that see only masked data: [SUN23], section 4.3."""
