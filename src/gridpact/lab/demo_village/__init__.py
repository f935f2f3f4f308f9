"""The invented village of the demo: its households, meters and past months."""
