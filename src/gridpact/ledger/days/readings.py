"""Transactions that report the readings of a member's whole day."""

from gridpact.core.model import Verdict
from gridpact.ledger.days.closure import has_day_ended
from gridpact.ledger.days.memberships import keeps_days
from gridpact.ledger.days.types import (
    DayEnergy,
    DayMarks,
    MarkedEnergy,
    MarkedPoint,
    Membership,
    ReportDay,
    energy_key,
    marks_key,
    membership_key,
    split_marks,
)
from gridpact.ledger.rules.interfaces import Call, rules_version
from gridpact.ledger.rules.terms import is_date

EXISTING_DAYS_SINCE = 6
"""First rules version that rejects readings for a date that does not exist."""


def report_day(call: Call, body: ReportDay, payload: DayEnergy) -> Verdict:
    """Store the latest version of a member's readings for a day, and drop earlier quality marks.

    Rejections: UNKNOWN_MARKET, RANGE_WRONG if the day does not exist, UNKNOWN_PARTY, VERSION_STALE,
    DAY_ENDED.
    """
    if not keeps_days(call, body.market):
        return Verdict.UNKNOWN_MARKET
    # Such a day could never end, so its readings would keep the member's account open for ever.
    if not is_date(body.day) and rules_version(call.rules, call.draft) >= EXISTING_DAYS_SINCE:
        return Verdict.RANGE_WRONG
    if call.draft.get(membership_key(body.participant, body.market), Membership) is None:
        return Verdict.UNKNOWN_PARTY
    key = energy_key(body.participant, body.market, body.day)
    stored = call.draft.get(key, DayEnergy)
    if payload.version != body.version or (stored is not None and stored.version >= body.version):
        return Verdict.VERSION_STALE
    if has_day_ended(call.draft, body.market, body.day):
        return Verdict.DAY_ENDED
    call.draft.put(key, payload)
    marks = marks_key(body.participant, body.market, body.day)
    if call.draft.get(marks, DayMarks) is not None:  # never true before rules 6
        call.draft.delete(marks)
    return Verdict.ACCEPTED


def report_marked_day(call: Call, body: ReportDay, payload: MarkedEnergy) -> Verdict:
    """Store a member's readings for a day together with their quality marks.

    Rejections: RANGE_WRONG if a metering point is repeated, or a mark is out of order, outside the
    day or on an interval with another mark; then those of `report_day`.
    """
    names = {point.point for point in payload.points}
    if len(names) < len(payload.points) or not all(map(_has_valid_marks, payload.points)):
        return Verdict.RANGE_WRONG
    energy, marks = split_marks(payload)
    verdict = report_day(call, body, energy)
    if verdict == Verdict.ACCEPTED and marks.points:
        call.draft.put(marks_key(body.participant, body.market, body.day), marks)
    return verdict


def _has_valid_marks(point: MarkedPoint) -> bool:
    marks = point.estimated, point.substitute, point.provisional
    indices = [index for mark in marks for index in mark]
    return (
        all(mark == sorted(mark) for mark in marks)
        and len(set(indices)) == len(indices)
        and max(indices, default=-1) < len(point.taken_wh or point.given_wh)
    )
