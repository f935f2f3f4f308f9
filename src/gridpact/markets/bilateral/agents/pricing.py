"""The prices and quantities that real and simulated members contract."""

from __future__ import annotations

SELLERS_MAX = 5
"""Maximum number of a buyer's contracts for the same slots."""
CONTRACT_MIN_WH = 100
"""Smallest energy for which a member seeks a contract."""


def clamp_price(price_micro_per_kwh: int, band: range) -> int:
    """Return the nearest price that the market accepts."""
    return min(max(price_micro_per_kwh, band.start), band.stop - 1)


def agree_price(ask_micro_per_kwh: int, bid_micro_per_kwh: int, band: range) -> int:
    """Return the price at which a seller and a buyer meet if both concede equally.

    >>> agree_price(100_000, 200_000, range(80_001, 270_000))
    150000
    """
    return clamp_price((ask_micro_per_kwh + bid_micro_per_kwh) // 2, band)
