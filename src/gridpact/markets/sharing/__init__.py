"""Sharing: what members feed in goes to what members take, by a key and without orders."""
