"""The unbilled readings of members' own devices.

Without a market, the web server stores them in a file. In a market they are transactions, whose
payloads outlive the slots in the ledger's state.
"""

import sqlite3
from bisect import bisect_left
from collections import defaultdict
from contextlib import closing
from typing import TYPE_CHECKING, Any

from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import LEDGER
from gridpact.community.trading.connections import name_meter
from gridpact.core.codec import decode
from gridpact.core.model import Quality
from gridpact.ledger.kernel.envelope import Envelope, open_payload
from gridpact.ledger.rules.transactions import (
    BatchPayload,
    Kind,
    ReadingPayload,
    ReportBatch,
    ReportReading,
    SlotReading,
)
from gridpact.node.storage.errors import store_errors
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator
    from pathlib import Path

    from gridpact.community.office import Office
    from gridpact.node.storage.store import LedgerStore

FILE = "devices.sqlite"
KEPT_DAYS = 60
"""Days for which readings are compared, and kept in `FILE`.

A monthly meter file arrives some weeks after its first day, and a difference then needs an answer.
"""
Measured = dict[int, tuple[int, int]]
"""A device's measured import and export in Wh, by the interval's start in Unix seconds."""


def list_device_owners(office: Office, members: Collection[str]) -> list[str]:
    """Return those members who have a device. This reads no readings, so it is quick."""
    if not get_mode(office).has_devices_on_ledger:
        owners = {row["member"] for row in _select(office.folder, "SELECT member FROM devices")}
        return [member for member in members if member in owners]
    with read_ledger(office.folder / LEDGER) as view:
        # Every member of a market has a meter, but only a device signs with its key.
        return [m for m in members if (party := view.party(name_meter(m))) and party.nonce]


def read_measured(
    office: Office, members: Collection[str], since_s: int
) -> Iterator[tuple[str, Measured]]:
    """Yield members with the readings that their devices have measured, at least since a time."""
    if get_mode(office).has_devices_on_ledger:
        with read_ledger(office.folder / LEDGER) as view:
            by_member = _read_transactions(view.store, members, since_s)
        yield from by_member.items()
        return
    for member in members:
        # A file that no server has opened since an upgrade lacks the column `quality`.
        rows = list_stored_readings(office.folder, member)
        measured = (row for row in rows if row.get("quality") == Quality.MEASURED)
        yield member, {row["start_s"]: (row["import_wh"], row["export_wh"]) for row in measured}


def list_stored_readings(folder: Path, member: str) -> list[dict[str, Any]]:
    """Return a member's rows of `FILE`, in chronological order."""
    return _select(folder, "SELECT * FROM readings WHERE member = ? ORDER BY start_s", member)


def _select(folder: Path, query: str, *values: object) -> list[dict[str, Any]]:
    if not (path := folder / FILE).exists():
        return []
    with store_errors(path), closing(sqlite3.connect(path)) as db:
        # A starting server creates the file before its tables, of which this one is the last.
        if not db.execute("SELECT 1 FROM sqlite_schema WHERE name = 'readings'").fetchone():
            return []
        db.row_factory = sqlite3.Row
        return list(map(dict, db.execute(query, values)))


def _read_transactions(
    store: LedgerStore, members: Collection[str], since_s: int
) -> dict[str, Measured]:
    def is_recent(height: int) -> bool:
        # A validator that has started from a snapshot lacks the earlier blocks.
        return store.record_bytes(height) is not None and store.record(height).time_s >= since_s

    last_old_height = bisect_left(range(1, store.height() + 1), True, key=is_recent)
    owners = {name_meter(member): member for member in members}
    length_s = store.genesis.markets[0].slot_length_s
    by_member: dict[str, Measured] = defaultdict(dict)
    only_sender = next(iter(owners)) if len(owners) == 1 else ""
    # The ledger accepts only rising versions of a reading, so the last transaction counts.
    for row in store.stream_accepted(
        [Kind.READING, Kind.READING_BATCH], last_old_height, only_sender
    ):
        envelope = decode(Envelope, row.envelope)
        if envelope.sender not in owners or not row.sealed:
            continue
        measured = by_member[owners[envelope.sender]]
        first_s, readings = _open_readings(envelope, row.sealed)
        for index, reading in enumerate(readings):
            if reading.quality == Quality.MEASURED:
                measured[first_s + index * length_s] = reading.import_wh, reading.export_wh
            else:
                measured.pop(first_s + index * length_s, None)
    return by_member


def _open_readings(envelope: Envelope, sealed: bytes) -> tuple[int, list[SlotReading]]:
    """Return the start of a transaction's first slot, and its readings."""
    if envelope.kind == Kind.READING_BATCH:
        batch = open_payload(BatchPayload, sealed)
        return decode(ReportBatch, envelope.public).first_start_s, batch.readings
    payload = open_payload(ReadingPayload, sealed)
    reading = SlotReading(payload.quality, payload.import_wh, payload.export_wh)
    return decode(ReportReading, envelope.public).slot_start_s, [reading]
