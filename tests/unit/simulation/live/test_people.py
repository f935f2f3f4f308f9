"""Standing limits set by members, and homes with external metering devices."""

import asyncio
from dataclasses import replace
from datetime import date
from itertools import pairwise
from pathlib import Path

import pytest
from structlog.testing import capture_logs
from tests.unit.simulation.live.stepped_clock import Clocks, SteppedClock, live
from tests.unit.simulation.runner.small_day import STORING, scenario_in

from gridpact.core.codec import sha256
from gridpact.core.errors import InputError
from gridpact.core.model import (
    CreditNote,
    MeteringPolicy,
    Party,
    Quality,
    Settlement,
    Side,
    Verdict,
)
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.transactions import Kind, ReadingPayload, ReportReading
from gridpact.node import LedgerStore, SimulatedKeys, Wallet, audit_ledger
from gridpact.node.engine.port import Refusal
from gridpact.simulation.live import LiveMarket, StandingLimits
from gridpact.simulation.live import run as live_run

HOUR_S = 3600
MINUTE_S = 60
SUNNY = 11 * HOUR_S


# Limits


def test_limits_apply_from_the_next_open_gate(tmp_path: Path) -> None:
    async def watch(market: LiveMarket, clocks: Clocks) -> None:
        clock = await clocks.get()
        noon_s = clock.now_s + SUNNY
        await clock.go_to(noon_s)
        limits = StandingLimits(260_000, None)
        market.set_limits("home-1", limits)
        assert market.member("home-1").limits == limits
        await clock.go_to(noon_s + HOUR_S)
        before, order = market.member("home-1").orders[-2:]
        assert before.price_micro_per_kwh != 260_000
        assert (order.side, order.price_micro_per_kwh) == (Side.OFFER, 260_000)
        market.set_limits("home-1", StandingLimits(None, 100_000))  # sells nothing now
        await clock.go_to(noon_s + 2 * HOUR_S)
        assert market.member("home-1").orders[-1] == order
        market.set_limits("home-1", None)
        await clock.go_to(noon_s + 3 * HOUR_S)
        assert market.member("home-1").orders[-1].start_s == noon_s + 3 * HOUR_S
        assert market.member("home-1").limits is None

    live(tmp_path / "live", scenario_in(tmp_path), watch)


@pytest.mark.parametrize("days", [2, 1], ids=["same ledger", "next ledger"])
def test_a_limit_set_while_a_day_waits_for_devices_binds_the_next_order(
    tmp_path: Path, days: int
) -> None:
    async def watch(market: LiveMarket, clocks: Clocks) -> None:
        clock = await clocks.get()
        midnight_s = clock.now_s + 24 * HOUR_S
        market.connect_device("home-1")
        await clock.go_to(midnight_s)
        market.set_limits("home-0", StandingLimits(None, 100_000))
        await clock.go_to(midnight_s + 20 * MINUTE_S)
        (order,) = market.member("home-0").orders
        assert (order.start_s, order.price_micro_per_kwh) == (midnight_s, 100_000)

    changes = {"first_day": date(2024, 3, 8), "days": days, "slot_length_s": 4 * HOUR_S}
    live(tmp_path / "live", scenario_in(tmp_path, **changes), watch)


