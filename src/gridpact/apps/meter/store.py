"""Crash-safe SQLite store of meter readings.

Registers are cumulative, so no energy is lost between two writes: the next reading includes it. The
file is written when a slot ends and otherwise once a minute, which limits wear on memory cards.
"""

import sqlite3
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

import msgspec

from gridpact.apps.meter.doubts import Doubt, describe_fault, describe_resolution, find_doubts
from gridpact.apps.meter.prices import SlotPrice
from gridpact.apps.meter.registers import MILLIWH_PER_WH, Boundary, Limits, retire, rewind, withdraw
from gridpact.apps.meter.saved_states import load_states
from gridpact.apps.meter.slots import Register, compute_slot_energy
from gridpact.apps.meter.tracking import track_message
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.model import Quality
from gridpact.core.units import MS_PER_S, SECONDS_PER_DAY
from gridpact.operations.agents.history import Direction, SlotEnergy

FORMAT = 1
"""File format version, stored as SQLite's `user_version`."""
WRITE_INTERVAL_MS = 60_000
BOUNDARY_RETENTION_S = 40 * SECONDS_PER_DAY
"""Retention of slot boundaries; longer than any gap that is interpolated."""
TOO_LATE = "too late"
"""The outcome of a reading that reached the market after its day's readings had closed."""
REMOVED_AFTER_S = SECONDS_PER_DAY
"""A register that is silent for longer is assumed to belong to a removed device."""
MAX_WARNINGS = 1000
_SCHEMA = """
CREATE TABLE registers (
  direction TEXT, name TEXT, at_ms INTEGER, shown_milliwh INTEGER, total_milliwh INTEGER,
  lost INTEGER, PRIMARY KEY (direction, name)
) WITHOUT ROWID;
CREATE TABLE edges (
  at_s INTEGER, direction TEXT, name TEXT, total_milliwh INTEGER, estimated INTEGER, lost INTEGER,
  PRIMARY KEY (at_s, direction, name)
) WITHOUT ROWID;
CREATE TABLE slots (
  start_s INTEGER PRIMARY KEY, import_wh INTEGER, export_wh INTEGER, quality INTEGER,
  version INTEGER, outcome TEXT
);
CREATE INDEX waiting ON slots (start_s) WHERE outcome IS NULL;
CREATE TABLE remarks (number INTEGER PRIMARY KEY, at_s INTEGER, text TEXT);
"""
_LATER_TABLES = """
CREATE TABLE IF NOT EXISTS prices (
  start_s INTEGER PRIMARY KEY, retail INTEGER, feed_in INTEGER, network_fee INTEGER,
  shared_price INTEGER, need_wh INTEGER, surplus_wh INTEGER, shared_wh INTEGER
);
CREATE TABLE IF NOT EXISTS orders (
  start_s INTEGER PRIMARY KEY, side INTEGER, price_micro_per_kwh INTEGER, energy_wh INTEGER,
  nonce INTEGER, outcome TEXT
);
CREATE TABLE IF NOT EXISTS counting (
  direction TEXT, name TEXT, state BLOB, PRIMARY KEY (direction, name)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS problems (component TEXT PRIMARY KEY, text TEXT);
CREATE TABLE IF NOT EXISTS published_name (id INTEGER PRIMARY KEY, name TEXT);
CREATE TABLE IF NOT EXISTS source (id INTEGER PRIMARY KEY, fingerprint TEXT);
"""
_SOURCE_CHANGED = (
    "the settings name another source, so counting starts afresh from its first reading; "
    "the energy since the previous source's last reading is missing"
)


class StoredSlot(NamedTuple):
    """A slot's energy with the submission status of its reading."""

    energy: SlotEnergy
    version: int
    """Version of the reading; each correction increments it."""
    outcome: str | None
    """Final outcome of the submission; None while it is pending."""


class StoredOrder(NamedTuple):
    """An order in a live market."""

    start_s: int
    side: int
    price_micro_per_kwh: int
    energy_wh: int
    nonce: int = 0
    outcome: str | None = None
    """The market's verdict; None until a response arrives."""


