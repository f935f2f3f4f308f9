"""What all markets share that match an order book.

Such a market is one function `match(bids, offers, tie) -> Matching` in a folder of its own.
"""
