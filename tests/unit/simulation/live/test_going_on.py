"""A market that was stopped or killed continues from its ledger.

The market root after the last day must equal that of the batch run.
"""

import asyncio
import signal
import subprocess
import sys
from collections.abc import Iterable
from dataclasses import replace
from datetime import date
from functools import partial
from pathlib import Path

import pytest
from structlog.testing import capture_logs
from tests.support.searches import cases
from tests.support.waiting import HANG_S
from tests.unit.markets.microgrid.test_trading import cut
from tests.unit.simulation.live.stepped_clock import Clocks, live
from tests.unit.simulation.runner.small_day import BATTERY, STORING, run, scenario_in, with_feeder
from tests.unit.simulation.runner.test_blocks_day import WASHER

from gridpact.core.errors import InputError, StoreError
from gridpact.core.model import (
    CarbonPolicy,
    CarbonRules,
    MeteringPolicy,
    Phase,
    Plant,
    Scenario,
    Settlement,
    SlotCarbon,
    SlotState,
)
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.markets.bilateral.simulated.households import BilateralAgents
from gridpact.markets.microgrid.io.days import microgrid_scenario
from gridpact.node import LedgerStore, audit_ledger
from gridpact.operations.view import read_ledger
from gridpact.simulation.live import LiveMarket, StandingLimits, put_aside
from gridpact.simulation.live.journal import Journal, LimitChange
from gridpact.simulation.runner import genesis

HOUR_S = 3600
STOPPED_AFTER_S = 36 * HOUR_S
"""Noon of the second day."""


def two_days(folder: Path, slot_hours: int = 4) -> Scenario:
    """Return a two-day scenario with a battery, whose content is not on the ledger."""
    scenario = scenario_in(
        folder, first_day=date(2024, 3, 8), days=2, slot_length_s=slot_hours * HOUR_S
    )
    first, second, *others = scenario.members
    return replace(scenario, members=(first, replace(second, home=STORING), *others))


async def until_stopped(market: LiveMarket, clocks: Clocks) -> None:
    clock = await clocks.get()
    await clock.go_to(clock.now_s + STOPPED_AFTER_S)


async def until_over(market: LiveMarket, clocks: Clocks) -> None:
    clock = await clocks.get()
    assert market.now().day == "2024-03-09"
    assert len(market.now().slots) == 4
    await clock.end()
    await clocks.get()


def root_after(folder: Path) -> str:
    report = audit_ledger(folder / "before")
    assert report.ok, report.violations
    return report.market_state_root


def test_stopped_market_ends_with_the_root_of_the_batch_run(tmp_path: Path) -> None:
    scenario = two_days(tmp_path)
    expected = run(scenario, tmp_path / "batch").result.ledger.market_state_root
    live(tmp_path / "live", scenario, until_stopped)
    live(tmp_path / "live", scenario, until_over)
    assert root_after(tmp_path / "live") == expected


def test_members_see_the_same_day_after_a_restart(tmp_path: Path) -> None:
    seen = []

    def look(market: LiveMarket) -> None:
        members = [(market.member(name), market.registers(name)) for name in market.members]
        seen.append((market.now(), members))

    async def stop(market: LiveMarket, clocks: Clocks) -> None:
        await until_stopped(market, clocks)
        look(market)

    async def resume(market: LiveMarket, clocks: Clocks) -> None:
        await clocks.get()
        look(market)

    for watch in (stop, resume):
        live(tmp_path / "live", two_days(tmp_path), watch)
    assert seen[0] == seen[1]
    assert seen[0][1][0][0].earlier


async def run_to_the_end(market: LiveMarket, clocks: Clocks) -> None:
    """Trade until the market fails or has begun its next ledger."""
    engine = market.engine
    stopped = asyncio.ensure_future(market.until_stopped())
    while market.engine is engine:
        clock = asyncio.ensure_future(clocks.get())
        await asyncio.wait([clock, stopped], return_when=asyncio.FIRST_COMPLETED)
        if stopped.done():
            return
        if market.engine is engine:
            await clock.result().end()


