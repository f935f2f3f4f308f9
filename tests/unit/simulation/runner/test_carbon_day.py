"""Carbon of a full day on a small feeder: tracing, allotment, audit, retracing and proofs."""

import json
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import msgspec
import pytest
from tests.unit.apps.cli.small_run import CommandResult, call, write_scenario
from tests.unit.simulation.runner.small_day import (
    FEEDER,
    GENERATION,
    IMPORT,
    SUPPLIER,
    Village,
    run,
    traced,
)

import gridpact
from gridpact.core.errors import InputError
from gridpact.core.model import (
    CarbonResult,
    CarbonRules,
    MeteringPolicy,
    Reporting,
    Scenario,
    SlotCarbon,
)
from gridpact.node import audit_ledger
from gridpact.operations.carbon_tracing import Connections, SlotTracer, TracedSlot
from gridpact.simulation.reports.page.report import write_report
from gridpact.simulation.reports.summary import run_json
from gridpact.simulation.runner.carbon_audit import CarbonAudit, retrace
from gridpact.simulation.runner.grid_operator import list_connections


def short_day(folder: Path, rules: CarbonRules | None = None, imports: int = IMPORT) -> Scenario:
    """Return the traced scenario with eight slots, which still have both night and surplus."""
    return replace(traced(folder, rules, imports), slot_length_s=3 * 3600)


@pytest.fixture(scope="module")
def village(tmp_path_factory: pytest.TempPathFactory) -> Village:
    folder = tmp_path_factory.mktemp("carbon")
    return run(short_day(folder), folder)


def carbon_of(village: Village) -> CarbonResult:
    """Check the invariants of every run, and return its carbon result."""
    carbon = village.result.carbon
    assert carbon is not None
    report = audit_ledger(village.ledger)
    assert report.ok, report.violations
    assert carbon.residual_ug == 0
    for slot in filter(None, carbon.slots):
        assert (slot.residual_wh, slot.residual_ug) == (0, 0)
        assert slot.imported_ug == slot.import_mg_per_kwh * slot.imported_wh
    return carbon


def all_of(carbon: CarbonResult) -> list[SlotCarbon]:
    slots = [slot for slot in carbon.slots if slot is not None]
    assert len(slots) == len(carbon.slots)
    return slots


def test_emissions_equal_consumption_losses_storage_and_exports(village: Village) -> None:
    slots = all_of(carbon_of(village))
    emitted = sum(slot.imported_ug + slot.generated_ug for slot in slots)
    stored = sum(slot.charged_ug - slot.discharged_ug for slot in slots)
    used, lost, exported = (
        sum(getattr(slot, name) for slot in slots) for name in ("load_ug", "lost_ug", "exported_ug")
    )
    assert emitted == used + lost + stored + exported
    assert min(emitted, used, lost) > 0
    assert sum(slot.generated_ug for slot in slots) == GENERATION * sum(
        slot.generated_wh for slot in slots
    )


def test_lightly_loaded_feeder_exports_pv_with_its_carbon(tmp_path: Path) -> None:
    scenario = short_day(tmp_path)
    sunny = tuple(replace(scenario.members[row], home=None) for row in (1, 3))
    slots = all_of(carbon_of(run(replace(scenario, members=sunny), tmp_path)))
    exporting = [slot for slot in slots if slot.exported_wh]
    assert exporting
    for slot in exporting:
        assert slot.imported_wh == 0
        assert slot.exported_ug == pytest.approx(GENERATION * slot.exported_wh, rel=2e-3)


def test_traced_energy_matches_meters_and_homes(village: Village) -> None:
    for slot, carbon in zip(village.result.slots, all_of(carbon_of(village)), strict=True):
        assert carbon.load_wh == slot.load_wh
        assert carbon.generated_wh == slot.pv_wh - slot.spilled_wh
        assert carbon.charged_wh - carbon.discharged_wh == slot.stored_wh
        assert slot.grid is not None
        assert carbon.lost_wh == round(slot.grid.losses_wh or 0)
        assert carbon.imported_wh - carbon.exported_wh == carbon.lost_wh - slot.metered_net_wh


def test_without_pv_every_member_has_the_import_intensity(village: Village) -> None:
    dark = {
        slot.slot.start_s
        for slot, carbon in zip(village.result.slots, all_of(carbon_of(village)), strict=True)
        if not carbon.generated_wh and not carbon.discharged_wh
    }
    assert dark
    statements = carbon_of(village).statements
    lines = [
        line for statement in statements for line in statement.lines if line.slot_start_s in dark
    ]
    for line in lines:
        expected_ug = IMPORT * line.physical.load_wh
        # Imports are rounded to whole Wh, so the intensity may be off by 1 Wh in the total load.
        assert line.physical.load_ug == pytest.approx(expected_ug, rel=2e-3)
    assert any(line.physical.load_ug for line in lines)


