"""The action that saves a member's own choices."""

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session
from gridpact.community.backups.restore import read_restore
from gridpact.community.members.directory import find_person, read_people
from gridpact.community.members.preferences import (
    Automation,
    Preferences,
    read_preferences,
    save_preferences,
)
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.office import Office


@dataclass(frozen=True)
class SavePreferences(Action[str, Preferences]):
    """Change some of a member's choices; those that are None stay as they are."""

    member: str
    """The member's id, number, name or e-mail address."""
    invoices_by_email: bool | None = None
    letters_by_email: bool | None = None
    agrees_to_totals: bool | None = None
    automation: Automation | None = field(default=None, kw_only=True)
    name = "preferences"
    title = Message("A member's choices")

    def plan(self, office: Office, today: date) -> Plan[str]:
        """Find the member."""
        person = find_person(read_people(office.folder), self.member)
        if person.is_forgotten:
            raise InputError([Problem("", Message("The member was erased."))])
        return Plan(person.id, member=person.id, needs_key=False)

    def apply(self, session: Session, preview: str) -> ActionOutcome[Preferences]:
        """Store the choices."""
        old = read_preferences(session.office.folder, preview)
        consent, number = old.totals_consent, old.consent_restore
        if self.agrees_to_totals:
            restore = read_restore(session.office.folder)
            # A repeated consent keeps its first time, which is the proof.
            consent, number = old.get_valid_consent(restore) or session.now, restore.number
        elif self.agrees_to_totals is not None:
            consent, number = None, 0
        new = Preferences(
            invoices_by_email=_choose(new=self.invoices_by_email, old=old.invoices_by_email),
            letters_by_email=_choose(new=self.letters_by_email, old=old.letters_by_email),
            totals_consent=consent,
            consent_restore=number,
            automation=self.automation or old.automation,
        )
        save_preferences(session.office.folder, preview, new)
        return ActionOutcome(new, Message("The choices are saved."))


def _choose(*, new: bool | None, old: bool) -> bool:
    return old if new is None else new
