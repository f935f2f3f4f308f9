"""Read access to a finished run, in its ledger on disk or in an in-memory engine.

Lines of bills and statements are loaded on demand, because a year has millions of them.
"""

import dataclasses
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path
from typing import Protocol, overload

from gridpact.core.codec import Wire, decode
from gridpact.core.errors import invariant
from gridpact.core.model import LedgerResult, RunResult
from gridpact.ledger.kernel import Entry
from gridpact.node import LedgerStore

_open_stores: ContextVar[dict[Path, LedgerStore] | None] = ContextVar("open_stores", default=None)


@contextmanager
def keep_ledgers_open() -> Iterator[None]:
    """Open each ledger only once for all `StoredLines` that are read inside this block."""
    stores: dict[Path, LedgerStore] = {}
    token = _open_stores.set(stores)
    try:
        yield
    finally:
        _open_stores.reset(token)
        for store in stores.values():
            store.close()


class RunLedger(Protocol):
    """Read-only view of the ledger of a finished run."""

    def entries(self) -> Iterable[tuple[str, Entry]]:
        """Return all state entries."""

    def read[WireType: Wire](self, series: str, line_type: type[WireType]) -> Sequence[WireType]:
        """Read all lines of the bill, credit note or carbon statement `series`, in order."""

    def lines[WireType: Wire](
        self, series: str, length: int, line_type: type[WireType]
    ) -> Sequence[WireType]:
        """Return the lines of a bill, note or statement, usable after this view is closed."""

    def summary(self) -> LedgerResult:
        """Return the ledger's path, size and roots."""

    def sizes(self) -> dict[str, int]:
        """Return the bytes of envelopes, of payloads, and of the folder."""


class StoredRun:
    """A `RunLedger` backed by a ledger store on disk."""

    def __init__(self, store: LedgerStore) -> None:
        self._store = store
        self.entries, self.sizes = store.entries, store.sizes

    def read[WireType: Wire](self, series: str, line_type: type[WireType]) -> list[WireType]:
        """Read all lines of the bill, credit note or carbon statement `series` from disk."""
        return [decode(line_type, document.data) for document in self._store.documents(series)]

    def lines[WireType: Wire](
        self, series: str, length: int, line_type: type[WireType]
    ) -> Sequence[WireType]:
        """Return a sequence that loads the lines of a bill, note or statement on demand."""
        return StoredLines(self._store.folder, series, length, line_type)

    def summary(self) -> LedgerResult:
        """Describe the ledger as of its last non-empty block."""
        last = self._store.last_filled()
        invariant(last is not None, "a finished run has no blocks")
        height, last_hash = last if last is not None else (0, b"")
        record = self._store.record(height)
        return LedgerResult(
            path=self._store.folder,
            height=height,
            transactions=self._store.count("transactions"),
            record_hash=last_hash.hex(),
            state_root=record.state_root.hex(),
            market_state_root=record.market_root.hex(),
        )


@dataclasses.dataclass(frozen=True, slots=True)
class StoredLines[WireType: Wire](Sequence[WireType]):
    """Lines of one bill, credit note or carbon statement, loaded on every access.

    Raises on reading:
        InputError: the ledger no longer exists.
    """

    folder: Path
    """Folder of the ledger."""
    series: str
    """State key of the bill, note or statement."""
    length: int
    line_type: type[WireType]

    def read(self) -> list[WireType]:
        """Load all lines of the bill, credit note or carbon statement from the ledger."""
        stores = _open_stores.get()
        if stores is None:
            with keep_ledgers_open():
                return self.read()
        if self.folder not in stores:
            stores[self.folder] = LedgerStore.open(self.folder, writable=False)
        return StoredRun(stores[self.folder]).read(self.series, self.line_type)

    def __len__(self) -> int:
        return self.length

    @overload
    def __getitem__(self, index: int) -> WireType: ...

    @overload
    def __getitem__(self, index: slice) -> list[WireType]: ...

    def __getitem__(self, index: int | slice) -> WireType | list[WireType]:
        return self.read()[index]

    def __iter__(self) -> Iterator[WireType]:
        return iter(self.read())


def moved_to(result: RunResult, folder: Path) -> RunResult:
    """Return the result of a run whose ledger was moved to another folder."""

    def at[WireType: Wire](lines: Sequence[WireType]) -> Sequence[WireType]:
        return (
            dataclasses.replace(lines, folder=folder) if isinstance(lines, StoredLines) else lines
        )

    carbon = result.carbon
    if carbon is not None:
        statements = tuple(
            dataclasses.replace(statement, lines=at(statement.lines))
            for statement in carbon.statements
        )
        carbon = dataclasses.replace(carbon, statements=statements)
    return dataclasses.replace(
        result,
        carbon=carbon,
        ledger=dataclasses.replace(result.ledger, path=folder),
        bills=tuple(dataclasses.replace(bill, lines=at(bill.lines)) for bill in result.bills),
        credits=tuple(dataclasses.replace(note, lines=at(note.lines)) for note in result.credits),
    )