def test_equal_factors_give_everybody_that_factor(tmp_path: Path) -> None:
    """Metamorphic test: one intensity everywhere. No battery is used, as losses raise it."""
    factor = 250_000
    scenario = short_day(tmp_path, CarbonRules(factor, factor), factor)
    members = tuple(replace(member, home=None) for member in scenario.members)
    for statement in carbon_of(run(replace(scenario, members=members), tmp_path)).statements:
        for line in statement.lines:
            part = line.physical
            allowed = 2e-3 * factor * part.load_wh + factor
            assert part.load_ug == pytest.approx(factor * part.load_wh, abs=allowed)
            assert line.bought_ug == factor * line.bought_wh


def test_battery_releases_no_more_carbon_than_it_stored(village: Village) -> None:
    carbon = carbon_of(village)
    (stored,) = (statement for statement in carbon.statements if statement.statement.charged_wh)
    assert stored.participant_id == village.scenario.members[1].participant_id
    stored_ug = 0
    for line in stored.lines:
        assert line.physical.discharged_ug <= stored_ug
        stored_ug += line.physical.charged_ug - line.physical.discharged_ug
    assert stored.statement.discharged_ug > 0
    assert carbon.held_ug == {stored.participant_id: stored_ug}


def test_market_based_carbon_matches_the_bills(village: Village) -> None:
    bought = {bill.participant_id: bill.bill for bill in village.result.bills}
    statements = carbon_of(village).statements
    assert {result.participant_id for result in statements} == set(bought)
    for result in statements:
        statement, bill = result.statement, bought[result.participant_id]
        assert statement.supplied_wh == bill.grid_import_wh
        assert statement.supplied_ug == SUPPLIER * bill.grid_import_wh
        assert statement.bought_wh <= bill.bought_wh
        assert statement.bought_ug == GENERATION * statement.bought_wh
        for line in result.lines:
            demand_wh = line.physical.load_wh + line.physical.charged_wh
            supply_wh = line.physical.generated_wh + line.physical.discharged_wh
            assert line.bought_wh + line.supplied_wh >= demand_wh - supply_wh
    assert sum(result.statement.bought_wh for result in statements) > 0


def test_supply_shares_sum_to_one_and_identify_the_source(village: Village) -> None:
    mix = carbon_of(village).mix
    rest = 1.0 - mix.import_share - mix.storage_share
    assert (rest > -1e-6).all()
    assert (mix.import_share > -1e-6).all()
    dark = [i for i, slot in enumerate(village.result.slots) if slot.pv_wh == slot.stored_wh == 0]
    assert dark
    assert mix.import_share[:, dark] == pytest.approx(1.0)


@pytest.mark.parametrize("reporting", list(Reporting))
def test_late_and_batched_readings_give_the_same_carbon(
    village: Village, tmp_path: Path, reporting: Reporting
) -> None:
    """Carbon is allotted after the last reading, so the timing of readings has no effect."""
    scenario = replace(
        short_day(tmp_path), metering=MeteringPolicy(reporting=reporting, late_permille=300)
    )
    late = run(scenario, tmp_path)
    assert late.result.credits
    actual, expected = carbon_of(late), carbon_of(village)
    assert actual.slots == expected.slots
    assert [result.statement.load_ug for result in actual.statements] == [
        result.statement.load_ug for result in expected.statements
    ]


def test_collapsed_slots_have_no_carbon_and_are_reported(tmp_path: Path) -> None:
    scenario = short_day(tmp_path)
    thin = FEEDER["lines.csv"].format(ampere=0.2, r=2_000)
    (tmp_path / "feeder" / "lines.csv").write_text(thin, encoding="utf-8")
    village = run(scenario, tmp_path)
    carbon = carbon_of(village)
    pairs = zip(village.result.slots, carbon.slots, strict=True)
    untraced = [slot for slot, slot_carbon in pairs if slot_carbon is None]
    assert untraced
    assert all(slot.grid is not None and slot.grid.vm_min_pu is None for slot in untraced)
    assert len(carbon.untraced) == len(untraced)
    assert set(carbon.untraced) <= set(village.result.remarks)
    write_report(village.result, tmp_path / "report.html")
    assert f"{len(untraced)} slots could not be traced" in (tmp_path / "report.html").read_text()


def test_day_without_a_carbon_policy_has_no_carbon(tmp_path: Path) -> None:
    village = run(replace(short_day(tmp_path), carbon=None), tmp_path)
    assert village.result.carbon is None
    assert run_json(village.result, None)["carbon"] is None


