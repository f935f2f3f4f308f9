"""Simulated members conclude the contracts of real members' agents, whatever their names."""

from collections import Counter

import pytest
from tests.support.hourly_street import describe_street

from gridpact.apps.api import choose_scenario
from gridpact.simulation.runner import run_scenario

BUYERS = ("ada", "ben", "cleo")
STREET = {name: {"load": lambda *_: 2} for name in BUYERS} | {
    "sun": {"pv": lambda _, hour: 2 * (9 <= hour < 16)}
}
"""Each buyer alone can take all that the plant offers."""


def describe(folder, homes=STREET, version=2):
    return describe_street(folder, homes, "bilateral", version)


def conclude(content, folder, days=None):
    scenario = choose_scenario(content, days=days, seed=None, market=None)
    result = run_scenario(scenario, folder, engine="memory")
    assert not [remark for remark in result.remarks if "rejected" in remark]
    return result.own.contracts


@pytest.mark.parametrize("agents", [{}, {"quoting": "truthful"}], ids=["offers", "negotiation"])
def test_equal_buyers_take_turns_by_lot(tmp_path, agents):
    content = describe_street(tmp_path, STREET, "bilateral", days=40) | {"agents": agents}
    wins = Counter(contract.buyer for contract in conclude(content, tmp_path, days=40))
    assert wins.total() == 40
    assert max(wins.values()) <= 3 * min(wins[name] for name in BUYERS)


@pytest.mark.parametrize(
    ("version", "keys", "energy_wh"),
    [(2, {}, 7_000), (1, {}, 11_200), (2, {"contract_percent": 80}, 11_200)],
)
def test_the_contracted_share_follows_the_key_or_else_the_version(
    tmp_path, version, keys, energy_wh
):
    content = describe(tmp_path, version=version)
    content["market"] |= keys
    (contract,) = conclude(content, tmp_path)
    assert (contract.energy_wh, contract.price_micro_per_kwh) == (energy_wh, 175_000)


def test_a_seller_asks_the_middle_of_its_own_band_and_a_cheaper_supplier_wins(tmp_path):
    content = describe(tmp_path)
    ada, ben, _, sun = content["participant"]
    sun["tariff"] = {"feed_in": 0.15}
    ada["tariff"] = ben["tariff"] = {"retail": 0.26}
    (contract,) = conclude(content, tmp_path)
    assert (contract.buyer, contract.price_micro_per_kwh) == ("cleo", 210_000)


@pytest.mark.parametrize(("min_w", "energy_wh"), [(600, [4_200]), (601, [])])
def test_the_share_is_taken_of_the_power_that_a_unit_has(tmp_path, min_w, energy_wh):
    content = describe(tmp_path)
    content["participant"][-1]["limits"] = {"p_min_w": min_w, "p_max_w": 1_200}
    assert [contract.energy_wh for contract in conclude(content, tmp_path)] == energy_wh


@pytest.mark.parametrize(("keys", "count"), [({}, 3), ({"contracts_per_slot": 2}, 2)])
def test_a_seller_serves_as_many_buyers_as_the_rules_allow(tmp_path, keys, count):
    content = describe(tmp_path, STREET | {"sun": {"pv": lambda _, hour: 9 * (hour == 12)}})
    content["market"] |= keys
    assert len(conclude(content, tmp_path)) == count


def test_a_buyer_stops_after_five_sellers(tmp_path):
    plants = {f"sun{number}": {"pv": lambda _, hour: hour == 12} for number in range(7)}
    content = describe(tmp_path, plants | {"ada": {"load": lambda *_: 20}})
    assert len(conclude(content, tmp_path)) == 5


@pytest.mark.parametrize(("regional_fee", "buyers"), [(0.09, {"ada", "ben"}), (0.1, {"ben"})])
def test_a_buyer_declines_an_offer_that_its_location_makes_too_dear(tmp_path, regional_fee, buyers):
    homes = {"ada": STREET["ada"], "ben": STREET["ben"], "sun": {"pv": lambda *_: 9}}
    content = describe(tmp_path, homes)
    content["grid_charges"] = {"regional": regional_fee}
    for member, area in zip(content["participant"], ("far", "near", "near"), strict=True):
        member["area"] = area
    assert {contract.buyer for contract in conclude(content, tmp_path)} == buyers
