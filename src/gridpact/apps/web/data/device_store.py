"""Readings from members' own devices, stored off the ledger.

Devices sign readings as they do in a live market, and validation is the same, so one device program
serves both. The readings are shown to the member and compared with the billed ones.
"""

import sqlite3
from threading import Lock
from typing import TYPE_CHECKING, Any, NamedTuple

from nacl.utils import random

from gridpact.apps.web.data.description import Market
from gridpact.community.office import INTERVAL_S, MARKET
from gridpact.community.views.readings.devices import readings
from gridpact.core.codec import CodecError, Wire, decode, sha256
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY
from gridpact.core.model import Party, Role, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.ledger.kernel.envelope import Envelope, open_payload, signing_digest
from gridpact.ledger.rules.transactions import Kind, ReadingPayload, ReportReading
from gridpact.node.engine.port import QueryResult, Refusal
from gridpact.node.engine.signature_worker import verify_signature
from gridpact.node.signer.keyfile import SEED_BYTES, SigningKey
from gridpact.simulation.live import DeviceKey

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from pathlib import Path

FILE = readings.FILE
KEPT_S = readings.KEPT_DAYS * SECONDS_PER_DAY
_SCHEMA = """
CREATE TABLE IF NOT EXISTS devices (
  name TEXT PRIMARY KEY, member TEXT NOT NULL UNIQUE, public_key BLOB NOT NULL,
  nonce INTEGER NOT NULL) STRICT;
CREATE TABLE IF NOT EXISTS readings (
  member TEXT NOT NULL, start_s INTEGER NOT NULL, version INTEGER NOT NULL,
  import_wh INTEGER NOT NULL, export_wh INTEGER NOT NULL, quality INTEGER,
  PRIMARY KEY (member, start_s)
) STRICT, WITHOUT ROWID;
"""


class DeviceReading(NamedTuple):
    """A device's reading of one interval."""

    start_s: int
    import_wh: int
    export_wh: int


