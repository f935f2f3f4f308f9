"""The correction of bank entries that were read from a table with wrong columns or signs."""

from collections import Counter
from contextlib import suppress
from typing import TYPE_CHECKING

from gridpact.community.banking.readers.direction import ask_for_direction
from gridpact.community.database.bank import State
from gridpact.community.database.statements import read_mapping_history
from gridpact.community.findings import Finding, Level
from gridpact.community.payments.imports import void_entries
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence
    from datetime import date

    from gridpact.community.banking.items import Statement
    from gridpact.community.payments.reconciliation import Reconciliation


def void_misread_entries(
    books: Reconciliation,
    statements: Sequence[Statement],
    read_again: Callable[[dict[str, str], str], Sequence[Statement]],
    stated_direction: str | None,
) -> list[Finding]:
    """Take back the entries that earlier mappings or directions have made of one file's rows.

    Args:
        read_again: reads the file with other mappings, and a direction for amounts without a sign.
    Raises:
        InputError: the file was read in the other direction before, and none is stated now.
    """
    current, misread = _count_rows(statements), set[int]()
    for key, mapping in {pair for item in statements for pair in item.mappings.items()}:
        history = read_mapping_history(books.office.folder).get(key, [])
        # Before the first mapping, the columns may have been found from their contents.
        texts = ["", *(text for text, _ in history)]
        ends = [*(count for _, count in history), len(books.stored)]
        for earlier, last_id in dict(zip(texts, ends, strict=True)).items():
            wrong: Counter[tuple[date, int, str]] = Counter()
            for direction in ("in", "out") if earlier != mapping else ():
                with suppress(InputError):  # A reading that is rejected has stored nothing.
                    wrong |= _count_rows(read_again({key: earlier}, direction)) - current
            # A later entry is no misreading, even if it is the exact opposite of a row.
            for entry in map(books.entries.__getitem__, range(last_id if wrong else 0, 0, -1)):
                row = entry.row.day, entry.row.cents, entry.row.text
                if entry.is_from_bank and wrong[row]:
                    wrong[row] -= 1
                    misread.add(entry.id)
    reversed_ids = _find_reversed_entries(books, statements, read_again) - misread
    if reversed_ids and not stated_direction:
        doubt = Message("This row was imported with the opposite direction before.")
        raise ask_for_direction(books.entries[min(reversed_ids)].row.place, doubt)
    misread |= reversed_ids
    void_entries(books, misread)
    text = Message(
        "These entries were read from the same rows with other columns or another direction, and "
        "are taken back with their bookings: {entries}.",
        entries=", ".join(books.entries[key].label for key in sorted(misread)),
    )
    return [Finding("entries_misread", Level.WARNING, text)] if misread else []


def _find_reversed_entries(
    books: Reconciliation,
    statements: Sequence[Statement],
    read_again: Callable[[dict[str, str], str], Sequence[Statement]],
) -> set[int]:
    """Return the entries that the same lines gave when they were read in the other direction."""
    # The place tells a misreading from a real reversal, which is on another line or file.
    opposites = {(r.place, r.day, -r.cents, r.text) for item in statements for r in item.rows}
    suspects = {
        entry.id: entry.row
        for entry in books.entries.values()
        if entry.is_from_bank
        and (entry.row.place, entry.row.day, entry.row.cents, entry.row.text) in opposites
    }
    wrong: Counter[tuple[date, int, str]] = Counter()
    for direction in ("in", "out") if suspects else ():
        with suppress(InputError):
            wrong |= _count_rows(read_again({}, direction)) - _count_rows(statements)
    return {entry_id for entry_id, row in suspects.items() if wrong[row.day, row.cents, row.text]}


def suspend_doubtful_entries(
    books: Reconciliation, statements: Iterable[Statement], confirmed: Sequence[int]
) -> list[Finding]:
    """Warn if a mapping changes, and leave the unmatched entries of its time to a person.

    They may come from other files with the wrong direction, and would be booked as returns.
    """
    history = read_mapping_history(books.office.folder)
    starts = [
        count
        for item in statements
        for key, mapping in item.mappings.items()
        for earlier, count in history.get(key, [])[-1:]
        # The column of the balance only checks the entries.
        if any(not line.endswith("balance") for line in {*earlier.split()} ^ {*mapping.split()})
    ]
    if not starts:
        return []
    for entry_id in set(range(min(starts) + 1, len(books.stored) + 1)).difference(confirmed):
        if books.entries[entry_id].state is State.UNMATCHED:
            books.change(entry_id, State.UNDONE)
    text = Message(
        "Tables with these columns were read differently before. If you have imported others, "
        "import them again to correct their entries."
    )
    return [Finding("columns_changed", Level.WARNING, text)]


def describe_columns(statements: Iterable[Statement], currency: str) -> Iterator[Finding]:
    """Yield the columns and the sums of each mapped table, which expose a wrong mapping."""
    for item in (item for item in statements if item.mappings):
        amounts = [row.cents * NANO_PER_CENT for row in item.rows]
        text = Message(
            "{file} has the date in column {date}, {received} of money received in column "
            "{credit}, and {paid} of money paid in column {debit}.",
            file=item.name,
            date=item.columns[0],
            credit=item.columns[1],
            debit=item.columns[-1],
            received=Money(sum(nano for nano in amounts if nano > 0), currency),
            paid=Money(-sum(nano for nano in amounts if nano < 0), currency),
        )
        yield Finding("columns_read", Level.NOTE, text)


def _count_rows(statements: Iterable[Statement]) -> Counter[tuple[date, int, str]]:
    return Counter((row.day, row.cents, row.text) for item in statements for row in item.rows)
