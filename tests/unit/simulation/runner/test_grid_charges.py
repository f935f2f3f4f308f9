"""Capacity charges, distances and grid levels against values computed by hand, and their keys."""

from dataclasses import replace
from datetime import date

import numpy as np
import pytest

from gridpact.core.model.assets import DailyWindow
from gridpact.core.model.grid import Bus, ExternalGrid, Line, Network
from gridpact.core.model.grid_terms import GridCharges, ImportLimit
from gridpact.energy.grid import load_network
from gridpact.energy.tables.toml_table import Findings, TableReader
from gridpact.simulation.runner.grid_charges import sum_capacity_nano
from gridpact.simulation.runner.location_fees import FeeTable, sum_location_fees_nano
from gridpact.simulation.scenario import builtin_scenario, load_profiles
from gridpact.simulation.scenario.distances import compute_distances_ohm, find_local_pairs
from gridpact.simulation.scenario.grid_terms import read_grid_charges, read_import_limits
from gridpact.simulation.scenario.setting_effects import list_ineffective_settings

VILLAGE = builtin_scenario()


def build_network(*ends):
    """Return two substations, feeding a and x, and lines of 0.03 + 0.04j ohm between `ends`."""
    model = load_network(VILLAGE.network.reference, VILLAGE.network.folder).transformers[0]
    model = replace(model, sn_mva=0.16, vk_percent=5, vkr_percent=3, pfe_kw=0, i0_percent=0)
    model = replace(model, from_bus="mv", to_kv=0.4, tap_step_percent=0)
    buses = [Bus(name, "", 0.4, in_service=True) for name in "abcx"]
    return Network(
        reference="test",
        frequency_hz=50,
        buses=(Bus("mv", "", 20, in_service=True), *buses),
        lines=tuple(
            Line(a + b, a, b, 0.1, 0.3, 0.4, 0, 0, 200, 1, in_service=True) for a, b in ends
        ),
        transformers=tuple(replace(model, transformer_id=bus, to_bus=bus) for bus in "ax"),
        external_grids=(ExternalGrid("grid", "mv", 1, 0, np.inf, 0.1, in_service=True),),
        switches=(),
        shunts=(),
        loads=(),
        unsupported=(),
    )


def test_distance_is_the_impedance_of_the_path_with_its_transformers():
    distances = compute_distances_ohm(build_network("ab", "bc"), ["c", "c", "b", "a", "mv", "x"])
    assert distances[0] == pytest.approx([0, 0, 0.05, 0.1, 0.15, 0.2])


def test_ring_shortens_the_distance():
    distances = compute_distances_ohm(build_network("ab", "bc", "ca"), ["a", "c"])
    assert distances[0, 1] == pytest.approx(0.05 * 2 / 3)


def test_only_buses_of_one_low_voltage_grid_are_local():
    pairs = find_local_pairs(build_network("ab", "bc"), ["a", "c", "x", "mv", "mv"])
    assert pairs[0].tolist() == [True, True, False, False, False]
    assert not pairs[3].any()


def test_location_fees_do_not_overflow():
    fees, bought_wh = np.array([[0, 2**31], [2**31, 0]]), np.array([[2**33], [-(2**33)]])
    assert sum_location_fees_nano(FeeTable(fees, np.arange(2)), bought_wh) == [-(2**64), 0]


def test_each_month_charges_its_own_peak_for_the_days_of_membership():
    first, second = VILLAGE.members[:2]
    members = (first, replace(second, from_day=date(2016, 3, 1), to_day=date(2016, 3, 1)))
    scenario = replace(VILLAGE, first_day=date(2016, 2, 28), days=5, members=members)
    import_wh = np.zeros((2, 5 * 96), np.int64)
    import_wh[0, [0, 191, 192]] = 500, 725, 1550
    import_wh[1, 200] = 775
    amounts_nano = sum_capacity_nano(scenario, load_profiles(scenario), 4_000_000, import_wh)
    # 2.9 kW for 2 of 29 days and 6.2 kW for 3 of 31; 3.1 kW for 1 of 31.
    assert amounts_nano == [-(800 + 2400) * 10**6, -400 * 10**6]


@pytest.mark.parametrize(
    "table",
    [{"distance_per_ohm": 0.1}, {"regional": 0.02}, {"capacity_per_kw_month": -1}, {"peak": 1}],
)
def test_charge_that_cannot_be_computed_is_rejected(table):
    findings = Findings("file")
    read_grid_charges(TableReader(table, findings), VILLAGE.members, has_network=False)
    assert len(findings.problems) == 1


def test_limit_inside_a_slot_is_rejected():
    findings = Findings("file")
    read_import_limits([TableReader({"from": "17:30", "to": "20:00"}, findings)], 3600)
    assert [problem.where for problem in findings.problems] == ["file: from"]


@pytest.mark.parametrize(
    ("changes", "key"),
    [
        ({"grid_charges": GridCharges(1), "mechanism": "microgrid"}, "grid_charges"),
        ({"grid_charges": GridCharges(0, 1), "network": None}, "grid_charges.distance_per_ohm"),
        ({"grid_charges": GridCharges(0, 0, 1)}, "grid_charges.regional"),
        ({"import_limits": (ImportLimit(DailyWindow(frozenset({0}), 0, 60)),)}, "import_limit"),
    ],
)
def test_terms_without_effect_give_a_warning(changes, key):
    members = tuple(replace(member, home=None) for member in VILLAGE.members)
    warnings = list_ineffective_settings(replace(VILLAGE, members=members, **changes))
    assert [w.split()[0] for w in warnings if w.startswith(("grid_", "import_"))] == [key]
