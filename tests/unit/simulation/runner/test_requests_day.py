"""A day on which homes request energy and neighbours offer it, from profiles to the report."""

from dataclasses import replace
from pathlib import Path

import pytest
from tests.unit.simulation.runner.small_day import (
    BATTERY,
    Village,
    run,
    scenario_in,
    traced,
    with_feeder,
)

from gridpact.core.model import (
    DeferrablePattern,
    HomePattern,
    MeteringPolicy,
    Reporting,
    RunResult,
    Scenario,
    SlotPrices,
)
from gridpact.core.model.assets import DailyWindow, FlexibleLoad, Planning
from gridpact.markets.requests.outcome import RequestOutcome
from gridpact.markets.requests.settings import RequestConfig
from gridpact.markets.requests.simulated import price_expectation
from gridpact.markets.requests.simulated.request_times import RequestSchedule
from gridpact.node.verification.audit import audit_ledger
from gridpact.papers.cesdt23.community.homes import build_neighbourhood
from gridpact.simulation.reports.markdown import write_markdown
from gridpact.simulation.reports.page.report import write_report
from gridpact.simulation.reports.summary import run_json
from gridpact.simulation.reports.totals import accounts_of
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.scenario import load_profiles

GATES = 4


@pytest.fixture(scope="module")
def village(tmp_path_factory: pytest.TempPathFactory) -> Village:
    """Four gates in each slot, a congested feeder, and late readings."""
    folder = tmp_path_factory.mktemp("requests")
    scenario = scenario_in(
        folder,
        mechanism="requests",
        gates=GATES,
        metering=MeteringPolicy(Reporting.METER, late_permille=300),
    )
    return run(with_feeder(scenario, folder, ampere=1), folder)


def outcome(result: RunResult) -> RequestOutcome:
    assert isinstance(result.own, RequestOutcome)
    return result.own


def test_nobody_loses_and_some_gain(village: Village) -> None:
    gains = [account.difference_nano for account in accounts_of(village.result)]
    assert min(gains) >= 0
    assert max(gains) > 0
    assert set(village.result.receipts) == {"ACCEPTED"}
    assert any(slot.grid is not None and slot.grid.cuts for slot in village.result.slots)


def test_accepted_energy_of_the_gates_sums_to_the_traded_energy(village: Village) -> None:
    gates = outcome(village.result).gates
    states = {slot.slot.start_s: slot.state for slot in village.result.slots}
    for start_s, state in states.items():
        accepted = [gate.accepted_wh for gate in gates if gate.slot_start_s == start_s]
        assert sum(accepted) == state.traded_wh
        assert len(accepted) <= GATES
    assert all(gate.accepted_wh <= min(gate.requested_wh, gate.offered_wh) for gate in gates)


def test_the_ledger_replays_and_the_report_is_written(village: Village, tmp_path: Path) -> None:
    assert audit_ledger(village.ledger).ok
    write_report(village.result, tmp_path / "report.html")
    write_markdown(village.result, tmp_path / "report.md")
    assert "Requests and offers" in (tmp_path / "report.html").read_text(encoding="utf-8")
    assert "neighbours agreed to supply" in (tmp_path / "report.md").read_text(encoding="utf-8")
    summary = run_json(village.result, None)
    assert summary["groups"]["all"]["members"] == 4
    assert summary["grid_peak"]["power_w"] == max(
        slot.state.grid_import_wh for slot in village.result.slots
    )
    assert len(summary["gates"]) == len(outcome(village.result).gates)


def test_unsold_generation_is_spilled(tmp_path: Path) -> None:
    """Two homes have PV and one has none; the noon surplus exceeds that home's demand."""
    spilled_wh, metered_wh = [], []
    for spill in (False, True):
        folder = tmp_path / str(spill)
        scenario = scenario_in(folder, mechanism="requests", settings=RequestConfig(spill=spill))
        result = run(replace(scenario, members=scenario.members[1:]), folder).result
        spilled_wh.append(sum(slot.spilled_wh for slot in result.slots))
        metered_wh.append(sum(slot.metered_net_wh for slot in result.slots))
    assert spilled_wh[0] == 0
    assert spilled_wh[1] == metered_wh[0] - metered_wh[1] > 0


def triple_the_sun(path: Path) -> None:
    header, *rows = [line.split(",") for line in path.read_text(encoding="utf-8").splitlines()]
    scaled = [
        [
            str(3 * int(cell)) if name.startswith("pv") else cell
            for name, cell in zip(header, row, strict=True)
        ]
        for row in rows
    ]
    path.write_text("\n".join(map(",".join, [header, *scaled])) + "\n", encoding="utf-8")


