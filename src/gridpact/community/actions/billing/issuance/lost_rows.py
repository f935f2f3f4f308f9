"""The changes that recovered documents make to the stored manual rows."""

from typing import TYPE_CHECKING

from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.billing.manual_rows import list_billed_rows, match_rows
from gridpact.community.billing.series import Series
from gridpact.community.database.manual_rows import (
    ManualRow,
    delete_manual_rows,
    read_manual_rows,
    restore_manual_rows,
)
from gridpact.community.findings import Finding, Level
from gridpact.community.modes.lookup import get_mode
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence
    from sqlite3 import Connection

    from gridpact.community.invoicing.types import Document
    from gridpact.community.office import Office


class RowChanges:
    """The rows to add and delete along with recovered documents of one period."""

    def __init__(self, office: Office, period: str) -> None:
        self._facts, self._period = get_mode(office).read_facts(), period
        self._stored = read_manual_rows(office.folder)
        self._documents = {item.document.number: item.document for item in issued_documents(office)}
        self._added: list[ManualRow] = []
        self._deleted: list[ManualRow] = []

    def add_bill(self, member: str, documents: Sequence[Document], replaces: str) -> None:
        """Restore a lost bill's rows. It may replace a document, even if it has none itself."""
        rows = [row for document in documents for row in list_billed_rows(member, document)]
        self._restore(rows)
        self._withdraw(member, replaces, rows, match_rows(self._facts.manual_rows, rows).unmatched)

    def complete(self, member: str, accepted: Document, original: Document) -> None:
        """Restore the rows of an original that the accepted document lacked."""
        documents = self._documents.values()
        if any(item.replaces == original.number for item in documents):
            return  # The office has decided on its rows with the replacement.
        assumed, rows = list_billed_rows(member, accepted), list_billed_rows(member, original)
        added = match_rows(rows, assumed).unmatched
        if any(item.cancels == original.number for item in documents):
            # The rows of a cancelled document may have moved to a later one.
            self._restore([row for row in added if row not in self._facts.billed_rows])
        else:
            self._restore(added)
            self._withdraw(member, original.replaces, rows, match_rows(assumed, rows).unmatched)

    def save(self, db: Connection) -> None:
        """Write the changes, in the transaction that stores the documents."""
        for row in match_rows(self._stored, self._deleted).matched:
            delete_manual_rows(db, row.member, row.id)
        restore_manual_rows(db, self._added)

    def _restore(self, rows: Sequence[ManualRow]) -> None:
        # An equal row that waits is from the backup, or was entered again. It gets the document's
        # id, so that the draft of a lost replacement has the right hash.
        waiting = match_rows(self._facts.manual_rows, rows)
        self._deleted += waiting.matched
        # A manual row may have taken a correction's place since the backup, with another text.
        billed = {row._replace(text="") for row in match_rows(rows, waiting.matched).unmatched}
        self._deleted += (
            row
            for row in waiting.unmatched
            if row.days and row.content._replace(id=row.id, text="") in billed
        )
        self._added += rows

    def _withdraw(
        self, member: str, replaces: str, kept: Sequence[ManualRow], waiting: Sequence[ManualRow]
    ) -> None:
        """Delete the waiting rows of a cancelled document that its replacement does not have."""
        dropped = match_rows(
            list_billed_rows(member, self._documents.get(replaces)), kept
        ).unmatched
        self._deleted += (
            row
            for row in match_rows(waiting, dropped).matched
            # A row for another cancelled period was not withdrawn, but waits for that replacement.
            if row.period == self._period
            or (Series(member, row.kind), row.period) not in self._facts.unreplaced
        )


def check_waiting_rows(
    office: Office, before: Sequence[ManualRow], numbers: Collection[str]
) -> Iterator[Finding]:
    """Name the rows that recovered documents have taken, and those that their members still get."""
    members = {item.member for item in issued_documents(office) if item.document.number in numbers}
    facts = get_mode(office).read_facts()

    def describe(row: ManualRow) -> Message:
        return Message(
            "“{text}” ({name}, {amount})",
            text=row.text,
            name=facts.people[row.member].member.name,
            amount=Money(row.cents * NANO_PER_CENT, office.settings.currency),
        )

    for row in match_rows(before, facts.manual_rows).unmatched:
        text = Message(
            "The manual row {row} no longer waits, because it is on a recovered document. If you "
            "meant it for a later document, add it again.",
            row=describe(row),
        )
        yield Finding("row_taken_as_billed", Level.WARNING, text)
    for row in (row for row in facts.manual_rows if row.member in members):
        text = Message(
            "The manual row {row} will be on the next document. Withdraw row {number} if you had "
            "done so before the restore, or if another row has that amount already.",
            row=describe(row),
            number=str(row.id),
        )
        yield Finding("row_still_waits", Level.WARNING, text)
