"""Views of the member table, and of what is stored about one member."""
