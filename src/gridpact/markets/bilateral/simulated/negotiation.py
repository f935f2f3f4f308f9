"""Day-ahead negotiation between simulated members, in version 1 or with a quoting strategy.

Sellers publish asking prices. The cheapest sellers and the highest bidders negotiate first. Both
concede equally, so they agree on the midpoint, and they contract the overlap of their forecasts in
each slot.
"""

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.markets.bilateral.agents.pricing import (
    CONTRACT_MIN_WH,
    SELLERS_MAX,
    agree_price,
    clamp_price,
)
from gridpact.markets.bilateral.rules import price_band
from gridpact.simulation.agents import quotes
from gridpact.simulation.scenario.own_tariffs import SupplierPrices

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.core.model import Member, Slot, SlotPrices
    from gridpact.core.quantize import IntArray

BUYERS_MAX = 32
"""Maximum number of a seller's contracts for the same slots."""


class Agreement(NamedTuple):
    """Terms that two members have agreed on."""

    seller: int
    """Index of the seller in the list of members."""
    buyer: int
    price_micro_per_kwh: int
    first: int
    """Index of the first slot with a delivery, within the negotiated slots."""
    energy_wh: tuple[int, ...]
    """Energy of each slot, starting with `first`."""


def build_agreement(seller: int, buyer: int, price: int, energy_wh: IntArray) -> Agreement:
    """Return the terms without the empty slots before the first delivery and after the last."""
    slots = np.flatnonzero(energy_wh)
    first, last = int(slots[0]), int(slots[-1])
    return Agreement(seller, buyer, price, first, tuple(energy_wh[first : last + 1].tolist()))


def quote_asking_prices(
    members: Sequence[Member],
    expected_wh: IntArray,
    prices: SlotPrices,
    slot: Slot,
    seed: int,
    suppliers: SupplierPrices | None = None,
) -> dict[int, int]:
    """Return the sellers' asking prices by member row; the arguments are those of `negotiate`."""
    band = price_band(prices)
    offered_wh = np.maximum(expected_wh, 0)
    if suppliers is not None:  # A contract's band excludes the end that a quote can reach.
        offered_wh[suppliers.feed_in_micro_per_kwh >= band.stop] = 0
    offers = _quotes(members, offered_wh, 1, prices, slot, seed, None, suppliers)
    return {row: clamp_price(price, band) for row, price in offers.items()}


def negotiate(  # noqa: PLR0913 - the last four are optional
    members: Sequence[Member],
    expected_wh: IntArray,
    offers: Mapping[int, int],
    prices: SlotPrices,
    slot: Slot,
    seed: int,
    min_wh: IntArray | None = None,
    fees_micro_per_kwh: IntArray | None = None,
    *,
    suppliers: SupplierPrices | None = None,
    lots: Sequence[int] | None = None,
) -> Iterator[Agreement]:
    """Yield the contracts that members sign for slots with the same tariff.

    Args:
        expected_wh: energy that each member is willing to contract, shape (M, slots); + to sell.
        offers: the sellers' published prices, by member row.
        prices: tariff of all these slots.
        slot: the first slot, which seeds the random quotes.
        min_wh: minimum of each member's total sales, shape (M, slots); None if there is none.
        fees_micro_per_kwh: the fee by location that each member expects as a buyer.
        suppliers: the members' own prices in these slots, which bound their quotes.
        lots: each member's rank among equal quotes; without them, the ids decide.
    """
    offered_wh, wanted_wh = np.maximum(expected_wh, 0), np.maximum(-expected_wh, 0)
    bids = _quotes(members, wanted_wh, -1, prices, slot, seed, fees_micro_per_kwh, suppliers)
    ranks: Sequence[int] | Sequence[str] = lots or [member.participant_id for member in members]
    sellers = sorted(offers, key=lambda row: (offers[row], ranks[row]))
    buyers = sorted(bids, key=lambda row: (-bids[row], ranks[row]))
    band = price_band(prices)
    partners = dict.fromkeys(buyers, 0)
    for seller in sellers:
        signed = 0
        # Each contract is checked alone, so the first one in a slot has to reach the minimum.
        needed_wh = np.zeros_like(offered_wh[seller]) if min_wh is None else min_wh[seller].copy()
        for buyer in buyers:
            if signed == BUYERS_MAX:
                break
            if buyer == seller or partners[buyer] == SELLERS_MAX or offers[seller] > bids[buyer]:
                continue
            energy_wh = np.minimum(offered_wh[seller], wanted_wh[buyer])
            energy_wh[energy_wh < needed_wh] = 0
            if energy_wh.sum() < CONTRACT_MIN_WH:
                continue
            price = agree_price(offers[seller], bids[buyer], band)
            offered_wh[seller] -= energy_wh
            wanted_wh[buyer] -= energy_wh
            needed_wh[energy_wh > 0] = 0
            signed += 1
            partners[buyer] += 1
            yield build_agreement(seller, buyer, price, energy_wh)


def _quotes(
    members: Sequence[Member],
    energy_wh: IntArray,
    sign: int,
    prices: SlotPrices,
    slot: Slot,
    seed: int,
    fees_micro_per_kwh: IntArray | None,
    suppliers: SupplierPrices | None,
) -> dict[int, int]:
    """Return the sellers' (`sign` 1) or buyers' (`sign` -1) quoted prices, by member row."""
    rows = np.flatnonzero(energy_wh.sum(axis=1) >= CONTRACT_MIN_WH).tolist()
    fees = None if fees_micro_per_kwh is None else fees_micro_per_kwh[rows]
    quoting = [members[row] for row in rows]
    own = None if suppliers is None else SupplierPrices(*(column[rows] for column in suppliers))
    made = quotes(
        quoting, [sign] * len(rows), prices, slot, seed, fees_micro_per_kwh=fees, suppliers=own
    )
    by_name = {quote.participant_id: quote.price_micro_per_kwh for quote in made}
    return {row: by_name[name] for row in rows if (name := members[row].participant_id) in by_name}
