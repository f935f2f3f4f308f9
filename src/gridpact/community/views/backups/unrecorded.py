"""The ledger's entries that the office's records lack, after a restore or the theft of a key."""

from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.community.backups.restore import list_erased_members
from gridpact.community.database.connection import read_database
from gridpact.community.database.consistency import list_unknown_members
from gridpact.community.database.decisions import read_unproved
from gridpact.community.database.invoices import select_skipped_serials
from gridpact.community.database.ledger_bills import LedgerBills
from gridpact.community.findings import Finding, Level, list_stops
from gridpact.community.members.directory import read_people
from gridpact.community.office import LEDGER, command_line
from gridpact.community.payments.ledger_balances import sum_foreign_bookings
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message, join_messages
from gridpact.ledger.supply.bills import parse_seller
from gridpact.node.client.submission import wait_until_current

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from gridpact.community.office import Office

EntryKind = Literal["member", "erasure", "document", "cancellation", "booking"]
LABELS: dict[EntryKind, Message] = {
    "member": Message("Unknown member"),
    "erasure": Message("Erasure of a member"),
    "document": Message("Invoice or credit note"),
    "cancellation": Message("Cancellation of a document"),
    "booking": Message("Deposits and payouts"),
}
REMEDIES: dict[EntryKind, Message] = {
    "member": Message("Import the latest member table. Reverse a member that you never added."),
    "erasure": Message("Erase the member in the office's database too. This cannot be reversed."),
    "document": Message("Recover the documents that you issued, and reverse the others."),
    "cancellation": Message("Recover the documents that you issued, and reverse the others."),
    "booking": Message(
        "Book the opening balances, bank statements, cash entries and write-offs since the backup. "
        "Reverse the deposits and payouts that remain."
    ),
}


class UnrecordedEntry(NamedTuple):
    """Something that happened on the ledger, and of which the office has no record."""

    id: str
    """`m3` for a member, `m3/2026-11` for its bill, and `m3:bookings` for its bookings."""
    kind: EntryKind
    member: str
    name: str
    """The member's name, or its id if the office does not know it."""
    bill: str = ""
    numbers: tuple[str, ...] = ()
    """The documents' numbers without their year, which the ledger does not have."""
    owed_nano: int = 0
    """The amount by which the entry has debited the member; negative for a credit."""
    hashes: tuple[str, ...] = ()

    @property
    def label(self) -> Message:
        """The name of the entry's kind."""
        return LABELS[self.kind]


def check_caught_up(folder: Path) -> list[Finding]:
    """Wait briefly for the folder's node, and warn if its ledger may still lack entries."""
    if wait_until_current(folder / LEDGER):
        return []
    text = Message(
        "The node is still catching up, or reaches too few validators, so the ledger may have "
        "more entries. Try again shortly."
    )
    return [Finding("node_behind", Level.WARNING, text)]


def list_unrecorded(office: Office) -> list[UnrecordedEntry]:
    """Return the entries in the order in which they are best decided."""
    folder = office.folder
    unknown = sorted(list_unknown_members(folder, office.entries))
    if office.has_only_own_bills and not (unknown or office.has_partners):
        return []
    names = {item.id: item.member.name for item in read_people(folder) if not item.is_forgotten}
    entries = [UnrecordedEntry(member, "member", member, member) for member in unknown]
    entries += (UnrecordedEntry(m, "erasure", m, names[m]) for m in list_erased_members(office))
    with read_database(folder) as db:
        for (member, bill), issued in LedgerBills(folder, office.entries).unrecorded.items():
            first = issued.first_number + select_skipped_serials(db, parse_seller(bill))
            entries.append(
                UnrecordedEntry(
                    f"{member}/{bill}",
                    "cancellation" if ".cancelled-" in bill else "document",
                    *(member, names.get(member, member), bill),
                    tuple(f"{first + index:04}" for index in range(len(issued.documents))),
                    -sum(document.total_nano for document in issued.documents),
                    tuple(document.content.hex() for document in issued.documents),
                )
            )
    return entries + [
        UnrecordedEntry(f"{m}:bookings", "booking", m, names.get(m, m), owed_nano=-nano)
        for m, nano in sum_foreign_bookings(office).items()
    ]


def list_incomplete(office: Office) -> list[str]:
    """Return the numbers of the accepted documents whose totals the records do not explain."""
    return [number for number, cents in read_unproved(office.folder).items() if cents]


def check_records(office: Office) -> Iterator[Finding]:
    """Yield what the office's records, and so its books and VAT totals, lack."""
    if count := len(list_unrecorded(office)):
        text = Message(
            "The ledger has {count} entry that the office's database and books lack; see "
            "`{command}`.",
            "The ledger has {count} entries that the office's database and books lack; see "
            "`{command}`.",
            count=count,
            command=command_line("unrecorded", office.folder),
        )
        yield Finding("entries_unrecorded", Level.WARNING, text)
    try:
        office.require_shared_days()
    except InputError as error:
        advice = Message("If the office did not settle that day, leave the setting as it is.")
        text = join_messages(" ", list_stops(error)[0].message, advice)
        yield Finding("day_left_out", Level.WARNING, text)
    if numbers := list_incomplete(office):
        yield Finding("rows_unknown", Level.WARNING, describe_unknown_rows(numbers))


def describe_unknown_rows(numbers: list[str]) -> Message:
    """Return the warning about accepted documents whose totals the records do not explain."""
    return Message(
        "Some rows of these documents are unknown, and are booked without VAT until their PDFs "
        "are attached: {numbers}.",
        numbers=", ".join(numbers),
    )
