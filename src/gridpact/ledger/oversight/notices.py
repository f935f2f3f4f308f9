"""Notices of the office's changes that move money, which stay until a partner acknowledges them."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from datetime import date, timedelta

from msgspec.structs import replace

from gridpact.core.codec import tagged_hash
from gridpact.core.model import Verdict
from gridpact.core.units import INT64_MAX, SECONDS_PER_DAY, SECONDS_PER_HOUR, floor_divide
from gridpact.ledger.days.checks import Status, read_check
from gridpact.ledger.days.memberships import NO_MEMBERSHIP, apply_membership
from gridpact.ledger.days.overrides import DeviceOverride, override_key
from gridpact.ledger.days.readings import report_day, report_marked_day
from gridpact.ledger.days.types import (
    DayEnergy,
    MarkedEnergy,
    MemberDay,
    Membership,
    Participation,
    PointPrice,
    ReportDay,
    SetMembership,
    Share,
    energy_key,
    member_day_key,
    membership_key,
)
from gridpact.ledger.kernel import Draft
from gridpact.ledger.kernel.envelope import SALT_BYTES
from gridpact.ledger.limits.approvals import count_needed_approvals, list_approvers
from gridpact.ledger.limits.check import ManualRows
from gridpact.ledger.limits.explanation import is_same_day
from gridpact.ledger.limits.types import ALL_NOTICES_SINCE, MEMBER_SHARE, PERIOD_S
from gridpact.ledger.oversight.confirmations import void_restored_checks
from gridpact.ledger.oversight.membership_changes import list_handovers, list_price_changes
from gridpact.ledger.oversight.settled_prices import open_settled_prices
from gridpact.ledger.oversight.types import (
    AcknowledgeNotices,
    NewPoints,
    Notice,
    NoticeKind,
    Notices,
    list_notices,
    new_points_key,
    notices_key,
)
from gridpact.ledger.policy.office import get_limit_nano
from gridpact.ledger.policy.prices import SETTLED_PRICES_SINCE
from gridpact.ledger.rules.interfaces import Call, DeferredContext, Rules, rules_version
from gridpact.ledger.rules.seats import separates_duties
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.rules.witness import OVERSIGHT_SINCE, get_witness

FIRST_TABLE_S = SECONDS_PER_HOUR
"""Time in which a large first member table is written, unless readings come earlier."""
_DAYS_MAX = (date.max - date(1970, 1, 1)).days
_PRICE_KINDS = NoticeKind.OWN_PRICE, NoticeKind.CONTRACT_PRICE
_NO_NOTICES = Notices(0, [], 0, [])


def has_oversight(rules: Rules, state: StateReader) -> bool:
    """Return whether the office has partners that get notices of its changes."""
    return rules_version(rules, state) >= OVERSIGHT_SINCE and separates_duties(rules, state)


class NoticeBoard:
    """The notices of a community, as one transaction changes them."""

    def __init__(self, context: Call | DeferredContext, market: str) -> None:
        self._draft, self._key, self._time_s = context.draft, notices_key(market), context.time_s
        self._secret = context.sealed[:SALT_BYTES] if isinstance(context, Call) else context.salt
        self.value = self._draft.get(self._key, Notices) or _NO_NOTICES

    def add(self, kind: NoticeKind, member: str, day: str = "", amount_nano: int = 0) -> None:
        """Add a notice. It absorbs an open one of its kind and member, which bounds the list."""
        same = [item for item in self.value.notices if (item.kind, item.member) == (kind, member)]
        number = self.value.last_number + 1
        if member:  # `BILL_DAY` has no payload, and so no secret of its own.
            self._secret = self._draft.derived_salt(member, self._key)
        day = min([day, *(item.day for item in same)])
        amounts_nano = [amount_nano, *(item.amount_nano for item in same)]
        amount_nano = max(amounts_nano) if kind in _PRICE_KINDS else sum(amounts_nano)
        amount_nano = min(amount_nano, INT64_MAX)
        # A further cancellation must not postpone the time at which an earlier one is due.
        time_s = same[0].time_s if same and kind == NoticeKind.CANCELLED_DOCUMENT else self._time_s
        notice = Notice(number, kind, member, time_s, day, amount_nano, [])
        others = [item for item in self.value.notices if item not in same]
        self.store(replace(self.value, last_number=number, notices=[*others, notice]))

    def store(self, value: Notices) -> None:
        """Write the notices."""
        # Only a transaction with a payload has a secret, so each salt builds on the last one. It is
        # hashed, because the payload's own salt must disappear when its member is erased.
        entry = self._draft.entry(self._key)
        seed = self._secret if entry is None else entry.salt + self._secret
        self._draft.put(self._key, value, tagged_hash(b"gridpact/notices/v1", seed))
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


def remove_from_notices(call: Call, member: str) -> None:
    """Take an erased member's id out of the open notices, which still need an acknowledgement."""
    for market in call.rules.markets:
        board = NoticeBoard(call, market)
        notices = [replace(n, member="") if n.member == member else n for n in board.value.notices]
        if notices != board.value.notices:
            board.store(replace(board.value, notices=notices))


