"""Changes of members and prices that the office has stored, but the ledger still lacks.

They come from a settings file that was edited by hand, or from an interrupted command.
"""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.backups.restore import MARK
from gridpact.community.members.enrolment import (
    list_unenrolled,
    plan_enrolment,
    require_enrolled,
)
from gridpact.community.readings.settlement import repriced_days
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import date

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office, Task


class Backlog(NamedTuple):
    """The work that an import or a close does before its own."""

    enrolment: list[Task]
    days: list[date]
    """The settled days that may get other amounts."""
    warnings: list[Message]


def plan_backlog(office: Office, people: Sequence[Person], *, has_devices: bool) -> Backlog:
    """Compare the stored members and prices with the ledger.

    Raises:
        InputError: the members differ, and the office's records cannot complete the change.
    """
    is_backup = (office.folder / MARK).exists()
    # A backup may be older than its ledger, and the database lacks a market's plants and devices.
    if is_backup or has_devices:
        require_enrolled(office, people)
    if is_backup:
        return Backlog([], [], [])
    if not (enrolment := plan_enrolment(office, people)):
        return Backlog([], repriced_days(office), [])
    warnings = [
        Message(
            "The ledger has other days or metering points for {name} than the member list, as "
            "after an interrupted change. The member list applies, so check that it is up to date.",
            name=person.member.name,
        )
        for person in list_unenrolled(office, people)
    ]
    # One member's terms change the shares of all others.
    return Backlog(enrolment, list(filter(office.is_shared, office.open_days())), warnings)
