"""The witness's database of the values in the grid operator's files.

It has all series under the names that their files give them, because the office can add a member
after that member's files have arrived. The files themselves are not kept, since a member or a day
could not be deleted from them.
"""

import sqlite3
from contextlib import closing, contextmanager
from typing import TYPE_CHECKING, NamedTuple

import msgspec
import numpy as np

from gridpact.community.readings.operator_values import OperatorValues
from gridpact.core.files import OWNER_ONLY, make_folder
from gridpact.energy.metering.messages.types import Cancellation, LoadCurve
from gridpact.energy.metering.profile import Role
from gridpact.node.membership.layout import WITNESS
from gridpact.node.storage.errors import store_errors

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping
    from datetime import date
    from pathlib import Path

    from gridpact.community.witness.points import Labels

DATABASE = f"{WITNESS}/values.sqlite"
LOCK_WAIT_S = 120
_WH = np.dtype("<i8")
_SCHEMA = """
BEGIN IMMEDIATE;
CREATE TABLE IF NOT EXISTS secret (value BLOB NOT NULL);
CREATE TABLE IF NOT EXISTS points (member TEXT PRIMARY KEY, points TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS files (
  sha256 TEXT PRIMARY KEY, delivery INTEGER NOT NULL, name TEXT NOT NULL, problem TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS days (day TEXT PRIMARY KEY, revision INTEGER NOT NULL);
CREATE TABLE IF NOT EXISTS series (id INTEGER PRIMARY KEY, labels BLOB NOT NULL UNIQUE);
CREATE TABLE IF NOT EXISTS readings (
  series INTEGER NOT NULL REFERENCES series ON DELETE CASCADE, day TEXT NOT NULL,
  delivery INTEGER NOT NULL, is_message INTEGER NOT NULL, content BLOB NOT NULL);
CREATE TABLE IF NOT EXISTS curves (
  series INTEGER NOT NULL REFERENCES series ON DELETE CASCADE, day TEXT NOT NULL,
  content BLOB NOT NULL);
CREATE TABLE IF NOT EXISTS cancellations (
  series INTEGER NOT NULL REFERENCES series ON DELETE CASCADE, end_s REAL NOT NULL,
  content BLOB NOT NULL, UNIQUE (series, content));
CREATE INDEX IF NOT EXISTS files_by_delivery ON files (delivery);
CREATE INDEX IF NOT EXISTS readings_by_day ON readings (day, delivery);
CREATE INDEX IF NOT EXISTS readings_by_series ON readings (series, day);
CREATE INDEX IF NOT EXISTS curves_by_series ON curves (series, day);
PRAGMA user_version = 1;
COMMIT;
"""


class KnownFile(NamedTuple):
    """A file that was read, or that waits in the inbox for a person."""

    sha256: str
    delivery: int
    """Its place in the order of arrival, which a held file keeps."""
    name: str = ""
    """Only a held file has a name and a problem, since both can identify a member."""
    problem: str = ""


@contextmanager
def open_store(folder: Path) -> Iterator[WitnessStore]:
    """Open the database of a witness's folder, and create it if necessary.

    Raises:
        StoreError: the disk failed, or the database is damaged.
    """
    path = folder / DATABASE
    make_folder(path.parent)
    with store_errors(path.parent):
        if not path.exists():
            path.touch(OWNER_ONLY)
        with closing(sqlite3.connect(path, timeout=LOCK_WAIT_S, isolation_level=None)) as db:
            # Without the second setting, erased values would stay in free pages of the file.
            db.executescript("PRAGMA foreign_keys = ON; PRAGMA secure_delete = ON")
            if not db.execute("PRAGMA user_version").fetchone()[0]:
                db.executescript(_SCHEMA)
            yield WitnessStore(db)


