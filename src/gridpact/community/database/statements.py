"""Tables of the balances that bank statements state, and of the account of each bank entry."""

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.banking.continuity import Movement
from gridpact.community.banking.items import Balances
from gridpact.community.database.answers import Answer, insert_answers
from gridpact.community.database.cache import cache_query

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path
    from sqlite3 import Connection

_COLUMNS = "bank_columns:"
"""The start of the subject of an answer that maps the columns of a bank's table."""


class Source(NamedTuple):
    """The account of a bank entry, and whether a statement with balances has the entry."""

    account: str
    is_stated: bool


def select_balances(db: Connection) -> list[Balances]:
    """Return the statements' balances, except those of an import that was undone."""
    rows = db.execute(
        "SELECT account, first_day, last_day, opening_cents, closing_cents FROM statement_balances"
        " LEFT JOIN bank_entries ON id = entry_id WHERE state IS NOT 'void'"
    )
    opened = {row[:5]: row[5] for row in db.execute("SELECT * FROM statement_openings")}
    return [
        Balances(
            account,
            date.fromisoformat(first),
            date.fromisoformat(last),
            opening,
            closing,
            date.fromisoformat(opened.get((account, first, last, opening, closing), str(date.max))),
        )
        for account, first, last, opening, closing in rows
    ]


def select_sources(db: Connection) -> dict[int, Source]:
    """Return the sources by the entry's id; entries of an earlier version have none."""
    rows = db.execute("SELECT entry_id, account, is_stated FROM entry_sources")
    return {entry_id: Source(account, bool(is_stated)) for entry_id, account, is_stated in rows}


def select_movements(db: Connection) -> dict[str | None, list[Movement]]:
    """Return the journal's change of the bank account for each entry, by account.

    The account is None for an entry of an earlier version.
    """
    movements = defaultdict(list)
    for account, day, cents, is_stated in db.execute(
        "SELECT account, day, posted, is_stated FROM bank_entries JOIN"
        " (SELECT entry_id, sum(iif(debit = 'bank', cents, -cents)) AS posted FROM journal"
        "  WHERE 'bank' IN (debit, credit) GROUP BY entry_id) AS sums ON id = sums.entry_id"
        " LEFT JOIN entry_sources ON id = entry_sources.entry_id WHERE posted ORDER BY day, id"
    ):
        movements[account].append(Movement(date.fromisoformat(day), cents, bool(is_stated)))
    return dict(movements)


def save_statements(
    db: Connection, balances: Mapping[Balances, int | None], sources: Mapping[int, Source]
) -> None:
    """Store balances with the id of their file's newest entry, and sources by the entry's id."""
    # Of equal statements, the one with the earliest opening date is written last.
    for (account, first, last, *cents, opened), entry_id in sorted(balances.items(), reverse=True):
        key = account, str(first), str(last), *cents
        db.execute("REPLACE INTO statement_balances VALUES (?, ?, ?, ?, ?, ?)", (*key, entry_id))
        db.execute("REPLACE INTO statement_openings VALUES (?, ?, ?, ?, ?, ?)", (*key, str(opened)))
    db.executemany(
        "INSERT INTO entry_sources VALUES (?, ?, ?) ON CONFLICT (entry_id)"
        " DO UPDATE SET account = excluded.account, is_stated = 1 WHERE excluded.is_stated",
        [(entry_id, *source) for entry_id, source in sources.items()],
    )


@cache_query
def read_mapping_history(db: Connection) -> dict[str, list[tuple[str, int]]]:
    """Return each layout's mappings, oldest first, with the number of entries stored before."""
    history = defaultdict(list)
    query = "SELECT subject, answer, value FROM answers WHERE instr(subject, ?) = 1 ORDER BY id"
    for subject, text, count in db.execute(query, (_COLUMNS,)):
        history[subject.removeprefix(_COLUMNS)].append((text, int(count or 0)))
    return dict(history)


def read_mappings(folder: Path) -> dict[str, str]:
    """Return the remembered columns of banks' tables, by the key of their layout."""
    return {key: history[-1][0] for key, history in read_mapping_history(folder).items()}


def save_mappings(
    db: Connection, mappings: Mapping[str, str], entry_count: int, author: str, day: date
) -> None:
    """Remember the columns of banks' tables, in place of earlier ones for their layouts."""
    insert_answers(
        db,
        [
            Answer(_COLUMNS + key, "", str(entry_count), text, author, day)
            for key, text in mappings.items()
        ],
    )


def select_entered_balances(db: Connection) -> list[tuple[str, date, int]]:
    """Return the account, day and cents of each balance that the treasurer has entered, by day."""
    rows = db.execute("SELECT account, day, cents FROM entered_balances ORDER BY day, rowid")
    return [(account, date.fromisoformat(day), cents) for account, day, cents in rows]


def save_entered_balance(db: Connection, account: str, day: date, cents: int | None) -> None:
    """Store an account's balance at the end of a day. None removes it."""
    db.execute("DELETE FROM entered_balances WHERE account = ? AND day = ?", (account, str(day)))
    if cents is not None:
        db.execute("INSERT INTO entered_balances VALUES (?, ?, ?)", (account, str(day), cents))
