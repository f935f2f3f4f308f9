"""Carbon tracing outsourced to untrusted providers, as jobs on a ledger."""
