"""SQLite cache of the history. It is derived from the ledger, and may be deleted at any time."""

import sqlite3
import zlib
from collections.abc import Mapping, Sequence
from datetime import date
from pathlib import Path

import msgspec
import numpy as np

from gridpact.community.views.energy.day_table import ROWS, Rows, list_slots, merge_hours
from gridpact.community.views.energy.types import MeteredEnergy, Slot, Totals
from gridpact.core.files import OWNER_ONLY

VERSION = 13
"""Cache format version. Increase it when the schema or a value's meaning changes."""
FILE = "history.sqlite"
COMMUNITY, PUBLIC = "/community", "/public"
"""Reserved member ids under which the table `slots` stores the exact and the public sums."""
_FIELDS = Totals.__struct_fields__
_COLUMNS = ", ".join(f"{name} INTEGER NOT NULL" for name in _FIELDS)
_VALUES = ", ".join(_FIELDS)
_SUMS = ", ".join(f"sum({name})" for name in _FIELDS)
_SCHEMA = f"""
CREATE TABLE IF NOT EXISTS position (
  identity TEXT NOT NULL, height INTEGER NOT NULL, record BLOB NOT NULL, open_slot TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS days (
  day TEXT PRIMARY KEY, is_stale INTEGER NOT NULL DEFAULT 1, terms TEXT NOT NULL DEFAULT '',
  is_indexed INTEGER NOT NULL DEFAULT 0, times BLOB) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS market_slots (
  start_s INTEGER PRIMARY KEY, day TEXT NOT NULL, state BLOB NOT NULL);
CREATE INDEX IF NOT EXISTS market_slots_by_day ON market_slots (day);
CREATE TABLE IF NOT EXISTS claims (key TEXT PRIMARY KEY, day TEXT NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS reports (
  day TEXT, member TEXT, seq INTEGER NOT NULL, has_marks INTEGER NOT NULL, ledger TEXT NOT NULL,
  PRIMARY KEY (day, member)) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS reports_position (height INTEGER NOT NULL);
CREATE TABLE IF NOT EXISTS bills (key TEXT PRIMARY KEY, lines INTEGER NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS bill_lines (day TEXT NOT NULL, member TEXT NOT NULL, line BLOB NOT NULL);
CREATE INDEX IF NOT EXISTS bill_lines_by_day ON bill_lines (day);
CREATE TABLE IF NOT EXISTS members (member TEXT PRIMARY KEY, vat TEXT NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS member_days (
  day TEXT, member TEXT, {_COLUMNS}, PRIMARY KEY (day, member)) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS meter_days (
  day TEXT, member TEXT, point TEXT, import_wh INTEGER NOT NULL, export_wh INTEGER NOT NULL,
  PRIMARY KEY (day, member, point)) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS community_days (day TEXT PRIMARY KEY, {_COLUMNS}) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS member_months (
  month TEXT, member TEXT, {_COLUMNS}, PRIMARY KEY (month, member)) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS slots (
  day TEXT NOT NULL, member TEXT NOT NULL, data BLOB NOT NULL, UNIQUE (day, member));
"""
# ruff: noqa: S608 - queries interpolate only the column names above


def connect(folder: Path | None) -> sqlite3.Connection:
    """Open the cache in a folder, or in memory if there is none."""
    if folder is not None:
        folder.mkdir(exist_ok=True)
        (folder / FILE).touch(OWNER_ONLY)  # it reveals personal consumption
    path = folder / FILE if folder else ":memory:"
    db = sqlite3.connect(path, timeout=60, isolation_level=None, check_same_thread=False)
    try:
        db.executescript(f"BEGIN IMMEDIATE; {_SCHEMA} COMMIT;")
    except sqlite3.Error:
        db.close()
        raise
    return db


def write_day(
    db: sqlite3.Connection, day: str, totals: Mapping[str, Totals], community: Totals, terms: str
) -> None:
    """Replace a day's cached totals, and drop its cached slots and its month's sums."""
    for table in ("member_days", "community_days", "slots"):
        db.execute(f"DELETE FROM {table} WHERE day = ?", (day,))
    db.execute("DELETE FROM member_months WHERE month = ?", (day[:7],))
    db.executemany(
        f"INSERT INTO member_days VALUES (?, ?{', ?' * len(_FIELDS)})",
        [(day, member, *msgspec.structs.astuple(own)) for member, own in totals.items()],
    )
    if community != Totals():
        db.execute(
            f"INSERT INTO community_days VALUES (?{', ?' * len(_FIELDS)})",
            (day, *msgspec.structs.astuple(community)),
        )
    db.execute("UPDATE days SET is_stale = 0, terms = ?, times = NULL WHERE day = ?", (terms, day))


