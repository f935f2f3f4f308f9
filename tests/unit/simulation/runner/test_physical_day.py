"""End-to-end tests of a physical day on a small feeder; each is a complete, audited run."""

from dataclasses import replace
from pathlib import Path

import pytest
from tests.unit.simulation.runner.small_day import Village, run, scenario_in, with_feeder

from gridpact.core.model import (
    AccountMode,
    AccountPolicy,
    HomePattern,
    LineKind,
    MeteringPolicy,
    Reporting,
    RunResult,
)
from gridpact.core.model.assets import Battery, Planning
from gridpact.core.model.grid import CurtailmentRule, LimitKind
from gridpact.node import audit_ledger


@pytest.fixture(scope="module")
def plain(tmp_path_factory: pytest.TempPathFactory) -> Village:
    """A run without a network, late readings or sealed orders."""
    folder = tmp_path_factory.mktemp("plain")
    return run(scenario_in(folder, slot_length_s=3 * 3600), folder)


def sound(village: Village) -> RunResult:
    """Check the invariants of every run, and return its result."""
    result = village.result
    assert result.money_residual_nano == 0
    assert result.energy_residual_wh == 0
    report = audit_ledger(village.ledger)
    assert report.ok, report.violations
    assert report.transactions == sum(result.receipts.values())
    for slot in result.slots:
        # PV = load + export + stored + spilled: the meters match the homes to the Wh.
        assert slot.metered_net_wh == slot.pv_wh - slot.load_wh - slot.stored_wh - slot.spilled_wh
    return result


def bills(result: RunResult) -> dict[str, int]:
    return {bill.participant_id: bill.bill.total_nano for bill in result.bills}


def test_a_day_without_network_or_homes_has_neither_in_its_result(plain: Village) -> None:
    result = sound(plain)
    assert result.grid is None
    assert result.homes == ()
    assert all(slot.grid is None for slot in result.slots)
    assert result.credits == ()
    assert result.fullest_book is not None
    assert len(result.fullest_book.orders) == 4
    most = max(slot.state.traded_wh for slot in result.slots)
    book_s = result.fullest_book.slot.start_s
    assert next(s for s in result.slots if s.slot.start_s == book_s).state.traded_wh == most


# Lines


def test_uncongested_network_does_not_change_the_bills(plain: Village, tmp_path: Path) -> None:
    result = sound(run(with_feeder(plain.scenario, tmp_path, ampere=200), tmp_path))
    assert bills(result) == bills(plain.result)
    assert all(slot.grid is not None and not slot.grid.cuts for slot in result.slots)
    assert result.grid is not None
    assert [bus.bus for bus in result.grid.buses] == ["main", "near", "far"]
    assert all(
        0.99 < (bus.vm_min_pu or 0) <= (bus.vm_max_pu or 0) < 1.01 for bus in result.grid.buses
    )
    peaks = {branch.branch: branch.loading_max_percent for branch in result.grid.branches}
    slots = [slot.grid for slot in result.slots if slot.grid is not None]
    assert max(slot.loading_max_percent or 0 for slot in slots) == max(
        p or 0 for p in peaks.values()
    )
    assert all((slot.losses_wh or 0) > 0 for slot in slots)
    for slot, grid in zip(result.slots, slots, strict=True):
        outside = (grid.from_outside_wh or 0) - (grid.losses_wh or 0)
        assert outside == pytest.approx(-slot.metered_net_wh, abs=0.01)


@pytest.fixture(scope="module")
def wide(tmp_path_factory: pytest.TempPathFactory) -> RunResult:
    """A run without congestion, in hourly slots, because longer ones flatten the peak at noon."""
    folder = tmp_path_factory.mktemp("wide")
    return run(with_feeder(scenario_in(folder), folder, ampere=200), folder).result


