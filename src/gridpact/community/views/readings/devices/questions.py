"""The question about a lasting difference between a member's device and the billed readings."""

from collections import defaultdict
from typing import TYPE_CHECKING

from gridpact.community.database.answers import Answer, read_answers
from gridpact.community.findings import Finding, Level
from gridpact.community.question_types import Question
from gridpact.community.views.readings.devices.comparison import (
    WINDOW_DAYS,
    ComparedDay,
    Direction,
    compare_devices,
)
from gridpact.core.text.translation import DayRange, Energy, Message, join_messages

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office

GROWTH_PERCENT = 10
"""Percentage points by which an answered difference may grow before the question returns."""


def ask_about_devices(office: Office, people: Sequence[Person]) -> Iterator[Question]:
    """Yield a question for each member whose device has a lasting difference."""
    names = {person.id: person.member.name for person in people}
    for member, comparison in compare_devices(office, names).items():
        if not (days := comparison.lasting):
            continue
        text = join_messages(
            " ",
            Message(
                "The meter reader of {name} differs from the billed readings.", name=names[member]
            ),
            *describe_differences(days),
            Message(
                "Compare these days with the grid operator's portal. If the billed readings are "
                "wrong, import the right file. Otherwise ask the member to check the reader."
            ),
        )
        answer = find_answer(office.folder, member, days)
        sizes = (f"{kind}={percent}" for kind, percent in _measure_sizes(days).items())
        yield Question(
            _name_question(member),
            Finding("device_differs", Level.WARNING, text),
            answer.value if answer else " ".join(sizes),
            member,
            changes_documents=False,
        )


def describe_differences(days: Sequence[ComparedDay]) -> list[Message]:
    """Return a sentence with both sums for each direction and sign of a lasting difference."""
    sentences = []
    for group in _group_by_kind(days).values():
        is_import = group[0].direction is Direction.IMPORT
        sentences.append(
            Message(
                "{quantity} on {count} day ({days}): {billed} billed, {measured} by the reader.",
                "{quantity} on {count} days ({days}): {billed} billed, {measured} by the reader.",
                count=len(group),
                quantity=Message("Consumption") if is_import else Message("Feed-in"),
                days=DayRange(group[0].day, group[-1].day),
                billed=Energy(sum(day.billed_wh for day in group)),
                measured=Energy(sum(day.device_wh for day in group)),
            )
        )
    return sentences


def find_answer(folder: Path, member: str, days: Sequence[ComparedDay]) -> Answer | None:
    """Return the office's answer if it covers a lasting difference.

    A reader that is wired wrongly differs again every day. So an answer covers further days too,
    unless their difference is of another kind or clearly larger.
    """
    if (answer := read_answers(folder).get(_name_question(member))) is None:
        return None
    covered = dict(size.split("=") for size in answer.value.split())
    is_covered = all(
        kind in covered and percent <= int(covered[kind]) + GROWTH_PERCENT
        for kind, percent in _measure_sizes(days).items()
    )
    return answer if is_covered else None


def _name_question(member: str) -> str:
    return f"device:{member}"


def _group_by_kind(days: Sequence[ComparedDay]) -> dict[str, list[ComparedDay]]:
    """Group days by direction and sign, so that differences cannot cancel out in a sum."""
    groups = defaultdict(list)
    for day in days:
        sign = "more" if day.billed_wh > day.device_wh else "less"
        groups[f"{day.direction.name.lower()}-{sign}"].append(day)
    return groups


def _measure_sizes(days: Sequence[ComparedDay]) -> dict[str, int]:
    """Return the latest size of each kind of difference, in percent of the larger sum."""
    sizes = {}
    for kind, group in _group_by_kind(days).items():
        billed_wh = sum(day.billed_wh for day in group[-WINDOW_DAYS:])
        device_wh = sum(day.device_wh for day in group[-WINDOW_DAYS:])
        sizes[kind] = 100 * abs(billed_wh - device_wh) // max(billed_wh, device_wh)
    return sizes
