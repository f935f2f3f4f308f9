"""Actions on a member's key, its meter's key and its agent's instructions."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session
from gridpact.community.member_types import Person
from gridpact.community.members.directory import person_named, read_people
from gridpact.community.members.keys import (
    is_key_pending,
    key_changes,
    plan_suspension,
    replace_member_key,
)
from gridpact.community.trading.agents import replace_instructions
from gridpact.community.trading.meters import issue_device_key, revoke_device_key
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from datetime import date
    from pathlib import Path

    from gridpact.community.office import Office


@dataclass(frozen=True)
class _MemberAction[Result](Action[Person, Result]):
    member: Person | str
    """The member, or its id, number, name or e-mail address."""

    def plan(self, office: Office, today: date) -> Plan[Person]:
        """Find the member."""
        people = read_people(office.folder)
        if isinstance(self.member, str):
            person = person_named(people, self.member, "member")
        else:  # Its key may have changed since the caller read it.
            person = next(item for item in people if item.id == self.member.id)
        return Plan(person, member=person.id)


@dataclass(frozen=True)
class ReplaceInstructions(_MemberAction[None]):
    """Replace the standing instructions of a member's agent."""

    instructions: Mapping[str, Any]
    name = "instruct"
    title = Message("Changing standing instructions")

    def apply(self, session: Session, preview: Person) -> ActionOutcome[None]:
        """Sign the instructions with the member's key."""
        replace_instructions(session.office, preview, self.instructions, session.key)
        return ActionOutcome(None, Message("The instructions were saved."))


@dataclass(frozen=True)
class ReplaceMemberKey(_MemberAction[Person]):
    """Give a member its own key, or without one a new key that the office holds."""

    public_key: bytes | None = None
    name = "member-key"
    title = Message("Replacing a member's key")

    def apply(self, session: Session, preview: Person) -> ActionOutcome[Person]:
        """Replace the key, or announce the new one."""
        person = replace_member_key(session.office, preview.id, self.public_key, session.key)
        return ActionOutcome(person, _describe_key(session.office, person))


@dataclass(frozen=True)
class CompleteMemberKey(_MemberAction[None]):
    """Put an announced key in force, if its delay has passed or a validator has approved it."""

    name = "complete-member-key"
    title = Message("Replacing a member's key")

    def apply(self, session: Session, preview: Person) -> ActionOutcome[None]:
        """Send the key again."""
        session.office.finish(session.key)
        session.office.write(key_changes(session.office, [preview]), session.key)
        return ActionOutcome(None, _describe_key(session.office, preview))


@dataclass(frozen=True)
class SuspendMemberKey(_MemberAction[None]):
    """Stop a member's lost or stolen key at once."""

    name = "suspend-member-key"
    title = Message("Suspending a member's key")

    def apply(self, session: Session, preview: Person) -> ActionOutcome[None]:
        """Send the suspension. No barrier may come first, or it would apply a thief's rotation."""
        task = plan_suspension(session.office, preview, is_lifted=False)
        session.office.write([task], session.key)
        return ActionOutcome(None, Message("The member's key is suspended."))


@dataclass(frozen=True)
class ResumeMemberKey(_MemberAction[None]):
    """Let a suspended key sign again."""

    name = "resume-member-key"
    title = Message("Lifting the suspension of a member's key")

    def apply(self, session: Session, preview: Person) -> ActionOutcome[None]:
        """Lift the suspension."""
        task = plan_suspension(session.office, preview, is_lifted=True)
        session.office.write([task], session.key)
        return ActionOutcome(None, Message("The member's key is valid again."))


@dataclass(frozen=True)
class IssueMeterKey(_MemberAction[None]):
    """Give a member's meter a new key, and write the only copy to a device file."""

    server: str
    path: Path
    name = "meter-key"
    title = Message("Issuing a meter's key")

    def apply(self, session: Session, preview: Person) -> ActionOutcome[None]:
        """Write the file, and register the key."""
        session.office.require_trading()
        session.office.finish(session.key)
        issue_device_key(session.office, preview, self.server, self.path, session.key)
        return ActionOutcome(None, Message("The meter has a new key."))


@dataclass(frozen=True)
class RevokeMeterKey(_MemberAction[None]):
    """Stop a member's device from reporting."""

    name = "revoke-meter-key"
    title = Message("Revoking a meter's key")

    def apply(self, session: Session, preview: Person) -> ActionOutcome[None]:
        """Register a key that nobody holds."""
        session.office.require_trading()
        session.office.finish(session.key)
        revoke_device_key(session.office, preview, session.key)
        return ActionOutcome(None, Message("The device can no longer report readings."))


def _describe_key(office: Office, person: Person) -> Message:
    if is_key_pending(office, person):
        return Message("The new key is announced, but not in force yet.")
    return Message("The ledger has the member's new key.")
