"""Recorder of the folder of a live market.

The market stops on its second day. `home-1` and `home-2` have price limits, and `home-0` has a
device that reported one slot and missed the others.
"""

import hashlib
import json
import shutil
import tempfile
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

from tests.unit.apps.cli.small_run import SCENARIO, write_scenario
from tests.unit.simulation.live.stepped_clock import Clocks, live

from gridpact.core.model import Quality, Verdict
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.transactions import Kind, ReadingPayload, ReportReading
from gridpact.node import SimulatedKeys, Wallet, audit_ledger
from gridpact.simulation.live import LiveMarket, StandingLimits
from gridpact.simulation.scenario import load_scenario

HOUR_S = 3600
START_S = 1_709_852_400
"""Midnight of 8 March 2024 in the scenario's time zone."""
STOP_S = START_S + 35 * HOUR_S + 1200
"""11:20 on the second day, after the wait for the device has ended."""
NEXT_SLOT_S = START_S + 35 * HOUR_S
"""Start of the slot that is being delivered when the market stops."""
NEXT_READING_WH = 2345


def run_market(folder: Path, watch: Callable[[LiveMarket, Clocks], Awaitable[None]]) -> None:
    """Run the market in the folder that `gridpact serve small.toml` uses."""
    live(folder / "small.live", load_scenario(folder / "small.toml"), watch)


async def sign_reading(market: LiveMarket, start_s: int, import_wh: int) -> list[str]:
    """Return the envelope and payload, in hexadecimal, of the device's next reading."""
    device = "home-0.meter"
    (party,) = await market.engine.values([party_key(device)])
    wallet = Wallet(SimulatedKeys(market.scenario.seed), market.engine.genesis_hash)
    wallet.resume(device, party.nonce)
    body = ReportReading(market.scenario.market_id, start_s, "home-0", device)
    payload = ReadingPayload(1, Quality.MEASURED, import_wh, 0)
    signed = wallet.write(device, Kind.READING, body, payload, expiry_s=2**40)
    return [part.hex() for part in signed]


async def submit_reading(market: LiveMarket, signed: list[str]) -> None:
    envelope, payload = map(bytes.fromhex, signed)
    assert await market.engine.submit(envelope, payload) == Verdict.ACCEPTED
    (receipt,) = await market.engine.receipts([hashlib.sha256(envelope).digest()])
    assert receipt.verdict == Verdict.ACCEPTED


def read_members(market: LiveMarket) -> dict[str, Any]:
    """Return each member's settings, orders, readings and money of the day as JSON values."""
    assert market.now().problem == ""
    members = {}
    for name in market.members:
        day = market.member(name)
        limits = day.limits
        members[name] = {
            "limits": limits and [limits.sell_above_micro_per_kwh, limits.buy_below_micro_per_kwh],
            "has_device": day.has_device,
            "prices": [order.price_micro_per_kwh for order in day.orders],
            "readings": [[slot.taken_wh, slot.given_wh, slot.quality] for slot in day.slots],
            "total_nano": day.money.total_nano,
        }
    return members


def resume_market(folder: Path, reading: list[str]) -> dict[str, Any]:
    """Restart the market, send the device's reading and trade for three more hours."""
    members = {}

    async def watch(market: LiveMarket, clocks: Clocks) -> None:
        await market.until_trading()
        clock = await clocks.get()
        await clock.go_to(STOP_S)
        members["stopped"] = read_members(market)
        await clock.go_to(NEXT_SLOT_S + HOUR_S)
        await submit_reading(market, reading)
        await clock.go_to(STOP_S + 3 * HOUR_S)
        members["resumed"] = read_members(market)

    run_market(folder, watch)
    return members


def record(folder: Path) -> None:
    write_scenario(folder, SCENARIO.replace("2024-03-09", "2024-03-08"))
    expected = {}

    async def watch(market: LiveMarket, clocks: Clocks) -> None:
        clock = await clocks.get()
        await clock.go_to(START_S + 10 * HOUR_S)
        market.set_limits("home-1", StandingLimits(110_000, None))
        await clock.go_to(START_S + 31 * HOUR_S)
        market.set_limits("home-2", StandingLimits(None, 250_000))
        market.connect_device("home-0")
        await clock.go_to(START_S + 33 * HOUR_S)
        await submit_reading(market, await sign_reading(market, START_S + 32 * HOUR_S, 1234))
        await clock.go_to(STOP_S)
        expected["stopped"] = read_members(market)
        expected["reading"] = await sign_reading(market, NEXT_SLOT_S, NEXT_READING_WH)

    run_market(folder, watch)
    for lock in folder.rglob("lock"):
        lock.unlink()
    with tempfile.TemporaryDirectory() as scratch:
        copy = shutil.copytree(folder, Path(scratch) / "live")
        expected["record_hashes"] = {
            name: audit_ledger(copy / "small.live" / name).record_hash
            for name in ("before", "ledger")
        }
        members = resume_market(copy, expected["reading"])
    assert members["stopped"] == expected["stopped"]
    (folder / "expected.json").write_text(json.dumps(expected | members) + "\n")
