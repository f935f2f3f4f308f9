"""Actions on members, their details and their erasure."""
