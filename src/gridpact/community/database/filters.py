"""A read-only view of the database as if some documents had not been issued.

Temporary views take the names of the tables, so every query and every sum leaves them out.
"""

from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from sqlite3 import Connection

_OTHER_DOCUMENT = "coalesce(invoice, '') NOT IN hidden_numbers"
_ENTRIES = "(SELECT id FROM main.account_entries WHERE invoice IN hidden_numbers)"
_INVOICES = "FROM main.invoices WHERE number IN hidden_numbers"
_VISIBLE_ROWS = {
    "invoices": "number NOT IN hidden_numbers",
    "bills": f"id NOT IN (SELECT bill_id {_INVOICES}) OR id IN (SELECT bill_id FROM invoices)",  # noqa: S608
    "account_entries": _OTHER_DOCUMENT,
    "journal": _OTHER_DOCUMENT,
    "write_off_vat": _OTHER_DOCUMENT,
    "allocations": f"debit_id NOT IN {_ENTRIES} AND credit_id NOT IN {_ENTRIES}",
    # A replacement shares its reference with a visible document, whose earlier debit stays.
    "sepa_items": f"reference NOT IN (SELECT reference {_INVOICES})"  # noqa: S608
    " OR batch_id NOT IN (SELECT id FROM sepa_batches WHERE file IN hidden_files)",
}


class Hidden(NamedTuple):
    """The numbers of hidden documents, and the SEPA files in which their payments are hidden."""

    numbers: tuple[str, ...]
    files: tuple[str, ...]


class _FilteredFolder(Path):
    """A folder with a filter. All readers take the folder, so the filter reaches each of them."""

    hidden: Hidden | None = None


def filter_folder(folder: Path, hidden: Hidden) -> Path:
    """Return the same path, for which `read_database` leaves out some documents."""
    filtered = _FilteredFolder(folder)
    filtered.hidden = hidden
    return filtered


def get_hidden(folder: Path) -> Hidden | None:
    """Return the filter of a folder, if it has one."""
    return folder.hidden if isinstance(folder, _FilteredFolder) else None


def apply_filter(db: Connection, hidden: Hidden) -> None:
    """Hide documents from one connection, with their postings, set-offs and orders."""
    for table, names in (("hidden_numbers", hidden.numbers), ("hidden_files", hidden.files)):
        db.execute(f"CREATE TEMP TABLE {table} (name TEXT PRIMARY KEY)")
        db.executemany(f"INSERT INTO {table} VALUES (?)", zip(names))  # noqa: S608
    for table, condition in _VISIBLE_ROWS.items():
        rows = f"SELECT *, rowid AS rowid FROM main.{table} WHERE {condition}"  # noqa: S608
        db.execute(f"CREATE TEMP VIEW {table} AS {rows}")
    # A stored view reads only stored tables, so each gets a temporary twin.
    for (sql,) in db.execute("SELECT sql FROM main.sqlite_master WHERE type = 'view'").fetchall():
        db.execute(sql.replace("CREATE VIEW", "CREATE TEMP VIEW", 1))