class MeterStore:
    """The SQLite store of one meter."""

    def __init__(
        self,
        path: Path,
        limits: Limits,
        log: Callable[[str], None] | None = None,
        fingerprint: str = "",
    ) -> None:
        """Open the database, creating it if necessary; `log` receives each new warning.

        The `fingerprint` identifies the source of the readings; without one, it is unchanged.

        Raises:
            InputError: the file has an unsupported format version.
            StoreError: the file cannot be opened as a database.
        """
        self.path, self._limits = path, limits
        self._log = log
        try:
            self._database = sqlite3.connect(path, isolation_level=None, timeout=10)
            with ExitStack() as on_error:
                on_error.callback(self._database.close)
                self._create_tables()
                on_error.pop_all()
        except sqlite3.DatabaseError as error:
            text = f"cannot be opened: {error}. Check the disk, or name another file as `keep`."
            raise StoreError(f"{path}: {text}") from error
        self._states = load_states(self._database, limits.length_s)
        self._written_ms: dict[Register, int] = {}
        self._reported: set[Register] = set()
        """The registers read since the file was opened, which all belong to one source."""
        (stored,) = self._database.execute("SELECT max(fingerprint) FROM source").fetchone()
        self._tracked_fingerprint: str = stored or ""
        """The source of the registers' states; empty in a store from before version 0.7."""
        self._fingerprint = fingerprint or self._tracked_fingerprint

    def _create_tables(self) -> None:
        execute = self._database.execute
        execute("PRAGMA journal_mode = WAL")
        execute("PRAGMA synchronous = FULL")
        (version,) = execute("PRAGMA user_version").fetchone()
        if version == 0:
            self._database.executescript(f"BEGIN;{_SCHEMA}PRAGMA user_version = {FORMAT};COMMIT;")
        elif version != FORMAT:
            text = (
                f"has format {version}, but this version of gridpact reads only format {FORMAT}. "
                "Update gridpact."
            )
            raise InputError([Problem(str(self.path), text)])
        self._database.executescript(_LATER_TABLES)

    def flush(self) -> None:
        """Write the register states; only the process that takes readings may call this."""
        self._write((), ())

    def last_s(self) -> int:
        """Return the time of the latest reading in Unix seconds, or 0 if there is none."""
        is_lost = bool(self.get_fault())
        times_ms = (
            state.last.at_ms if is_lost else state.seen_ms for state in self._states.values()
        )
        return max(times_ms, default=0) // MS_PER_S

    def registers(self) -> set[Register]:
        """Return all registers that were ever read."""
        return set(self._states)

    def retire(self, registers: Iterable[Register]) -> list[SlotEnergy]:
        """Stop waiting for registers that are no longer read; their totals are kept.

        Returns:
            The slots that no longer count as measured.
        """
        boundaries: list[tuple[Register, Boundary]] = []
        retired = {register: self._states[register] for register in registers}
        for register, state in retired.items():
            # Its device may have been frozen, and no catch-up will correct those slots now.
            update = withdraw(state, state.alive_ms, state.last.at_ms, self._limits)
            boundaries += [(register, boundary) for boundary in update.boundaries]
        slots = self._write(boundaries, ()) if boundaries else []
        for register, state in retired.items():
            self._states[register] = retire(state)
        return slots

    def close(self) -> None:
        """Close the file."""
        self._database.close()

    def take(self, at_ms: int, readings: Mapping[Register, int]) -> list[SlotEnergy]:
        """Record register values at one moment, in thousandths of a Wh.

        Returns:
            The slots whose energy is newly known or has changed.
        """
        # Only a reading changes the source, so that a mistyped address loses no energy.
        is_new_source = self._tracked_fingerprint not in {"", self._fingerprint}
        superseded = list(self._states) if is_new_source else self._find_superseded(readings)
        if any(at_ms < self._states[register].last.at_ms for register in superseded):
            return []  # The previous source has counted this time.
        slots = self.retire(superseded)
        self._tracked_fingerprint = self._fingerprint
        self._reported.update(readings)
        boundaries: list[tuple[Register, Boundary]] = []
        remarks = [(at_ms // MS_PER_S, _SOURCE_CHANGED)] if is_new_source else []
        for register, update in track_message(self._states, at_ms, readings, self._limits).items():
            self._states[register] = update.state
            boundaries += [(register, boundary) for boundary in update.boundaries]
            if update.warning:
                remarks.append((at_ms // MS_PER_S, f"{register.name}: {update.warning}"))
        # With one MQTT topic for each register, the first topic's write lacks the others' values.
        ages_ms = (abs(at_ms - self._written_ms.get(register, 0)) for register in readings)
        if boundaries or remarks or max(ages_ms, default=0) >= WRITE_INTERVAL_MS:
            self._written_ms = {name: state.seen_ms for name, state in self._states.items()}
            slots += self._write(boundaries, remarks)
        return slots

    def _find_superseded(self, readings: Mapping[Register, int]) -> list[Register]:
        """Return the registers of earlier runs whose place a new or retired register takes.

        Only a restart changes the source. Both sources may read the same meter under different
        names, so they must never count the same time.
        """
        directions = {
            register.direction
            for register in readings
            if register not in self._states or self._states[register].is_retired
        }
        absent = self._states.keys() - self._reported - readings.keys()
        return [register for register in absent if register.direction in directions]

    def get_resolution_warning(self) -> str:
        """Return a warning if the meter counts too coarsely for slots, or an empty string."""
        return describe_resolution(self._states, self._limits)

    def list_doubts(self) -> list[Doubt]:
        """Return the times that are still in doubt."""
        return list(find_doubts(self._states))

    def get_fault(self) -> str:
        """Return what is wrong with the registers, or an empty string."""
        return describe_fault(self._states, self._limits)

    def clock_moved(self, before_ms: int, now_ms: int) -> None:
        """Redistribute the energy that was counted while the clock was wrong.

        Args:
            before_ms: the current time according to the clock before the jump.
            now_ms: the same moment according to the clock after the jump.
        """
        last_s = min(before_ms, now_ms) // MS_PER_S
        query = (
            "SELECT max(at_s) * 1000, total_milliwh FROM edges "
            "WHERE direction = ? AND name = ? AND at_s <= ?"
        )
        for register, state in self._states.items():
            at_ms, total_milliwh = self._database.execute(query, (*register, last_s)).fetchone()
            if at_ms is None or state.is_retired:
                at_ms = min(now_ms, state.last.at_ms)
                total_milliwh = state.total_milliwh
            self._states[register] = rewind(state, at_ms, total_milliwh, now_ms - before_ms)
        seconds = abs(now_ms - before_ms) // MS_PER_S
        direction = "ahead" if now_ms > before_ms else "back"
        with self._database:
            self._database.execute("BEGIN IMMEDIATE")
            self._database.execute("DELETE FROM edges WHERE at_s > ?", (last_s,))
            self._database.execute(
                "DELETE FROM slots WHERE start_s + ? > ? AND outcome IS NULL",
                (self._limits.length_s, last_s),
            )
            text = (
                f"the clock jumped {seconds} s {direction}; "
                "the energy since the last slot was redistributed"
            )
            self._store_warnings([(now_ms // MS_PER_S, text)])

    def waiting(self, most: int) -> list[StoredSlot]:
        """Return the oldest slots whose readings are pending."""
        return self._query_slots(
            "SELECT * FROM slots WHERE outcome IS NULL ORDER BY start_s LIMIT ?", most
        )

    def since(self, start_s: int) -> list[StoredSlot]:
        """Return all slots from a moment on."""
        return self._query_slots("SELECT * FROM slots WHERE start_s >= ? ORDER BY start_s", start_s)

    def answered(self, outcomes: Iterable[tuple[StoredSlot, str]]) -> None:
        """Record submission outcomes; a slot that changed in the meantime stays pending."""
        rows = [(outcome, slot.energy.start_s, slot.version) for slot, outcome in outcomes]
        with self._database:
            self._database.execute("BEGIN IMMEDIATE")
            self._database.executemany(
                "UPDATE slots SET outcome = ? WHERE start_s = ? AND version = ?", rows
            )

    def count_waiting(self) -> int:
        """Count the slots whose readings are pending."""
        query = "SELECT count(*) FROM slots WHERE outcome IS NULL"
        return int(self._database.execute(query).fetchone()[0])

    def count_outcomes(self, outcome: str, since_s: int) -> int:
        """Count the slots from a moment on whose submission had this outcome."""
        query = "SELECT count(*) FROM slots WHERE start_s >= ? AND outcome = ?"
        return int(self._database.execute(query, (since_s, outcome)).fetchone()[0])

    def keep_prices(self, prices: Iterable[SlotPrice]) -> None:
        """Store the market prices of slots, replacing earlier values."""
        query = "INSERT OR REPLACE INTO prices VALUES (?, ?, ?, ?, ?, ?, ?, ?)"
        with self._database:
            self._database.execute("BEGIN IMMEDIATE")
            self._database.executemany(query, prices)

    def prices(self, since_s: int) -> list[SlotPrice]:
        """Return the stored market prices of the slots that start at or after `since_s`."""
        query = "SELECT * FROM prices WHERE start_s >= ? ORDER BY start_s"
        return [SlotPrice(*row) for row in self._database.execute(query, (since_s,))]

    def ordered(self) -> dict[int, StoredOrder]:
        """Return orders by the start of their slot."""
        rows = self._database.execute("SELECT * FROM orders ORDER BY start_s")
        return {row[0]: StoredOrder(*row) for row in rows}

    def keep_orders(self, orders: Iterable[StoredOrder]) -> None:
        """Store orders before they are sent."""
        with self._database:
            self._database.execute("BEGIN IMMEDIATE")
            query = "INSERT OR REPLACE INTO orders VALUES (?, ?, ?, ?, ?, ?)"
            self._database.executemany(query, orders)

    def answer_orders(self, outcomes: Iterable[tuple[int, str]]) -> None:
        """Record the verdicts on orders, keyed by the start of their slot."""
        rows = [(outcome, start_s) for start_s, outcome in outcomes]
        with self._database:
            self._database.execute("BEGIN IMMEDIATE")
            self._database.executemany("UPDATE orders SET outcome = ? WHERE start_s = ?", rows)

    def clear_up_orders(self, last_nonce: int) -> None:
        """Reconcile unconfirmed orders: delete those whose nonce is unused, mark the rest sent."""
        with self._database:
            self._database.execute("BEGIN IMMEDIATE")
            self._database.execute(
                "DELETE FROM orders WHERE outcome IS NULL AND nonce > ?", (last_nonce,)
            )
            self._database.execute(
                "UPDATE orders SET outcome = 'sent' WHERE outcome IS NULL AND nonce <= ?",
                (last_nonce,),
            )

    def remarks(self, since_s: int) -> list[tuple[int, str]]:
        """Return the warnings logged at or after `since_s`, latest first."""
        rows = self._database.execute(
            "SELECT at_s, text FROM remarks WHERE at_s >= ? ORDER BY number DESC", (since_s,)
        )
        return list(rows)

    def replace_problems(self, problems: Mapping[str, str]) -> None:
        """Store the program's current problems, by component, for `gridpact meter status`."""
        with self._database:
            self._database.execute("BEGIN IMMEDIATE")
            self._database.execute("DELETE FROM problems")
            self._database.executemany("INSERT INTO problems VALUES (?, ?)", problems.items())

    def get_problems(self) -> list[str]:
        """Return the problems that the running program, or its last run, has not resolved."""
        query = "SELECT text FROM problems WHERE component != 'names'"
        return [text for (text,) in self._database.execute(query)]

    def get_register_warning(self) -> str:
        """Return the request to confirm doubtful registers, which does not count as a problem."""
        query = "SELECT max(text) FROM problems WHERE component = 'names'"
        return str(self._database.execute(query).fetchone()[0] or "")

    def keep_name(self, name: str) -> str:
        """Return the name of the first run, and store this one if there was none."""
        self._database.execute("INSERT OR IGNORE INTO published_name VALUES (1, ?)", (name,))
        return str(self._database.execute("SELECT name FROM published_name").fetchone()[0])

    def totals(self) -> dict[Direction, float]:
        """Return the cumulative energy per direction in Wh."""
        sums: dict[Direction, float] = {}
        for register, state in self._states.items():
            total_wh = state.total_milliwh / MILLIWH_PER_WH
            sums[register.direction] = sums.get(register.direction, 0.0) + total_wh
        return sums

    def _query_slots(self, query: str, value: int) -> list[StoredSlot]:
        rows = self._database.execute(query, (value,))
        return [
            StoredSlot(
                SlotEnergy(start_s, import_wh, export_wh, Quality(quality)), version, outcome
            )
            for start_s, import_wh, export_wh, quality, version, outcome in rows
        ]

    def _write(
        self, boundaries: Sequence[tuple[Register, Boundary]], remarks: Sequence[tuple[int, str]]
    ) -> list[SlotEnergy]:
        """Atomically write the registers, the slot boundaries and the slots that they change."""
        database = self._database
        with database:
            database.execute("BEGIN IMMEDIATE")
            database.executemany(
                "INSERT OR REPLACE INTO registers VALUES (?, ?, ?, ?, ?, ?)",
                [
                    (*name, *state.last, state.total_milliwh, False)
                    for name, state in self._states.items()
                ],
            )
            database.executemany(
                "INSERT OR REPLACE INTO counting VALUES (?, ?, ?)",
                [(*name, msgspec.json.encode(state)) for name, state in self._states.items()],
            )
            database.executemany(
                "INSERT OR REPLACE INTO edges VALUES (?, ?, ?, ?, ?, ?)",
                [(boundary.at_s, *register, *boundary[1:]) for register, boundary in boundaries],
            )
            database.execute(
                "INSERT OR REPLACE INTO source VALUES (1, ?)", (self._tracked_fingerprint,)
            )
            self._store_warnings(remarks)
            if not boundaries:
                return []
            database.execute(
                "DELETE FROM edges WHERE at_s < ?", (boundaries[-1][1].at_s - BOUNDARY_RETENTION_S,)
            )
            length_s = self._limits.length_s
            starts = {
                boundary.at_s - length_s * offset
                for _, boundary in boundaries
                for offset in (0, 1, 2)
            }
            return [energy for start_s in sorted(starts) if (energy := self._update_slot(start_s))]

    def _store_warnings(self, remarks: Sequence[tuple[int, str]]) -> None:
        if self._log is not None:
            for _, text in remarks:
                self._log(text)
        database = self._database
        database.executemany("INSERT INTO remarks (at_s, text) VALUES (?, ?)", remarks)
        database.execute(
            "DELETE FROM remarks WHERE number <= (SELECT max(number) FROM remarks) - ?",
            (MAX_WARNINGS,),
        )

    def _update_slot(self, start_s: int) -> SlotEnergy | None:
        """Compute and store a slot's energy; return None if it is incomplete or unchanged."""
        end_s = start_s + self._limits.length_s
        before, after = self._query_boundaries(start_s), self._query_boundaries(end_s)
        newest_ms = max(state.last.at_ms for state in self._states.values())
        if before.keys() - after.keys() and newest_ms < (end_s + self._limits.length_s) * MS_PER_S:
            return None  # a missing register may still report
        gone_ms = (end_s - REMOVED_AFTER_S) * MS_PER_S
        silent = any(
            state.last.at_ms < end_s * MS_PER_S and state.seen_ms > gone_ms
            for state in self._states.values()
        )
        energy = compute_slot_energy(start_s, before, after, silent=silent)
        if energy is None:
            return None
        stored = self._query_slots("SELECT * FROM slots WHERE start_s = ?", start_s)
        # With the same energy, only a measurement that is withdrawn is worth a new version.
        if stored and stored[0].energy in {energy, energy._replace(quality=Quality.ESTIMATED)}:
            return None
        version = stored[0].version + 1 if stored else 1
        self._database.execute(
            "INSERT OR REPLACE INTO slots VALUES (?, ?, ?, ?, ?, NULL)", (*energy, version)
        )
        return energy

    def _query_boundaries(self, at_s: int) -> dict[Register, Boundary]:
        rows = self._database.execute("SELECT * FROM edges WHERE at_s = ?", (at_s,))
        return {
            Register(Direction(direction), name): Boundary(at_s, total, bool(estimated), bool(lost))
            for _, direction, name, total, estimated, lost in rows
        }