def apply_membership_and_notify(
    claimed: DeferredContext, body: SetMembership, payload: Membership
) -> Verdict:
    """Apply the terms, which also cover non-final days that are settled again.

    From rules 8, the partners get a notice if past days change. From rules 9, they also get one of
    a member's own price, and of a metering point's new holder.

    Rejections: from rules 10, APPROVAL_MISSING if a settled day would get another own price that no
    partner has approved; those of `apply_membership`.
    """
    draft, market, member = claimed.draft, body.market, body.participant
    verdict = _apply_approved_membership(claimed, body, payload)
    if verdict != Verdict.ACCEPTED or not has_oversight(claimed.rules, draft):
        return verdict
    # The office clears changed terms before it sets them, so only the barrier's net effect counts.
    board, earlier = NoticeBoard(claimed, market), draft.state.draft(draft.phase)
    if not draft.state.group(f"membership/{market}"):
        until_s = min(claimed.time_s + FIRST_TABLE_S, INT64_MAX)
        board.store(replace(board.value, first_table_until_s=until_s))
    before = earlier.get(membership_key(member, market), Membership) or NO_MEMBERSHIP
    changed_s = _find_first_change_s(before, payload)
    if before is not NO_MEMBERSHIP and payload.participations:
        void_restored_checks(draft, body, before, _list_days(changed_s, claimed.time_s))
    has_all_notices = rules_version(claimed.rules, draft) >= ALL_NOTICES_SINCE
    # Own prices replace the agreed ones, so even those of the first member table are reported.
    if has_all_notices and (changes := list(list_price_changes(before, payload))):
        times_s, prices = zip(*changes, strict=True)
        board.add(NoticeKind.OWN_PRICE, member, _format_time(min(times_s)), 1000 * max(prices))
    if claimed.time_s < board.value.first_table_until_s:
        return verdict
    for time_s in (
        list_handovers(claimed, market, member, before, payload) if has_all_notices else ()
    ):
        board.add(NoticeKind.NEW_HOLDER, member, _format_time(time_s))
    unused = earlier.get(new_points_key(member), NewPoints) or NewPoints([])
    new = sorted(_list_points(payload) - _list_points(before).difference(unused.points))
    draft.put_or_delete(new_points_key(member), NewPoints(new) if new else None)
    own = NoticeKind.BACKDATED_MEMBERSHIP, member
    notices = [item for item in board.value.notices if (item.kind, item.member) != own]
    notices += [item for item in list_notices(earlier, market) if (item.kind, item.member) == own]
    if (notices := sorted(notices, key=lambda item: item.number)) != board.value.notices:
        board.store(replace(board.value, notices=notices))
    if rules_version(claimed.rules, draft) >= SETTLED_PRICES_SINCE:  # Prices have their own notice.
        changed_s = _find_first_change_s(replace(before, prices=[]), replace(payload, prices=[]))
    if changed_s < _find_past_s(claimed.time_s):
        board.add(*own, _format_time(changed_s))
    return verdict


def _apply_approved_membership(
    claimed: DeferredContext, body: SetMembership, payload: Membership
) -> Verdict:
    draft, member = claimed.draft, body.participant
    prices = open_settled_prices(claimed, body.market)
    if prices and not prices.is_allowed(claimed, member, payload):
        return Verdict.APPROVAL_MISSING
    before = draft.get(membership_key(member, body.market), Membership) or NO_MEMBERSHIP
    verdict = apply_membership(claimed, body, payload)
    if prices and verdict == Verdict.ACCEPTED:
        prices.record(draft, member, before, payload)
    return verdict


