"""Settle a community's day: allocate energy per interval and post it by member, side and price."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

import msgspec

from gridpact.core.model import SlotTariff, Verdict
from gridpact.ledger.archive.types import has_day_ended, is_bill_closed
from gridpact.ledger.days.records import diff_lines, read_by_member
from gridpact.ledger.days.types import (
    CommunityDay,
    DayEnergy,
    Energies,
    MemberDay,
    Membership,
    PointDay,
    PointEnergy,
    SettleDay,
    SettleTimedDay,
    TimedPrices,
    day_key,
    member_day_key,
    membership_key,
    midnight_s,
    timed_prices_key,
)
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.exclusive_billing import is_day_taken
from gridpact.ledger.rules.interfaces import Call, Claimed, rules_version
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.rules.terms import is_date
from gridpact.markets.sharing.allocation import Community
from gridpact.markets.sharing.days.participation import get_sharing_key, shares_by_key, terms_of
from gridpact.markets.sharing.days.pricing import price_lines
from gridpact.markets.sharing.rules import SharingRules

BALANCED_DAYS_SINCE = 6
"""First rules version that rejects a day whose energy does not balance."""


class Split(NamedTuple):
    """The allocation of a day's energy, per metering point and in total."""

    points: dict[str, PointDay]
    """Totals of the participating metering points."""
    taken_wh: list[int]
    """Their total consumption in each interval."""
    given_wh: list[int]
    shared_wh: list[int]
    """The energy that members shared in each interval."""
    intervals: dict[str, Registers]
    """Per-interval energies of each metering point, which `points` sums."""


class Registers(NamedTuple):
    """Energies of a metering point in each interval of a day, with the fields of `PointEnergy`."""

    taken_wh: Energies
    given_wh: Energies
    allocated_wh: Energies
    sold_wh: Energies


def settle_day(call: Call, body: SettleDay, _: None) -> Verdict:
    """Validate a request to settle a day.

    Rejections: UNKNOWN_MARKET; PRICE_OUT_OF_BAND if producers would get more than consumers pay.
    """
    if not shares_by_key(call, body.market, body.day):
        return Verdict.UNKNOWN_MARKET
    if body.paid_micro_per_kwh > body.price_micro_per_kwh:
        return Verdict.PRICE_OUT_OF_BAND
    return Verdict.ACCEPTED


def settle_timed_day(call: Call, body: SettleTimedDay, _: None) -> Verdict:
    """Validate a request to settle a day with time-of-use prices.

    Rejections: UNKNOWN_MARKET; RANGE_WRONG if a window is empty, overlaps the next or ends after
    the day; PRICE_OUT_OF_BAND if producers would at any time get more than consumers pay.
    """
    if not shares_by_key(call, body.market, body.day):
        return Verdict.UNKNOWN_MARKET
    windows = body.timed.windows
    limits_s = [*(window.start_s for window in windows[1:]), body.timed.length_s]
    for window, limit_s in zip(windows, limits_s, strict=True):
        if not window.start_s < window.end_s <= limit_s:
            return Verdict.RANGE_WRONG
    if any(window.paid_micro_per_kwh > window.price_micro_per_kwh for window in windows):
        return Verdict.PRICE_OUT_OF_BAND
    return settle_day(call, body, None)


def apply_day(claimed: Claimed, body: SettleDay, _: None) -> Verdict:
    """Post a day to the period's bills, or only the corrections if it was settled before.

    Rejections: DAY_ENDED, SLOTS_OVERLAP, READINGS_MISSING, RANGE_WRONG if the day does not exist or
    metering points report different numbers of intervals, DAY_UNBALANCED, BILL_ISSUED, OVERFLOW.
    """
    if not is_date(body.day):  # checked only here, because stored receipts say ACCEPTED
        return Verdict.RANGE_WRONG
    draft, market = claimed.draft, claimed.rules.markets[body.market]
    previous = draft.get(day_key(body.market, body.day), CommunityDay)
    if has_day_ended(draft, body.market, body.day):
        return Verdict.DAY_ENDED
    if previous is None and is_day_taken(claimed.rules, draft, body.market, body.day):
        return Verdict.SLOTS_OVERLAP
    energies = read_by_member(draft, "energy", body.market, body.day, DayEnergy)
    readings = {
        point_energy.point: point_energy
        for member_energy in energies.values()
        for point_energy in member_energy.points
    }
    terms = terms_of(draft, get_sharing_key(claimed.rules.genesis, market), market)
    split = split_day(terms, body.day, readings, stated=bool(body.stated))
    if isinstance(split, Verdict):
        return split
    must_balance = rules_version(claimed.rules, draft) >= BALANCED_DAYS_SINCE
    if must_balance and not _is_balanced(draft, body, energies, split):
        return Verdict.DAY_UNBALANCED
    before = read_by_member(draft, "member-day", body.market, body.day, MemberDay)
    after = {}
    for owner in sorted({*energies, *before}):
        member_energy = energies.get(owner)
        points = [
            split.points[point_energy.point]
            for point_energy in (member_energy.points if member_energy is not None else ())
            if point_energy.point in split.points
        ]
        times = before[owner].settled + 1 if owner in before else 1
        prices = _read_individual_prices(draft, owner, body)
        version = member_energy.version if member_energy is not None else 0
        shared = [
            (name, split.intervals[name].allocated_wh, split.intervals[name].sold_wh)
            for name in (point.point for point in points)
        ]
        after[owner] = MemberDay(times, version, price_lines(body, shared, prices), points)
    settled = CommunityDay(
        split.taken_wh,
        split.given_wh,
        split.shared_wh,
        body.price_micro_per_kwh,
        body.paid_micro_per_kwh,
        body.stated,
        ended=0,
    )
    timed_key = timed_prices_key(body.market, body.day)
    timed = body.timed if isinstance(body, SettleTimedDay) else None
    timed_before = draft.get(timed_key, TimedPrices)
    if (settled, timed) == (previous, timed_before) and all(
        owner in before and msgspec.structs.replace(before[owner], settled=day.settled) == day
        for owner, day in after.items()
    ):
        return Verdict.ACCEPTED  # nothing has changed since it was settled
    changes = {owner: diff_lines(before.get(owner), now) for owner, now in after.items()}
    if any(
        lines and is_bill_closed(draft, body.market, owner, body.period)
        for owner, lines in changes.items()
    ):
        return Verdict.BILL_ISSUED
    # An overflow is detected only after lines are written, so post to a scratch copy first.
    for into in (draft.fork(), draft):
        postings = SlotPostings(into, SlotTariff(0, 0, 0, body.market, body.period))
        for owner, lines in changes.items():
            postings.enter(owner, 0, lines)
        postings.close()
    for owner, day in after.items():
        draft.put(member_day_key(owner, body.market, body.day), day)
    draft.put(day_key(body.market, body.day), settled)
    if timed is not None:
        draft.put(timed_key, timed)
    elif timed_before is not None:
        draft.delete(timed_key)
    return Verdict.ACCEPTED


