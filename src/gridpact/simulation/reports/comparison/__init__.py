"""The same day in several markets side by side: figures, terminal table, page."""
