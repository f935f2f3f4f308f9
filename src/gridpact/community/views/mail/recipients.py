"""The members whom a mailing reaches, and the way in which each gets a circular."""

from collections.abc import Iterable
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.mail.server import address_of
from gridpact.community.members.circulars import State
from gridpact.community.members.preferences import read_all_preferences

if TYPE_CHECKING:
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office


ON_PAPER: tuple[State, ...] = ("paper", "rejected")
"""The states of the deliveries that a circular's PDF contains."""


def list_current_members(people: Iterable[Person], today: date) -> list[Person]:
    """Return the members who take part, start later or await consent, sorted by name."""
    current = (
        person
        for person in people
        if not (person.is_forgotten or person.member.is_own)
        and any(item.state != "refused" and item.last_day >= today for item in person.member.points)
    )
    return sorted(current, key=lambda person: person.member.name.casefold())


def choose_deliveries(office: Office, people: Iterable[Person]) -> dict[str, State]:
    """Return `pending` for each member who gets circulars by e-mail, and `paper` for the others."""
    choices = read_all_preferences(office.folder)
    opted_out = {member for member, choice in choices.items() if not choice.letters_by_email}
    has_server = bool(office.settings.mail.server)
    return {
        person.id: "pending"
        if has_server and address_of(person.member.party) and person.id not in opted_out
        else "paper"
        for person in people
    }
