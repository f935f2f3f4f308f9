"""Code shared by all order-book markets.

Such a market is one function, `match(bids, offers, tie) -> Matching`, in its own package.
"""
