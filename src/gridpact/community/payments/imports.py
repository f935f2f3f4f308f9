"""Undo the import of bank statements as a whole."""

from typing import TYPE_CHECKING

from gridpact.community.database.bank import State
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Collection

    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey


def undo_import(office: Office, added: range, matched: Collection[int], key: SigningKey) -> int:
    """Take the rows of the latest import out of the books, so that they can be imported again.

    Args:
        added: ids of the entries that the import has added.
        matched: ids of earlier entries that it has booked; they become unmatched again.
    Returns:
        the number of rows, which is 0 if the import was undone before.
    Raises:
        InputError: another statement was imported since.
    """
    books = Reconciliation(office)
    entries = [entry for entry in books.entries.values() if entry.is_from_bank]
    removed = [entry.id for entry in entries if entry.id in added]
    if not removed:
        return 0
    # A later statement may have skipped rows as known, which would then be in no entry.
    if entries[-1].id not in added:
        text = Message("Another statement was imported since. Undo single entries instead.")
        raise InputError([Problem("", text)])
    for entry in entries:
        if entry.id in matched and entry.state is State.BOOKED:
            books.change(entry.id, State.UNMATCHED)
    void_entries(books, set(removed))
    books.commit(key)
    return len(removed)


def void_entries(books: Reconciliation, ids: Collection[int]) -> None:
    """Take bank entries out of the books, and reverse their bookings."""
    duplicates = {State.POSSIBLE_DUPLICATE, State.DUPLICATE}
    for entry in list(books.entries.values()):
        if entry.id in ids:
            books.change(entry.id, State.VOID)
        elif entry.state in duplicates and entry.similar_id in ids:
            # Its money was counted in a removed row, and would otherwise leave the books with it.
            books.change(entry.id, State.UNMATCHED)