def test_summary_separates_traced_and_market_based_carbon(village: Village) -> None:
    carbon = run_json(village.result, None)["carbon"]
    assert isinstance(carbon, dict)
    assert carbon["residual_ug"] == 0
    assert carbon["slots"] == len(village.result.slots)
    assert {name for name in carbon if name.startswith("contractual")} == {
        f"contractual_{what}_{unit}" for what in ("bought", "supplied") for unit in ("wh", "ug")
    }


# Retracing


def again(village: Village) -> CarbonAudit:
    return retrace(village.ledger, village.scenario)


def test_retracing_gives_the_same_result(village: Village) -> None:
    audit = again(village)
    assert (audit.violations, audit.largest_ug) == ([], 0)
    assert audit.slots == len(village.result.slots)


def falsify_traces(patch: pytest.MonkeyPatch, change: Callable[[TracedSlot], TracedSlot]) -> None:
    true = SlotTracer.trace_homes
    patch.setattr(SlotTracer, "trace_homes", lambda *given: list(map(change, true(*given))))


def test_balanced_misallocation_passes_the_ledger_audit_but_fails_retracing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The ledger proves only that accounts balance; a false flow shows only in retracing."""

    def lie(result: TracedSlot) -> TracedSlot:
        first, second = result.members[0], result.members[2]
        moved = first.load_ug // 10
        members = [
            msgspec.structs.replace(first, load_ug=first.load_ug - moved),
            result.members[1],
            msgspec.structs.replace(second, load_ug=second.load_ug + moved),
            *result.members[3:],
        ]
        return replace(result, members=members)

    with monkeypatch.context() as patched:
        falsify_traces(patched, lie)
        village = run(short_day(tmp_path), tmp_path)
    carbon_of(village)
    result = again(village)
    assert result.largest_ug > 0
    assert any("home-0: load_ug is" in text for text in result.violations)
    assert not any("home-1" in text or "all members" in text for text in result.violations)


def test_retracing_detects_misreported_energy(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """One extra Wh of both loss and import still balances, and contradicts no meter."""

    def lie(result: TracedSlot) -> TracedSlot:
        slot = result.slot
        if not slot.imported_wh:
            return result
        padded = msgspec.structs.replace(
            slot,
            imported_wh=slot.imported_wh + 1,
            lost_wh=slot.lost_wh + 1,
            imported_ug=slot.imported_ug + slot.import_mg_per_kwh,
            lost_ug=slot.lost_ug + slot.import_mg_per_kwh,
        )
        return replace(result, slot=padded if padded.lost_wh > 0 else slot)

    with monkeypatch.context() as patched:
        falsify_traces(patched, lie)
        village = run(short_day(tmp_path), tmp_path)
    carbon_of(village)
    assert any("all members: lost_wh is" in text for text in again(village).violations)


def test_iron_losses_carry_carbon(tmp_path: Path) -> None:
    """A shunt that draws 1 kW adds 1 kWh to the line losses of each hour."""
    scenario = traced(tmp_path)
    table = "shunt,bus,p_w\niron,far,1000\n"
    (tmp_path / "feeder" / "shunts.csv").write_text(table, encoding="utf-8")
    slots = all_of(carbon_of(run(scenario, tmp_path)))
    assert all(slot.lost_wh == pytest.approx(1000, abs=60) for slot in slots)
    assert all(slot.lost_ug > 0 for slot in slots)


@pytest.mark.parametrize("what", ["bus", "power factor", "network"])
def test_retracing_detects_a_different_network(village: Village, what: str) -> None:
    scenario = village.scenario
    members, network = [*scenario.members], scenario.network
    assert network is not None
    if what == "bus":
        members[0] = replace(members[0], bus="far")
    elif what == "power factor":
        network = replace(network, power_factor_permille=900)
    else:
        network = replace(network, reference="csv:./feeder")
    audit = retrace(village.ledger, replace(scenario, members=tuple(members), network=network))
    assert audit.slots == 0
    assert "another network, power factor, or members connected elsewhere" in audit.violations[0]


def test_retracing_checks_members_even_if_the_connection_hash_matches(
    village: Village, monkeypatch: pytest.MonkeyPatch
) -> None:
    stated = list_connections(village.scenario.network, village.scenario.members).compute_hash()
    monkeypatch.setattr(Connections, "compute_hash", lambda _: stated)
    fewer = replace(village.scenario, members=village.scenario.members[:3])
    audit = retrace(village.ledger, fewer)
    assert audit.slots == 0
    assert "members connected elsewhere" in audit.violations[0]


def test_retracing_detects_another_slot_length(village: Village) -> None:
    scenario = replace(village.scenario, slot_length_s=village.scenario.slot_length_s // 2)
    audit = retrace(village.ledger, scenario)
    assert (audit.slots, len(audit.violations)) == (0, 1)


def test_retracing_rejects_a_scenario_without_carbon(village: Village) -> None:
    with pytest.raises(InputError, match="no \\[network\\] or no \\[carbon\\]"):
        retrace(village.ledger, replace(village.scenario, carbon=None))


# Command line and Python API


@pytest.fixture(scope="module")
def files(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A scenario file with [carbon] and its run in `out`."""
    folder = tmp_path_factory.mktemp("files")
    (folder / "feeder").mkdir()
    for name, text in FEEDER.items():
        content = text.format(ampere=0.2, r=0.2)
        (folder / "feeder" / name).write_text(content, encoding="utf-8")
    path = write_scenario(folder)
    hours = [f"2024-03-{8 + h // 24:02}T{h % 24:02}:00:00+01:00,{300_000 + h}" for h in range(72)]
    (folder / "grid.csv").write_text("\n".join(["start,mg_per_kwh", *hours]) + "\n")
    text = path.read_text(encoding="utf-8")
    tables = (
        '[network]\nreference = "csv:feeder"\n\n'
        '[carbon]\nimports = "grid.csv"\nsupplier_mg_per_kwh = 350_000\n\n[tariff]\n'
    )
    text = text.replace("[tariff]\n", tables)
    text = text.replace("[[participant]]\n", '[[participant]]\nbus = "near"\n')
    path.write_text(text, encoding="utf-8")
    done = call("run", path, "--out", folder / "out", "--json")
    assert done.code == 0, done.err
    return folder


