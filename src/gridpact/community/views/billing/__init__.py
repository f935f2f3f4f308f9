"""Views of billing periods and their documents."""
