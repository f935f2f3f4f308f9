"""A run whose members vote in a simulated protocol, so that trading and consensus interact."""