@pytest.mark.parametrize("rule", list(CurtailmentRule))
def test_congested_line_curtails_trades_and_money_is_conserved(
    wide: RunResult, tmp_path: Path, rule: CurtailmentRule
) -> None:
    """The thin line is rated 1.2 A, half a kilowatt less than the far homes want to sell."""
    scenario = with_feeder(scenario_in(tmp_path), tmp_path, ampere=1.2)
    assert scenario.network is not None
    scenario = replace(scenario, network=replace(scenario.network, rule=rule))
    result = sound(run(scenario, tmp_path))
    cut = [slot for slot in result.slots if slot.state.curtailed_wh]
    assert cut
    for slot in cut:
        assert slot.grid is not None
        assert (
            sum(curtailment.curtailed_wh for curtailment in slot.grid.cuts)
            == slot.state.curtailed_wh
        )
        assert {curtailment.bound_by for curtailment in slot.grid.cuts} == {"thin"}
        assert slot.spilled_wh > 0
    peak = {
        slot.slot.start_s: slot.grid.loading_max_percent or 0 for slot in wide.slots if slot.grid
    }
    for slot in cut:
        # The sellers caused the congestion; curtailing their feed-in lowers the loading.
        assert slot.grid is not None
        assert (slot.grid.loading_max_percent or 0) < peak[slot.slot.start_s] * 200 / 1.2
    lines = [line for bill in result.bills for line in bill.lines]
    undeliverable = [line for line in lines if line.kind == LineKind.UNDELIVERABLE]
    assert all(line.reference.endswith("@thin") for line in undeliverable)
    assert all(line.amount_nano == 0 for line in undeliverable)
    # each curtailed Wh is on the seller's and on the buyer's bill
    assert sum(line.energy_wh for line in undeliverable) == 2 * sum(
        slot.state.curtailed_wh for slot in cut
    )
    delivered = sum(line.energy_wh for line in lines if line.kind == LineKind.SALE)
    assert delivered == sum(slot.traded_wh for slot in result.slots)
    assert sum(bills(result).values()) == -sum(result.system_nano.values()) - deposits(result)


def deposits(result: RunResult) -> int:
    """Return the members' total deposits, which came from the bank account."""
    return sum(member.account.deposit_micro * 1000 for member in result.scenario.members)


def test_voltage_collapse_is_reported_and_the_run_continues(plain: Village, tmp_path: Path) -> None:
    """At 5,000 ohm per km the far homes' load has no power flow in most slots."""
    result = sound(run(with_feeder(plain.scenario, tmp_path, ampere=200, r=5_000), tmp_path))
    dark = [slot.grid for slot in result.slots if slot.grid and slot.grid.vm_min_pu is None]
    assert dark
    for grid in dark:
        assert [violation.kind for violation in grid.violations] == [LimitKind.COLLAPSE]
        assert grid.violations[0].element == "far"
        assert grid.losses_wh is None
    assert any(f"{len(dark)} slots have no power flow" in remark for remark in result.remarks)


def test_unsupplied_members_are_fully_curtailed_and_reported(
    plain: Village, tmp_path: Path
) -> None:
    scenario = with_feeder(plain.scenario, tmp_path, ampere=200)
    lines = tmp_path / "feeder" / "lines.csv"
    text = lines.read_text().replace("max_i_ka\n", "max_i_ka,in_service\n")
    text = text.replace("0.08,0.2\n", "0.08,0.2,true\n", 1).rstrip() + ",false\n"
    lines.write_text(text)
    (lines.parent / "regulators.csv").write_text("")
    result = sound(run(scenario, tmp_path))
    cut = [curtailment for slot in result.slots if slot.grid for curtailment in slot.grid.cuts]
    assert cut
    assert {curtailment.bound_by for curtailment in cut} == {"far"}
    assert all(curtailment.curtailed_wh == curtailment.energy_wh for curtailment in cut)
    assert any("far" in remark for remark in result.remarks)
    assert "csv:feeder: left out: file regulators.csv" in result.remarks


# Orders


def test_sealed_and_open_orders_give_the_same_bills(plain: Village, tmp_path: Path) -> None:
    scenario = replace(plain.scenario, sealed_deposit_micro=1_000_000)
    result = sound(run(scenario, tmp_path))
    assert bills(result) == bills(plain.result)
    trades = [slot.state.traded_wh for slot in result.slots]
    assert trades == [slot.state.traded_wh for slot in plain.result.slots]
    orders = sum(slot.state.orders for slot in plain.result.slots)
    assert sum(slot.state.orders for slot in result.slots) == orders
    # Each order needs a commit and a reveal, and each slot one more barrier.
    sent = sum(plain.result.receipts.values()) + orders + len(result.slots)
    assert sum(result.receipts.values()) == sent


# Readings


def test_daily_batches_and_single_readings_give_the_same_bills(
    plain: Village, tmp_path: Path
) -> None:
    metering = MeteringPolicy(Reporting.METERING_OPERATOR)
    result = sound(run(replace(plain.scenario, metering=metering), tmp_path))
    assert bills(result) == bills(plain.result)
    members, slots = len(plain.scenario.members), len(plain.result.slots)
    readings = members * slots
    barriers = 2 * (slots - 1)  # `metered` and `settled` once for the day
    sent = sum(plain.result.receipts.values()) - readings + members - barriers
    assert sum(result.receipts.values()) == sent


