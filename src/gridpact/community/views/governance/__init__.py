"""Views of elections and of the anchors on a parent chain."""