def fail_at(folder: Path, scenario: Scenario, heights: Iterable[int]) -> None:
    """Start the market once for each height, and let the disk fail instead of storing it."""
    save_block = LedgerStore.save_block

    def fail(store: LedgerStore, *arguments: object) -> None:
        if store.height() + 1 == height:
            raise StoreError("disk full")
        save_block(store, *arguments)

    with pytest.MonkeyPatch.context() as patch, capture_logs():
        patch.setattr(LedgerStore, "save_block", fail)
        for height in heights:
            live(folder, scenario, run_to_the_end)
            with read_ledger(folder / "ledger") as view:
                assert view.store.height() == height - 1


def short_day(folder: Path, **changes: object) -> Scenario:
    return scenario_in(folder, slot_length_s=4 * HOUR_S, **changes)


def equipped_day(folder: Path, **changes: object) -> Scenario:
    """Return a short day whose homes have a battery and a washing machine."""
    scenario, home = short_day(folder, **changes), replace(STORING, deferrable=(WASHER,))
    members = tuple(replace(member, home=home) for member in scenario.members)
    return replace(scenario, members=members)


INTERRUPTIONS = {
    "open": (short_day, (2, 3, 5, 7, 8)),
    "sealed": (
        partial(equipped_day, sealed_deposit_micro=1000, settlement=Settlement.FIRM),
        (6, 7),
    ),
    "estimated": (partial(short_day, metering=MeteringPolicy(late_permille=1000)), (7, 8, 35)),
    "curtailed": (lambda folder: with_feeder(short_day(folder), folder, ampere=0.3), (21, 23)),
    "day-ahead": (partial(short_day, mechanism="bilateral"), (6,)),
    "requests": (partial(short_day, mechanism="requests", gates=2), (8, 35, 36)),
    "sharing": (partial(short_day, mechanism="sharing"), (6,)),
    "blocks": (partial(equipped_day, mechanism="blocks"), (5, 6, 16)),
    "microgrid": (lambda _: cut(microgrid_scenario(None), 10, 13), (5, 6, 16)),
}
"""Scenarios, with the heights of blocks in the middle of a slot's or a day's steps."""
SAMPLE = ("sealed", "day-ahead", "blocks")


@pytest.mark.parametrize("name", INTERRUPTIONS)
def test_failures_between_blocks_change_no_result(tmp_path: Path, name: str) -> None:
    build, heights = INTERRUPTIONS[name]
    scenario = build(tmp_path)
    fail_at(tmp_path / "live", scenario, heights)
    live(tmp_path / "live", scenario, run_to_the_end)
    expected = run(scenario, tmp_path / "batch").result.ledger.market_state_root
    assert root_after(tmp_path / "live") == expected


@cases("name", SAMPLE, [name for name in INTERRUPTIONS if name not in SAMPLE])
def test_a_ledger_of_an_earlier_release_resumes_and_loses_no_slot(
    tmp_path: Path, name: str
) -> None:
    build, heights = INTERRUPTIONS[name]
    scenario, folder = build(tmp_path), tmp_path / "live"
    fail_at(folder, scenario, heights[-1:])
    (folder / "ledger" / "waits.jsonl").unlink()
    live(folder, scenario, run_to_the_end)
    assert audit_ledger(folder / "before").ok
    batch = run(scenario, tmp_path / "batch").result.slots
    with read_ledger(folder / "before") as view:
        for slot, expected in zip(view.scan("slot/", SlotState).values(), batch, strict=True):
            assert slot.phase == Phase.FINAL
            assert slot.orders <= expected.state.orders, "nobody orders twice"


def test_a_market_resumes_after_its_homes_were_edited(tmp_path: Path) -> None:
    fail_at(tmp_path / "live", short_day(tmp_path), [20])
    with capture_logs() as logs:
        live(tmp_path / "live", equipped_day(tmp_path), run_to_the_end)
    assert [entry["log_level"] for entry in logs].count("warning") == 1
    assert audit_ledger(tmp_path / "live" / "before").ok


def with_carbon_file(scenario: Scenario, folder: Path, half_past_mg: int) -> Scenario:
    """Add half-hourly intensities from 7 March to the end of the run's last day in UTC."""
    rows = (
        f"2024-03-{day:02}T{hour:02}:{minute:02}Z,{half_past_mg if minute else 300_000}\n"
        for day in range(7, scenario.first_day.day + scenario.days)
        for hour in range(24)
        for minute in (0, 30)
    )
    (folder / "carbon.csv").write_text("start,mg_per_kwh\n" + "".join(rows), encoding="utf-8")
    return replace(scenario, carbon=CarbonPolicy(CarbonRules(0, 0), 0, folder / "carbon.csv"))


