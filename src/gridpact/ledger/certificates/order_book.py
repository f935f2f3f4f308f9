"""Certificates as fungible goods on the order book.

A good is `ZONE/TECHNOLOGY/PERIOD`, so all its certificates are equivalent for a buyer. If they
cover only consumption in the production slot, the period is that slot's start. Otherwise it is a
month, since a household plant takes weeks to produce 1 MWh. Each certificate belongs to one good.

Certificates on offer are locked: their owner can neither retire nor transfer them.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

import msgspec

from gridpact.core.errors import InvariantError
from gridpact.core.model import SlotState, Verdict
from gridpact.core.model.certificates import FREE, ON_OFFER, Bundle, FinalSlots, Zone
from gridpact.core.units import INT64_MAX, floor_divide
from gridpact.ledger.certificates.bundles import first_come, split
from gridpact.ledger.certificates.holdings import bundles_of, is_expired, put_bundles
from gridpact.ledger.certificates.keys import REGISTER, final_slots_key, month_group, month_of
from gridpact.ledger.certificates.trade_records import (
    list_barred_traders,
    list_exhausted_traders,
    record_trade,
)
from gridpact.ledger.certificates.zones import certified_market, zone_of
from gridpact.ledger.goods.books import cut_offers, empty_book, orders_key
from gridpact.ledger.goods.registry import Register
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.interfaces import Rules
from gridpact.ledger.rules.keys import slot_key

BundlesByDay = dict[str, list[Bundle]]
"""Bundles by production day."""


@dataclass(frozen=True, slots=True)
class _Good:
    """A tradable class of certificates: its parsed name, and its production days and slot."""

    zone_name: str
    zone: Zone
    technology: str
    days: list[str]
    """Final days of production, the oldest first."""
    slot_index: int | None
    """Index of the slot in its day; None for all slots."""

    def counts(self, bundle: Bundle, limit: int) -> list[int]:
        """Return a bundle's certificates of this good per slot, at most `limit` in total.

        The list is empty for a bundle of another zone or technology.
        """
        if (bundle.origin.zone, bundle.origin.technology) != (self.zone_name, self.technology):
            return []
        counts = [
            count if self.slot_index in (None, place) else 0
            for place, count in enumerate(bundle.counts)
        ]
        return first_come(limit, counts)


def good_name(zone_name: str, zone: Zone, technology: str, day: str, start_s: int) -> str:
    """Return the good to which certificates of a slot belong."""
    period = str(start_s) if zone.scheme.same_slot else month_of(day)
    return f"{zone_name}/{technology}/{period}"


def _find(rules: Rules, draft: Draft, name: str) -> _Good | None:
    """Look up a good by name, or return None if no slot of its period is final."""
    zone_name, _, rest = name.partition("/")
    technology, _, period = rest.partition("/")
    zone, market = zone_of(rules, draft, zone_name), certified_market(rules, draft)
    if zone is None or market is None or technology not in zone.scheme.technologies:
        return None
    if not zone.scheme.same_slot:
        days = [key.partition("/")[2] for key in draft.group(month_group(period))]
        return _Good(zone_name, zone, technology, days, None) if days else None
    # Only the canonical spelling of a start, without leading zeros, names a slot.
    start_s = int(period) if period.isdecimal() and str(int(period)) == period else -1
    slot = draft.get(slot_key(market, start_s), SlotState)
    if slot is None:
        return None
    day = slot.tariff.billing_day
    final = draft.get(final_slots_key(day), FinalSlots)
    if final is None or start_s not in final.starts_s:
        return None
    return _Good(zone_name, zone, technology, [day], final.starts_s.index(start_s))


def _require_good(rules: Rules, draft: Draft, name: str) -> _Good:
    """Return a good that has been ordered before and therefore must exist."""
    good = _find(rules, draft, name)
    if good is None:
        raise InvariantError(f"the good {name} has orders, but is not in the certificate registry")
    return good


def _unit_nano(rules: Rules, draft: Draft, name: str) -> int | Verdict:
    """Return the Wh per certificate, since a price in micro per kWh equals nano per Wh.

    A good trades until its oldest certificates expire.

    Rejections: CERTIFICATES_EXPIRED, UNKNOWN_GOOD.
    """
    good = _find(rules, draft, name)
    if good is None:
        return Verdict.UNKNOWN_GOOD
    if is_expired(rules, draft, good.zone, good.days[0]):
        return Verdict.CERTIFICATES_EXPIRED
    return good.zone.scheme.certificate_wh


def _lock(rules: Rules, draft: Draft, owner: str, name: str, quantity: int) -> Verdict:
    """Lock certificates for an offer.

    Rejections: CERTIFICATES_NOT_HELD, CERTIFICATES_LOCKED, TRANSFERS_EXHAUSTED.
    """
    good = _require_good(rules, draft, name)
    transfers_max = good.zone.scheme.transfers_max or INT64_MAX
    taken = _take(
        draft,
        good,
        owner,
        quantity,
        lambda bundle: bundle.locked_by == FREE and bundle.transfers < transfers_max,
    )
    missing = quantity - _count(taken)
    if missing > _count_held(draft, good, owner, lambda _: True):
        return Verdict.CERTIFICATES_NOT_HELD
    if missing > _count_held(draft, good, owner, lambda bundle: bundle.locked_by == FREE):
        return Verdict.CERTIFICATES_LOCKED
    if missing:
        return Verdict.TRANSFERS_EXHAUSTED
    _put(draft, owner, taken, locked_by=ON_OFFER)
    return Verdict.ACCEPTED


def _unlock(rules: Rules, draft: Draft, owner: str, name: str, quantity: int) -> None:
    taken = _take(draft, _require_good(rules, draft, name), owner, quantity, _is_on_offer)
    _put(draft, owner, taken, locked_by=FREE)


def _deliver(
    rules: Rules, draft: Draft, seller: str, buyer: str, name: str, quantity: int, paid_nano: int
) -> None:
    """Move sold certificates, which the seller's offers have locked, to the buyer."""
    taken = _take(draft, _require_good(rules, draft, name), seller, quantity, _is_on_offer)
    if _count(taken) != quantity:
        raise InvariantError(
            f"{seller} sold {quantity} certificates of {name}, but only {_count(taken)} are "
            "locked for its offers"
        )
    _put(draft, buyer, taken, locked_by=FREE, sold=1)
    price_nano = floor_divide(paid_nano, quantity)
    for day, bundles in taken.items():
        record_trade(rules, draft, day, bundles, seller=seller, buyer=buyer, price_nano=price_nano)


