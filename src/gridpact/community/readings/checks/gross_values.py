"""Detection of gross load and generation that are about to be billed as grid registers."""

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.community.database.answers import ASKED, LEAVE, Answer, insert_answers, read_answers
from gridpact.community.database.connection import write_database
from gridpact.community.findings import Finding, Level
from gridpact.community.question_types import Question
from gridpact.community.readings.series import FED_IN, TAKEN
from gridpact.core.text.translation import Energy, Message
from gridpact.core.units import SECONDS_PER_HOUR

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from gridpact.community.member_types import Person
    from gridpact.community.readings.series import Readings

BASE_LOAD_W = 50
"""Mean power that a household's gross load hardly ever falls below."""
OVERLAP_SHARE = 0.75
"""Share of a member's export intervals that must also have import before it is asked.

A meter at the grid connection records both only when the flow reverses within an interval.
"""
INTERVALS_MIN = 6
_NETTED = "netted"
"""The answer that an import gives by replacing the doubtful readings."""


class Overlaps(NamedTuple):
    """An import's findings on members who draw and feed in at the same time."""

    questions: Sequence[Message] = ()
    changes: Sequence[Answer] = ()
    """The answers that the import gives, since it cannot pass its questions without them."""

    def save(self, folder: Path) -> None:
        """Store the answers."""
        if self.changes:
            with write_database(folder) as db:
                insert_answers(db, self.changes)


def find_overlaps(folder: Path, readings: Readings, people: Sequence[Person]) -> Overlaps:
    """Ask about gross values, unless somebody has accepted them for the same metering points."""
    answers = read_answers(folder)
    questions, changes = [], []
    for person, text in _check_members(readings, people):
        points = " ".join(sorted({holding.point for holding in person.member.holdings}))
        answer = Answer(_name_question(person), person.id, points, LEAVE, "", readings.days[0])
        old = answers.get(answer.subject)
        state = old.answer if old and old.value == points else ""
        if text and state != LEAVE:
            questions.append(text)
            changes.append(answer)
        elif old and old.answer == ASKED and old.day in readings.days:
            changes.append(old._replace(answer=_NETTED))
    return Overlaps(questions, changes)


def ask_about_overlaps(folder: Path, people: Sequence[Person]) -> Iterator[Question]:
    """Yield the stored questions, which imports up to version 0.7.0 passed without an answer."""
    answers = read_answers(folder)
    for person in people:
        if (asked := answers.get(_name_question(person))) and asked.answer == ASKED:
            text = Message(
                "In the readings from {day}, {name} draws from the grid while feeding in. That is "
                "right for a plant with its own grid connection. Otherwise name the columns "
                "'{name} load' and '{name} PV' and import again, so that they are netted.",
                day=asked.day,
                name=person.member.name,
            )
            finding = Finding("gross_values", Level.WARNING, text)
            yield Question(asked.subject, finding, asked.value, person.id, changes_documents=False)


def _name_question(person: Person) -> str:
    return f"full-feed-in:{person.id}"


def _check_members(
    readings: Readings, people: Sequence[Person]
) -> Iterator[tuple[Person, Message | None]]:
    """Yield each member with readings, and a question if it mostly imports while it exports."""
    if readings.stated or len(readings.starts_s) < INTERVALS_MIN:
        return
    interval_s = int(readings.starts_s[1] - readings.starts_s[0])
    if interval_s > SECONDS_PER_HOUR:
        return  # The flow reverses within most long intervals.
    threshold_wh = BASE_LOAD_W * interval_s / SECONDS_PER_HOUR
    rows = {point: row for row, point in enumerate(readings.points)}
    for person in people:
        member = person.member
        own = sorted({rows[holding.point] for holding in member.holdings})
        measured_wh = (readings.wh[:, own] * ~readings.unread[own]).sum(axis=1)
        overlap_wh = np.minimum(measured_wh[TAKEN], measured_wh[FED_IN])
        exporting = int((measured_wh[FED_IN] >= threshold_wh).sum())
        both = int((overlap_wh >= threshold_wh).sum())
        if both >= max(INTERVALS_MIN, OVERLAP_SHARE * exporting):
            text = Message(
                "{name} also draws from the grid in {both} of {exporting} intervals with feed-in; "
                "{energy} count in both directions. That is right for a plant with its own grid "
                "connection; if you import the values, you are not asked again. If they are one "
                "household's load and generation, name the columns '{name} load' and '{name} PV', "
                "so that they are netted.",
                name=member.name,
                both=both,
                exporting=exporting,
                energy=Energy(int(overlap_wh.sum())),
            )
            yield person, text
        elif own and not readings.unread[own].all(axis=1).any():
            yield person, None
