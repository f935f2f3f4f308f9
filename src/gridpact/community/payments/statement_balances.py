"""The balances of imported statements, and their comparison with the books."""

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.banking.continuity import Discrepancy, Movement, find_discrepancies
from gridpact.community.banking.mentions import BATCH_DELAY_MAX
from gridpact.community.banking.readers.options import compact
from gridpact.community.database.bank import State
from gridpact.community.database.cache import cache_query
from gridpact.community.database.connection import read_database, write_database
from gridpact.community.database.statements import (
    Source,
    save_statements,
    select_balances,
    select_movements,
    select_sources,
)
from gridpact.community.payments.balances import entries_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from gridpact.community.banking.items import Balances, Statement
    from gridpact.community.database.bank import Entry
    from gridpact.community.office import Office

_read_balances, _read_movements = cache_query(select_balances), cache_query(select_movements)


class StatementRecords(NamedTuple):
    """The records that an import adds besides its entries; see `save_statements`."""

    balances: dict[Balances, int | None]
    sources: dict[int, Source]


class Coverage(NamedTuple):
    """The days for which the books have the statements of the account into which members pay."""

    first_day: date
    last_day: date | None
    """None without any statement, and the latest possible day if none is expected."""
    gap_end: date | None = None
    """The last day of the latest gap between two statements."""

    def has_gap_since(self, day: date) -> bool:
        """Tell whether a payment that was made from a day on may be in a gap."""
        return self.gap_end is not None and day <= self.gap_end

    def covers(self, issued: date, due: date) -> bool:
        """Tell whether the books would have the payment of an invoice that was paid in time."""
        is_reached = self.last_day is not None and self.first_day <= due <= self.last_day
        return is_reached and not self.has_gap_since(issued)


def plan_records(
    office: Office,
    imports: Iterable[tuple[Statement, Sequence[int | None]]],
    known_count: int,
    today: date,
) -> StatementRecords:
    """Return the new balances and sources of statements, each given with its rows' entry ids.

    Args:
        known_count: the number of entries before the import.
    """
    stored = {item[:-1]: item.opened for item in _read_balances(office.folder)}
    records = StatementRecords({}, {})
    for statement, ids in imports:
        # A statement for the running month may be dated at the month's end.
        dated = (
            item._replace(first_day=min(item.first_day, today), last_day=min(item.last_day, today))
            for item in statement.balances
        )
        # A stored statement may come again in a format that has its opening date.
        new = [item for item in dated if item[:-1] not in stored or item.opened < stored[item[:-1]]]
        records.balances.update(dict.fromkeys(new, max(filter(None, ids), default=None)))
        for row, account, entry_id in zip(statement.rows, statement.accounts, ids, strict=True):
            if entry_id and any(
                item.account == account and item.first_day <= row.day <= item.last_day
                for item in new
            ):
                records.sources[entry_id] = Source(account, is_stated=True)
            elif entry_id and entry_id > known_count:
                records.sources.setdefault(entry_id, Source(account, is_stated=False))
    return records


def store_records(office: Office, records: StatementRecords) -> None:
    """Store the result of `plan_records`, after its entries."""
    if any(records):
        with write_database(office.folder) as db:
            save_statements(db, *records)


def list_discrepancies(office: Office) -> list[Discrepancy]:
    """Return the gaps between statements and the books' differences from them, for all accounts."""
    if not (balances := _read_balances(office.folder)):
        return []
    return _compare(office, balances, _read_movements(office.folder))


def read_coverage(office: Office) -> Coverage:
    """Return the days that the imported statements cover."""
    own = compact(office.settings.sender.iban)
    balances, movements = _read_balances(office.folder), _read_movements(office.folder)
    accounts = {*movements, *(item.account for item in balances)}
    if not accounts:
        # Invoices without an IBAN are paid in cash, so no statement will ever come.
        return Coverage(date.min, None if own else date.max)
    # The statement of a savings account says nothing about the members' transfers.
    accounts = accounts & {own, None} or accounts
    balances = [item for item in balances if item.account in accounts]
    days = [item.day for account in accounts for item in movements.get(account, ())]
    days += [item.last_day for item in balances]
    opened = min((item.opened for item in balances), default=date.max)
    gap_ends = (item.last_day for item in list_discrepancies(office) if item.is_gap)
    # Only an opening date tells where the statements begin; a table may have had no earlier rows.
    first_day = opened if opened <= min(days) else date.min
    return Coverage(first_day, max(days), max(gap_ends, default=None))


def covers_days(office: Office, first_day: date, last_day: date) -> bool:
    """Tell whether the imported statements span these days, without a known gap among them."""
    days = [entry.row.day for entry in entries_of(office).values() if entry.is_from_bank]
    days += [item.last_day for item in _read_balances(office.folder)]
    # A statement is known only from its first row on, which a bank may book some days late.
    if not days or min(days) > first_day + BATCH_DELAY_MAX or max(days) < last_day:
        return False
    gaps = (item for item in list_discrepancies(office) if item.is_gap)
    return not any(gap.first_day <= last_day and first_day <= gap.last_day for gap in gaps)


def predict_discrepancies(
    office: Office, entries: Iterable[Entry], records: StatementRecords
) -> list[Discrepancy]:
    """Return the result of `list_discrepancies` after an import, given all entries after it."""
    with read_database(office.folder) as db:
        sources = select_sources(db) | records.sources
    movements: dict[str | None, list[Movement]] = defaultdict(list)
    for entry in sorted(entries, key=lambda entry: (entry.row.day, entry.id)):
        if entry.is_from_bank and entry.state not in {State.POSSIBLE_DUPLICATE, State.DUPLICATE}:
            account, is_stated = sources.get(entry.id, (None, False))
            movements[account].append(Movement(entry.row.day, entry.row.cents, is_stated))
    return _compare(office, [*_read_balances(office.folder), *records.balances], movements)


def continues_statements(office: Office, statements: Iterable[Statement]) -> bool:
    """Tell whether statements open with a stored closing balance, or none is stored yet."""
    closings = {item.closing_cents for item in _read_balances(office.folder)}
    openings = {item.opening_cents for statement in statements for item in statement.balances}
    return not closings or not closings.isdisjoint(openings)


def _compare(
    office: Office, balances: Sequence[Balances], movements: Mapping[str | None, list[Movement]]
) -> list[Discrepancy]:
    own = compact(office.settings.sender.iban)
    merged = sorted([*movements.get(None, ()), *movements.get(own, ())], key=lambda item: item.day)
    movements = {**movements, own: merged}
    return [
        discrepancy
        for account in sorted({item.account for item in balances})
        for discrepancy in find_discrepancies(
            [item for item in balances if item.account == account], movements.get(account, ())
        )
    ]