def _format_time(time_s: int) -> str:
    return _format_day(floor_divide(time_s, SECONDS_PER_DAY))


def _format_day(number: int) -> str:
    return (date(1970, 1, 1) + timedelta(min(number, _DAYS_MAX))).isoformat()


def _list_days(first_s: int, now_s: int) -> Iterator[str]:
    """Yield the days from a time until tomorrow, which may be the community's today."""
    first, today = (floor_divide(time_s, SECONDS_PER_DAY) for time_s in (first_s, now_s))
    return map(_format_day, range(first, min(today + 1, _DAYS_MAX) + 1))


def _list_points(membership: Membership) -> set[str]:
    return {term.meter for term in membership.participations}


def may_be_producer(state: StateReader, market: str, member: str, time_s: int) -> bool:
    """Return whether a member still has a metering point that is neither new nor a consumer."""
    membership = state.get(membership_key(member, market), Membership) or NO_MEMBERSHIP
    new = state.get(new_points_key(member), NewPoints) or NewPoints([])
    # A later end could be entered and undone without a notice.
    terms = (term for term in membership.participations if term.until_s >= _find_past_s(time_s))
    return any(term.meter not in new.points for term in terms)


def _find_past_s(time_s: int) -> int:
    """Return the time before which the change of a membership is backdated."""
    # Days are counted in UTC here, so yesterday may still be the community's today.
    return (floor_divide(time_s, SECONDS_PER_DAY) - 1) * SECONDS_PER_DAY


def _find_first_change_s(before: Membership, after: Membership) -> int:
    """Return the first time at which two memberships differ; INT64_MAX if they never do."""
    # A term that was only split or joined begins and ends at the same time, which cancels out.
    steps: Counter[tuple[int, Participation | Share | PointPrice]] = Counter()
    for sign, item in ((1, before), (-1, after)):
        terms: list[Participation | Share | PointPrice]
        terms = [*item.participations, *item.shares, *item.prices]
        for term in terms:
            if term.since_s < term.until_s:
                values = replace(term, since_s=0, until_s=0)
                steps[term.since_s, values] += sign
                steps[term.until_s, values] -= sign
    return min((time_s for (time_s, _), step in steps.items() if step), default=INT64_MAX)


def report_day_and_notify(call: Call, body: ReportDay, payload: DayEnergy) -> Verdict:
    """Store the latest version of a member's readings for a day, and drop earlier quality marks.

    From rules 8, the partners get a notice of a new producer.

    Rejections: those of `report_day`.
    """
    return _note_readings(call, body, payload, report_day(call, body, payload))


def report_marked_day_and_notify(call: Call, body: ReportDay, payload: MarkedEnergy) -> Verdict:
    """Store a member's readings for a day together with their quality marks.

    From rules 8, the partners get a notice of a new producer.

    Rejections: those of `report_marked_day`.
    """
    return _note_readings(call, body, payload, report_marked_day(call, body, payload))


def _note_readings(
    call: Call, body: ReportDay, payload: DayEnergy | MarkedEnergy, verdict: Verdict
) -> Verdict:
    if verdict == Verdict.ACCEPTED and has_oversight(call.rules, call.draft):
        if (board := NoticeBoard(call, body.market)).value.first_table_until_s:
            board.store(replace(board.value, first_table_until_s=0))
        points = [point.point for point in payload.points if any(point.given_wh)]
        _note_feed_in(call, body.market, body.day, body.participant, points)
        _note_consumers(call.draft, body, payload)
        note_override(call, body.market, body.participant, body.day)
    return verdict


def note_override(context: Call | DeferredContext, market: str, member: str, day: str) -> None:
    """Tell the partners once of each version of readings that replaces those of a device."""
    draft, key = context.draft, override_key(member, market, day)
    mark = draft.get(key, DeviceOverride)
    if mark is None or not has_oversight(context.rules, draft):
        return
    # A witness has time to confirm the readings until they are billed, which is at a barrier.
    if get_witness(draft) and (
        isinstance(context, Call)
        or read_check(draft, market, member, day).status == Status.CONFIRMED
    ):
        return
    version = draft.require(energy_key(member, market, day), DayEnergy).version
    if version != mark.reported_version:
        draft.put(key, DeviceOverride(version))
        NoticeBoard(context, market).add(NoticeKind.REPLACED_READINGS, member, day)


