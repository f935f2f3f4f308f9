"""Messages for the office on the readings that its witness has not confirmed, with real names."""

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.members.directory import read_people
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.readings.gaps import spans_of
from gridpact.core.text.translation import DayRange, Message, join_messages
from gridpact.ledger.oversight.confirmations import list_releasers, may_confirm
from gridpact.ledger.oversight.pending import Cause, PendingDay

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.office import Office

_NAMES_MAX, _LATE_NAMES_MAX = 50, 5
"""Metering points that a message names. A late file usually concerns all, so a few are enough."""


def describe_unconfirmed(office: Office, days: Sequence[PendingDay]) -> list[Message]:
    """Say for each span of days why it waits and who has to act, and then how it is released."""
    return [*describe_causes(office, days), _advise_release(office, days)] if days else []


def describe_causes(office: Office, days: Sequence[PendingDay]) -> Iterator[Message]:
    """Say for each cause and span of days which metering points it concerns, and what to do."""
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
        is_late = cause in {Cause.NOT_COMPARED, Cause.NOT_ON_LEDGER}
        limit = _LATE_NAMES_MAX if is_late else _NAMES_MAX
        for first, last, names in spans_of(labels[cause]):
            more = Message("and {count} more", count=len(names) - limit) if names[limit:] else ""
            points = join_messages(" ", ", ".join(names[:limit]), more)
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
            "A third validator must accept this, even if the witness confirms the new readings.",
            points=points,
        ),
    }[cause]


def _advise_release(office: Office, days: Sequence[PendingDay]) -> Message:
    if not (releasers := list_releasers(office.genesis, office.view)):
        return Message(
            "No third validator can accept the readings of these days. Admit one, or remove the "
            "witness."
        )
    names = [days[0].day] if len(days) == 1 else sorted({item.day[:7] for item in days})
    commands = (f"`gridpact validator approval approve FOLDER {name}`" for name in names)
    return Message(
        "To bill these readings as they are, ask a third validator ({validators}) to accept them "
        "in its own folder: {commands}",
        validators=", ".join(releasers),
        commands=", ".join(commands),
    ).in_browser(
        Message(
            "To bill these readings as they are, ask a third validator ({validators}) to accept "
            "them on its Approvals page.",
            validators=", ".join(releasers),
        )
    )
