"""What commands, pages and programs read of a community, without changing it."""
