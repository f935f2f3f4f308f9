"""When transactions take effect, and which of them a duty key may send."""