def _note_consumers(draft: Draft, body: ReportDay, payload: DayEnergy | MarkedEnergy) -> None:
    """Treat the metering points without a register for feed-in as new, should they ever feed in.

    Many files state no direction, so the witness would confirm consumption that is called feed-in.
    """
    member, key = body.participant, new_points_key(body.participant)
    new = draft.get(key, NewPoints) or NewPoints([])
    names = {point.point for point in payload.points if point.taken_wh and not point.given_wh}
    names &= _list_points(draft.require(membership_key(member, body.market), Membership))
    if not names.issubset(new.points):
        draft.put(key, NewPoints(sorted(names.union(new.points))))


def note_billed_feed_in(
    claimed: DeferredContext, market: str, day: str, members: Iterable[str]
) -> None:
    """Tell the partners of a billed day's new producers that no imported readings have shown.

    Their devices may be billed, or their readings were imported before their membership.
    """
    draft = claimed.draft
    for member in members if has_oversight(claimed.rules, draft) else ():
        billed = draft.get(member_day_key(member, market, day), MemberDay)
        points = [point.point for point in (billed.points if billed else ()) if point.given_wh]
        # A member without a membership trades too, and the office's commands never create one.
        if points and draft.entry(membership_key(member, market)) is None:
            NoticeBoard(claimed, market).add(NoticeKind.NEW_PRODUCER, member, day)
        _note_feed_in(claimed, market, day, member, points)


def _note_feed_in(
    context: Call | DeferredContext, market: str, day: str, member: str, points: Iterable[str]
) -> None:
    """Tell the partners if any of these metering points is new, and feeds in for the first time."""
    if (new := context.draft.get(new_points_key(member), NewPoints)) is None:
        return
    if (rest := sorted(set(new.points).difference(points))) != new.points:
        context.draft.put_or_delete(new_points_key(member), NewPoints(rest) if rest else None)
        NoticeBoard(context, market).add(NoticeKind.NEW_PRODUCER, member, day)


def note_unreplaced(claimed: DeferredContext, market: str, member: str, change_nano: int) -> None:
    """Raise a member's notice of cancelled documents, or lower it by the amount billed again."""
    board, kind = NoticeBoard(claimed, market), NoticeKind.CANCELLED_DOCUMENT
    if change_nano > 0:
        board.add(kind, member, amount_nano=change_nano)
        return
    notices = []
    for notice in board.value.notices:
        if (notice.kind, notice.member) != (kind, member):
            notices.append(notice)
        elif (rest_nano := notice.amount_nano + change_nano) > 0:
            notices.append(replace(notice, amount_nano=rest_nano))
    if notices != board.value.notices:
        board.store(replace(board.value, notices=notices))


def note_manual_rows(claimed: DeferredContext, market: str, rows: Mapping[str, ManualRows]) -> None:
    """Tell the partners if unexplained bookings are large for one member, or for all together."""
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
    large = [m for m in rows if are_many or MEMBER_SHARE * rows[m].recent_nano > limit_nano]
    if rules_version(claimed.rules, claimed.draft) < ALL_NOTICES_SINCE:
        for member in large:
            board.add(NoticeKind.MANUAL_ROWS, member, amount_nano=rows[member].added_nano)
    elif large or any(item.kind == NoticeKind.MANUAL_ROWS for item in board.value.notices):
        _report_bookings(board, rows)


def _report_bookings(board: NoticeBoard, rows: Mapping[str, ManualRows]) -> None:
    """Move all unreported bookings into one notice, which the rest of their run then joins."""
    absorbed = [item for item in board.value.notices if item.kind == NoticeKind.MANUAL_ROWS]
    others = [item for item in board.value.notices if item not in absorbed]
    amount_nano = sum(amount_nano for _, amount_nano in board.value.manual_rows)
    members = {*rows, *(item.member for item in absorbed)}
    # The earlier unreported bookings are stored without their members.
    has_earlier = amount_nano > sum(own.added_nano for own in rows.values())
    member = "" if has_earlier or len(members) > 1 else members.pop()
    amount_nano += sum(item.amount_nano for item in absorbed)
    board.store(replace(board.value, notices=others, manual_rows=[]))
    board.add(NoticeKind.MANUAL_ROWS, member, amount_nano=amount_nano)
