"""Comparison of the stored state, archive and bill lines with a replay, in bounded memory."""

from collections.abc import Callable, Iterable, Iterator

from gridpact.core.codec import Wire
from gridpact.ledger.app.application import BlockResult
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.certificates.balance import zone_residuals
from gridpact.ledger.kernel import Document, Privacy, State, owner_of
from gridpact.ledger.kernel.archive import ARCHIVE
from gridpact.ledger.kernel.snapshots import entry_of
from gridpact.ledger.rules.statements import check_lines, line_count
from gridpact.node.storage.archive_check import verify_archive
from gridpact.node.storage.row_streams import stream_archive, stream_state
from gridpact.node.storage.tables import LedgerTables

BUFFERED_LINES_MAX = 50_000
"""Number of replayed lines that are compared together, so that a bill is read only a few times."""
_WITH_LINES = ("bill/", "credit/", "carbon/", "use/")


def compare_state(store: LedgerTables, state: State) -> Iterator[str]:
    """Yield a message for each stored row that differs from the state, or is missing."""
    equal_rows = 0
    for key, salt, value, is_public in stream_state(store, "state"):
        if (entry := state.entries.get(key)) is None:
            yield f"state row {key!r} does not exist in the replay"
            continue
        is_in_its_table = is_public == (state.namespace(key).privacy is Privacy.PUBLIC)
        if is_in_its_table and (salt, value) == (entry.salt, entry.encoded):
            equal_rows += 1
        else:
            yield f"state row {key!r} differs from the replay"
    if equal_rows < len(state.entries):
        query = (
            "SELECT 1 FROM state WHERE key = ?1 UNION SELECT 1 FROM private_state WHERE key = ?1"
        )
        for key in state.entries:
            if not list(store.stream_rows(query, key)):
                yield f"state row {key!r} is missing"


def check_zones(store: LedgerTables, state: State) -> list[str]:
    """Return the certificate balances that fail over all days; the archive must be intact."""
    archived = (
        (row.key, entry_of(LEAVES, row.key, row.salt, row.value))
        for row in stream_archive(store)
        if row.key.startswith(("zone-day/", "measured/"))
    )
    return zone_residuals(state, archived)


class LineAudit:
    """Compares replayed lines directly, and older lines and archives with their Merkle trees."""

    def __init__(
        self, store: LedgerTables, report: Callable[[str], None], is_due: Callable[[str], bool]
    ) -> None:
        """Prepare the audit; `is_due` selects the older bills and archives by their keys."""
        self._store = store
        self._report = report
        self._is_due = is_due
        self.older_lines = 0
        """Number of checked lines that were written before the replay began."""
        self.closed_accounts: set[str] = set()
        """Members whose accounts the replay closed; their lines remain until they are erased."""
        self._buffer: list[Document] = []
        self._unfinished: set[str] = set()
        """Series that have more lines in the store than have been compared."""
        self._differing: set[str] = set()
        self._first_replayed: dict[str, int] = {}
        """Index of the first entry that the replay archived, by period."""

    def begin(self, state: State) -> None:
        """Check the lines of the state from which the replay starts."""
        for key in state.entries:
            if key.startswith(_WITH_LINES) and self._is_due(key):
                self._check_older(key, state.entries[key].value)

    def add_lines(self, lines: Iterable[Document]) -> None:
        """Take lines that the replay wrote."""
        self._buffer += lines
        if len(self._buffer) >= BUFFERED_LINES_MAX:
            self._compare_buffer()

    def note_block(self, result: BlockResult) -> None:
        """Note the entries that a block archived, and the accounts that it closed."""
        for row in result.archived:
            first = self._first_replayed.get(row.period, row.index)
            self._first_replayed[row.period] = min(first, row.index)
        closures = (key for key in result.changes if key.startswith("closure/"))
        self.closed_accounts.update(map(owner_of, closures))

    def finish(self, state: State) -> None:
        """Check the archives of the final state, and report the series that differ."""
        self._compare_buffer()
        keys = state.entries.list_keys(f"{ARCHIVE}/")
        skipped = {key.partition("/")[2] for key in keys if not self._is_due(key)}
        skipped -= self._first_replayed.keys()
        rows = stream_archive(self._store, skipped)
        for row, entry in verify_archive(state.entries, rows, self._report, skipped):
            is_replayed = row.index >= self._first_replayed.get(row.period, row.index + 1)
            if is_replayed and self._is_due(row.key):
                continue  # `begin` and the replay have checked its lines
            if entry is not None:
                self._check_older(row.key, entry.value)
            elif owner_of(row.key) in self.closed_accounts:
                self.older_lines += len(self._store.documents(row.key))
        for series in sorted(self._differing | self._unfinished):
            self._report(f"documents of {series!r} differ from the replay")

    def _check_older(self, series: str, bill: Wire) -> None:
        if count := line_count(bill):
            self.older_lines += count
            for text in check_lines(series, bill, self._read_lines(series, 0, count)):
                self._report(text)

    def _compare_buffer(self) -> None:
        by_series: dict[str, list[Document]] = {}
        for line in self._buffer:
            by_series.setdefault(line.series, []).append(line)
        self._buffer.clear()
        for series, lines in by_series.items():
            if self._read_lines(series, lines[0].index, len(lines)) != lines:
                self._differing.add(series)

    def _read_lines(self, series: str, first: int, count: int) -> list[Document]:
        stored = self._store.documents(series, first)
        if len(stored) > count:
            self._unfinished.add(series)
        else:
            self._unfinished.discard(series)
        return stored[:count]
