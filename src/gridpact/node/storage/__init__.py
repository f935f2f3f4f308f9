"""The ledger's SQLite store, with its schema, integrity checks, backups and snapshots."""
