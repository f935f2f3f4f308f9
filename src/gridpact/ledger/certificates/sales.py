"""Follow energy that members sold to each other, so that its certificates go to the buyers.

When a slot becomes final its trades leave the state. What certificates need of them stays: the
seller keeps the parts of what it sold, each with its trade, and who gets the certificates of a part
its number. So that is decided for each Wh at once, whatever the market, and issuing devices
together or one by one gives the same.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from gridpact.core.model import SlotState
from gridpact.core.model.certificates import NO_TRADE, SHARED, BoughtPart, MeasuredDay, SoldPart
from gridpact.ledger.certificates.premium_payments import PremiumPostings
from gridpact.ledger.certificates.premiums import shares_of
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Rules
from gridpact.ledger.rules.keys import slot_key


@dataclass(slots=True)
class Traded:
    """What a member exchanged with others in slots that are about to become final."""

    bought_wh: list[int]
    sold_wh: list[int]
    sold: list[SoldPart] = field(default_factory=list)
    bought: list[BoughtPart] = field(default_factory=list)
    given_up: list[BoughtPart] = field(default_factory=list)

    @classmethod
    def nothing(cls, slots: int) -> Traded:
        """Return that of a member without trades."""
        return cls([0] * slots, [0] * slots)


def traded_in(
    draft: Draft,
    rules: Rules,
    market: Market,
    starts: Sequence[int],
    before: int,
    premiums: Mapping[str, int],
    certified_wh: Sequence[Mapping[str, int]],
) -> dict[str, Traded]:
    """Return what members exchanged, by member.

    Args:
        before: slots of the day that were final already.
        certified_wh: in each slot, energy by member that can get certificates.
    """
    found: dict[str, Traded] = defaultdict(lambda: Traded.nothing(len(starts)))
    for place, start_s in enumerate(starts):
        slot = draft.require(slot_key(market.market, start_s), SlotState)
        sales = rules.mechanism(market.market).sales(draft, market, start_s, slot)
        shares = shares_of(sales, certified_wh[place], premiums)
        parts = ((sale, share) for sale, mine in zip(sales, shares, strict=True) for share in mine)
        for number, (sale, share) in enumerate(parts):
            trade = SHARED if sale.trade is None else sale.trade
            part = BoughtPart(before + place, number)
            found[sale.seller].sold_wh[place] += share.energy_wh
            found[sale.buyer].bought_wh[place] += share.energy_wh
            found[sale.seller].sold.append(SoldPart(before + place, number, trade, share.energy_wh))
            found[share.taker].bought.append(part)
            if share.is_taken_over:
                found[sale.buyer].given_up.append(part)
    return found


class Taken(NamedTuple):
    """New certificates that go with energy to another member."""

    taker: str
    counts: list[int]
    """In each slot."""
    trades: list[int]
    """As in `Bundle`."""


Places = dict[tuple[int, int], str]
"""(place of the slot, number of the part) -> member. Who has left is missing."""


@dataclass(frozen=True, slots=True)
class Takers:
    """Who gets the certificates of what was sold on a day."""

    takers: Places
    buyers: Places
    """Of parts that somebody else takes over."""
    postings: PremiumPostings

    @classmethod
    def of(cls, draft: Draft, market: str, day: str) -> Takers:
        """Read who bought what on a day."""
        takers, buyers = Places(), Places()
        for key in draft.group(f"measured/{day}"):
            measured, owner = draft.require(key, MeasuredDay), owner_of(key)
            takers |= {(one.place, one.part): owner for one in measured.bought}
            buyers |= {(one.place, one.part): owner for one in measured.given_up}
        return cls(takers, buyers, PremiumPostings.of(draft, market, day))

    def take(
        self, owner: str, sold: Iterable[SoldPart], before: Sequence[int], counts: Sequence[int]
    ) -> list[Taken]:
        """Return who gets new certificates of 1 Wh, in the order of ids, and note premiums.

        Args:
            owner: who generated the energy.
            sold: by it.
            before: certificates that it got earlier, in each slot: they stand for what it sold
                first.
            counts: new ones. Those beyond what it sold stay its own.
        """
        found: dict[tuple[str, int], Taken] = {}
        ends_wh = [0] * len(counts)
        for part in sold:
            place, begin_wh = part.place, ends_wh[part.place]
            ends_wh[place] += part.energy_wh
            first = max(begin_wh, before[place])
            count = min(ends_wh[place], before[place] + counts[place]) - first
            taker = self._taker(owner, part, count) if count > 0 else None
            if taker is None:
                continue
            again = 0  # a bundle has one trade for each slot
            while (taker, again) in found and found[taker, again].counts[place]:
                again += 1
            taken = found.setdefault(
                (taker, again), Taken(taker, [0] * len(counts), [NO_TRADE] * len(counts))
            )
            taken.counts[place], taken.trades[place] = count, part.trade
        return [found[key] for key in sorted(found)]

    def _taker(self, owner: str, part: SoldPart, count: int) -> str | None:
        """Return who gets certificates of a part: its buyer where who took it over cannot pay."""
        at = part.place, part.part
        taker, buyer = self.takers.get(at), self.buyers.get(at)
        if taker is None or buyer is None:  # nobody takes it over, or one of both has left
            return taker or buyer
        is_paid = self.postings.pay(
            part.place, part.trade, count, payer=taker, giver=buyer, seller=owner
        )
        return taker if is_paid else buyer