def _list_barred(rules: Rules, draft: Draft, name: str, members: Iterable[str]) -> list[str]:
    good = _require_good(rules, draft, name)
    if good.slot_index is None:
        return list_exhausted_traders(rules, draft, good.days, members)
    return list_barred_traders(rules, draft, good.days[0], good.slot_index, members)


CERTIFICATE_GOODS = Register(
    name=REGISTER,
    unit_nano=_unit_nano,
    lock=_lock,
    unlock=_unlock,
    deliver=_deliver,
    list_barred=_list_barred,
)


def cut_to_holding(rules: Rules, draft: Draft, owner: str, zone_name: str, day: str) -> None:
    """Reduce a member's offers to its remaining certificates after a withdrawal."""
    for name in list_goods(rules, draft, zone_name, day):
        key = orders_key(owner, REGISTER, name)
        if draft.entry(key) is not None:
            cut_offers(
                rules,
                draft,
                key,
                _count_held(draft, _require_good(rules, draft, name), owner, _is_on_offer),
            )


def empty_books(rules: Rules, draft: Draft, zone_name: str, day: str) -> None:
    """Cancel all orders for the certificates of a day."""
    for name in list_goods(rules, draft, zone_name, day):
        empty_book(rules, draft, CERTIFICATE_GOODS, name)


def list_goods(rules: Rules, draft: Draft, zone_name: str, day: str) -> Iterator[str]:
    """Yield the names under which a zone's certificates of a day are traded."""
    zone, final = zone_of(rules, draft, zone_name), draft.get(final_slots_key(day), FinalSlots)
    if zone is not None and final is not None:
        starts_s = final.starts_s if zone.scheme.same_slot else final.starts_s[:1]
        for technology in zone.scheme.technologies:
            for start_s in starts_s:
                yield good_name(zone_name, zone, technology, day, start_s)


def _is_on_offer(bundle: Bundle) -> bool:
    return bundle.locked_by == ON_OFFER


def _count(taken: BundlesByDay) -> int:
    return sum(sum(bundle.counts) for bundles in taken.values() for bundle in bundles)


def _count_held(draft: Draft, good: _Good, owner: str, fits: Callable[[Bundle], bool]) -> int:
    """Count a member's certificates of a good in the bundles that satisfy `fits`."""
    return sum(
        sum(good.counts(bundle, INT64_MAX))
        for day in good.days
        for bundle in bundles_of(draft, owner, day)
        if fits(bundle)
    )


def _take(
    draft: Draft, good: _Good, owner: str, quantity: int, fits: Callable[[Bundle], bool]
) -> BundlesByDay:
    """Remove up to `quantity` certificates from the bundles that satisfy `fits`, oldest first."""
    taken: BundlesByDay = {}
    for day in good.days:
        left = []
        for bundle in bundles_of(draft, owner, day):
            part = good.counts(bundle, quantity) if fits(bundle) else []
            part_taken, rest = split(bundle, part)
            if part_taken is not None:
                taken.setdefault(day, []).append(part_taken)
                quantity -= sum(part_taken.counts)
            if rest is not None:
                left.append(rest)
        if day in taken:
            put_bundles(draft, owner, day, left)
    return taken


def _put(draft: Draft, owner: str, taken: BundlesByDay, *, locked_by: int, sold: int = 0) -> None:
    for day, bundles in taken.items():
        changed = [
            msgspec.structs.replace(bundle, locked_by=locked_by, transfers=bundle.transfers + sold)
            for bundle in bundles
        ]
        put_bundles(draft, owner, day, [*bundles_of(draft, owner, day), *changed])
