"""Actions on supply contracts between members."""
