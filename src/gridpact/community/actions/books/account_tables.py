"""The action that changes the table of accounts for the accountant's program."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.views.books.accountant.table import (
    locate_table,
    parse_table,
    read_table_text,
)
from gridpact.core.files import OWNER_ONLY, make_folder, write_atomically
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.office import Office


@dataclass(frozen=True)
class SaveAccountTable(Action[None, None]):
    """Replace the table of accounts for `datev` or `bmd` with a TOML text."""

    program: str
    text: str
    name = "account-table"
    title = Message("Changing the table of accounts")
    outdated = Message(
        "Somebody else has changed the table meanwhile. Open this page again to see their changes."
    )

    def plan(self, office: Office, today: date) -> Plan[None]:
        """Check the table. The digest is that of the table which it replaces."""
        digest = compute_digest(read_table_text(office.folder, self.program))
        parse_table(self.text, self.program)
        return Plan(None, digest=digest, needs_key=False)

    def apply(self, session: Session, preview: None) -> ActionOutcome[None]:
        """Store the table."""
        path = locate_table(session.office.folder, self.program)
        make_folder(path.parent)
        write_atomically(path, self.text.encode(), OWNER_ONLY)
        text = Message(
            "The table of accounts for {program} is saved.", program=self.program.upper()
        )
        return ActionOutcome(None, text)
