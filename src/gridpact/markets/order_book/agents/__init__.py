"""How simulated members act in markets with an order book: homes that quote what they expect."""
