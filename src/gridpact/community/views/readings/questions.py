"""Questions about the grid operator's messages: totals that differ, and unknown kinds."""

from collections import defaultdict
from datetime import timedelta
from hashlib import sha256
from typing import TYPE_CHECKING

from gridpact.community.database.answers import read_left_items
from gridpact.community.findings import Finding, Level
from gridpact.community.ledger_days import energy_of
from gridpact.community.members.membership_gaps import find_membership_gaps
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.question_types import Question
from gridpact.community.readings.day_prices import first_unbilled_day
from gridpact.community.readings.inbox import INBOX, UNKNOWN
from gridpact.community.readings.operator_totals import Contradiction, find_contradictions
from gridpact.core.text.translation import DayRange, Energy, Message, join_messages
from gridpact.energy.metering.messages.content import Quantity

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office

_UNKNOWN_MESSAGES = "unknown-messages"
_NAMES: dict[str, Message] = {
    Quantity.IMPORT: Message("Consumption"),
    Quantity.ALLOCATED: Message("Consumption from the community"),
    Quantity.RESIDUAL: Message("Consumption from the grid"),
    Quantity.EXPORT: Message("Feed-in"),
    Quantity.SHARED: Message("Feed-in to the community"),
    Quantity.SURPLUS: Message("Feed-in to the grid"),
}


def ask_about_membership_gaps(office: Office, people: Sequence[Person]) -> Iterator[Question]:
    """Yield a question for each gap after a membership that has unbilled readings."""
    unbilled = first_unbilled_day(office)
    for gap in find_membership_gaps(people, with_ends=True):
        start = max(gap.first_day, unbilled)
        point_id = ledger_point_id(office, gap.point)
        days = (day for day in office.entries.list_days("energy") if start <= day <= gap.last_day)
        holders = [person.id for person in (gap.before, gap.after) if person]
        energies = (energy_of(office, holder, day) for day in days for holder in holders)
        if any(
            item.point == point_id and any((*item.taken_wh, *item.given_wh))
            for energy in filter(None, energies)
            for item in energy.points
        ):
            yield Question(
                f"gap:{gap.before.id}:{gap.first_day}:{gap.last_day}",
                Finding("membership_gap", Level.CONFIRM, gap.describe()),
                member=gap.before.id,
                first_day=gap.first_day,
            )


def ask_about_totals(office: Office, people: Sequence[Person]) -> Iterator[Question]:
    """Yield a question for each period in which a member's or the community's totals differ."""
    names = {person.id: person.member.name for person in people}
    groups: defaultdict[tuple[str, str], list[Contradiction]] = defaultdict(list)
    for item in find_contradictions(office, people):
        period = office.settings.period(item.total.end_day - timedelta(1))
        groups[period, item.total.member or ""].append(item)
    for (period, member), items in sorted(groups.items()):
        name = f"totals:{member or 'community'}:{period}"
        values = [(*item.total[:5], item.total.wh, item.readings_wh) for item in items]
        if _are_left(office, name, values):
            continue
        total, readings_wh = max(items, key=lambda item: abs(item.total.wh - item.readings_wh))
        # A whole id of 33 characters is too wide for the to-do list.
        point = f"…{total.subject[-11:]}" if total.subject[11:] else total.subject
        text = join_messages(
            " ",
            Message(
                "{name}: {count} total of the grid operator contradicts the readings.",
                "{name}: {count} totals of the grid operator contradict the readings. This one "
                "differs most.",
                name=f"{names[member]}, {point}" if member else Message("Whole community"),
                count=len(items),
            ),
            Message(
                "{quantity}, {days}: the total is {stated}, but the readings add up to {summed}.",
                quantity=_NAMES[total.quantity],
                days=DayRange(total.first_day, total.end_day - timedelta(1)),
                stated=Energy(total.wh),
                summed=Energy(readings_wh),
            ),
            Message("That total is the difference of two register readings.")
            if total.kind == "register"
            else "",
            Message("The readings are billed. Ask the grid operator to correct the wrong values."),
        )
        yield Question(
            name,
            Finding("total_differs", Level.CONFIRM, text),
            _hash_each(values),
            member,
            first_day=min(item.total.first_day for item in items),
        )


def ask_about_unknown_messages(office: Office) -> Iterator[Question]:
    """Yield a question while the inbox keeps files with messages of an unknown kind."""
    names = sorted(path.name for path in (office.folder / INBOX / UNKNOWN).glob("[!.]*"))
    if names and not _are_left(office, _UNKNOWN_MESSAGES, names):
        text = Message(
            "{count} file in {folder} has a message that was not understood and is not billed: "
            "{file}. Ask the grid operator whether it has readings.",
            "{count} files in {folder} have messages that were not understood and are not "
            "billed, such as {file}. Ask the grid operator whether they have readings.",
            count=len(names),
            folder=f"{INBOX}/{UNKNOWN}",
            file=names[-1],
        )
        finding = Finding("unknown_message", Level.WARNING, text)
        yield Question(_UNKNOWN_MESSAGES, finding, _hash_each(names), changes_documents=False)


def _are_left(office: Office, question: str, values: Sequence[object]) -> bool:
    """Return whether an answer covers all values, also if it had others that are gone since."""
    covered = set(read_left_items(office.folder, question))
    # Up to version 0.5.0, an answer had one hash for all values.
    return _hash_values(values) in covered or covered.issuperset(_hash_each(values).split())


def _hash_each(values: Iterable[object]) -> str:
    return " ".join(sorted(_hash_values([value]) for value in values))


def _hash_values(values: Iterable[object]) -> str:
    return sha256("".join(sorted(map(str, values))).encode(errors="replace")).hexdigest()[:32]
