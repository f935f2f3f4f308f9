"""The days that the office cannot bill before the witness confirms or a partner releases them."""

from __future__ import annotations

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.findings import Finding, Level, build_stop, list_findings
from gridpact.community.ledger_days import unsettled_days
from gridpact.community.membership.directory import read_people
from gridpact.community.membership.terms import ledger_point_id
from gridpact.community.office import MARKET
from gridpact.community.readings.gaps import spans_of
from gridpact.community.readings.settlement import awaits_files
from gridpact.community.trading.market_days import (
    list_deferred_days,
    list_unbilled_days,
    plan_day_billing,
)
from gridpact.community.witness_rules import get_billed_day
from gridpact.core.errors import Problem
from gridpact.core.text.translation import DayRange, Message, join_messages
from gridpact.ledger.days.checks import CHECK, MemberCheck
from gridpact.ledger.kernel.key_parts import parse_day
from gridpact.ledger.oversight.confirmations import list_releasers, may_confirm
from gridpact.ledger.oversight.pending import Cause, PendingDay, PendingMember, list_pending_days
from gridpact.ledger.rules.timetable import list_plans

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from gridpact.community.office import Office

_NAMES_MAX = 5
"""Number of metering points that a message names."""


def list_unconfirmed_days(office: Office) -> list[PendingDay]:
    """Return the days with new or changed readings that wait, in order.

    This is fast enough for every page, but misses billed days that only other changes have made
    due. `list_blocking_days` has those too.
    """
    if not office.witness:
        return []
    inputs, known = office.settings.sharing_from, office.entries.results.get("unconfirmed")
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
    """Warn of billed days whose readings the witness has contradicted since."""
    if not office.witness:
        return []
    disputed = {
        parse_day(key)
        for key, entry in office.entries.list_entries(CHECK)
        if isinstance(entry.value, MemberCheck) and entry.value.differences
    }
    billed = disputed.intersection(office.open_days()) - unsettled_days(office)
    days = [
        PendingDay(day, [item for item in members if item.is_disputed])
        for day, members in list_pending_days(office.view, MARKET, map(str, billed))
    ]
    note = Message("These readings are billed already, so new ones go on the next invoices.")
    texts = (join_messages(" ", text, note) for text in _describe_causes(office, days))
    return list_findings("billed_readings_differ", Level.WARNING, texts)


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


def describe_unconfirmed(office: Office, days: Sequence[PendingDay]) -> list[Message]:
    """Say for each span of days why it waits and who has to act, and then how it is released."""
    return [*_describe_causes(office, days), _advise_release(office, days)] if days else []


def _describe_causes(office: Office, days: Sequence[PendingDay]) -> Iterator[Message]:
    people = {person.id: person.member for person in read_people(office.folder)}
    numbers = {
        ledger_point_id(office, holding.point): holding.point
        for member in (people.values() if days else ())
        for holding in member.holdings
    }
    labels: dict[Cause, dict[date, list[str]]] = defaultdict(lambda: defaultdict(list))
    for day, members in days:
        for item in members:
            name = people[item.member].name if item.member in people else item.member
            is_replaced = any(point.cause == Cause.REPLACED for point in item.points)
            for point, cause, *_ in item.points:
                # A confirmation would not help such a member, so nobody is asked for one.
                if not (is_replaced and cause == Cause.NOT_COMPARED):
                    label = f"{name} ({numbers[point]})" if point in numbers else name
                    labels[cause][date.fromisoformat(day)].append(label)
    for cause in Cause:
        for first, last, names in spans_of(labels[cause]):
            points = join_messages(
                " ",
                ", ".join(names[:_NAMES_MAX]),
                Message("and {count} more", count=len(names[_NAMES_MAX:]))
                if names[_NAMES_MAX:]
                else "",
            )
            yield join_messages(": ", DayRange(first, last), _explain(office, cause, points))


def _explain(office: Office, cause: Cause, points: Message) -> Message:
    witness = office.witness
    if cause == Cause.NOT_COMPARED and not may_confirm(office.genesis, office.view):
        return Message(
            "The witness {witness} has left or runs the office, so it cannot confirm the readings "
            "of {points}. Propose another witness.",
            witness=witness,
            points=points,
        )
    return {
        Cause.NOT_COMPARED: Message(
            "The witness {witness} has not confirmed the readings of {points} yet. It needs the "
            "grid operator's file, and its node must run.",
            witness=witness,
            points=points,
        ),
        Cause.DIFFERENT: Message(
            "The witness {witness} has other values for {points}. Find out whose file is outdated, "
            "and import the right one here or at the witness.",
            witness=witness,
            points=points,
        ),
        Cause.NOT_IN_FILES: Message(
            "The files of the witness {witness} lack {points}. Correct the member table if it is "
            "wrong; otherwise the witness needs the complete file.",
            witness=witness,
            points=points,
        ),
        Cause.ESTIMATED: Message(
            "The witness cannot confirm your estimates for {points}. Import the measured values.",
            points=points,
        ),
        Cause.NOT_ON_LEDGER: Message(
            "The readings of {points} are missing, and the witness confirms no estimates. Import "
            "the grid operator's file.",
            points=points,
        ),
        Cause.REPLACED: Message(
            "Trades were settled with unconfirmed readings of {points}, which have changed since. "
            "This needs a release, even if the witness confirms the new readings.",
            points=points,
        ),
    }[cause]


def _advise_release(office: Office, days: Sequence[PendingDay]) -> Message:
    if not (releasers := list_releasers(office.genesis, office.view)):
        return Message(
            "No third validator can release these days. Admit one, or remove the witness."
        )
    names = [days[0].day] if len(days) == 1 else sorted({item.day[:7] for item in days})
    commands = (f"`gridpact validator approval approve FOLDER {name}`" for name in names)
    return Message(
        "To bill these readings as they are, ask a third validator ({validators}) to release them "
        "in its own folder: {commands}",
        validators=", ".join(releasers),
        commands=", ".join(commands),
    ).in_browser(
        Message(
            "To bill these readings as they are, ask a third validator ({validators}) to release "
            "them on its Approvals page.",
            validators=", ".join(releasers),
        )
    )
