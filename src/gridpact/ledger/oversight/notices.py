"""Notices of the office's changes that move money, which stay until a partner acknowledges them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import date, timedelta
from typing import cast

from msgspec.structs import replace

from gridpact.core.model import Verdict
from gridpact.core.units import INT64_MAX, SECONDS_PER_DAY, SECONDS_PER_HOUR, floor_divide
from gridpact.ledger.days import memberships, readings
from gridpact.ledger.days.types import (
    DayEnergy,
    MarkedEnergy,
    Membership,
    Participation,
    PointPrice,
    ReportDay,
    SetMembership,
    Share,
    membership_key,
)
from gridpact.ledger.limits.approvals import count_needed_approvals, list_approvers
from gridpact.ledger.limits.check import ManualRows
from gridpact.ledger.limits.explanation import is_same_day
from gridpact.ledger.limits.types import PERIOD_S
from gridpact.ledger.oversight.types import (
    AcknowledgeNotices,
    NewPoints,
    Notice,
    NoticeKind,
    Notices,
    new_points_key,
    notices_key,
)
from gridpact.ledger.policy.office import get_limit_nano
from gridpact.ledger.rules.interfaces import Call, DeferredContext, Rules, rules_version
from gridpact.ledger.rules.seats import separates_duties
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.rules.witness import OVERSIGHT_SINCE

FIRST_TABLE_S = SECONDS_PER_HOUR
"""Time in which a large first member table is written, unless readings come earlier."""
MEMBER_SHARE = 5
"""One member's manual rows are unusual above this fraction of the limit."""
_NO_NOTICES = Notices(0, [], 0, [])
_NO_MEMBERSHIP = Membership([], [], [])


def has_oversight(rules: Rules, state: StateReader) -> bool:
    """Return whether the office has partners that are told of its changes."""
    return rules_version(rules, state) >= OVERSIGHT_SINCE and separates_duties(rules, state)


class NoticeBoard:
    """The notices of a community, as one transaction changes them."""

    def __init__(self, context: Call | DeferredContext, market: str) -> None:
        self._draft, self._key, self._time_s = context.draft, notices_key(market), context.time_s
        self._salt = context.transaction_id if isinstance(context, Call) else context.salt
        self.value = self._draft.get(self._key, Notices) or _NO_NOTICES

    def add(self, kind: NoticeKind, member: str, day: str = "", amount_nano: int = 0) -> None:
        """Add a notice. It absorbs an open one of its kind and member, which bounds the list."""
        same = [item for item in self.value.notices if (item.kind, item.member) == (kind, member)]
        number, phase = (
            self.value.last_number + 1,
            min([self._draft.phase, *(n.phase for n in same)]),
        )
        day = min([day, *(item.day for item in same)])
        amount_nano = min(amount_nano + sum(item.amount_nano for item in same), INT64_MAX)
        notice = Notice(number, kind, member, self._time_s, phase, day, amount_nano, [])
        others = [item for item in self.value.notices if item not in same]
        self.store(replace(self.value, last_number=number, notices=[*others, notice]))

    def store(self, value: Notices) -> None:
        """Write the notices."""
        # The first salt comes from a payload and stays, since not every transaction has a secret.
        entry = self._draft.entry(self._key)
        self._draft.put(self._key, value, self._salt if entry is None else entry.salt)
        self.value = value


def acknowledge_notices(call: Call, body: AcknowledgeNotices, _: None) -> Verdict:
    """Record a partner's acknowledgement, and remove the notices that have enough.

    Rejections: APPROVER_WRONG, APPROVAL_UNKNOWN if none of the notices is open.
    """
    genesis, board = call.rules.genesis, NoticeBoard(call, body.market)
    if call.sender not in (approvers := list_approvers(genesis, call.draft)):
        return Verdict.APPROVER_WRONG
    numbers, needed = set(body.numbers), count_needed_approvals(genesis, call.draft)
    if numbers.isdisjoint(notice.number for notice in board.value.notices):
        return Verdict.APPROVAL_UNKNOWN
    remaining = []
    for notice in board.value.notices:
        names = sorted({*notice.acknowledged_by, call.sender}.intersection(approvers))
        if notice.number not in numbers:
            remaining.append(notice)
        elif len(names) < needed:
            remaining.append(replace(notice, acknowledged_by=names))
    board.store(replace(board.value, notices=remaining))
    return Verdict.ACCEPTED


