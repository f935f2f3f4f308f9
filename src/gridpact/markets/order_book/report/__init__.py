"""What reports show of markets with an order book: the fullest book, and how it cleared."""
