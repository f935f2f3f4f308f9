"""The prices and quantities that real and simulated members contract."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from gridpact.core.codec import sha256
from gridpact.markets.bilateral.acceptance import ACCEPTANCES_MAX

AGENT_CONTRACT_PERCENT = 50
"""Share of its forecast that a member's agent contracts by default."""
SELLERS_MAX = 5
"""Maximum number of a buyer's contracts for the same slots."""
CONTRACT_MIN_WH = 100
"""Smallest energy for which a member seeks a contract."""


class Quote(NamedTuple):
    """The terms of a seller's binding offer for a day."""

    price_micro_per_kwh: int
    energy_wh: list[int]


class Candidate(NamedTuple):
    """An offer that a member may accept. Candidates sort in the order of preference."""

    preference: int
    price_micro_per_kwh: int
    lot: int
    seller: str
    nonce: int


def clamp_price(price_micro_per_kwh: int, band: range) -> int:
    """Return the nearest price that the market accepts."""
    return min(max(price_micro_per_kwh, band.start), band.stop - 1)


def agree_price(ask_micro_per_kwh: int, bid_micro_per_kwh: int, band: range) -> int:
    """Return the price at which a seller and a buyer meet if both concede equally.

    >>> agree_price(100_000, 200_000, range(80_001, 270_000))
    150000
    """
    return clamp_price((ask_micro_per_kwh + bid_micro_per_kwh) // 2, band)


def intersect_bands(bands: Sequence[range]) -> range:
    """Return the prices that lie in all these bands."""
    return range(max(band.start for band in bands), min(band.stop for band in bands))


def quote_day(
    surplus_wh: Sequence[int],
    band: range,
    own_bands: Sequence[range],
    lowest_micro_per_kwh: int = 0,
    asking_micro_per_kwh: int | None = None,
) -> Quote | None:
    """Return a seller's offer, or None if it has too little to sell at a price that suits it.

    Args:
        surplus_wh: energy that the member wants to contract in each slot of the day.
        band: the prices that the market accepts in all these slots.
        own_bands: each slot's band at the prices of the member's own supplier.
        asking_micro_per_kwh: by default, the middle of the prices that suit the member.
    """
    if not band or lowest_micro_per_kwh > band[-1]:
        return None
    slots = zip(surplus_wh, own_bands, strict=True)
    energy_wh = [wh if own.start < band.stop else 0 for wh, own in slots]
    if sum(energy_wh) < CONTRACT_MIN_WH:
        return None
    # The day has one price, which must beat the member's supplier in every slot with energy.
    own_lowest = max(own.start for wh, own in zip(energy_wh, own_bands, strict=True) if wh)
    band = range(max(band.start, own_lowest), band.stop)
    if asking_micro_per_kwh is None:
        asking_micro_per_kwh = agree_price(band[0], band[-1], band)
    return Quote(clamp_price(max(asking_micro_per_kwh, lowest_micro_per_kwh), band), energy_wh)


def draw_offer_lot(day: str, buyer: str, seller: str) -> int:
    """Return a hash of the day and member ids, which breaks ties between offers anew each day."""
    return int.from_bytes(sha256(f"{day}/{buyer}/{seller}".encode()), "big")


def seeks_offer(acceptances: int, contracts: int) -> bool:
    """Return whether a buyer goes on after so many acceptances and contracts for one day."""
    return acceptances < ACCEPTANCES_MAX and contracts < SELLERS_MAX


def choose_offer(
    candidates: Iterable[Candidate], wanted_wh: Sequence[int], own_bands: Sequence[range]
) -> tuple[Candidate, list[int]] | None:
    """Return the best offer worth accepting and the most that the buyer takes in each slot."""
    slots = list(zip(wanted_wh, own_bands, strict=True))
    for offer in sorted(candidates):
        # A slot in which the member's own supplier is no dearer stays out of the contract.
        energy_wh = [wh if offer.price_micro_per_kwh < own.stop else 0 for wh, own in slots]
        if sum(energy_wh) >= CONTRACT_MIN_WH:
            return offer, energy_wh
    return None