def test_a_replay_keeps_the_recorded_carbon_intensities(tmp_path: Path) -> None:
    scenario, folder = with_feeder(two_days(tmp_path), tmp_path, ampere=100), tmp_path / "live"
    live(folder, with_carbon_file(scenario, tmp_path, 300_000), until_stopped)
    live(folder, with_carbon_file(scenario, tmp_path, 500_000), until_over)
    assert (folder / "before" / "waits.jsonl").exists(), "the replay was not given up"
    with read_ledger(folder / "before") as view:
        slots = view.scan("slot-carbon/", SlotCarbon).values()
    assert [slot.import_mg_per_kwh for slot in slots] == [300_000] * 6 + [400_000] * 6


def test_a_market_starts_again_when_its_carbon_file_ends(tmp_path: Path) -> None:
    scenario = with_feeder(short_day(tmp_path, first_day=date(2024, 3, 8)), tmp_path, ampere=100)

    async def watch(market: LiveMarket, clocks: Clocks) -> None:
        await run_to_the_end(market, clocks)
        assert not market.now().problem

    live(tmp_path / "live", with_carbon_file(scenario, tmp_path, 300_000), watch)


@pytest.mark.parametrize("rules", [5, 6])
def test_version_2_resumes_under_its_older_rules_and_then_gets_the_latest(
    tmp_path: Path, rules: int
) -> None:
    scenario, folder = replace(two_days(tmp_path), version=2), tmp_path / "live"
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(genesis, "RULES_VERSION", rules)
        live(folder, scenario, until_stopped)
        expected = run(scenario, tmp_path / "batch").result.ledger.market_state_root
    live(folder, scenario, until_over)
    assert root_after(folder) == expected
    for name, version in (("before", rules), ("ledger", RULES_VERSION)):
        with read_ledger(folder / name) as view:
            assert view.genesis.app_version == version


def test_a_market_resumes_under_the_older_rules_that_it_began_with(tmp_path: Path) -> None:
    scenario = scenario_in(tmp_path, slot_length_s=4 * HOUR_S, mechanism="bilateral")

    def stop(*_: object) -> None:
        raise StoreError("disk full")

    with pytest.MonkeyPatch.context() as patch, capture_logs():
        patch.setattr(genesis, "_choose_version_1_rules", lambda *_, **__: 5)
        patch.delattr(BilateralAgents, "list_registrations")
        patch.setattr(BilateralAgents, "deliver", stop)
        live(tmp_path / "live", scenario, run_to_the_end)
    live(tmp_path / "live", scenario, run_to_the_end)
    with read_ledger(tmp_path / "live" / "before") as view:
        assert view.genesis.app_version == 5
        assert {slot.phase for slot in view.scan("slot/", SlotState).values()} == {Phase.FINAL}


KILLED = """\
import asyncio, os, signal, sys
from pathlib import Path
from tests.unit.simulation.live.stepped_clock import live
from tests.unit.simulation.live.test_going_on import two_days, until_stopped
async def watch(market, clocks):
    await until_stopped(market, clocks)
    os.kill(os.getpid(), signal.SIGKILL)
folder = Path(sys.argv[1])
live(folder / "live", two_days(folder), watch)
"""


def test_killed_market_leaves_a_valid_ledger_and_resumes(tmp_path: Path) -> None:
    done = subprocess.run(
        [sys.executable, "-c", KILLED, str(tmp_path)], check=False, timeout=HANG_S
    )
    assert done.returncode == -signal.SIGKILL
    assert audit_ledger(tmp_path / "live" / "ledger").ok
    scenario = two_days(tmp_path)
    live(tmp_path / "live", scenario, until_over)
    expected = run(scenario, tmp_path / "batch").result.ledger.market_state_root
    assert root_after(tmp_path / "live") == expected


def test_damaged_journal_is_reported(tmp_path: Path) -> None:
    (tmp_path / "live").mkdir()
    (tmp_path / "live" / "journal.jsonl").write_text('{"type":"limits"}\n', encoding="utf-8")
    with pytest.raises(StoreError, match=r"journal\.jsonl:1: is damaged"):
        live(tmp_path / "live", two_days(tmp_path), until_stopped)