def test_command_line_proves_and_retraces_carbon(files: Path) -> None:
    summary = json.loads((files / "out" / "run.json").read_text())
    root = summary["ledger"]["record_hash"]
    assert summary["carbon"]["residual_ug"] == 0
    proof = files / "carbon.proof"
    assert call("ledger", "prove", files / "out", "--carbon", "home-1", "-o", proof).code == 0
    proved = call("verify", proof, "--root", root)
    assert proved.code == 0
    assert "carbon/home-1/2024-03-09" in proved.out
    assert "do not add them" in proved.out
    assert "all 24 lines checked" in proved.out
    as_json = call("verify", proof, "--root", root, "--json").json
    assert len(as_json["lines"]) == 24
    assert as_json["value"]["load_ug"] == sum(
        line["physical"]["load_ug"] for line in as_json["lines"]
    )
    audit = call("ledger", "audit", files / "out", "--scenario", files / "small.toml", "--json")
    assert audit.json["carbon_traced_again"] == {"slots": 24, "largest_ug": 0}
    words = call("ledger", "audit", files / "out", "--scenario", files / "small.toml").out
    assert "carbon traced again in 24 slots, at most 0 ug apart" in words


def test_time_varying_import_intensity_applies_per_slot(files: Path) -> None:
    import polars as pl

    slots = pl.read_parquet(files / "out" / "tables" / "carbon_slots.parquet")
    # the file begins a day before the first slot
    assert slots["import_mg_per_kwh"].to_list() == [300_024 + hour for hour in range(24)]


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        (("--carbon", "nobody"), "'nobody' has no carbon statement; participants: home-0, home-1"),
        (("--carbon", "home-1", "--day", "2024-03-10"), "choose one of 2024-03-09"),
        (("--carbon", "home-1", "--bill", "home-1"), "found --bill, --carbon"),
    ],
)
def test_invalid_proof_requests_are_rejected(
    files: Path, arguments: tuple[str, ...], said: str
) -> None:
    done: CommandResult = call(
        "ledger", "prove", files / "out", *arguments, "-o", files / "none.proof"
    )
    assert done.code == 2
    assert said in done.err
    assert not (files / "none.proof").exists()


def test_from_python_a_statement_is_proved_offline(files: Path) -> None:
    with gridpact.run(files / "small.toml") as result:
        proof = result.prove_carbon("home-1")
        root = result.manifest.record_hash
        frames = result.carbon, result.carbon_statements, result.carbon_lines, result.carbon_mix
        assert [len(frame) for frame in frames] == [24, 4, 96, 96]
    proved = gridpact.verify_carbon(proof, root)
    assert proved.statement.load_ug == sum(line.physical.load_ug for line in proved.lines)
    with pytest.raises(InputError, match="not a proof of a bill"):
        gridpact.verify_bill(proof, root)
    with pytest.raises(InputError, match="refused"):
        gridpact.verify_carbon(proof, "00" * 32)