@pytest.mark.parametrize("reporting", list(Reporting))
def test_late_readings_are_substituted_and_corrected_by_credit_notes(
    plain: Village, tmp_path: Path, reporting: Reporting
) -> None:
    metering = MeteringPolicy(reporting, late_permille=200)
    result = sound(run(replace(plain.scenario, metering=metering), tmp_path))
    assert result.credits
    changed = bills(result)
    for note in result.credits:
        assert sum(line.amount_nano for line in note.lines) == note.note.change.total_nano
        assert {line.correction for line in note.lines} <= {-1, 1}
        assert note.note.billed_nano == changed[note.participant_id]
        changed[note.participant_id] += note.note.change.total_nano
    # After the corrections, every total equals that of a run without late readings.
    assert changed == bills(plain.result)
    assert bills(result) != bills(plain.result)


def test_the_share_of_late_readings_is_drawn_by_the_seed(plain: Village, tmp_path: Path) -> None:
    """With all readings late, every bill uses substitutes and every slot is corrected."""
    metering = MeteringPolicy(Reporting.METERING_OPERATOR, late_permille=1000)
    result = sound(run(replace(plain.scenario, metering=metering), tmp_path))
    lines = [line for note in result.credits for line in note.lines]
    assert {line.slot_start_s for line in lines} == {slot.slot.start_s for slot in result.slots}


# Homes


def needed_wh(result: RunResult) -> int:
    """Return the energy that the PV homes bought from members and the grid."""
    owners = ("home-1", "home-3")
    owner_bills = [member.bill for member in result.bills if member.participant_id in owners]
    return sum(bill.bought_wh + bill.grid_import_wh for bill in owner_bills)


def test_battery_shifts_pv_energy_into_the_evening(plain: Village, tmp_path: Path) -> None:
    battery = Battery(
        capacity_wh=5_000,
        charge_w=1_000,
        discharge_w=1_000,
        charge_permille=950,
        discharge_permille=950,
        stored_initial_wh=0,
        stored_max_wh=5_000,
    )
    home = HomePattern(planning=Planning.SELF_CONSUMPTION, battery=battery)
    members = tuple(
        replace(member, home=home) if number % 2 else member
        for number, member in enumerate(plain.scenario.members)
    )
    result = sound(run(replace(plain.scenario, members=members), tmp_path))
    assert [home_result.participant_id for home_result in result.homes] == ["home-1", "home-3"]
    for home_result in result.homes:
        assert home_result.charged_wh > home_result.discharged_wh > 0
        assert home_result.shortfalls == ()
    stored = [slot.stored_wh for slot in result.slots]
    noon = [value for slot, value in zip(result.slots, stored, strict=True) if slot.pv_wh]
    assert max(noon) > 0
    assert min(stored) < 0
    assert bills(result) != bills(plain.result)
    assert needed_wh(result) < needed_wh(plain.result)


def test_unfunded_prepaid_orders_are_rejected_and_the_run_continues(
    plain: Village, tmp_path: Path
) -> None:
    poor = AccountPolicy(AccountMode.PREPAID, limit_micro=0, deposit_micro=0)
    members = (replace(plain.scenario.members[0], account=poor), *plain.scenario.members[1:])
    result = sound(run(replace(plain.scenario, members=members), tmp_path))
    assert result.receipts["INSUFFICIENT_FUNDS"] == len(result.slots)
    assert result.remarks[0] == (
        f"home-0: {len(result.slots)} orders were rejected because its prepaid balance was "
        "too low; "
        'raise deposit in [accounts], or in its [[participant]], or set mode = "postpaid" there'
    )
    poorest = next(bill for bill in result.bills if bill.participant_id == "home-0")
    bought = {line.reference for line in poorest.lines if line.kind == LineKind.PURCHASE}
    assert bought
    assert all(reference.endswith(".shared") for reference in bought)


def test_progress_is_reported_after_each_slot(plain: Village, tmp_path: Path) -> None:
    from gridpact.simulation.runner import run_scenario

    calls: list[tuple[int, int, int]] = []
    result = run_scenario(
        plain.scenario,
        tmp_path / "ledger",
        lambda done, total, slot: calls.append((done, total, slot.slot.start_s)),
    )
    starts = [slot.slot.start_s for slot in result.slots]
    assert calls == [(i + 1, len(starts), start) for i, start in enumerate(starts)]
