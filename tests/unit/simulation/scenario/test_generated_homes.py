"""The [population] table: exact shares, paired draws, buses, and rejected input."""

from collections import Counter
from dataclasses import replace
from datetime import date
from pathlib import Path
from typing import Any

import pytest

from gridpact.apps.api import choose_scenario
from gridpact.core.errors import InputError
from gridpact.core.model import AccountMode, Member
from gridpact.simulation.scenario import load_profiles, load_scenario, simbench

CAR = {"name": "car", "capacity_wh": 60_000, "charge_w": 11_000, "from": "18:00", "to": "07:00"}
CAR |= {"arrival_wh": 30_000, "needed_wh": 38_000}
BASE: dict[str, Any] = {
    "version": 1,
    "name": "street",
    "currency": "EUR",
    "time_zone": "Europe/Berlin",
    "first_day": date(2016, 6, 9),
    "slot_length_s": 3600,
    "tariff": {"retail": 0.32, "feed_in": 0.08, "network_fee": 0.05},
    "profiles": {"source": "simbench"},
    "battery": {"capacity_wh": 5_000, "charge_w": 2_500},
    "agents": {"planning": "arbitrage", "season_days": 1},
}
STREET = {"homes": 20, "pv_percent": 50, "battery_percent": 25, "vehicle_percent": 40}
STREET |= {"heat_pump_percent": 30, "heat_pump": {}}


def build(top: dict[str, Any] | None = None, **keys: Any) -> dict[str, Any]:
    return BASE | {"population": STREET | {"vehicle": [CAR]} | keys} | (top or {})


def draw(top: dict[str, Any] | None = None, **keys: Any) -> tuple[Member, ...]:
    return load_scenario("scenario.toml", build(top, **keys)).members


def list_devices(members: tuple[Member, ...]) -> set[tuple[str, str, object]]:
    return {
        (member.participant_id, kind, device)
        for member in members
        for kind, device in (
            ("pv", member.pv_column and (member.pv_column, member.pv_nominal_w)),
            ("battery", member.home and member.home.battery),
            ("heat_pump", member.home and member.home.heat_pump),
            ("vehicle", member.home and member.home.vehicles),
        )
        if device
    }


def test_shares_are_exact_and_batteries_go_to_homes_with_pv() -> None:
    members = draw()
    counts = Counter(kind for _, kind, _ in list_devices(members))
    assert counts == {"pv": 10, "battery": 5, "vehicle": 8, "heat_pump": 6}
    assert all(member.pv_column for member in members if member.home and member.home.battery)
    assert all(4_000 <= m.pv_nominal_w <= 10_000 for m in members if m.pv_column)
    assert {member.account.mode for member in members} == {AccountMode.POSTPAID}
    loads = {(load.profile, load.nominal_w, load.bus) for load in simbench.grid_loads().values()}
    assert {(m.load_column, m.load_nominal_w, m.bus) for m in members} <= loads


@pytest.mark.parametrize("kind", ["pv", "battery", "vehicle", "heat_pump"])
def test_raising_a_share_only_adds_devices(kind: str) -> None:
    previous = draw(**{f"{kind}_percent": 0})
    for percent in (15, 60, 100):
        members = draw(**{f"{kind}_percent": percent})
        before, after = list_devices(previous), list_devices(members)
        assert before < after
        assert {added for _, added, _ in after - before} == {kind}
        assert list(map(without_devices, members)) == list(map(without_devices, previous))
        previous = members


def without_devices(member: Member) -> Member:
    return replace(member, home=None, pv_column="", pv_nominal_w=0)


def test_more_homes_leave_the_earlier_ones_their_loads_and_buses() -> None:
    assert list(map(without_devices, draw(homes=200)[:20])) == list(map(without_devices, draw()))


def test_the_seed_draws_again_from_the_file_and_as_an_argument() -> None:
    assert list_devices(draw({"seed": 2})) != list_devices(draw())
    assert choose_scenario(build(), days=None, seed=2).members == draw({"seed": 2})


def test_series_and_buses_of_the_user_are_used_evenly(tmp_path: Path) -> None:
    hours = (f"2016-06-{day:02}T{hour:02}:00+02:00" for day in (8, 9) for hour in range(24))
    rows = "".join(f"{hour},100,200,300\n" for hour in hours)
    (tmp_path / "homes.csv").write_text(f"time,a,b,sun\n{rows}")
    (tmp_path / "buses.csv").write_text("bus,vn_kv\nhouse,0.4\nisland,0.4\n")
    (tmp_path / "lines.csv").write_text(
        "line,from_bus,to_bus,length_km,r_ohm_per_km,x_ohm_per_km\n"
    )
    (tmp_path / "external_grids.csv").write_text("external_grid,bus,vm_pu\ng,house,1.0\n")
    top = {"profiles": {"file": "homes.csv", "unit": "wh"}, "network": {"reference": "csv:."}}
    scenario = load_scenario(tmp_path, build(top, load=["a", "b"], pv="sun"))
    profiles = load_profiles(scenario)
    assert Counter(profiles.load_wh[:, -1].tolist()) == {100: 10, 200: 10}
    assert Counter(profiles.pv_wh[:, -1].tolist()) == {0: 10, 300: 10}
    assert {member.bus for member in scenario.members} == {"house"}
    with pytest.raises(InputError) as error:
        load_scenario(tmp_path, build(top, load=["a", "c"], bus="island", pv_min_w=5))
    keys = {problem.where.rpartition(".")[2] for problem in error.value.problems}
    assert keys == {"load", "pv", "bus", "pv_min_w"}


def test_participants_and_their_keys_combine_with_a_population() -> None:
    shop = {"id": "shop", "load": min(simbench.grid_loads()), "group": "trade"}
    first, *homes = draw({"participant": [shop]}, group="street", export_max_w=3_000)
    assert (first.group, {home.group for home in homes}) == ("trade", {"street"})
    assert all(bool(m.home and m.home.export_max_w) == bool(m.pv_column) for m in homes)


@pytest.mark.parametrize(
    ("top", "keys", "where"),
    [
        ({}, {"homes": 0}, "population.homes"),
        ({}, {"pv_percent": 101}, "population.pv_percent"),
        ({}, {"pv_procent": 10}, "population.pv_procent"),
        ({}, {"pv_min_w": 20_000}, "population.pv_min_w"),
        ({"population": {"homes": 2, "vehicle_percent": 10}}, {}, "population.vehicle_percent"),
        ({}, {"load": "a"}, "population.load"),
        ({}, {"bus": ["nowhere"]}, "population.bus"),
        ({}, {"id": "anna"}, "population.id"),
        (
            {},
            {"vehicle_percent": 0, "vehicle": [CAR | {"charge_w": 0}]},
            "population.vehicle[1].charge_w",
        ),
        (
            {"participant": [{"id": "home-3", "load": min(simbench.grid_loads())}]},
            {},
            "participant[1].id",
        ),
    ],
)
def test_a_mistake_is_reported_once(top: dict[str, Any], keys: dict[str, Any], where: str) -> None:
    with pytest.raises(InputError) as error:
        draw(top, **keys)
    assert [problem.where for problem in error.value.problems] == [f"scenario.toml: {where}"]


def test_planning_applies_to_the_homes_that_have_something_to_plan():
    plans = {member.home and member.home.planning.name for member in draw(planning="local_market")}
    assert plans == {None, "LOCAL_MARKET"}
