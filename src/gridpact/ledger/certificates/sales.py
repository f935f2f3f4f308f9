"""Tracking of sales between members, so that certificates can be delivered to the buyers.

Trades are archived when a slot becomes final, so the data that issuance needs is retained: the
seller stores the numbered parts of its sales with their trades, and each recipient of certificates
stores the numbers of its parts. The recipient of every Wh is thus fixed at that moment for any
market, and issuing for devices together or separately gives the same result.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from gridpact.core.model.certificates import NO_TRADE, SHARED, BoughtPart, MeasuredDay, SoldPart
from gridpact.ledger.certificates.premium_payments import PremiumPostings
from gridpact.ledger.certificates.premiums import shares_of
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.interfaces import Rules, Sale


@dataclass(slots=True)
class MemberTrades:
    """A member's purchases and sales in slots that are becoming final."""

    bought_wh: list[int]
    sold_wh: list[int]
    sold: list[SoldPart] = field(default_factory=list)
    bought: list[BoughtPart] = field(default_factory=list)
    given_up: list[BoughtPart] = field(default_factory=list)

    @classmethod
    def nothing(cls, slots: int) -> MemberTrades:
        """Return the record of a member without trades."""
        return cls([0] * slots, [0] * slots)


def sum_by_member(
    sales_by_slot: Sequence[Sequence[Sale]],
    before: int,
    premiums: Mapping[str, int],
    certified_wh: Sequence[Mapping[str, int]],
) -> dict[str, MemberTrades]:
    """Return each member's purchases and sales in consecutive slots.

    Args:
        before: number of the day's slots that precede these.
        certified_wh: certifiable energy by member, for each slot.
    """
    slots = len(sales_by_slot)
    by_member: dict[str, MemberTrades] = defaultdict(lambda: MemberTrades.nothing(slots))
    for index, sales in enumerate(sales_by_slot):
        shares = shares_of(sales, certified_wh[index], premiums)
        parts = (
            (sale, share)
            for sale, sale_shares in zip(sales, shares, strict=True)
            for share in sale_shares
        )
        for number, (sale, share) in enumerate(parts):
            trade = SHARED if sale.trade is None else sale.trade
            part = BoughtPart(before + index, number)
            by_member[sale.seller].sold_wh[index] += share.energy_wh
            by_member[sale.buyer].bought_wh[index] += share.energy_wh
            by_member[sale.seller].sold.append(
                SoldPart(before + index, number, trade, share.energy_wh)
            )
            by_member[share.taker].bought.append(part)
            if share.is_taken_over:
                by_member[sale.buyer].given_up.append(part)
    return by_member


def list_contracts(measured: Mapping[str, MeasuredDay]) -> dict[int, list[Sale]]:
    """Return the sales with a trade number in members' records of a day, by slot index."""
    buyers = {(p.place, p.part): name for name, own in measured.items() for p in own.bought}
    buyers |= {(p.place, p.part): name for name, own in measured.items() for p in own.given_up}
    parts = ((part, seller) for seller, own in measured.items() for part in own.sold)
    contracts: dict[int, list[Sale]] = defaultdict(list)
    for part, seller in sorted(parts, key=lambda item: item[0].part):
        if part.trade != SHARED and (buyer := buyers.get((part.place, part.part))):
            contracts[part.place].append(Sale(part.trade, seller, buyer, part.energy_wh))
    return contracts


class CertificateDelivery(NamedTuple):
    """New certificates that are delivered to another member with the energy."""

    taker: str
    counts: list[int]
    """Number of certificates per slot."""
    trades: list[int]
    """Trade number per slot, as in `Bundle`."""


MembersByPart = dict[tuple[int, int], str]
"""Member id by (slot index, number of the sale in that slot); closed accounts are absent."""


@dataclass(frozen=True, slots=True)
class CertificateRecipients:
    """The recipients of the certificates for one day's sales."""

    takers: MembersByPart
    buyers: MembersByPart
    """Buyers of the energy whose certificates go to another member that pays a higher premium."""
    postings: PremiumPostings

    @classmethod
    def of(cls, rules: Rules, draft: Draft, market: str, day: str) -> CertificateRecipients:
        """Load the day's buyers and recipients from the state."""
        takers, buyers = MembersByPart(), MembersByPart()
        for key in draft.group(f"measured/{day}"):
            measured, owner = draft.require(key, MeasuredDay), owner_of(key)
            takers |= {(part.place, part.part): owner for part in measured.bought}
            buyers |= {(part.place, part.part): owner for part in measured.given_up}
        return cls(takers, buyers, PremiumPostings.of(rules, draft, market, day))

    def take(
        self, owner: str, sold: Iterable[SoldPart], before: Sequence[int], counts: Sequence[int]
    ) -> list[CertificateDelivery]:
        """Assign new 1 Wh certificates to their recipients, sorted by id, and record premiums.

        Args:
            owner: producer of the energy.
            sold: the producer's sales.
            before: number of its earlier certificates per slot, which cover its earliest sales.
            counts: new certificates per slot. Any beyond the sales stay with the producer.
        """
        deliveries: dict[tuple[str, int], CertificateDelivery] = {}
        ends_wh = [0] * len(counts)
        for part in sold:
            index, begin_wh = part.place, ends_wh[part.place]
            ends_wh[index] += part.energy_wh
            first = max(begin_wh, before[index])
            count = min(ends_wh[index], before[index] + counts[index]) - first
            taker = self._taker(owner, part, count) if count > 0 else None
            if taker is None:
                continue
            number = 0  # a bundle has one trade for each slot
            while (delivery := deliveries.get((taker, number))) and delivery.counts[index]:
                number += 1
            if delivery is None:
                delivery = CertificateDelivery(taker, [0] * len(counts), [NO_TRADE] * len(counts))
                deliveries[taker, number] = delivery
            delivery.counts[index], delivery.trades[index] = count, part.trade
        return [deliveries[key] for key in sorted(deliveries)]

    def _taker(self, owner: str, part: SoldPart, count: int) -> str | None:
        """Return the member that gets a sale's certificates: the premium payer, else the buyer."""
        position = part.place, part.part
        taker, buyer = self.takers.get(position), self.buyers.get(position)
        if taker is None or buyer is None:  # no takeover, or one of the two accounts is closed
            return taker or buyer
        is_paid = self.postings.pay(
            part.place, part.trade, count, payer=taker, giver=buyer, seller=owner
        )
        return taker if is_paid else buyer
