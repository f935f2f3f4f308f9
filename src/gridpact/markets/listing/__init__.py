"""A market in which sellers post offers and buyers choose from them, [WANG24] section 3.2.1 (2)."""
