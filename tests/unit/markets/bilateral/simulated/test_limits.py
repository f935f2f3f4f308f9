"""Simulated members trade within the limits of their equipment and of their scenario keys."""

from dataclasses import replace

import pytest

from gridpact.energy.tables.toml_table import Findings, TableReader
from gridpact.markets.bilateral.io.settings import BilateralSettings
from gridpact.markets.order_book.simulated.units import list_unit_limits
from gridpact.markets.order_book.unit_settings import UnitSettings
from gridpact.simulation.runner.run import run_scenario
from gridpact.simulation.scenario import load_profiles
from gridpact.simulation.scenario.loader import builtin_scenario


def build_scenario(unit=None):
    """Return an hourly day of one seller with a battery, and five buyers."""
    village = builtin_scenario()
    seller = max(village.members, key=lambda member: member.pv_nominal_w)
    buyers = [member for member in village.members if not member.pv_column][:5]
    members = (replace(seller, settings=unit), *buyers)
    changes = {"mechanism": "bilateral", "network": None, "carbon": None, "slot_length_s": 3600}
    return replace(village, members=members, **changes)


def test_the_default_limit_is_the_power_of_plant_and_battery():
    scenario = build_scenario()
    seller = scenario.members[0]
    limits_w = [unit.p_max_w for unit in list_unit_limits(scenario, load_profiles(scenario))]
    assert limits_w == [seller.pv_nominal_w + seller.home.battery.discharge_w, 0, 0, 0, 0, 0]


@pytest.mark.parametrize(("min_w", "max_w"), [(150, 400), (1_500, 2_000)])
def test_agents_trade_between_the_limits_without_rejections(tmp_path, min_w, max_w):
    result = run_scenario(build_scenario(UnitSettings(min_w, max_w)), tmp_path / "ledger")
    assert set(result.receipts) == {"ACCEPTED"}
    assert not [remark for remark in result.remarks if "rejected" in remark]
    sold_wh = {slot.shared.contracted_wh for slot in result.slots} - {0}
    assert min_w <= min(sold_wh) <= max(sold_wh) <= max_w


@pytest.mark.parametrize(
    "keys", [{"p_min_w": 1}, {"p_min_w": 2, "p_max_w": 1}, {"power_factor_permille": 0}]
)
def test_keys_that_allow_no_output_are_reported(keys):
    row = TableReader({"limits": keys}, Findings("scenario.toml"))
    BilateralSettings().member(row, 900)
    assert row.faulty("limits")