def test_partial_journal_entry_is_replaced_by_the_next(tmp_path: Path) -> None:
    journal = Journal(tmp_path / "journal.jsonl")
    first, second = (LimitChange(from_s, "ada", (None, 90_000)) for from_s in (900, 1800))
    journal.write(first)
    with (tmp_path / "journal.jsonl").open("ab") as file:
        file.write(b'{"type":"limits","from_s":12')
    assert list(journal.read()) == [first]
    journal.write(second)
    assert list(journal.read()) == [first, second]


def test_limits_outlast_a_crash_between_two_runs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The process dies after archiving the old ledger, but before writing the new journal."""
    limits = StandingLimits(None, 90_000)

    async def crash(market: LiveMarket, clocks: Clocks) -> None:
        clock = await clocks.get()
        market.set_limits(market.members[0], limits)
        await clock.end()
        await market.until_stopped()

    def begin(self: Journal, notes: object) -> None:
        raise StoreError("no room")

    with monkeypatch.context() as patch, capture_logs():
        patch.setattr(Journal, "begin", begin)
        live(tmp_path / "live", two_days(tmp_path), crash)
    assert not (tmp_path / "live" / "ledger").exists()

    async def look(market: LiveMarket, clocks: Clocks) -> None:
        await clocks.get()
        assert market.member(market.members[0]).limits == limits

    live(tmp_path / "live", two_days(tmp_path), look)


def test_a_market_with_a_fuel_resumes_only_with_the_same_factor(tmp_path: Path) -> None:
    feeder = with_feeder(two_days(tmp_path), tmp_path, ampere=200)

    def burn(technology: str) -> Scenario:
        *others, last = feeder.members
        members = (*others, replace(last, plant=Plant(technology)))
        return replace(feeder, members=members, carbon=CarbonPolicy(CarbonRules(0, 0), 400_000))

    expected = run(burn("gas"), tmp_path / "batch").result.ledger.market_state_root
    live(tmp_path / "live", burn("gas"), until_stopped)
    with pytest.raises(InputError, match="holds the ledger of another market"):
        live(tmp_path / "live", burn("oil"), until_stopped)
    live(tmp_path / "live", burn("gas"), until_over)
    assert root_after(tmp_path / "live") == expected


def test_folder_of_another_market_is_rejected_until_put_aside(tmp_path: Path) -> None:
    scenario = two_days(tmp_path)
    live(tmp_path / "live", scenario, until_stopped)
    with pytest.raises(InputError, match="holds the ledger of another market"):
        live(tmp_path / "live", replace(scenario, seed=8), until_stopped)
    put_aside(tmp_path / "live")

    async def from_the_beginning(market: LiveMarket, clocks: Clocks) -> None:
        clock = await clocks.get()
        await clock.go_to(clock.now_s)
        assert (market.now().day, len(market.now().slots)) == ("2024-03-08", 1)

    live(tmp_path / "live", replace(scenario, seed=8), from_the_beginning)
    assert audit_ledger(tmp_path / "live" / "before").ok


def test_batteries_hold_the_recorded_carbon_without_a_replay(tmp_path: Path) -> None:
    scenario = with_feeder(two_days(tmp_path, slot_hours=1), tmp_path, ampere=100)
    scenario = replace(scenario, carbon=CarbonPolicy(CarbonRules(41_000, 0), 400_000))
    fail_at(tmp_path / "live", scenario, [60])  # About noon of the first day.
    home = replace(STORING, battery=replace(BATTERY, discharge_w=50))  # Still charged at midnight.
    edited = replace(scenario, members=tuple(replace(m, home=home) for m in scenario.members))
    with capture_logs():
        live(tmp_path / "live", edited, run_to_the_end)
    assert audit_ledger(tmp_path / "live" / "before").ok


def test_a_ledger_of_version_1_ends_under_its_rules_when_the_version_is_raised(tmp_path):
    scenario, folder = two_days(tmp_path), tmp_path / "live"
    live(folder, scenario, until_stopped)
    live(folder, replace(scenario, version=2), until_over)
    assert root_after(folder) == run(scenario, tmp_path / "batch").result.ledger.market_state_root
