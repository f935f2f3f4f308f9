"""Actions for a community's public site."""

from dataclasses import dataclass
from pathlib import Path

from gridpact.community.actions.types import ActionOutcome, DirectAction, Session
from gridpact.community.json_lists import write_list
from gridpact.community.views.launch import (
    ADDRESS_TEST,
    DISMISSED,
    LEGAL_DETAILS,
    AddressTest,
    LegalDetails,
)
from gridpact.core.files import OWNER_ONLY, sync_folder, write_atomically
from gridpact.core.text.translation import Message


@dataclass(frozen=True)
class SaveLegalDetails(DirectAction[None]):
    """Replace the office's entries for the legal notice, the privacy page and the terms."""

    details: LegalDetails
    name = "legal-details"
    needs_key = False
    title = Message("Saving the legal notice")

    def apply(self, session: Session, preview: None) -> ActionOutcome[None]:
        """Store the details."""
        write_list(session.office.folder / LEGAL_DETAILS, [self.details])
        return ActionOutcome(None, Message("The legal notice and the privacy page are saved."))


@dataclass(frozen=True)
class SwitchLaunchReminder(DirectAction[None]):
    """Show or hide the to-do entry that leads to the checklist for going live."""

    is_on: bool
    name = "launch-reminder"
    needs_key = False
    title = Message("The reminder to go live")

    def apply(self, session: Session, preview: None) -> ActionOutcome[None]:
        """Create or remove the marker file."""
        folder = session.office.folder
        if self.is_on:
            (folder / DISMISSED).unlink(missing_ok=True)
            sync_folder(folder)
            return ActionOutcome(None, Message("The to-do list reminds you again."))
        write_atomically(folder / DISMISSED, b"", OWNER_ONLY)
        return ActionOutcome(None, Message("The to-do list no longer reminds you."))


def record_address_test(folder: Path, passed: AddressTest | None) -> None:
    """Store the result of a test. It describes the server, so a locked one may store it too."""
    write_list(folder / ADDRESS_TEST, [passed] if passed else [])
