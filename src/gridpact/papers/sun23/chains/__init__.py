"""Parent and child chains: [SUN23]."""
