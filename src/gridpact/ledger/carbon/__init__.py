"""Carbon on the ledger: its allocation to members, its balance, and outsourced tracing [SUN23]."""
