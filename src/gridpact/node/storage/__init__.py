"""The ledger's SQLite store, with its schema, integrity checks and snapshots."""