def _is_balanced(
    draft: Draft, body: SettleDay, energies: Mapping[str, DayEnergy], split: Split
) -> bool:
    """Check that each metering point of the split is billed once, to its holder on that day.

    A sharing key then gives members exactly the energy that others delivered. The sums themselves
    are not compared, because a split that the grid operator states is binding even if they differ.
    """
    at_s = midnight_s(body.day)
    holders = [
        (term.meter, owner_of(key))
        for key in draft.group(f"membership/{body.market}")
        for term in draft.require(key, Membership).participations
        if term.since_s <= at_s < term.until_s
    ]
    billed = [
        (readings.point, owner)
        for owner, energy in energies.items()
        for readings in energy.points
        if readings.point in split.points
    ]
    return sorted(billed) == sorted(holders)


def split_day(
    rules: SharingRules, day: str, readings: Mapping[str, PointEnergy], *, stated: bool
) -> Split | Verdict:
    """Split a day's energy among the metering points that take part in it.

    Args and returns: as `split_intervals`, with sums in place of intervals.
    """
    points = split_intervals(rules, day, readings, stated=stated)
    if isinstance(points, Verdict):
        return points
    taken, given, allocated, _ = zip(*points.values(), strict=True) if points else ((),) * 4
    taken_wh, given_wh, shared_wh = (
        [sum(wh) for wh in zip(*rows, strict=True)] for rows in (taken, given, allocated)
    )
    return Split(
        {point: PointDay(point, *map(sum, columns)) for point, columns in points.items()},
        taken_wh,
        given_wh,
        shared_wh,
        points,
    )


def split_intervals(
    rules: SharingRules, day: str, readings: Mapping[str, PointEnergy], *, stated: bool
) -> dict[str, Registers] | Verdict:
    """Allocate each interval of a day among the participating metering points.

    Args:
        rules: the sharing rules, including the terms of all members.
        seen: readings by metering point; non-participating points are ignored.
        stated: whether to use the grid operator's allocation instead of the sharing key.

    Returns:
        Energies by metering point, or READINGS_MISSING or RANGE_WRONG if allocation is impossible.
    """
    at_s = midnight_s(day)
    points = sorted(
        participation.meter
        for participation in rules.participations
        if participation.since_s <= at_s < participation.until_s
    )
    if any(point not in readings for point in points):
        return Verdict.READINGS_MISSING
    registers = [_registers(readings[point]) for point in points]
    count = max((len(column) for four in registers for column in four), default=0)
    taken, given, allocated, sold = (
        [four[which] or [0] * count for four in registers] for which in range(4)
    )
    if any(
        len(column) != count for register in (taken, given, allocated, sold) for column in register
    ):
        return Verdict.RANGE_WRONG
    if not stated and count:
        key = Community(rules, points)
        intervals = zip(zip(*given, strict=True), zip(*taken, strict=True), strict=True)
        parts = [key.split(at_s, given_wh, taken_wh) for given_wh, taken_wh in intervals]
        allocated = [list(wh) for wh in zip(*(part.allocated_wh for part in parts), strict=True)]
        sold = [list(wh) for wh in zip(*(part.shared_wh for part in parts), strict=True)]
    columns = zip(taken, given, allocated, sold, strict=True)
    return {point: Registers(*four) for point, four in zip(points, columns, strict=True)}


def _registers(energy: PointEnergy) -> Registers:
    return Registers(energy.taken_wh, energy.given_wh, energy.allocated_wh, energy.sold_wh)


def _read_individual_prices(draft: Draft, owner: str, body: SettleDay) -> dict[str, int]:
    """Return the individual prices of a member's metering points that override the day's price."""
    membership, at_s = (
        draft.get(membership_key(owner, body.market), Membership),
        midnight_s(body.day),
    )
    return {
        price.point: price.price_micro_per_kwh
        for price in reversed(membership.prices if membership is not None else ())
        if price.since_s <= at_s < price.until_s
    }
