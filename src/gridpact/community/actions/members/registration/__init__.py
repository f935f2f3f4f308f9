"""The planning and storing of changes to members."""
