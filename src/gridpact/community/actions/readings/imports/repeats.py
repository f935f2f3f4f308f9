"""Detection of repeated messages that are needed again."""

from typing import TYPE_CHECKING

from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.community.actions.readings.imports.late_readings import has_ended
from gridpact.community.ledger_days import energy_of
from gridpact.community.member_types import key_of
from gridpact.community.members.directory import read_people
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.readings.deliveries import list_lost
from gridpact.community.readings.message_log import DIGEST_LENGTH
from gridpact.core.errors import InputError
from gridpact.energy.metering.messages.assembly import find_days
from gridpact.energy.metering.messages.content import Content
from gridpact.energy.metering.messages.files import read_message_file
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from datetime import date
    from pathlib import Path

    from gridpact.community.member_types import Holding, Person
    from gridpact.community.office import Office


def find_needed(office: Office, repeated: Mapping[str, Path]) -> set[str]:
    """Return the digests of imported files that the archive has lost, or that would fill a gap.

    An import skips the readings that the member table does not ask for at that time.
    """
    if not repeated:
        return set()
    lost, people = {item.digest for item in list_lost(office.folder)}, read_people(office.folder)
    return {
        digest
        for digest, path in repeated.items()
        if digest[:DIGEST_LENGTH] in lost or _fills_gap(office, people, path)
    }


def _fills_gap(office: Office, people: Sequence[Person], path: Path) -> bool:
    try:
        curves = read_message_file(path)
        if not curves:
            return False
        points = {key_of(curve.point) for curve in curves}
        days = days_between(*find_days(curves, office.settings.zone))
        gaps = {
            day
            for person in people
            for holding in person.member.holdings
            if key_of(holding.point) in points
            for day in days
            if _lacks_readings(office, person.id, holding, day) and not has_ended(office, day)
        }
        if not gaps:  # This is the usual case, which needs no plan.
            return False
        plan = import_of(office, [path], {}, estimates=False, parsed={path: Content(curves)})
    except InputError:
        return False
    return not gaps.isdisjoint(plan.days)


def _lacks_readings(office: Office, member: str, holding: Holding, day: date) -> bool:
    energy = energy_of(office, member, day)
    return holding.first_day <= day <= holding.last_day and not any(
        item.point == ledger_point_id(office, holding.point)
        and not item.estimated
        and (bool(item.taken_wh) or not holding.takes)
        and (bool(item.given_wh) or not holding.gives)
        for item in (energy.points if energy else ())
    )
