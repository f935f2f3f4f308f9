"""The part of an import that concerns the readings of members' devices, if a market bills them."""

from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.community.findings import Finding, Level, build_stop, list_findings
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.office import MARKET, Task, command_line
from gridpact.community.readings.settlement import awaits_files
from gridpact.community.readings.staleness import simulate
from gridpact.community.views.questions import select_open
from gridpact.community.views.readings.devices.replacement import (
    QUESTION,
    REPLACE,
    ask_about_differences,
    find_differences,
)
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message, join_messages, verbatim
from gridpact.ledger.days.overrides import OVERRIDES_SINCE, OverrideDevices
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.transactions import Kind

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.community.readings.series import Readings
    from gridpact.community.views.readings.devices.replacement import DeviceDifference


def compare_with_devices(
    office: Office, people: Sequence[Person], readings: Readings, tasks: Sequence[Task]
) -> list[DeviceDifference]:
    """Compare the members and days of some files, as they will be stored after `tasks`."""
    if all(awaits_files(office, day) for day in readings.days):
        return []
    points = {ledger_point_id(office, point) for point in readings.points}
    people = [
        person
        for person in people
        if any(ledger_point_id(office, item.point) in points for item in person.member.holdings)
    ]
    imported = office.with_changes(simulate(office, tasks)[0].changes)
    return find_differences(imported, people, readings.days)


def plan_overrides(office: Office, differences: Sequence[DeviceDifference]) -> list[Task]:
    """Return the transactions by which the imported readings replace the devices'.

    Raises:
        InputError: the validators' rules do not allow that yet.
    """
    # A ledger without partners gets the latest rules with the office's next write.
    is_shared = len(get_seats(office.genesis, office.view).active) > 1
    if differences and is_shared and office.rules_version < OVERRIDES_SINCE:
        text = Message(
            "Replacing a device's readings needs rules version {version}. Propose it to the "
            "validators first.",
            version=OVERRIDES_SINCE,
        )
        raise build_stop("rules_too_old", [Problem("", text)])
    return [
        Task(
            Kind.OVERRIDE_DEVICES,
            OverrideDevices(MARKET, item.person.id, day.day.isoformat(), day.version),
            None,
            f"replacement of the device readings of {item.person.id} on {day.day}",
        )
        for item in differences
        for day in item.days
    ]


def note_replacements(differences: Sequence[DeviceDifference]) -> list[Finding]:
    """Return a note with both figures for each member and period whose readings are replaced."""
    decision = Message("The file is billed instead.")
    texts = (join_messages(" ", item.describe(), decision) for item in differences)
    return list_findings("device_readings_replaced", Level.NOTE, texts)


def check_differences(office: Office, differences: Sequence[DeviceDifference]) -> list[Finding]:
    """Return a warning for each open question, or else one note on the other differences."""
    if questions := select_open(office, ask_about_differences(office, differences)):
        # The inbox holds a file for anything that needs a confirmation, and this one is to be kept.
        return [replace(question.finding, level=Level.WARNING) for question in questions]
    if not differences:
        return []
    text = Message(
        "The devices' readings stay billed, because the differences are small or you chose to keep "
        "them."
    )
    periods = {item.question.rpartition(":")[0] for item in differences}
    scope = QUESTION if len(periods) > 1 else periods.pop()
    command = command_line("answer", office.folder, scope, REPLACE)
    advice = verbatim(f"To bill the files anyway, run `{command}`.")
    message = join_messages(" ", text, advice).in_browser(text)
    return [Finding("device_readings_kept", Level.NOTE, message)]
