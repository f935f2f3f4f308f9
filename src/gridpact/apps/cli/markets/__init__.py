"""The `clear` commands, which run a single market clearing on the user's files."""
