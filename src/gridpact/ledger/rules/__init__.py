"""The transaction types, state keys and handlers that all markets share, and their interfaces."""
