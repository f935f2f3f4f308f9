"""The closed bills by period. A period is decoded when it is first used."""

from collections.abc import Iterator, MutableMapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.community.database.cache import cache_query
from gridpact.community.database.connection import read_database
from gridpact.community.database.invoices import ClosedBill, select_bills

if TYPE_CHECKING:
    from pathlib import Path
    from sqlite3 import Connection


@dataclass(slots=True)
class _Period:
    ids: range
    """The span of its rows. Bills are only ever appended, so a later read finds the same ones."""
    has_unreplaced: bool
    bills: list[ClosedBill] | None = None


@cache_query
def _read_periods(db: Connection) -> dict[str, _Period]:
    db.execute("SELECT content FROM invoices LIMIT 0")  # The decoded bills depend on this table.
    rows = db.execute(
        "SELECT period, min(id), max(id), max(iif(instr(name, '.cancelled-'), NOT EXISTS"
        " (SELECT 1 FROM bills AS other WHERE other.member_id = bills.member_id"
        " AND other.name = replace(bills.name, '.cancelled-', '.replaced-')), 0))"
        " FROM bills GROUP BY period ORDER BY period"
    )
    return {name: _Period(range(first, last + 1), bool(waits)) for name, first, last, waits in rows}


@cache_query
def _read_rearranged(db: Connection) -> list[str]:
    # An empty list has two characters. SQLite knows a length without reading past the proofs.
    query = (
        "SELECT DISTINCT period FROM bills WHERE length(moved_lines) + length(deferred_lines) > 4"
    )
    return [period for (period,) in db.execute(query)]


class ClosedBills(MutableMapping[str, list[ClosedBill]]):
    """The bills that a folder had when this was created, without proofs. Changes are not stored."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._periods = _read_periods(folder)

    def __getitem__(self, name: str) -> list[ClosedBill]:
        period = self._periods[name]
        if period.bills is None:
            with read_database(self._folder) as db:
                bills = select_bills(db, name, with_proofs=False, ids=period.ids)
            period.bills = bills.get(name, [])
        return list(period.bills)

    def __setitem__(self, name: str, bills: list[ClosedBill]) -> None:
        ids = self._periods[name].ids if name in self else range(0)
        self._periods[name] = _Period(ids, has_unreplaced=True, bills=bills)

    def __delitem__(self, name: str) -> None:
        del self._periods[name]

    def __contains__(self, name: object) -> bool:
        return name in self._periods

    def __iter__(self) -> Iterator[str]:
        return iter(self._periods)

    def __len__(self) -> int:
        return len(self._periods)

    def may_have_unreplaced(self, name: str) -> bool:
        """Return False if no cancelled document of a period waits for its replacement."""
        return self._periods[name].has_unreplaced

    def has_bill_since(self, name: str, other: str) -> bool:
        """Return whether a period has got a bill since another period was closed."""
        return other in self and self._periods[name].ids.stop > self._periods[other].ids.start

    def list_rearranged(self) -> list[str]:
        """Return the periods whose stored bills have moved or deferred lines."""
        rearranged = _read_rearranged(self._folder)
        return [name for name in self if name in rearranged]
