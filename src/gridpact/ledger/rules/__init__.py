"""Transaction handlers common to all markets, and the interfaces for market mechanisms."""
