"""[SUN23]: carbon tracing on parent and child chains, outsourced under masks."""