class Devices:
    """Store of members' devices, and an `EnginePort` that accepts only readings."""

    def __init__(
        self,
        path: Path,
        name: str,
        genesis_hash: bytes,
        now_s: Callable[[], int],
        currency: str = "EUR",
    ) -> None:
        path.touch(OWNER_ONLY)
        self._name, self.genesis_hash = name, genesis_hash
        self._currency = currency
        self._now_s, self._lock = now_s, Lock()
        self._db = sqlite3.connect(path, check_same_thread=False)
        self._db.executescript(_SCHEMA)
        # Earlier versions did not store the quality, so their readings are never compared.
        if not self._all("SELECT 1 FROM pragma_table_info('readings') WHERE name = 'quality'"):
            self._db.execute("ALTER TABLE readings ADD COLUMN quality INTEGER")

    def describe(self) -> Market:
        """Return the market parameters that a device needs for signing."""
        genesis = self.genesis_hash.hex()
        return Market(
            self._name, MARKET, genesis, self._currency, INTERVAL_S, self._now_s(), speed=1
        )

    def close(self) -> None:
        """Close the file."""
        self._db.close()

    def has_device(self, member: str) -> bool:
        """Return whether the member has a registered device."""
        return bool(self._all("SELECT 1 FROM devices WHERE member = ?", member))

    def find_key(self, member: str, name: str) -> bytes | None:
        """Return the public key of a member's device, or None if it has none of this name."""
        query = "SELECT public_key FROM devices WHERE member = ? AND name = ?"
        return next((key for (key,) in self._all(query, member, name)), None)

    def connect(self, member: str) -> DeviceKey:
        """Register a new device for the member, replacing any earlier one, and return its key."""
        seed = random(SEED_BYTES)
        name = f"{member}.{random(3).hex()}"  # a new name restarts the nonce sequence
        with self._lock, self._db:
            self._db.execute("DELETE FROM devices WHERE member = ?", (member,))
            row = (name, member, SigningKey(seed).public)
            self._db.execute("INSERT INTO devices VALUES (?, ?, ?, 0)", row)
        return DeviceKey(member, name, seed)

    def disconnect(self, member: str) -> None:
        """Delete the member's device and its readings."""
        with self._lock, self._db:
            self._db.execute("DELETE FROM devices WHERE member = ?", (member,))
            self._db.execute("DELETE FROM readings WHERE member = ?", (member,))

    def list_readings(self, member: str, since_s: int) -> list[DeviceReading]:
        """Return a member's readings that start at or after `since_s`."""
        query = "SELECT start_s, import_wh, export_wh FROM readings WHERE member = ?"
        rows = self._all(f"{query} AND start_s >= ? ORDER BY start_s", member, since_s)
        return [DeviceReading(*row) for row in rows]

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        """Validate a reading as a market would, and store it."""
        try:
            header = decode(Envelope, envelope)
            if header.kind != Kind.READING:
                return Verdict.UNKNOWN_KIND
            body = decode(ReportReading, header.public)
            reading = open_payload(ReadingPayload, payload)
        except CodecError:
            return Verdict.MALFORMED_ENVELOPE
        if sha256(payload) != header.payload_hash:
            return Verdict.PAYLOAD_MISMATCH
        with self._lock, self._db:
            return self._keep(header, signing_digest(self.genesis_hash, envelope), body, reading)

    def _keep(
        self, envelope: Envelope, digest: bytes, body: ReportReading, reading: ReadingPayload
    ) -> Verdict:
        query = "SELECT member, public_key, nonce FROM devices WHERE name = ?"
        row = self._db.execute(query, (envelope.sender,)).fetchone()
        if row is None:
            return Verdict.UNKNOWN_SENDER
        member, public_key, nonce = row
        if not verify_signature(public_key, digest, envelope.signature):
            return Verdict.BAD_SIGNATURE
        if envelope.nonce != nonce + 1:
            return Verdict.NONCE_USED if envelope.nonce <= nonce else Verdict.NONCE_AHEAD
        self._db.execute("UPDATE devices SET nonce = nonce + 1 WHERE name = ?", (envelope.sender,))
        if body.market != MARKET:
            return Verdict.UNKNOWN_MARKET
        if body.slot_start_s % INTERVAL_S:
            return Verdict.UNKNOWN_SLOT
        if (now_s := self._now_s()) < body.slot_start_s + INTERVAL_S:
            return Verdict.NOT_DELIVERED
        if (body.owner, body.meter) != (member, envelope.sender):
            return Verdict.METER_FOREIGN
        if body.slot_start_s < now_s - KEPT_S:
            return Verdict.READING_CLOSED
        stored = self._db.execute(
            "SELECT version FROM readings WHERE member = ? AND start_s = ?",
            (member, body.slot_start_s),
        ).fetchone()
        if stored is not None and stored[0] >= reading.version:
            return Verdict.VERSION_STALE
        energies = reading.version, reading.import_wh, reading.export_wh
        row = (member, body.slot_start_s, *energies, int(reading.quality))
        self._db.execute("REPLACE INTO readings VALUES (?, ?, ?, ?, ?, ?)", row)
        # The condition on the member lets SQLite use the primary key instead of reading all rows.
        self._db.execute(
            "DELETE FROM readings WHERE member IN (SELECT member FROM devices) AND start_s < ?",
            (now_s - KEPT_S,),
        )
        return Verdict.ACCEPTED

    async def receipts(self, ids: Sequence[bytes]) -> list[Receipt | Refusal]:
        """Return an accepted receipt for each id; `submit` has already stored the readings."""
        return [Receipt(tx_id, int(Verdict.ACCEPTED), b"") for tx_id in ids]

    async def values(self, keys: Sequence[str]) -> list[Wire | None]:
        """Return the party entry of each device, with its last nonce; None for other keys."""
        return [self._party(key.removeprefix("party/")) for key in keys]

    def _party(self, name: str) -> Party | None:
        rows = self._all("SELECT public_key, nonce FROM devices WHERE name = ?", name)
        return Party(rows[0][0], int(Role.METER), rows[0][1], 0) if rows else None

    async def query(self, key: str) -> QueryResult:
        """Reject the query, because device readings are not on a ledger."""
        raise InputError(
            [Problem(key, "cannot be queried, because device readings are not on a ledger")]
        )

    def _all(self, query: str, *values: object) -> list[tuple[Any, ...]]:
        with self._lock:
            return self._db.execute(query, values).fetchall()
