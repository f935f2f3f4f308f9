"""A live market on a stepped clock: its views over time, and its equality with a batch run."""

import asyncio
from dataclasses import replace
from datetime import date, datetime
from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.unit.simulation.live.stepped_clock import Clocks, live
from tests.unit.simulation.runner.small_day import run, scenario_in

from gridpact.core.errors import InputError
from gridpact.core.model import MeteringPolicy, Phase, Reporting
from gridpact.core.model.grid_terms import GridCharges
from gridpact.core.model.price_series import PriceSeries
from gridpact.energy.tables.calendar import parse_zone
from gridpact.node import audit_ledger
from gridpact.simulation.live import LiveMarket, RunningClock, StandingLimits
from gridpact.simulation.live import clock as clock_module

HOUR_S = 3600


def test_a_slot_is_traded_as_it_begins_and_settled_as_it_ends(tmp_path: Path) -> None:
    async def watch(market: LiveMarket, clocks: Clocks) -> None:
        clock = await clocks.get()
        start_s = clock.now_s
        await clock.go_to(start_s)
        now = market.now()
        assert now.slot is not None
        assert (now.slot.start_s, now.slot.phase) == (start_s, Phase.CLEARED)
        assert now.gate_closes_s == start_s + HOUR_S
        assert market.member("home-0").slots == ()
        await clock.go_to(start_s + 12 * HOUR_S)
        now = market.now()
        assert [slot.start_s for slot in now.slots] == [start_s + i * HOUR_S for i in range(13)]
        assert now.slots[-2].phase is Phase.SETTLED
        assert now.slots[-1].phase is Phase.CLEARED
        assert now.slots[-1].traded_wh > 0
        assert set(now.sellers) <= {"home-1", "home-3"}
        assert now.shared_wh == sum(slot.shared_wh or 0 for slot in now.slots) > 0
        home = market.member("home-1")
        assert len(home.slots) == 12
        assert home.orders[-1].start_s == now.slots[-1].start_s
        assert sum(slot.sold_wh for slot in home.slots) > 0
        assert home.money.total_nano > home.money.outside_nano

    live(tmp_path / "live", scenario_in(tmp_path), watch)


def test_state_and_bills_are_those_of_the_batch_run(tmp_path: Path) -> None:
    scenario = scenario_in(tmp_path, metering=MeteringPolicy(Reporting.METER, late_permille=200))
    batch = run(scenario, tmp_path / "batch").result
    notes = {note.participant_id: note.note.change.total_nano for note in batch.credits}
    assert notes

    async def watch(market: LiveMarket, clocks: Clocks) -> None:
        clock = await clocks.get()
        await clock.go_to(clock.now_s + 5 * HOUR_S)
        await clock.end()
        await clocks.get()  # The data end with this day, so the market restarts at it.
        for bill in batch.bills:
            ((day, money),) = market.member(bill.participant_id).earlier
            corrected_nano = notes.get(bill.participant_id, 0)
            assert (day, money.total_nano) == (bill.day, bill.bill.total_nano + corrected_nano)

    live(tmp_path / "live", scenario, watch)
    report = audit_ledger(tmp_path / "live" / "before")
    assert report.ok
    assert report.market_state_root == batch.ledger.market_state_root


def test_slots_before_the_clock_runs_are_traded_at_once(tmp_path: Path) -> None:
    scenario = scenario_in(tmp_path)
    begins_s = 1_709_938_800 + 9 * HOUR_S  # 9 March 2024, 9:00 at +01:00

    async def watch(market: LiveMarket, clocks: Clocks) -> None:
        clock = await clocks.get()
        assert clock.now_s == begins_s
        await clock.go_to(begins_s)
        assert len(market.now().slots) == 10

    live(tmp_path / "live", scenario, watch, begins_s=begins_s)


def test_daily_reporting_is_rejected(tmp_path: Path) -> None:
    scenario = scenario_in(tmp_path, metering=MeteringPolicy(Reporting.METERING_OPERATOR))
    with pytest.raises(InputError, match="a live market needs 'meter'"):
        live(tmp_path / "live", scenario, lambda *_: asyncio.sleep(0))
    assert not (tmp_path / "live").exists()


def test_grid_charges_are_rejected(tmp_path: Path) -> None:
    scenario = scenario_in(tmp_path, grid_charges=GridCharges(4_000_000))
    with pytest.raises(InputError, match="grid_charges"):
        live(tmp_path / "live", scenario, lambda *_: asyncio.sleep(0))
    assert not (tmp_path / "live").exists()


def test_the_next_ledger_begins_with_the_next_date(tmp_path: Path) -> None:
    async def watch(market: LiveMarket, clocks: Clocks) -> None:
        clock = await clocks.get()
        start_s, limits = clock.now_s, StandingLimits(200_000, None)
        market.set_limits("home-1", limits)
        await clock.go_to(start_s + 23 * HOUR_S)
        genesis = market.engine.genesis_hash
        await clock.go_to(start_s + 25 * HOUR_S)
        assert (market.now().day, len(market.now().slots)) == ("2024-03-08", 2)
        assert market.engine.genesis_hash == genesis  # Devices need no new configuration.
        home = market.member("home-1")
        assert home.limits == limits
        assert [day for day, _ in home.earlier] == ["2024-03-07"]

    live(tmp_path / "live", scenario_in(tmp_path, first_day=date(2024, 3, 7)), watch)
    assert audit_ledger(tmp_path / "live" / "before").ok


@pytest.mark.parametrize(
    ("prices", "next_day"), [((300_000,), "2024-03-07"), ((300_000, -1), "2024-03-08")]
)
def test_a_price_series_ends_or_turns_negative_after_the_first_day(
    tmp_path: Path, prices: tuple[int, ...], next_day: str
) -> None:
    scenario = scenario_in(tmp_path, first_day=date(2024, 3, 7))
    start_s = int(datetime(2024, 3, 7, tzinfo=parse_zone(scenario.time_zone)).timestamp())
    edges_s = tuple(start_s + 24 * HOUR_S * day for day in range(len(prices) + 1))
    series = PriceSeries("retail", edges_s[:-1], edges_s[1:], prices)

    async def watch(market: LiveMarket, clocks: Clocks) -> None:
        clock, genesis = await clocks.get(), market.engine.genesis_hash
        if len(prices) > 1:
            await clock.go_to(start_s + 25 * HOUR_S)
        else:
            await clock.end()
            await (await clocks.get()).go_to(start_s + HOUR_S)
        assert (market.now().day, market.engine.genesis_hash) == (next_day, genesis)

    tariff = replace(scenario.tariff, series=(series,))
    live(tmp_path / "live", replace(scenario, tariff=tariff), watch)


def test_a_running_clock_multiplies_real_time(monkeypatch: pytest.MonkeyPatch) -> None:
    clock = RunningClock(1_000, speed=10**9)
    asyncio.run(clock.until(2_000))  # a microsecond later
    assert clock.now_s >= 2_000
    monotonic = iter([50.0, 52.5]).__next__
    monkeypatch.setattr(clock_module, "time", SimpleNamespace(monotonic=monotonic))
    assert RunningClock(1_000, speed=60).now_s == 1_150