class WitnessStore:
    """An open database. The node and a command may use it at the same time."""

    def __init__(self, db: sqlite3.Connection) -> None:
        self._db = db

    @contextmanager
    def transaction(self, *, is_kept: bool = True) -> Iterator[None]:
        """Make all changes of a block, or none of them."""
        self._db.execute("BEGIN IMMEDIATE")
        with self._db:
            yield
            if not is_kept:
                self._db.rollback()

    def read_secret(self) -> bytes | None:
        """Return the secret of the pseudonyms, or None if the office has never sent it."""
        return next((row[0] for row in self._db.execute("SELECT value FROM secret")), None)

    def save_secret(self, secret: bytes) -> None:
        """Store the secret, which an erasure needs even after another witness was named."""
        self._db.execute("REPLACE INTO secret (rowid, value) VALUES (1, ?)", (secret,))

    def read_points(self) -> dict[str, set[str]]:
        """Return all metering points that each member has ever had."""
        rows = self._db.execute("SELECT member, points FROM points")
        return {member: set(points.split()) for member, points in rows}

    def remember_points(self, points: Mapping[str, set[str]]) -> None:
        """Note the members' metering points, which leave the ledger before their erasure."""
        known = self.read_points()
        for member, own in points.items():
            if (merged := own | known.get(member, set())) != known.get(member):
                self._db.execute("REPLACE INTO points VALUES (?, ?)", (member, " ".join(merged)))

    def find_file(self, sha256: str) -> KnownFile | None:
        """Return the file with a digest, or None if it is new."""
        row = self._db.execute("SELECT * FROM files WHERE sha256 = ?", (sha256,)).fetchone()
        return None if row is None else KnownFile(*row)

    def list_held(self) -> list[KnownFile]:
        """Return the files that wait for a person, oldest first."""
        rows = self._db.execute("SELECT * FROM files WHERE problem != '' ORDER BY delivery")
        return [KnownFile(*row) for row in rows]

    def choose_delivery(self) -> int:
        """Return the number of the next delivery."""
        return int(self._db.execute("SELECT max(delivery) FROM files").fetchone()[0] or 0) + 1

    def save_file(self, file: KnownFile) -> None:
        """Record a file. If it was read before, the values of that attempt are deleted."""
        earlier = self.find_file(file.sha256)
        self._db.execute("REPLACE INTO files VALUES (?, ?, ?, ?)", file)
        if earlier is not None and earlier.delivery != file.delivery:
            self._db.execute(
                "DELETE FROM readings WHERE delivery = ?1 AND NOT is_message "
                "AND NOT EXISTS (SELECT 1 FROM files WHERE delivery = ?1)",
                (earlier.delivery,),
            )

    def delete_file(self, sha256: str) -> None:
        """Delete the record of a held file."""
        self._db.execute("DELETE FROM files WHERE sha256 = ?", (sha256,))

    def read_revisions(self) -> dict[str, int]:
        """Return the days that the files have, each with a number that grows when it changes."""
        return dict(self._db.execute("SELECT day, revision FROM days ORDER BY day"))

    def mark_changed(self, days: Iterable[date]) -> None:
        """Give some days a new revision."""
        query = "INSERT INTO days VALUES (?, 1) ON CONFLICT DO UPDATE SET revision = revision + 1"
        self._db.executemany(query, [(day.isoformat(),) for day in days])

    def read_series(self) -> dict[int, Labels]:
        """Return the labels of all series by number."""
        rows = self._db.execute("SELECT id, labels FROM series")
        return {series: tuple(msgspec.msgpack.decode(labels)) for series, labels in rows}

    def add_series(self, labels: Labels) -> int:
        """Return the number of a series, which is added if it is new."""
        row = (msgspec.msgpack.encode(labels),)
        self._db.execute("INSERT OR IGNORE INTO series (labels) VALUES (?)", row)
        return int(self._db.execute("SELECT id FROM series WHERE labels = ?", row).fetchone()[0])

    def add_values(self, series: int, day: date, values: OperatorValues) -> None:
        """Store one direction of a series on a day."""
        wh = values.wh.astype(_WH).tobytes()
        shared = None if values.shared_wh is None else values.shared_wh.astype(_WH).tobytes()
        fields = values.feeds_in, values.is_direction_open, wh, shared, values.flags.tobytes()
        content = msgspec.msgpack.encode(fields)
        row = series, day.isoformat(), values.delivery, values.is_message, content
        # Many grid operators repeat the month so far in each day's file.
        self._db.execute(
            "DELETE FROM readings INDEXED BY readings_by_series "
            "WHERE series = ? AND day = ? AND delivery < ? AND is_message = ? AND content = ?",
            row,
        )
        self._db.execute("INSERT INTO readings VALUES (?, ?, ?, ?, ?)", row)

    def delete_merged(self, series: int, day: date) -> None:
        """Delete the values that were merged from the curves of a series on a day."""
        query = "DELETE FROM readings WHERE series = ? AND day = ? AND is_message"
        self._db.execute(query, (series, day.isoformat()))

    def read_values(self, day: str) -> list[tuple[int, OperatorValues]]:
        """Return a day's values with the number of their series, oldest delivery first."""
        query = "SELECT * FROM readings WHERE day = ? ORDER BY delivery, rowid"
        result = []
        for series, _, delivery, is_message, content in self._db.execute(query, (day,)):
            feeds_in, is_open, wh, shared, flags = msgspec.msgpack.decode(content)
            shared_wh = None if shared is None else np.frombuffer(shared, _WH)
            arrays = np.frombuffer(wh, _WH), shared_wh, np.frombuffer(flags, np.uint8)
            kind = delivery, feeds_in, is_open, bool(is_message)
            result.append((series, OperatorValues(*kind, *arrays)))
        return result

    def add_curve(self, series: int, day: date, curve: LoadCurve) -> None:
        """Store a message's values of one day, with which later messages are merged."""
        arrays = curve.starts_s.astype(_WH), curve.wh.astype(_WH), curve.flags
        data = (array.tobytes() for array in arrays)
        content = msgspec.msgpack.encode((*curve[:5], *data, curve.sent_s))
        self._db.execute("INSERT INTO curves VALUES (?, ?, ?)", (series, day.isoformat(), content))

    def read_curves(self, series: int, first: date, last: date) -> list[LoadCurve]:
        """Return the curves of a series in a range of days; each covers one day."""
        query = "SELECT content FROM curves WHERE series = ? AND day BETWEEN ? AND ?"
        curves = []
        for (content,) in self._db.execute(query, (series, first.isoformat(), last.isoformat())):
            point, role, created_s, community, interval_s, *data = msgspec.msgpack.decode(content)
            starts_s, wh = np.frombuffer(data[0], _WH), np.frombuffer(data[1], _WH)
            head = point, Role(role), created_s, community, interval_s
            # Earlier releases stored no time of the envelope after the flags.
            curves.append(
                LoadCurve(*head, starts_s, wh, np.frombuffer(data[2], np.uint8), *data[3:])
            )
        return curves

    def add_cancellation(self, series: int, cancellation: Cancellation) -> None:
        """Store a cancellation, which also applies to older messages that arrive later."""
        row = series, cancellation.end_s, msgspec.msgpack.encode(cancellation)
        self._db.execute("INSERT OR IGNORE INTO cancellations VALUES (?, ?, ?)", row)

    def read_cancellations(self, series: int) -> list[Cancellation]:
        """Return the cancellations of a series."""
        rows = self._db.execute("SELECT content FROM cancellations WHERE series = ?", (series,))
        return [msgspec.msgpack.decode(content, type=Cancellation) for (content,) in rows]

    def delete_days(self, days: Collection[str], ended_s: int) -> None:
        """Delete some days, the cancellations that end by `ended_s`, and the emptied series."""
        marks = ", ".join("?" * len(days))
        for table in ("days", "readings", "curves"):
            self._db.execute(f"DELETE FROM {table} WHERE day IN ({marks})", [*days])  # noqa: S608
        self._db.execute("DELETE FROM cancellations WHERE end_s <= ?", (ended_s,))
        self._db.execute(
            "DELETE FROM series WHERE id NOT IN (SELECT series FROM readings UNION "
            "SELECT series FROM curves UNION SELECT series FROM cancellations)"
        )

    def erase(self, members: Iterable[str], series: Iterable[int]) -> None:
        """Delete some members' metering points, and some series with all their values."""
        with self.transaction():
            self._db.executemany("DELETE FROM points WHERE member = ?", zip(members))
            self._db.executemany("DELETE FROM series WHERE id = ?", zip(series))
        self._db.execute("VACUUM")  # Pages that are in use can have stale copies of moved rows.
