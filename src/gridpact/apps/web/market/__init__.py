"""The public page of the market or the community."""
