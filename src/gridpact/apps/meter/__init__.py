"""A smart meter as a terminal of the market, for a small computer beside it.

It reads registers, keeps the energy of each slot, signs it with a key of its own and hands it over.
Nothing here needs numpy or polars. Source: [WANG24], section 3.1.
"""
