"""Scenarios of version 2 settle as real communities do, and those of version 1 never change."""

import json
import warnings
from dataclasses import replace
from datetime import date
from pathlib import Path

import pytest
from tests.support.hourly_street import HISTORY_DAYS, describe_street

import gridpact
from gridpact.apps.api import choose_scenario
from gridpact.core.errors import InputError
from gridpact.core.model import AccountMode
from gridpact.energy.tables.toml_table import Findings, TableReader
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.markets.bilateral.io.community import read_community_rules
from gridpact.markets.bilateral.report.member_page import own_by_member
from gridpact.markets.bilateral.rules import JointDefault
from gridpact.node import SimulatedKeys, audit_ledger
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.runner.genesis import genesis_of, market_of
from gridpact.simulation.scenario import builtin_scenario

RELEASED_ROOTS = json.loads(Path(__file__).with_name("version_1_roots.json").read_text())
"""Market roots that the release 88af65bb computed for the first 12 members of its built-in day."""


def describe_pair(folder, market, version, past_kwh=5.5):
    """Return a seller with 20 spare kWh around noon, and a buyer who can use them all."""

    def plant(day, hour):
        return (past_kwh if day < HISTORY_DAYS else 5.5) * (10 <= hour < 14)

    homes = {"sun": {"load": lambda *_: 0.5, "pv": plant}, "ada": {"load": lambda *_: 5}}
    return describe_street(folder, homes, market, version)


def compute_gains(content, **options):
    members = gridpact.run(content, engine="memory", **options).members
    return dict(zip(members["participant"], members["difference_nano"] / 1e9, strict=True))


@pytest.mark.parametrize(("version", "gain"), [(1, 0), (2, 1.90)])
def test_a_tiny_trade_prices_the_shared_energy_only_in_version_1(version, gain, tmp_path):
    def offer_one_wh(context):
        return gridpact.Quote(context.highest_micro_per_kwh, 1) if context.forecast_wh > 0 else None

    content = describe_pair(tmp_path, "auction", version) | {"agents": {"quoting": "truthful"}}
    gains = compute_gains(content, strategy={"sun": offer_one_wh})
    assert gains["ada"] == pytest.approx(gain, abs=0.005)


@pytest.mark.parametrize(
    ("market", "version", "gain"),
    [("requests", 1, 0.76), ("requests", 2, 3.80), ("bilateral", 2, 3.80), ("blocks", 2, 3.80)],
)
def test_version_2_shares_the_energy_that_nobody_offered(market, version, gain, tmp_path):
    gains = compute_gains(describe_pair(tmp_path, market, version, past_kwh=1.5))
    assert sum(gains.values()) == pytest.approx(gain)


@pytest.mark.parametrize("market", RELEASED_ROOTS)
def test_version_1_keeps_its_market_root(market, tmp_path):
    village = builtin_scenario("rural-day-v1")
    members = village.members[:12]
    scenario = replace(village, members=members, slot_length_s=4 * 3600, network=None, carbon=None)
    result = run_scenario(replace(scenario, mechanism=market), tmp_path)
    assert result.ledger.market_state_root == RELEASED_ROOTS[market]


@pytest.mark.parametrize(("name", "rules"), [("rural-day-v1", 5), ("rural-day", RULES_VERSION)])
def test_only_version_2_runs_the_latest_rules(name, rules):
    assert genesis_of(builtin_scenario(name), SimulatedKeys(1)).app_version == rules


@pytest.mark.parametrize(("version", "lines"), [(1, 1), (2, 0)])
def test_only_version_1_gets_a_notice_which_is_no_warning(version, lines, tmp_path, capsys):
    with warnings.catch_warnings(action="error"):
        compute_gains(describe_pair(tmp_path, "auction", version))
    output = capsys.readouterr()
    assert (output.out, output.err.count("version = 2")) == ("", lines)


@pytest.mark.parametrize("version", [0, 3, "2"])
def test_other_versions_are_rejected(version, tmp_path):
    with pytest.raises(InputError, match="version"):
        gridpact.run(describe_pair(tmp_path, "auction", version))


@pytest.mark.parametrize("written_for", ["auction", "bilateral"])
def test_contracts_have_the_default_rules_of_a_real_community(written_for, tmp_path):
    content = describe_pair(tmp_path, written_for, 2)
    market = market_of(choose_scenario(content, days=None, seed=None, market="bilateral"))
    assert market == read_community_rules(market, TableReader({}, Findings("")))


@pytest.mark.parametrize(("version", "mode"), [(1, AccountMode.PREPAID), (2, AccountMode.POSTPAID)])
def test_the_village_is_prepaid_only_in_version_1(version, mode):
    content = {
        "version": version,
        "name": "village",
        "currency": "EUR",
        "time_zone": "Europe/Berlin",
        "first_day": date(2016, 6, 9),
        "tariff": {"retail": 0.32, "feed_in": 0.08, "network_fee": 0.05},
        "profiles": {"source": "simbench"},
    }
    scenario = choose_scenario(content, days=None, seed=None)
    assert {member.account.mode for member in scenario.members} == {mode}


def test_a_chosen_rule_for_joint_defaults_stays(tmp_path):
    content = describe_pair(tmp_path, "bilateral", 2)
    content["market"]["joint_default"] = "shared"
    market = market_of(choose_scenario(content, days=None, seed=None))
    assert market.rules.penalties.joint_default is JointDefault.SHARED


def test_shared_energy_passes_the_audit_and_delivers_no_contract(tmp_path):
    content = describe_pair(tmp_path, "bilateral", 2, past_kwh=1.5)
    result = run_scenario(choose_scenario(content, days=None, seed=None), tmp_path / "ledger")
    assert audit_ledger(tmp_path / "ledger").ok
    (deals,) = own_by_member(result, result.own.contracts)["ada"].deals.values()
    assert 0 < deals.delivered_wh == deals.agreed_wh < 20_000


@pytest.mark.parametrize("market", ["auction", "sharing"])
def test_a_battery_sells_to_a_neighbour_on_the_first_morning(market, tmp_path):
    homes = {
        "sun": {"load": lambda *_: 0, "pv": lambda _, hour: 2 * (10 <= hour < 14)},
        "ada": {"load": lambda _, hour: 1 * (4 <= hour < 8)},
    }
    battery = {"capacity_wh": 5_000, "charge_w": 2_500, "stored_initial_wh": 5_000}
    gains = compute_gains(describe_street(tmp_path, homes, market, 2) | {"battery": battery})
    assert gains["ada"] > 0.3
