"""The contracts that real members' agents would conclude, computed for simulated members.

Every buyer accepts one offer at a time, and a barrier applies these acceptances by lot. Most of
them find nothing left, so a study computes the rounds here and submits only the contracts.
"""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.markets.bilateral.acceptance import ACCEPTANCES_MAX, draw_lot
from gridpact.markets.bilateral.agents.pricing import (
    Candidate,
    choose_offer,
    draw_offer_lot,
    seeks_offer,
)
from gridpact.markets.bilateral.simulated.negotiation import Agreement, build_agreement

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.core.quantize import IntArray
    from gridpact.markets.bilateral.agents.pricing import Quote
    from gridpact.markets.bilateral.terms import ContractBody


class OfferBook:
    """A day's binding offers, which fills acceptances as `acceptance.apply_acceptance` does.

    Args:
        quotes: the offers by member row.
        min_wh: minimum of each member's total sales, shape (members, slots).
    """

    def __init__(
        self, quotes: Mapping[int, Quote], min_wh: IntArray, contracts_per_slot: int
    ) -> None:
        self.quotes = quotes
        self._unsold_wh = {row: np.array(quote.energy_wh) for row, quote in quotes.items()}
        self._needed_wh = min_wh.copy()
        self._headroom = np.full(min_wh.shape, contracts_per_slot)
        """Number of contracts that each member may still sign in each slot."""

    def fill(self, seller: int, buyer: int, wanted_wh: Sequence[int]) -> IntArray | None:
        """Return the contracted energy of each slot, or None if the ledger would make no deal."""
        energy_wh: IntArray = np.minimum(self._unsold_wh[seller], wanted_wh)
        energy_wh[energy_wh < self._needed_wh[seller]] = 0
        slots = np.flatnonzero(energy_wh)
        deals = np.ix_(np.array([seller, buyer]), slots)
        if not len(slots) or not self._headroom[deals].all():
            return None
        self._headroom[deals] -= 1
        self._unsold_wh[seller] -= energy_wh
        self._needed_wh[seller, slots] = 0
        return energy_wh


def accept_offers(
    book: OfferBook,
    names: Sequence[str],
    demand_wh: IntArray,
    own_bands: Sequence[Sequence[range]],
    day: str,
    body: ContractBody,
) -> Iterator[Agreement]:
    """Yield a day's contracts in the order in which they take effect.

    Args:
        demand_wh: energy that each member wants to buy by contract, shape (members, slots).
        own_bands: each member's band in each slot.
        body: that of the buyers' acceptances, from which the ledger draws its lots.
    """
    wanted_wh, contracts = demand_wh.copy(), [0] * len(names)
    buyers = np.flatnonzero(wanted_wh.any(axis=1)).tolist()
    untried = {
        buyer: {
            Candidate(0, price, draw_offer_lot(day, names[buyer], names[row]), names[row], 0)
            for row, (price, _) in book.quotes.items()
            if row != buyer
        }
        for buyer in sorted(buyers, key=lambda row: draw_lot(names[row], body))
    }
    sellers = {names[row]: row for row in book.quotes}
    for acceptances in range(min(len(sellers), ACCEPTANCES_MAX)):
        for buyer, offers in untried.items():
            if not seeks_offer(acceptances, contracts[buyer]):
                continue
            if not (choice := choose_offer(offers, wanted_wh[buyer].tolist(), own_bands[buyer])):
                offers.clear()  # Demand only falls, so no later round would differ.
                continue
            offer, accepted_wh = choice
            offers.remove(offer)
            seller = sellers[offer.seller]
            if (energy_wh := book.fill(seller, buyer, accepted_wh)) is not None:
                wanted_wh[buyer] -= energy_wh
                contracts[buyer] += 1
                yield build_agreement(seller, buyer, offer.price_micro_per_kwh, energy_wh)
