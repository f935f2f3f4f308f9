"""Transactions that move an invoiced period and its ended days out of the live state.

Each transaction moves only a few entries per member and slot, so that its block does not delay a
gate closure. Both kinds run late at a barrier, so the entries against which other deferred
transactions were validated are still in the state when those run.
"""

from collections.abc import Iterable, Iterator
from datetime import date
from math import gcd

from gridpact.core.model import Role, SlotCarbon, SlotState, Verdict
from gridpact.core.model.certificates import Holding, Zone
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.allowances.plan import needs_day
from gridpact.ledger.archive.types import (
    DAY_NAMESPACES,
    SLOT_NAMESPACES,
    TRADING_DAY_NAMESPACES,
    ArchiveDay,
    ArchivePeriod,
)
from gridpact.ledger.certificates.holdings import is_expired
from gridpact.ledger.certificates.keys import final_slots_key, month_group, month_of
from gridpact.ledger.certificates.order_book import CERTIFICATE_GOODS, list_goods
from gridpact.ledger.days.closure import has_day_ended
from gridpact.ledger.days.types import issued_key, midnight_s
from gridpact.ledger.goods.books import trades_key
from gridpact.ledger.kernel import Draft, Privacy, owner_of
from gridpact.ledger.kernel.archive import ARCHIVE, Archive, ArchivedEntry, archive_key
from gridpact.ledger.kernel.trees import Frontier
from gridpact.ledger.rules.archived_days import ArchivedDays, archived_days_key, is_day_archived
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, DeferredContext, KindRule, Rules
from gridpact.ledger.rules.keys import Leaf, of_kind, slot_carbon_key, slot_key
from gridpact.ledger.rules.terms import is_date
from gridpact.ledger.rules.timetable import schedule_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.scores.rounds import list_nearby_slots
from gridpact.ledger.supply.bills import seller_bill


def archive_period(call: Call, body: ArchivePeriod, _: None) -> Verdict:
    """Validate a request to archive a period.

    Rejections: UNKNOWN_MARKET unless it is the only market, RANGE_WRONG.
    """
    return _validate(call.rules, body.market, body.period)


def archive_day(call: Call, body: ArchiveDay, _: None) -> Verdict:
    """Validate a request to archive a day.

    Rejections: UNKNOWN_MARKET unless it is the only market, RANGE_WRONG.
    """
    verdict = _validate(call.rules, body.market, body.period)
    return Verdict.RANGE_WRONG if verdict == Verdict.ACCEPTED and not is_date(body.day) else verdict


def _validate(rules: Rules, market: str, period: str) -> Verdict:
    # The keys of bills name no market, so one of several markets could archive another's bills.
    if list(rules.markets) != [market]:
        return Verdict.UNKNOWN_MARKET
    return Verdict.RANGE_WRONG if is_date(period) else Verdict.ACCEPTED


def check_period(draft: Draft, period: str) -> Verdict:
    """Check that a period can be archived. Rejections: ALREADY_ARCHIVED, PERIOD_NOT_INVOICED."""
    if draft.entry(archive_key(period)) is not None:
        return Verdict.ALREADY_ARCHIVED
    issued = set(_list_issued(draft, period))
    billed = {issued_key(*key.split("/")[1:]) for key in _list_bills(draft, period)}
    return Verdict.ACCEPTED if issued and billed <= issued else Verdict.PERIOD_NOT_INVOICED


def apply_archive_period(claimed: DeferredContext, body: ArchivePeriod, _: None) -> Verdict:
    """Archive a period's bills, after which it cannot be billed.

    Rejections: those of `check_period`.
    """
    draft = claimed.draft
    verdict = check_period(draft, body.period)
    if verdict == Verdict.ACCEPTED:
        keys = [*_list_bills(draft, body.period), *_list_issued(draft, body.period)]
        _move_to_archive(draft, body.period, keys)
    return verdict


def _move_to_archive(draft: Draft, period: str, keys: Iterable[str]) -> None:
    """Move the entries under `keys`, where present, from the live state to a period's archive."""
    archive = draft.get(archive_key(period), Archive) or Archive(0, [])
    tree = Frontier(archive.entries, tuple(archive.frontier))
    for key in keys:
        if (entry := draft.entry(key)) is not None:
            row = ArchivedEntry(key, period, tree.count, entry.salt, entry.encoded, b"")
            tree = tree.append(row.compute_leaf())
            draft.archived.append(row)
            draft.delete(key)
    draft.put(archive_key(period), Archive(tree.count, list(tree.hashes)))


def _name_bills(draft: Draft, period: str) -> list[str]:
    """Return a period's bill names: the community's, and one per seller of supply contracts."""
    sellers = map(owner_of, draft.group("supply"))
    return [period, *(seller_bill(period, seller) for seller in sellers)]


def _list_bills(draft: Draft, period: str) -> list[str]:
    return [key for name in _name_bills(draft, period) for key in draft.group(f"bill/{name}")]


def _list_issued(draft: Draft, period: str) -> list[str]:
    names = set(_name_bills(draft, period))
    return [key for key in draft.group("issued") if key.rpartition("/")[2] in names]


