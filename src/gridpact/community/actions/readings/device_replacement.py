"""The action that answers the question about devices' readings by billing the files instead."""

from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.actions.billing.changed_amounts import (
    Correction,
    corrections,
    note_further_corrections,
)
from gridpact.community.actions.readings.imports.devices import note_replacements, plan_overrides
from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.billing.issue_log import require_issued
from gridpact.community.database.answers import read_left_items
from gridpact.community.findings import Level, build_stop, list_findings
from gridpact.community.members.directory import read_people
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import Office, Task
from gridpact.community.views.readings.devices.replacement import (
    DeviceDifference,
    find_differences,
)
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from datetime import date


class Replacement(NamedTuple):
    """The transactions of a replacement, and its corrections of invoiced days."""

    tasks: list[Task]
    changes: list[Correction]


@dataclass(frozen=True)
class ReplaceDeviceReadings(Action[Replacement, None]):
    """Bill imported readings in place of the devices', also where they differ only slightly."""

    question: str
    """`device-readings:PERIOD:MEMBER`, or its first parts for all members or all periods."""
    name = "replace-device-readings"
    finishes_first = True
    title = Message("Replacing devices' readings")

    def plan(self, office: Office, today: date) -> Plan[Replacement]:
        """Find the days, and the amounts that change on invoiced ones."""
        require_issued(office)
        people = read_people(office.folder)
        present = [person for person in people if not person.is_forgotten]
        if not (differences := list(self._select(office, find_differences(office, present)))):
            text = Message(
                "No imported readings differ from those of a device here. Import the grid "
                "operator's file first. A day that has ended needs a manual row."
            )
            raise build_stop("question_not_open", [Problem(self.question, text)])
        tasks = plan_overrides(office, differences)
        tasks += get_mode(office).plan_day_billing(tasks)
        changes = list(corrections(office, people, tasks))
        findings = [
            *note_replacements(differences),
            *list_findings("correction", Level.NOTE, (item.describe() for item in changes)),
            *note_further_corrections(office, tasks),
        ]
        digest = compute_digest(([item.days for item in differences], changes))
        return Plan(Replacement(tasks, changes), findings, digest)

    def apply(self, session: Session, preview: Replacement) -> ActionOutcome[None]:
        """Write the decision, and bill the final days again."""
        session.office.write(preview.tasks, session.key, session.progress)
        return ActionOutcome(None, Message("The imported readings replace those of the devices."))

    def _select(
        self, office: Office, differences: Sequence[DeviceDifference]
    ) -> Iterator[DeviceDifference]:
        for item in differences:
            if item.question == self.question:
                yield item
            elif item.question.startswith(f"{self.question}:"):
                # An answer for everybody must not undo a decision about one member.
                left = read_left_items(office.folder, item.question)
                if days := [day for day in item.days if day.label not in left]:
                    yield item._replace(days=days)
