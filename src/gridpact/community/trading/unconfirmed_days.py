"""The days that the office cannot bill before the witness confirms or a partner releases them."""

from datetime import date, timedelta
from typing import TYPE_CHECKING

from gridpact.community.findings import Finding, Level, build_stop, list_findings
from gridpact.community.ledger.witness_rules import get_billed_day
from gridpact.community.ledger_days import unsettled_days
from gridpact.community.office import MARKET
from gridpact.community.readings.settlement import awaits_files
from gridpact.community.trading.market_days import (
    list_deferred_days,
    list_unbilled_days,
    plan_day_billing,
)
from gridpact.community.trading.unconfirmed_texts import describe_causes, describe_unconfirmed
from gridpact.core.errors import Problem
from gridpact.core.text.translation import DayRange, Message, join_messages
from gridpact.ledger.days.checks import CHECK, MemberCheck, Reason, Status, read_check
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.kernel.key_parts import parse_day
from gridpact.ledger.oversight.pending import (
    Cause,
    PendingDay,
    PendingMember,
    PendingPoint,
    list_pending_days,
)
from gridpact.ledger.rules.timetable import list_plans

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gridpact.community.office import Office


def list_unconfirmed_days(office: Office) -> list[PendingDay]:
    """Return the days with new or changed readings that wait, in order.

    This is fast enough for every page, but misses billed days that only other changes have made
    due. `list_blocking_days` has those too.
    """
    if not office.witness:
        return []
    inputs = office.settings.sharing_from, office.settings.first_billed_day
    known = office.entries.results.get("unconfirmed")
    if known is None or known[0] != inputs:
        corrected = unsettled_days(office).intersection(office.open_days())
        due = map(str, (*corrected, *list_deferred_days(office), *list_unbilled_days(office)))
        known = office.entries.results["unconfirmed"] = inputs, _list_pending(office, due)
    return list(known[1])


def list_blocking_days(office: Office, period: str) -> list[PendingDay]:
    """Return the days that wait, up to the end of a period or of any closed one.

    An invoiced day counts too. Closing ends old days, which would lose their corrections.
    """
    if not office.witness:
        return []
    last_day = max(office.settings.days_of(name)[1] for name in {period, *office.issued_periods()})
    due = (get_billed_day(task.body) for task in plan_day_billing(office))
    return [item for item in _list_pending(office, due) if item.day <= last_day.isoformat()]


def _list_pending(office: Office, due: Iterable[str]) -> list[PendingDay]:
    """Return those that wait among the days that are due for billing or are not final yet."""
    view, days = office.view, []
    running = {plan.day.day for plan in list_plans(view, office.market)}
    for day, members in list_pending_days(view, MARKET, running.union(due)):
        if not office.settings.bills_day(at := date.fromisoformat(day)) and office.is_shared(at):
            continue  # It is never billed, and can end without the witness.
        # Until a day is final, a file that the office lacks is no matter for the witness.
        if own := [item for item in members if day not in running or not _lacks_only_files(item)]:
            days.append(PendingDay(day, own))
    return days


def _lacks_only_files(member: PendingMember) -> bool:
    return all(point.cause == Cause.NOT_ON_LEDGER for point in member.points)


def require_confirmed(office: Office, period: str, days: Sequence[PendingDay]) -> None:
    """Raise InputError if there are such days, which a period needs."""
    if texts := describe_unconfirmed(office, days):
        raise build_stop("readings_unconfirmed", [Problem(period, text) for text in texts])


def check_billed_days(office: Office) -> list[Finding]:
    """Ask about billed days whose readings the witness has contradicted since."""
    if not office.witness:
        return []
    disputed = {day for _, day in _list_objections(office)}
    billed = disputed.intersection(office.open_days()) - unsettled_days(office)
    days = [
        PendingDay(day, [item for item in members if item.is_disputed])
        for day, members in list_pending_days(office.view, MARKET, map(str, billed))
    ]
    note = Message("These readings are billed already, so new ones go on the next invoices.")
    texts = (join_messages(" ", text, note) for text in describe_causes(office, days))
    return list_findings("billed_readings_differ", Level.CONFIRM, texts)


def check_released_days(office: Office, period: str) -> list[Finding]:
    """Warn of released readings of a period or the one before, for which the witness has others.

    A witness that was absent may find a difference after the release. The ledger does not tell
    which came first, so nothing can end this warning, and only two closes have it.
    """
    settings, days = office.settings, []
    first_day, last_day = settings.days_of(period)
    first_day = settings.days_of(settings.period(first_day - timedelta(1)))[0]
    for member, day in _list_objections(office) if office.witness else ():
        item = read_check(office.view, MARKET, member, day.isoformat())
        is_current = item.status == Status.RELEASED and item.check.seen == item.digest
        if is_current and first_day <= day <= last_day:
            points = [
                PendingPoint(difference.point, Cause[difference.reason.name], 0, 0)
                for difference in item.check.differences
                if difference.reason in {Reason.DIFFERENT, Reason.NOT_IN_FILES}
            ]
            pending = PendingMember(member, item.digest, item.status, points, False, [])
            days.append(PendingDay(day.isoformat(), [pending]))
    note = Message("A third validator has accepted these readings.")
    texts = (join_messages(" ", text, note) for text in describe_causes(office, days))
    return list_findings("released_readings_differ", Level.WARNING, texts)


def _list_objections(office: Office) -> list[tuple[str, date]]:
    """Return each member and day for which the witness's latest statement has a difference."""
    return sorted(
        (owner_of(key), parse_day(key))
        for key, entry in office.entries.list_entries(CHECK)
        if isinstance(entry.value, MemberCheck) and entry.value.differences
    )


def note_new_readings(office: Office, days: Iterable[date]) -> list[Finding]:
    """Say that the days of an import wait for the witness."""
    billed = sorted(day for day in days if awaits_files(office, day)) if office.witness else []
    if not billed:
        return []
    text = Message(
        "The readings of {days} are billed once the witness {witness} has confirmed them.",
        days=DayRange(billed[0], billed[-1]),
        witness=office.witness,
    )
    return [Finding("awaits_witness", Level.NOTE, text)]