def check_day(rules: Rules, draft: Draft, market: str, day: str) -> Verdict:
    """Check that a day can be archived. Rejections: ALREADY_ARCHIVED, DAY_IN_USE."""
    if is_day_archived(draft, market, day):
        return Verdict.ALREADY_ARCHIVED
    is_in_use = (
        not has_day_ended(draft, market, day)
        or _has_valid_certificates(rules, draft, market, day)
        or needs_day(draft, day)
    )
    return Verdict.DAY_IN_USE if is_in_use else Verdict.ACCEPTED


def apply_archive_day(claimed: DeferredContext, body: ArchiveDay, _: None) -> Verdict:
    """Archive a day.

    Rejections: PERIOD_NOT_INVOICED without an archive, then those of `check_day`.
    """
    draft, rules, market, day = claimed.draft, claimed.rules, body.market, body.day
    if draft.entry(archive_key(body.period)) is None:
        return Verdict.PERIOD_NOT_INVOICED
    if (verdict := check_day(rules, draft, market, day)) != Verdict.ACCEPTED:
        return verdict
    keys = [f"{name}/{market}/{day}" for name in DAY_NAMESPACES]
    # A shared day has no slots, and then a bill of its name would be that of a period.
    if starts := _list_slots(rules, draft, rules.markets[market], day):
        keys += [f"{name}/{market}/{start_s}" for start_s in starts for name in SLOT_NAMESPACES]
        keys += [key for name in TRADING_DAY_NAMESPACES for key in draft.group(f"{name}/{day}")]
        goods = _list_goods(rules, draft, market, day)
        keys += [trades_key(CERTIFICATE_GOODS.name, good) for good in goods]
        keys.append(final_slots_key(day))
    before = draft.get(archived_days_key(market), ArchivedDays) or ArchivedDays([], 0)
    carbon = (draft.get(slot_carbon_key(market, start_s), SlotCarbon) for start_s in starts)
    stored_ug = sum(slot.charged_ug - slot.discharged_ug for slot in carbon if slot is not None)
    # This is written first, because it alone could overflow and a rejection must change nothing.
    after = ArchivedDays(_add_day(before.spans, day), before.stored_ug + stored_ug)
    draft.put(archived_days_key(market), after)
    _move_to_archive(draft, body.period, keys)
    return Verdict.ACCEPTED


def _list_slots(rules: Rules, draft: Draft, market: Market, day: str) -> list[int]:
    """Return the start times of a day's slots to archive; empty without a timetable."""
    if draft.entry(schedule_key(market.market)) is None:  # only a schedule forbids past tariffs
        return []
    utc_day = range(midnight_s(day), midnight_s(day) + SECONDS_PER_DAY)
    starts = set(list_nearby_slots(draft, market, utc_day))
    if rules.genesis.succession is not None:
        # The calendar lacks the slots of an earlier market. Time zones differ by quarter hours.
        step_s = gcd(market.slot_length_s, 900)
        starts.update(range(utc_day[0] - SECONDS_PER_DAY, utc_day.stop + SECONDS_PER_DAY, step_s))
    return [
        start_s
        for start_s in sorted(starts)
        if (slot := draft.get(slot_key(market.market, start_s), SlotState)) is not None
        and slot.tariff.billing_day == day
    ]


def _has_valid_certificates(rules: Rules, draft: Draft, market: str, day: str) -> bool:
    """Return whether certificates of a day can still be issued, traded or retired."""
    if draft.entry(final_slots_key(day)) is None:
        return False
    zones = [draft.require(key, Zone) for key in draft.group(f"zone/{market}")]
    # Some schemes trade all certificates of a month as one good.
    last_day = draft.group(month_group(month_of(day)))[-1].partition("/")[2]
    goods = _list_goods(rules, draft, market, day)
    return (
        not all(is_expired(rules, draft, zone, last_day) for zone in zones)
        or any(draft.require(key, Holding).bundles for key in draft.group(f"certificates/{day}"))
        or any(draft.group(f"goods-orders/{CERTIFICATE_GOODS.name}/{good}") for good in goods)
    )


def _list_goods(rules: Rules, draft: Draft, market: str, day: str) -> Iterator[str]:
    for key in draft.group(f"zone/{market}"):
        yield from list_goods(rules, draft, key.rpartition("/")[2], day)


def _add_day(spans: list[tuple[str, str]], day: str) -> list[tuple[str, str]]:
    """Add a day to the ranges of archived days, merging ranges that become adjacent."""
    joined: list[tuple[str, str]] = []
    for first, last in sorted([*spans, (day, day)]):
        if joined and (date.fromisoformat(first) - date.fromisoformat(joined[-1][1])).days == 1:
            joined[-1] = joined[-1][0], last
        else:
            joined.append((first, last))
    return joined


ARCHIVE_KINDS: dict[int, KindRule] = {
    Kind.ARCHIVE_PERIOD: KindRule(
        Role.OPERATOR, archive_period, effect=apply_archive_period, rank=155, since=6
    ),
    Kind.ARCHIVE_DAY: KindRule(
        Role.OPERATOR, archive_day, effect=apply_archive_day, rank=156, since=6
    ),
}
ARCHIVE_LEAVES = (
    Leaf(ARCHIVE, Archive, Privacy.PUBLIC),
    Leaf("archived-days", ArchivedDays, Privacy.PUBLIC, of_kind),
)