def apply_membership(claimed: DeferredContext, body: SetMembership, payload: Membership) -> Verdict:
    """Apply the terms like `memberships.apply_membership`, and tell the partners of past days."""
    draft, member = claimed.draft, body.participant
    verdict = memberships.apply_membership(claimed, body, payload)
    if verdict != Verdict.ACCEPTED or not has_oversight(claimed.rules, draft):
        return verdict
    board = NoticeBoard(claimed, body.market)
    if draft.entry(notices_key(body.market)) is None:
        is_first = not draft.state.group(f"membership/{body.market}")
        until_s = min(claimed.time_s + FIRST_TABLE_S, INT64_MAX) if is_first else 0
        board.store(replace(board.value, first_table_until_s=until_s))
    if claimed.time_s < board.value.first_table_until_s:
        return verdict
    # The office clears changed terms before it sets them, so only the barrier's net effect counts.
    entry = draft.state.entries.get(membership_key(member, body.market))
    before = _NO_MEMBERSHIP if entry is None else cast("Membership", entry.value)
    added = _list_points(payload) - _list_points(before)
    if added:
        known = draft.get(new_points_key(member), NewPoints) or NewPoints([])
        draft.put(new_points_key(member), NewPoints(sorted({*known.points, *added})))
    # Days are counted in UTC here, so yesterday may still be the community's today.
    past_s = (floor_divide(claimed.time_s, SECONDS_PER_DAY) - 1) * SECONDS_PER_DAY
    kind = NoticeKind.BACKDATED_MEMBERSHIP
    if (changed_s := _find_first_change_s(before, payload, past_s)) is not None:
        days = min(floor_divide(changed_s, SECONDS_PER_DAY), 2**21)
        board.add(kind, member, (date(1970, 1, 1) + timedelta(days)).isoformat())
    else:
        own = kind, member, draft.phase
        others = [n for n in board.value.notices if (n.kind, n.member, n.phase) != own]
        if others != board.value.notices:
            board.store(replace(board.value, notices=others))
    return verdict


def _list_points(membership: Membership) -> set[str]:
    return {term.meter for term in membership.participations}


def _find_first_change_s(before: Membership, after: Membership, until_s: int) -> int | None:
    """Return the first time before `until_s` at which two memberships differ, or None."""
    terms: list[list[Participation | Share | PointPrice]] = [
        [*item.participations, *item.shares, *item.prices] for item in (before, after)
    ]
    times = {time_s for own in terms for term in own for time_s in (term.since_s, term.until_s)}
    for time_s in sorted(time_s for time_s in times if time_s < until_s):
        old, new = (
            {replace(t, since_s=0, until_s=0) for t in own if t.since_s <= time_s < t.until_s}
            for own in terms
        )
        if old != new:
            return time_s
    return None


def report_day(call: Call, body: ReportDay, payload: DayEnergy) -> Verdict:
    """Store readings like `readings.report_day`, and tell the partners of a new producer."""
    return _note_readings(call, body, payload, readings.report_day(call, body, payload))


def report_marked_day(call: Call, body: ReportDay, payload: MarkedEnergy) -> Verdict:
    """Store readings like `readings.report_marked_day`, and tell the partners of a new producer."""
    return _note_readings(call, body, payload, readings.report_marked_day(call, body, payload))


def _note_readings(
    call: Call, body: ReportDay, payload: DayEnergy | MarkedEnergy, verdict: Verdict
) -> Verdict:
    if verdict == Verdict.ACCEPTED and has_oversight(call.rules, call.draft):
        if (board := NoticeBoard(call, body.market)).value.first_table_until_s:
            board.store(replace(board.value, first_table_until_s=0))
        points = [point.point for point in payload.points if any(point.given_wh)]
        note_feed_in(call, body.market, body.day, body.participant, points)
    return verdict


def note_feed_in(
    context: Call | DeferredContext, market: str, day: str, member: str, points: Iterable[str]
) -> None:
    """Tell the partners if any of these metering points is new, and feeds in for the first time."""
    if (new := context.draft.get(new_points_key(member), NewPoints)) is None:
        return
    if (rest := sorted(set(new.points).difference(points))) != new.points:
        context.draft.put_or_delete(new_points_key(member), NewPoints(rest) if rest else None)
        NoticeBoard(context, market).add(NoticeKind.NEW_PRODUCER, member, day)


def note_manual_rows(claimed: DeferredContext, market: str, rows: Mapping[str, ManualRows]) -> None:
    """Tell the partners if manual rows are large for one member, or for all members together."""
    if not rows or not has_oversight(claimed.rules, claimed.draft):
        return
    board, time_s = NoticeBoard(claimed, market), claimed.time_s
    recent = [row for row in board.value.manual_rows if time_s < row[0] + PERIOD_S]
    today_nano = recent.pop()[1] if recent and is_same_day(recent[-1][0], time_s) else 0
    today_nano += sum(own.added_nano for own in rows.values())
    recent.append((time_s, min(today_nano, INT64_MAX)))
    board.store(replace(board.value, manual_rows=recent))
    limit_nano = get_limit_nano(claimed.draft)
    are_many = sum(amount_nano for _, amount_nano in recent) > limit_nano
    for member, own in rows.items():
        if are_many or MEMBER_SHARE * own.recent_nano > limit_nano:
            board.add(NoticeKind.MANUAL_ROWS, member, amount_nano=own.added_nano)
