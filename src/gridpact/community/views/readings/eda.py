"""The state of metering points at the grid operator, beside the member table."""

from datetime import date, timedelta
from typing import TYPE_CHECKING

from gridpact.community import clock
from gridpact.community.eda.answers import normalize_point
from gridpact.community.eda.events import (
    ENDINGS,
    LISTS,
    Event,
    drop_other_lists,
    find_states,
    read_events,
)
from gridpact.community.findings import Finding, Level
from gridpact.community.question_types import Question
from gridpact.community.readings.day_prices import first_unbilled_day
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Sequence

    from gridpact.community.member_types import Holding, Person
    from gridpact.community.office import Office

_REJECTION_SHOWN = timedelta(days=14)
"""The request may be repeated in EDA's portal, so no message need ever end its warning."""


def read_point_states(office: Office, people: Iterable[Person]) -> dict[tuple[str, str], Event]:
    """Return the latest event by member's id and metering point, spelled as in the table."""
    states = find_states(
        drop_other_lists(read_events(office.folder), office.settings.eda.community_ids)
    )
    return {
        (person.id, holding.point): event
        for person in (people if states else ())
        for holding in person.member.points
        if (event := states.get((person.id, normalize_point(holding.point))))
    }


def list_messages(office: Office) -> list[Event]:
    """Return the events, except that a point is missing from another community id's list."""
    events = read_events(office.folder)
    own = set(drop_other_lists(events, office.settings.eda.community_ids))
    return [event for event in events if event in own or not (event.member and event.is_missing)]


def check_points(office: Office, people: Sequence[Person]) -> list[Finding]:
    """Warn of rejections, and of states that the member table contradicts."""
    members, findings = {person.id: person.member for person in people}, []
    for (member_id, point), event in read_point_states(office, people).items():
        member = members[member_id]
        holdings = [holding for holding in member.points if holding.point == point]
        is_closed = all(holding.state in {"refused", "left"} for holding in holdings)
        if event.is_rejection and not is_closed:
            code, advice = "eda_rejected", Message("Send a new request, or edit the member.")
        elif _contradicts(event, [holding for holding in holdings if holding.takes_part]):
            code, advice = "eda_differs", Message("The member table differs. Edit the member.")
        else:
            continue
        text = Message(
            "{name}, {point}: {state}. {advice}",
            name=member.name,
            point=point,
            state=event.describe(),
            advice=advice,
        )
        findings.append(Finding(code, Level.WARNING, text))
    return [*findings, *_check_other_requests(office, members.keys())]


def ask_about_points(office: Office, people: Sequence[Person]) -> Iterator[Question]:
    """Yield a question for each point that the next invoices would bill against the operator."""
    members, start = {person.id: person.member for person in people}, first_unbilled_day(office)
    days = [day for day in office.entries.list_days("energy") if day >= start]
    for (member_id, point), event in read_point_states(office, people).items():
        holdings = [item for item in members[member_id].holdings if item.point == point]
        disputed = [(day, h.percent) for h in holdings for day in days if _disputes(event, h, day)]
        if disputed and event.code in {*LISTS, *ENDINGS}:
            day, percent = min(disputed)
            text = Message(
                "{name}, {point}: {state}. But the member table bills {day} with a factor of "
                "{percent} %. Edit the member.",
                name=members[member_id].name,
                point=point,
                state=event.describe(),
                day=day,
                percent=percent,
            )
            value = f"{event.first_day} {event.last_day} {event.percent} {percent}"
            finding = Finding("eda_differs", Level.CONFIRM, text)
            yield Question(f"eda:{member_id}:{point}", finding, value, member_id, first_day=day)


def _disputes(event: Event, row: Holding, day: date) -> bool:
    """Return whether a row of the table bills a day that the operator has not, or not so."""
    # Other rows may be an earlier participation, or have a factor that changed after the list.
    is_early = day < (event.first_day or date.min) <= row.last_day
    is_listed = event.percent_day and row.first_day <= event.percent_day <= row.last_day
    is_outside = is_early or day > (event.last_day or date.max)
    differs = is_outside or bool(is_listed and row.percent != event.percent)
    return differs and row.first_day <= day <= row.last_day


def _check_other_requests(office: Office, member_ids: Collection[str]) -> Iterator[Finding]:
    """Warn of recent rejections of requests for readings, a list or a factor, until a new one."""
    events = [event for event in read_events(office.folder) if not event.is_state]
    latest = {(event.point, event.code): event for event in events if event.is_request}
    since = clock.now(office) - _REJECTION_SHOWN
    recent = {request.conversation_id for request in latest.values() if request.time > since}
    for event in events:
        is_own = not event.member or event.member in member_ids
        if event.is_rejection and event.conversation_id in recent and is_own:
            text = Message(
                "{point}: {state}. Send a new request.", point=event.point, state=event.describe()
            )
            yield Finding("eda_rejected", Level.WARNING, text)


def _contradicts(event: Event, billed: Sequence[Holding]) -> bool:
    """Return whether the table bills days beyond the operator's, or lacks a running point."""
    if event.code not in {*LISTS, *ENDINGS}:
        return False
    last_billed = max((holding.last_day for holding in billed), default=date.min)
    if event.code in LISTS and event.first_day:
        running_day, last_day = max(event.first_day, event.time.date()), event.last_day or date.max
        return last_billed > last_day or last_billed < running_day <= last_day
    if event.last_day:
        return last_billed > event.last_day
    return any(holding.first_day <= event.time.date() < holding.last_day for holding in billed)
