"""The action that names a member's metering points."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session
from gridpact.community.database.connection import write_database
from gridpact.community.database.meter_names import save_meter_names
from gridpact.community.members.directory import person_named, read_people
from gridpact.community.members.terms import point_id
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from datetime import date

    from gridpact.community.office import Office

NAME_LENGTH_MAX = 40


@dataclass(frozen=True)
class NameMeters(Action[str, None]):
    """Replace the names under which a member's pages show its metering points."""

    member: str
    """The member's id, number, name or e-mail address."""
    names: Mapping[str, str]
    """Names by the metering point's plain id; a point without one is named by its use."""
    name = "name-meters"
    title = Message("Names of meters")

    def plan(self, office: Office, today: date) -> Plan[str]:
        """Find the member, and check that the names tell its own metering points apart."""
        person = person_named(read_people(office.folder), self.member, "member")
        points = {point_id(holding.point) for holding in person.member.holdings}
        if problems := list(self._list_problems(points)):
            raise InputError(problems)
        return Plan(person.id, member=person.id, needs_key=False)

    def apply(self, session: Session, preview: str) -> ActionOutcome[None]:
        """Store the names."""
        with write_database(session.office.folder) as db:
            save_meter_names(db, preview, self.names)
        return ActionOutcome(None, Message("The names of the meters are saved."))

    def _list_problems(self, points: set[str]) -> Iterator[Problem]:
        used = set()
        for point, name in self.names.items():
            if point not in points:
                yield Problem(point, Message("The member has no such meter. Reload the page."))
            elif len(name) > NAME_LENGTH_MAX:
                text = Message("Enter at most {limit} characters.", limit=NAME_LENGTH_MAX)
                yield Problem(point, text)
            elif name and name.casefold() in used:
                yield Problem(
                    point, Message("Another meter has this name. Choose a different one.")
                )
            used.add(name.casefold())