def test_a_limit_set_while_the_next_ledger_opens_binds_its_first_order(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def watch(market: LiveMarket, clocks: Clocks) -> None:
        clock, load = await clocks.get(), live_run._load_from_day

        def set_limits_and_load(*arguments: object) -> object:
            market.set_limits("home-0", StandingLimits(None, 100_000))
            return load(*arguments)

        monkeypatch.setattr(live_run, "_load_from_day", set_limits_and_load)
        await clock.go_to(clock.now_s + 24 * HOUR_S)
        assert [order.price_micro_per_kwh for order in market.member("home-0").orders] == [100_000]

    scenario = scenario_in(tmp_path, first_day=date(2024, 3, 8), slot_length_s=4 * HOUR_S)
    live(tmp_path / "live", scenario, watch)


def test_rejected_limits_name_the_allowed_range_and_change_nothing(tmp_path: Path) -> None:
    async def watch(market: LiveMarket, clocks: Clocks) -> None:
        await clocks.get()
        assert market.price_range == (80_000, 280_000)
        with pytest.raises(InputError) as refused:
            market.set_limits("home-1", StandingLimits(70_000, 300_000))
        assert [str(problem) for problem in refused.value.problems] == [
            "sell_above: 0.07 EUR/kWh is not allowed; allowed: 0.08 to 0.28 EUR/kWh",
            "buy_below: 0.3 EUR/kWh is not allowed; allowed: 0.08 to 0.28 EUR/kWh",
        ]
        with pytest.raises(InputError, match="home-9: is not a member"):
            market.set_limits("home-9", None)
        assert market.member("home-1").limits is None

    live(tmp_path / "live", scenario_in(tmp_path), watch)


def test_markets_without_orders_have_no_limits(tmp_path: Path) -> None:
    async def watch(market: LiveMarket, clocks: Clocks) -> None:
        with pytest.raises(InputError, match="'sharing' cannot set their own price limits"):
            market.set_limits("home-1", StandingLimits(100_000, None))

    live(tmp_path / "live", scenario_in(tmp_path, mechanism="sharing"), watch)


# Devices


async def send(market: LiveMarket, start_s: int, nonce: int, taken_wh: int) -> Verdict:
    """Submit a reading as the device of home-0."""
    wallet = Wallet(SimulatedKeys(7), market.engine.genesis_hash)
    wallet.resume("home-0.meter", nonce - 1)
    body = ReportReading(market.scenario.market_id, start_s, "home-0", "home-0.meter")
    payload = ReadingPayload(1, Quality.MEASURED, taken_wh, 0)
    signed = wallet.write("home-0.meter", Kind.READING, body, payload, expiry_s=2**40)
    assert await market.engine.submit(*signed) == Verdict.ACCEPTED
    (receipt,) = await market.engine.receipts([sha256(signed[0])])
    assert not isinstance(receipt, Refusal)
    return Verdict(receipt.verdict)


def credited_nano(folder: Path, name: str) -> int:
    """Return the total correction of a member's only bill."""
    store = LedgerStore.open(folder, writable=False)
    try:
        values = {key: entry.value for key, entry in store.entries()}
    finally:
        store.close()
    (note,) = (value for key, value in values.items() if key.startswith(f"credit/{name}/"))
    assert isinstance(note, CreditNote)
    return note.change.total_nano


async def with_device(market: LiveMarket, clocks: Clocks) -> tuple[SteppedClock, int, int]:
    """Connect a device to home-0; return the clock, the device's first slot and its next nonce."""
    clock = await clocks.get()
    await clock.go_to(clock.now_s + SUNNY)
    key = market.connect_device("home-0")
    assert (key.device, key.key) == ("home-0.meter", SimulatedKeys(7).pair("home-0.meter")[1][:32])
    start_s = clock.now_s + HOUR_S
    await clock.go_to(start_s + HOUR_S)
    (party,) = await market.engine.values([party_key("home-0.meter")])
    assert isinstance(party, Party)
    return clock, start_s, party.nonce + 1


def test_a_device_reports_for_its_home(tmp_path: Path) -> None:
    async def watch(market: LiveMarket, clocks: Clocks) -> None:
        clock, start_s, nonce = await with_device(market, clocks)
        assert len(market.member("home-0").slots) == 12  # this one waits for the device
        assert await send(market, start_s, nonce, 1234) == Verdict.ACCEPTED
        await clock.go_to(start_s + HOUR_S + 20 * MINUTE_S)
        slot = market.member("home-0").slots[-1]
        assert (slot.start_s, slot.taken_wh, slot.quality) == (start_s, 1234, Quality.MEASURED)
        assert market.now().late_meters == ()
        market.disconnect_device("home-0")
        await clock.go_to(start_s + 4 * HOUR_S)
        assert market.member("home-0").slots[-1].quality is Quality.MEASURED
        assert market.now().late_meters == market.now().dead_meters == ()

    live(tmp_path / "live", scenario_in(tmp_path), watch)


def test_silent_devices_are_substituted_and_named_and_a_late_reading_still_counts(
    tmp_path: Path,
) -> None:
    async def watch(market: LiveMarket, clocks: Clocks) -> None:
        clock, start_s, nonce = await with_device(market, clocks)
        assert await send(market, start_s, nonce, 1234) == Verdict.ACCEPTED
        start_s += HOUR_S
        await clock.go_to(start_s + HOUR_S + 20 * MINUTE_S)
        slot = market.member("home-0").slots[-1]
        assert (slot.start_s, slot.quality) == (start_s, Quality.SUBSTITUTED)
        assert market.now().late_meters == ("home-0",)
        assert await send(market, start_s, nonce + 1, slot.taken_wh + 1000) == Verdict.ACCEPTED
        await clock.go_to(start_s + 5 * HOUR_S)
        assert (market.now().late_meters, market.now().dead_meters) == ((), ("home-0",))
        so_far = market.member("home-0").money
        await clock.end()
        await clocks.get()
        ((_, money),) = market.member("home-0").earlier
        assert money.total_nano < so_far.total_nano
        assert credited_nano(tmp_path / "live" / "before", "home-0") < 0

    live(tmp_path / "live", scenario_in(tmp_path), watch)


def test_the_simulated_meter_counts_until_a_device_reports(tmp_path: Path) -> None:
    async def watch(market: LiveMarket, clocks: Clocks) -> None:
        clock, start_s, _ = await with_device(market, clocks)
        await clock.go_to(start_s + HOUR_S + 20 * MINUTE_S)
        slot = market.member("home-0").slots[-1]
        assert (slot.start_s, slot.quality) == (start_s, Quality.MEASURED)
        assert market.now().late_meters == ("home-0",)

    live(tmp_path / "live", scenario_in(tmp_path), watch)


def test_late_readings_from_before_a_device_connected_still_count(tmp_path: Path) -> None:
    """The device now owns the meter's key, so the metering operator submits these readings."""

    async def watch(market: LiveMarket, clocks: Clocks) -> None:
        clock, start_s, nonce = await with_device(market, clocks)
        assert await send(market, start_s, nonce, 1234) == Verdict.ACCEPTED
        await clock.end()
        ended = [
            asyncio.ensure_future(awaitable) for awaitable in (clocks.get(), market.until_stopped())
        ]
        await asyncio.wait(ended, return_when=asyncio.FIRST_COMPLETED)
        assert market.now().problem == ""
        assert credited_nano(tmp_path / "live" / "before", "home-0") != 0

    scenario = scenario_in(tmp_path, metering=MeteringPolicy(late_permille=1000))
    live(tmp_path / "live", scenario, watch)


def test_a_restart_with_limits_and_a_device_changes_no_result(tmp_path: Path) -> None:
    async def begin(market: LiveMarket, clocks: Clocks) -> SteppedClock:
        clock, start_s, nonce = await with_device(market, clocks)
        market.set_limits("home-1", StandingLimits(200_000, None))
        assert await send(market, start_s, nonce, 1234) == Verdict.ACCEPTED
        await clock.go_to(start_s + 2 * HOUR_S)
        # The restart follows this reading within the same wait.
        assert await send(market, start_s + HOUR_S, nonce + 1, 567) == Verdict.ACCEPTED
        return clock

    async def run_through(market: LiveMarket, clocks: Clocks) -> None:
        await (await begin(market, clocks)).end()
        await clocks.get()

    async def resume(market: LiveMarket, clocks: Clocks) -> None:
        await (await clocks.get()).end()
        await clocks.get()

    scenario = scenario_in(tmp_path, settlement=Settlement.FIRM)
    members = tuple(replace(member, home=STORING) for member in scenario.members)
    for name, watch in (("whole", run_through), ("restarted", begin), ("restarted", resume)):
        with capture_logs() as logs:
            live(tmp_path / name, replace(scenario, members=members), watch)
        assert not logs
    whole, restarted = (audit_ledger(tmp_path / name / "before") for name in ("whole", "restarted"))
    assert restarted.market_state_root == whole.market_state_root


# Registers


def test_registers_only_rise_and_agree_with_the_bills(tmp_path: Path) -> None:
    async def watch(market: LiveMarket, clocks: Clocks) -> None:
        clock = await clocks.get()
        start_s = clock.now_s
        readings = []
        for minute in range(0, 14 * 60, 17):
            await clock.go_to(start_s + minute * MINUTE_S)
            readings.append(market.registers("home-1"))
        assert all(earlier.import_wh <= later.import_wh for earlier, later in pairwise(readings))
        assert all(earlier.export_wh <= later.export_wh for earlier, later in pairwise(readings))
        await clock.go_to(start_s + 14 * HOUR_S)
        slots, last = market.member("home-1").slots, market.registers("home-1")
        assert last.import_wh == sum(slot.taken_wh for slot in slots) > 0
        assert last.export_wh == sum(slot.given_wh for slot in slots) > 0
        await clock.end()
        await clocks.get()
        assert market.registers("home-1").export_wh > last.export_wh  # the next run goes on

    live(tmp_path / "live", scenario_in(tmp_path), watch)