def test_batteries_sell_spare_energy_at_night(tmp_path: Path) -> None:
    """Two homes have a battery that is full at midnight, and more noon PV than it can store."""
    sold_wh = {}
    for planning in (Planning.SELF_CONSUMPTION, Planning.OPTIMISED):
        full = replace(BATTERY, stored_initial_wh=BATTERY.stored_max_wh)
        home = HomePattern(planning=planning, battery=full)
        scenario = scenario_in(tmp_path / planning.name, mechanism="requests")
        members = tuple(
            replace(member, home=home) if row % 2 else member
            for row, member in enumerate(scenario.members)
        )
        triple_the_sun(tmp_path / planning.name / "homes.csv")
        result = run(replace(scenario, members=members), tmp_path / planning.name).result
        sold_wh[planning] = sum(slot.traded_wh for slot in result.slots[:6])
        assert min(account.difference_nano for account in accounts_of(result)) >= 0
    assert sold_wh[Planning.SELF_CONSUMPTION] == 0
    assert sold_wh[Planning.OPTIMISED] > 500


def test_homes_use_deferrable_and_flexible_loads(tmp_path: Path) -> None:
    """Consumers have a flexible load with a disutility, and prosumers have a deferrable load."""
    heat = FlexibleLoad("heat", 100, 300, 400, 1_000_000)
    at_noon = DailyWindow(frozenset(range(7)), 8 * 60, 16 * 60)
    washer = DeferrablePattern(
        name="washer", energy_wh=800, power_w=800, interruptible=False, window=at_noon
    )
    homes = (
        HomePattern(planning=Planning.SELF_CONSUMPTION, flexible=(heat,)),
        HomePattern(planning=Planning.SELF_CONSUMPTION, deferrable=(washer,)),
    )
    scenario = scenario_in(tmp_path, mechanism="requests")
    members = tuple(
        replace(member, home=homes[row % 2]) for row, member in enumerate(scenario.members)
    )
    result = run(replace(scenario, members=members), tmp_path).result
    used = {home.participant_id: (home.flexible_wh, home.deferrable_wh) for home in result.homes}
    assert used["home-1"] == used["home-3"] == (0, 800)
    assert 2_400 <= used["home-0"][0] < 7_200
    assert min(account.difference_nano for account in accounts_of(result)) >= 0


def test_batteries_and_carbon_go_with_requests(tmp_path: Path) -> None:
    result = run(replace(traced(tmp_path), mechanism="requests"), tmp_path).result
    assert result.carbon is not None
    assert (result.carbon.residual_ug, result.energy_residual_wh) == (0, 0)


@pytest.mark.parametrize(("gates", "percent"), [(1, 100), (4, 41), (12, 16)])
def test_members_spread_their_full_demand_over_individual_gates(gates: int, percent: int) -> None:
    members = [RequestSchedule(7, f"home-{number}", gates) for number in range(200)]
    together = [0] * gates
    for slot in range(20):
        need_wh = 501 + slot
        for member in members:
            parts = [member.part_wh(gate, need_wh) for gate in range(gates)]
            assert sum(parts) == need_wh
            for gate, part in enumerate(parts):
                together[gate] += part > 0
    assert round(100 * max(together) / (20 * len(members))) == percent


def street_with_boilers(*, trading: bool) -> Scenario:
    """Thirty homes with a boiler that may run at any time; half have PV and a battery."""
    street = build_neighbourhood(30, 50, 1, load_factor=2, gates=1, energy_weight_percent=0)
    boiler = DeferrablePattern(
        name="boiler",
        energy_wh=4_000,
        power_w=2_400,
        interruptible=True,
        window=DailyWindow(frozenset(range(7)), 0, 24 * 60),
    )
    usual = HomePattern(planning=Planning.SELF_CONSUMPTION)
    members = tuple(
        replace(member, home=replace(member.home or usual, deferrable=(boiler,)))
        for member in street.members
    )
    fee = 50_000 if trading else 400_000
    prices = [
        SlotPrices(380_000 if hour in range(17, 20) else 320_000, 80_000, fee) for hour in range(24)
    ]
    profiles = replace(load_profiles(street), prices=tuple(prices))
    return replace(street, members=members, profiles=profiles)


def test_deferrable_energy_is_requested_when_neighbours_have_the_most_surplus(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Check the daily cost of all homes: without a market, with one, and with waiting boilers.

    An unserved request costs the tariff, so no home defers to a slot with a higher tariff.
    """

    def paid_nano(*, trading: bool = True) -> list[int]:
        result = run_scenario(street_with_boilers(trading=trading), Path(), engine="memory")
        return [-account.total_nano for account in accounts_of(result)]

    alone, waiting = paid_nano(trading=False), paid_nano()
    monkeypatch.setattr(
        price_expectation, "PLENTY_PERCENT", 1_000
    )  # never reached: the tariff decides
    by_tariff = paid_nano()
    assert all(pays <= before for pays, before in zip(waiting, alone, strict=True))
    assert [round(sum(costs) / 1e9, 1) for costs in (alone, by_tariff, waiting)] == [
        109.5,
        92.4,
        84.3,
    ]
