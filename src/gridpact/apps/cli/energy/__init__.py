"""Commands for energy routing, carbon tracing and outsourced tracing."""
