"""The entries of all kinds of fact, compared with the accepted timeline."""

from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from gridpact.community.database.timeline import TIME_ZONE, read_timeline
from gridpact.community.database.versions import read_version
from gridpact.community.facts.base import Scope
from gridpact.community.facts.kinds import KINDS, get_kind
from gridpact.community.members.directory import read_people
from gridpact.community.members.point_terms import to_steps
from gridpact.community.members.timeline import Entry
from gridpact.core.text.translation import Message, join_messages

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.database.timeline import Value
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office


class Timeline(NamedTuple):
    """The settings and the members, compared with the accepted timeline."""

    values: dict[str, Value]
    """The values that are accepted, or will be with the next change."""
    undated: dict[str, Entry]
    """The entries whose first day is missing, by key."""
    rows: dict[str, dict[str, Entry]]
    """Undated entries of metering points, by the question that stands for them in `undated`."""


def get_timeline(office: Office) -> Timeline:
    """Return the timeline of the present settings and members."""
    inputs = office.settings, read_version(office.folder)
    latest = office.entries.results.get("timeline")
    if latest is None or latest[0] != inputs:
        latest = office.entries.results["timeline"] = inputs, _compare(office)
    timeline: Timeline = latest[1]
    return timeline


def list_undated_entries(office: Office) -> list[Entry]:
    """Return the entries whose first day is missing, with that of each metering point."""
    timeline = get_timeline(office)
    others = (entry for entry in timeline.undated.values() if not entry.question)
    return [*others, *(entry for rows in timeline.rows.values() for entry in rows.values())]


def revert_undated(office: Office, people: Sequence[Person]) -> list[Person]:
    """Return the members as they were before the changes whose first day is missing."""
    timeline = get_timeline(office)
    reverted = {person.id: person for person in people}
    for key, entry in timeline.undated.items():
        kind = get_kind(entry.fact)
        if entry.question:
            earlier = {row: (timeline.values[row], date.max) for row in timeline.rows[key]}
            reverted = {name: kind.date_rows(person, earlier) for name, person in reverted.items()}
        elif person := reverted.get(entry.member):
            steps = {day: str(name) for day, name in to_steps(timeline.values[key]).items()}
            reverted[person.id] = replace(person, member=kind.date_member(person.member, steps))
    return list(reverted.values())


def _compare(office: Office) -> Timeline:
    accepted = read_timeline(office.folder)
    people = [person for person in read_people(office.folder) if not person.is_forgotten]
    days = list(office.entries.days)
    scope = Scope(office, people, days, list(filter(office.settings.bills_own_prices, days)))
    timeline = Timeline({}, {}, {})
    if days:  # The ledger does not know at which midnight a shared day began.
        timeline.values[TIME_ZONE] = office.settings.time_zone
    for entry in (entry for kind in KINDS for entry in kind.list_entries(scope)):
        is_undated = entry.is_undated_change(accepted)
        # No day is billed by an unagreed price, so taking it back is no change.
        is_pending = is_undated or entry.agreed is not None
        timeline.values[entry.key] = entry.get_accepted(accepted) if is_pending else entry.value
        if is_undated and entry.question:
            timeline.rows.setdefault(entry.question, {})[entry.key] = entry
        elif is_undated:
            timeline.undated[entry.key] = entry
    for question, entries in timeline.rows.items():
        first, *others = entries.values()
        more = Message(
            "and of {count} other point", "and of {count} other points", count=len(others)
        )
        subject = join_messages(", ", first.subject, more if others else "")
        timeline.undated[question] = first._replace(key=question, subject=subject)
        timeline.values[question] = timeline.values[first.key]
    return timeline