def write_meters(
    db: sqlite3.Connection, day: str, energies: Mapping[tuple[str, str], MeteredEnergy]
) -> None:
    """Replace a day's cached energy by member and metering point."""
    db.execute("DELETE FROM meter_days WHERE day = ?", (day,))
    rows = [(day, *key, *energy) for key, energy in energies.items()]
    db.executemany("INSERT INTO meter_days VALUES (?, ?, ?, ?, ?)", rows)


def sum_meters(
    db: sqlite3.Connection, member: str, first: date, last: date
) -> dict[str, MeteredEnergy]:
    """Return the energy of each of a member's metering points."""
    query = (
        "SELECT point, sum(import_wh), sum(export_wh) FROM days CROSS JOIN meter_days USING (day) "
        "WHERE days.day BETWEEN ? AND ? AND member = ? GROUP BY point"
    )
    rows = db.execute(query, (first.isoformat(), last.isoformat(), member))
    return {point: MeteredEnergy(*sums) for point, *sums in rows}


def write_slots(
    db: sqlite3.Connection, day: str, times: Sequence[tuple[int, int]], rows: Mapping[str, Rows]
) -> None:
    """Cache a day's per-slot values, keyed by member id or the reserved id of a community sum."""
    db.execute("UPDATE days SET times = ? WHERE day = ?", (msgspec.msgpack.encode(times), day))
    db.executemany(
        "REPLACE INTO slots VALUES (?, ?, ?)",
        [(day, name, zlib.compress(own.astype("<i8").tobytes(), 1)) for name, own in rows.items()],
    )


def select_slots(
    db: sqlite3.Connection, name: str, day: date, *, hourly: bool = False
) -> list[Slot]:
    """Return the stored slots of a member or of a sum."""
    query = "SELECT times, data FROM days JOIN slots USING (day) WHERE day = ? AND member = ?"
    for times, data in db.execute(query, (day.isoformat(), name)).fetchall():
        rows = np.frombuffer(zlib.decompress(data), dtype="<i8").reshape(ROWS, -1)
        return (merge_hours if hourly else list_slots)(msgspec.msgpack.decode(times), rows)
    return []


def select_days(db: sqlite3.Connection, member: str, first: date, last: date) -> dict[date, Totals]:
    """Return the daily totals of a member, or of the community if `member` is COMMUNITY."""
    span = first.isoformat(), last.isoformat()
    if member == COMMUNITY:
        query = f"SELECT day, {_VALUES} FROM community_days WHERE day BETWEEN ? AND ? ORDER BY day"
        rows = db.execute(query, span)
    else:
        # CROSS JOIN fixes the order of the loops: one lookup for each day instead of a scan.
        query = (
            f"SELECT days.day, {_VALUES} FROM days CROSS JOIN member_days USING (day) "
            "WHERE days.day BETWEEN ? AND ? AND member = ? ORDER BY days.day"
        )
        rows = db.execute(query, (*span, member))
    return {date.fromisoformat(day): Totals(*values) for day, *values in rows}


def sum_members(db: sqlite3.Connection, first: date, last: date) -> dict[str, Totals]:
    """Return each member's totals; a month without days outside the range is summed only once."""
    parts, values = [], []
    months = "SELECT substr(day, 1, 7), min(day), max(day) FROM days GROUP BY 1"
    for month, earliest, latest in db.execute(months).fetchall():
        start, end = max(earliest, first.isoformat()), min(latest, last.isoformat())
        if (start, end) == (earliest, latest):
            sum_month(db, month)
            parts.append(f"SELECT member, {_VALUES} FROM member_months WHERE month = ?")
            values += [month]
        elif start <= end:
            parts.append(f"SELECT member, {_VALUES} FROM member_days WHERE day BETWEEN ? AND ?")
            values += [start, end]
    if not parts:
        return {}
    query = f"SELECT member, {_SUMS} FROM ({' UNION ALL '.join(parts)}) GROUP BY member"
    return {member: Totals(*sums) for member, *sums in db.execute(query, values)}


def sum_month(db: sqlite3.Connection, month: str) -> None:
    """Store the members' totals of a month such as `2026-06`, unless they are stored."""
    if not db.execute("SELECT 1 FROM member_months WHERE month = ? LIMIT 1", (month,)).fetchone():
        db.execute(
            f"INSERT INTO member_months SELECT ?1, member, {_SUMS} FROM member_days "
            "WHERE day BETWEEN ?1 || '-01' AND ?1 || '-31' GROUP BY member",
            (month,),
        )
