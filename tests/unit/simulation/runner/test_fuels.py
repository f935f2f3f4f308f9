"""A plant with a fuel in a scenario: its carbon counts once, and it earns no certificates."""

import csv
import tomllib
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from tests.unit.apps.cli.small_run import SCENARIO
from tests.unit.simulation.runner.small_day import Village, run
from tests.unit.simulation.scenario.setting_probes import (
    ALLOWANCES,
    BATTERY,
    CARBON,
    CERTIFIED,
    Keys,
    build_scenario,
    write_inputs,
)

from gridpact.core.errors import InputError
from gridpact.core.model import Plant, Scenario
from gridpact.node import audit_ledger
from gridpact.simulation.reports.market import market_report
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.runner.carbon_audit import retrace
from gridpact.simulation.scenario import load_scenario
from gridpact.simulation.scenario.setting_effects import list_ineffective_settings
from gridpact.simulation.study.coverage import list_uncovered

UNIT = "home-3"
GAS, SOLAR, IMPORT = 610_000, 41_000, 500_000
"""Emission factors in mg/kWh."""
STREET: Keys = (
    CARBON
    | BATTERY
    | {
        "carbon.generation_mg_per_kwh": SOLAR,
        "agents.season_days": 2,
        "battery.capacity_wh": 500,  # leaves a surplus to sell
    }
)
FACTOR = "participant.generation_mg_per_kwh"


@pytest.fixture(scope="module")
def path(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return write_inputs(tmp_path_factory.mktemp("fuels"))


def build(path: Path, plant: Plant, keys: Keys = STREET, market: str = "auction") -> Scenario:
    """Return six homes with three plants, of which one is replaced."""
    scenario = build_scenario(path, market, keys)
    members = [replace(m, plant=plant) if m.participant_id == UNIT else m for m in scenario.members]
    return replace(scenario, members=tuple(members))


@pytest.fixture(scope="module")
def village(path: Path, tmp_path_factory: pytest.TempPathFactory) -> Village:
    return run(build(path, Plant("gas")), tmp_path_factory.mktemp("gas"))


def test_carbon_of_a_gas_unit_is_counted_once_in_every_slot(village: Village) -> None:
    carbon = village.result.carbon
    lines = [line for statement in carbon.statements for line in statement.lines]
    for slot, totals in zip(village.result.slots, carbon.slots, strict=True):
        parts = [line.physical for line in lines if line.slot_start_s == slot.slot.start_s]
        borne_ug = sum(part.load_ug + part.charged_ug - part.discharged_ug for part in parts)
        emitted_ug = totals.generated_ug + IMPORT * totals.imported_wh
        assert borne_ug + totals.exported_ug + totals.lost_ug == emitted_ug
    assert any(totals.discharged_ug for totals in carbon.slots)


def test_emissions_equal_the_files_output_times_each_factor(village: Village, path: Path) -> None:
    (file,) = path.parent.glob("*.csv")
    with file.open() as text:
        rows = [row for row in csv.DictReader(text) if "2024-03-08" in next(iter(row.values()))]
    factors = {"pv_1": SOLAR, "pv_3": GAS, "pv_5": SOLAR}
    due_ug = sum(int(row[column]) * factor for row in rows for column, factor in factors.items())
    assert sum(slot.generated_ug for slot in village.result.carbon.slots) == due_ug > 0


def test_buyers_bear_the_fuel_and_the_report_calls_it_no_pv(village: Village) -> None:
    totals = [statement.statement for statement in village.result.carbon.statements]
    bought_wh = sum(statement.bought_wh for statement in totals)
    assert SOLAR * bought_wh < sum(statement.bought_ug for statement in totals) < GAS * bought_wh
    assert market_report(village.result).generation != "PV"


def test_the_audit_passes_only_with_the_same_fuel(village: Village, path: Path) -> None:
    assert audit_ledger(village.ledger).ok
    audit = retrace(village.ledger, village.scenario)
    assert (audit.slots, audit.violations) == (len(village.result.slots), [])
    assert retrace(village.ledger, build(path, Plant("oil"))).violations


def test_a_fuel_earns_no_certificates_and_needs_allowances(path: Path) -> None:
    keys = STREET | CERTIFIED | ALLOWANCES
    clean, dirty = (
        run_scenario(build(path, plant, keys), Path(), engine="memory")
        for plant in (Plant("other"), Plant("other", stated_mg_per_kwh=900_000))
    )
    assert dirty.certificates.sources == clean.certificates.sources
    clean_ug, dirty_ug = (
        sum(row.emitted_ug for row in result.allowance_statements) for result in (clean, dirty)
    )
    assert dirty_ug > clean_ug


def test_only_a_fuel_with_carbon_needs_a_ledger(path: Path) -> None:
    for scenario in (build(path, Plant("other")), build(path, Plant("gas"), {})):
        assert list_uncovered(scenario) == []
    (reason,) = list_uncovered(build(path, Plant("gas")))
    assert "fuel" in reason


@pytest.mark.parametrize(
    ("factor", "keys", "market", "warned"),
    [
        (500_000, STREET, "auction", []),
        (None, {}, "auction", []),
        (500_000, {}, "auction", [FACTOR]),
        (500, STREET, "auction", [f"participant[{UNIT}].generation_mg_per_kwh"]),
        (None, CARBON, "microgrid", ["participant.technology"]),
    ],
)
def test_warnings(path: Path, factor: int | None, keys: Keys, market: str, warned: list[str]):
    scenario = build(path, Plant("gas", stated_mg_per_kwh=factor), keys, market)
    assert [warning.split()[0] for warning in list_ineffective_settings(scenario)] == warned


def load_plant(path: Path, **keys: Any) -> Plant:
    content = tomllib.loads(SCENARIO) | {"participant": [{"id": "ada", "load": "load_1", **keys}]}
    return load_scenario(path, content).members[0].plant


@pytest.mark.parametrize(
    ("keys", "mg_per_kwh"),
    [
        ({"technology": "gas"}, GAS),
        ({"technology": "oil"}, 810_000),
        ({"technology": "gas", "generation_mg_per_kwh": 0}, 0),
        ({"technology": "other", "generation_mg_per_kwh": 300_000}, 300_000),
        ({"technology": "other"}, None),
    ],
)
def test_a_plants_own_factor_outranks_the_default(path: Path, keys: Keys, mg_per_kwh: int | None):
    assert load_plant(path, pv="pv_1", **keys).fuel_mg_per_kwh == mg_per_kwh


@pytest.mark.parametrize("keys", [{}, {"pv": "pv_1"}, {"pv": "pv_1", "technology": "hydro"}])
def test_a_factor_without_a_fuel_is_rejected(path: Path, keys: Keys) -> None:
    with pytest.raises(InputError) as caught:
        load_plant(path, generation_mg_per_kwh=500_000, **keys)
    (problem,) = caught.value.problems
    assert problem.where.endswith("participant[1].generation_mg_per_kwh")
