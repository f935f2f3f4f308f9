"""Keys, signing and submission of transactions."""
