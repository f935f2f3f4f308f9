"""Recorder of a meter's store.

It holds two days of readings with a gap and a replaced meter, prices and orders. The market has
acknowledged the first day's readings, and the rest are pending.
"""

import shutil
import tempfile
from contextlib import closing
from pathlib import Path
from typing import Any

import msgspec

from gridpact.apps.meter.prices import SlotPrice
from gridpact.apps.meter.settings import read_meter
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.store import MeterStore, StoredOrder
from gridpact.core.model import Side
from gridpact.operations.agents.history import Direction

SETTINGS = '[source]\ntopic = "tele/meter/SENSOR"\n\n[prices]\nretail = 32\nfeed_in = 8\n'
START_S = 1_717_365_600
"""Midnight of 3 June 2024 in Vienna."""
SLOT_S = 900
STOP_MINUTE = 42 * 60 + 7
"""The recording stops within a slot, so that the next reading needs the stored registers."""


def open_store(folder: Path) -> closing[MeterStore]:
    meter = read_meter(folder / "meter.toml")
    return closing(MeterStore(meter.keep, meter.limits))


def feed_readings(store: MeterStore, minutes: range, *, is_old_meter: bool = False) -> None:
    """Feed one reading a minute; a new meter's import register starts from zero in minute 2000."""
    for minute in minutes:
        offset_milliwh = 12_408_331_000 if is_old_meter or minute < 2000 else 0
        import_milliwh = 7_321 * (minute - 2000) + offset_milliwh
        sunny_minutes = minute // 1440 * 480 + min(max(minute % 1440 - 540, 0), 480)
        readings = {
            Register(Direction.IMPORT, "SML/E_in"): import_milliwh,
            Register(Direction.EXPORT, "SML/E_out"): 3_017_902_000 + 25_017 * sunny_minutes,
        }
        store.take((START_S + 60 * minute) * 1000, readings)


def read_contents(store: MeterStore) -> dict[str, Any]:
    """Return everything in the store as JSON values."""
    contents = {
        "slots": store.since(0),
        "pending": [slot.energy.start_s for slot in store.waiting(1000)],
        "prices": store.prices(0),
        "orders": list(store.ordered().values()),
        "remarks": store.remarks(0),
        "totals_wh": store.totals(),
        "last_s": store.last_s(),
    }
    return msgspec.json.decode(msgspec.json.encode(contents))


def count_next_hour(store: MeterStore) -> list[Any]:
    """Feed another hour of readings and return the slots that they complete."""
    stored = len(store.since(0))
    feed_readings(store, range(STOP_MINUTE, STOP_MINUTE + 60))
    return read_contents(store)["slots"][stored:]


def count_after_return(store: MeterStore) -> dict[str, float]:
    """Let the replaced meter's register return, which needs its stored state; return the totals."""
    feed_readings(store, range(STOP_MINUTE + 60, STOP_MINUTE + 90), is_old_meter=True)
    return read_contents(store)["totals_wh"]


def record(folder: Path) -> None:
    (folder / "meter.toml").write_text(SETTINGS)
    with open_store(folder) as store:
        feed_readings(store, range(600))
        feed_readings(store, range(650, STOP_MINUTE))
        store.answered((slot, "accepted") for slot in store.waiting(96))
        store.keep_prices(
            SlotPrice(START_S + SLOT_S * slot, 320_000, 80_000, 50_000, 150_000, 900, 700, 600)
            for slot in range(40, 44)
        )
        next_s = START_S + SLOT_S * (STOP_MINUTE // 15 + 1)
        store.keep_orders(
            [
                StoredOrder(next_s, Side.BID, 200_000, 110, nonce=1),
                StoredOrder(next_s + SLOT_S, Side.OFFER, 120_000, 265, nonce=2),
            ]
        )
        store.answer_orders([(next_s, "accepted")])
        store.flush()
    with (
        tempfile.TemporaryDirectory() as scratch,
        open_store(shutil.copytree(folder, Path(scratch) / "meter")) as store,
    ):
        expected = {"contents": read_contents(store), "next_hour": count_next_hour(store)}
        expected["after_return"] = count_after_return(store)
    (folder / "expected.json").write_bytes(msgspec.json.encode(expected) + b"\n")
