"""Detection of stale days, whose members, terms or readings changed after their settlement.

A day is checked by settling it again on a copy of the state, with the ledger's own rules.
"""

from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.findings import build_stop
from gridpact.community.ledger.trial import TrialState
from gridpact.community.members.directory import read_people
from gridpact.community.members.enrolment import plan_enrolment
from gridpact.community.members.timeline import get_tariffs
from gridpact.community.office import MARKET, OFFICE
from gridpact.community.readings.gaps import spans_of
from gridpact.community.readings.settlement import plan_settlement
from gridpact.core.errors import Problem
from gridpact.core.model import Verdict
from gridpact.core.text.translation import Message
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.days.memberships import apply_membership
from gridpact.ledger.days.overrides import DeviceOverride, OverrideDevices, override_key
from gridpact.ledger.days.types import (
    DayEnergy,
    MarkedEnergy,
    Membership,
    ReportDay,
    SetMembership,
    SettleDay,
    energy_key,
    marks_key,
    split_marks,
)
from gridpact.ledger.rules.interfaces import DeferredContext
from gridpact.ledger.rules.witness import WITNESS

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office, Task


def find_stale_days(
    office: Office, people: Sequence[Person], last_day: date = date.max
) -> dict[date, list[str]]:
    """Return the stale days up to `last_day`, each with the members whose readings it lacks."""
    days = [day for day in filter(office.settings.bills_day, office.open_days()) if day <= last_day]
    if not days:
        return {}
    # Closing asks for its preview and again for the issue, and each time would take as long as
    # settling all open days did.
    inputs = days, list(people), office.settings, get_tariffs(office)
    latest = office.entries.results.get("stale")
    if latest is None or latest[0] != inputs:
        tasks, waiting = plan_settlement(office, people, days, {})
        # A market's changed days are billed again before closing, but only with the readings that
        # are stored under their holders. An interrupted handover leaves them with the former one.
        moved = (task.body.day for task in tasks if isinstance(task.body, ReportDay))
        changed_days = {day for day in map(date.fromisoformat, moved) if not office.is_shared(day)}
        if any(map(office.is_shared, days)):
            changed_days |= simulate(office, [*plan_enrolment(office, people), *tasks])[1]
        stale = {day: names for day, names in waiting.items() if office.is_shared(day)}
        latest = office.entries.results["stale"] = inputs, {day: [] for day in changed_days} | stale
    return dict(latest[1])


def find_last_affected_day(office: Office, period: str) -> date:
    """Return the last day that closing a period bills or may end."""
    # Closing an earlier period again also makes old days of later periods final.
    return max(office.settings.days_of(name)[1] for name in {period, *office.issued_periods()})


def require_current(office: Office, period: str) -> None:
    """Raise InputError if a day up to the end of this period or of a closed one is stale."""
    last_day = find_last_affected_day(office, period)
    stale = find_stale_days(office, read_people(office.folder), last_day)
    problems = [Problem(period, text) for text in describe_waiting_days(stale)]
    if stale and not problems:
        text = Message(
            "Members, prices or readings have changed since {first} was settled, and the ledger "
            "rejects its new settlement. Check the latest changes to members and prices.",
            first=min(stale),
        )
        problems.append(Problem(period, text))
    if problems:
        raise build_stop("days_outdated", problems)


def describe_waiting_days(waiting: Mapping[date, list[str]]) -> Iterator[Message]:
    """Describe settled days that cannot be settled again because readings are missing."""
    for first, last, names in spans_of(waiting):
        yield Message(
            "{first} was settled without the readings of {names}. "
            "Import them, or correct the first or last day in the member table.",
            "{count} days from {first} on were settled without the readings of {names}. "
            "Import them, or correct the first or last day in the member table.",
            count=(last - first).days + 1,
            first=first,
            names=", ".join(names),
        )


def simulate(office: Office, tasks: Iterable[Task]) -> tuple[TrialState, set[date]]:
    """Apply transactions to a copy of the state.

    Return that copy, and the days whose settlement changes or is rejected. The copy has no witness,
    so it shows the amounts that follow once the readings are confirmed.
    """
    rules = rules_of(office.genesis)
    state = TrialState(office.entries)
    state.changes[WITNESS] = None
    changed_days = set()
    for task in tasks:
        body, draft = task.body, state.draft(0)
        verdict = try_task(DeferredContext(rules, draft, OFFICE, b""), task)
        # Settling a day writes nothing if the result is the stored one.
        if isinstance(body, SettleDay) and (draft.writes or verdict != Verdict.ACCEPTED):
            changed_days.add(date.fromisoformat(body.day))
        draft.commit()
    return state, changed_days


def try_task(context: DeferredContext, task: Task) -> Verdict:
    """Write the effect of a transaction to a draft, without signing or submitting it."""
    body, payload, draft = task.body, task.payload, context.draft
    marks = None
    if isinstance(payload, MarkedEnergy):
        payload, marks = split_marks(payload)
    if isinstance(body, OverrideDevices):
        draft.put(override_key(body.participant, MARKET, body.day), DeviceOverride(0))
    elif isinstance(body, ReportDay) and isinstance(payload, DayEnergy):
        draft.put(energy_key(body.participant, MARKET, body.day), payload)
        # In a market, a provisional value replaces no reading, and a final one does.
        draft.put_or_delete(marks_key(body.participant, MARKET, body.day), marks)
    elif isinstance(body, SetMembership) and isinstance(payload, Membership):
        return apply_membership(context, body, payload)  # as if the partners had approved it
    elif effect := context.rules.kinds[task.kind].effect:
        return effect(context, body, payload)
    return Verdict.ACCEPTED
