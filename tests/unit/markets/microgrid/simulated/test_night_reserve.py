"""A battery keeps the energy for the next night, although a window ends at midnight."""

import pytest
from msgspec.structs import replace
from tests.support.hourly_street import describe_street

import gridpact
from gridpact.core.model import Agreement, Flow, MicrogridBid, Storage
from gridpact.markets.microgrid.agents.bids import compute_spent_uwh, reserve_for_next_day
from gridpact.markets.microgrid.demand_steps import advance_bid
from gridpact.markets.microgrid.settings import NO_TURBINE

UWH = 10**6
HOMES = {
    "owner": {"load": lambda *_: 0.5, "pv": lambda _, hour: 2 * (8 <= hour < 16)},
    "neighbour": {"load": lambda _, hour: 1.5 if hour >= 17 else 0.3},
}
STORAGE = Storage(3000, 1000, 1000, 1000 * UWH, 10_000 * UWH, 6000 * UWH, 1000 * UWH)
NEXT_LOAD_WH = [500, 1500]


def test_an_owner_gains_and_imports_nothing_at_night(tmp_path):
    run = run_street(tmp_path, HOMES)
    assert not run.result.remarks
    assert run.members["difference_nano"].min() > 0
    assert max(run.bills.filter(participant="owner")["grid_import_wh"][1:]) < 10


def run_street(folder, homes, **battery):
    content = describe_street(folder, homes, "microgrid", days=3) | {"days": 3}
    content["participant"][0]["battery"] = {"capacity_wh": 10_000, "charge_w": 3000} | battery
    return gridpact.run(content, engine="memory")


def test_energy_beyond_the_night_goes_to_the_neighbour(tmp_path):
    neighbour = {"load": lambda _, hour: 1.5 * (hour >= 17)}
    bills = run_street(tmp_path, HOMES | {"neighbour": neighbour}).bills
    assert min(bills.filter(participant="neighbour")["bought_wh"]) > 1000


def test_a_wrong_forecast_costs_the_owner_nothing(tmp_path):
    owner = HOMES["owner"] | {"load": lambda day, hour: 2.0 * ((hour + day) % 3 == 0)}
    run = run_street(tmp_path, {"owner": owner, "neighbour": {"load": lambda *_: 0.0}})
    assert run.members["difference_nano"].min() > -(10**7)


def test_a_battery_holds_its_target(tmp_path):
    run = run_street(tmp_path, HOMES, stored_final_wh=8000)
    assert not run.result.remarks


@pytest.mark.parametrize(("renewable_wh", "expected_wh"), [([0, 8000], 1500), ([2000, 0], 2000)])
def test_the_reserve_counts_on_half_of_the_sun(renewable_wh, expected_wh):
    bid = MicrogridBid([1000], [0], [0], 0, NO_TURBINE, STORAGE)
    reserved = reserve_for_next_day(bid, NEXT_LOAD_WH, renewable_wh)
    assert reserved.storage.content_end_uwh == expected_wh * UWH


@pytest.mark.parametrize(
    ("start_wh", "target_wh", "expected_wh"),
    [(6000, 1000, 3000), (6000, 4000, 4000), (3000, 1000, 1999), (1500, 1000, 1000)],
    ids=["the next day's load", "a higher target", "what would be left", "nothing left"],
)
def test_the_reserve_is_needed_and_within_reach(start_wh, target_wh, expected_wh):
    storage = replace(STORAGE, content_start_uwh=start_wh * UWH, content_end_uwh=target_wh * UWH)
    bid = MicrogridBid([1000], [0], [0], 0, NO_TURBINE, storage)
    assert (
        reserve_for_next_day(bid, NEXT_LOAD_WH, [0, 0]).storage.content_end_uwh == expected_wh * UWH
    )


@pytest.mark.parametrize(
    ("battery_wh", "sold_wh", "level_wh", "expected_wh"),
    [
        (-1000, 1000, 2000, 1999),
        (1000, 0, 4000, 1999),
        (-1000, 0, 3000, 1999),
        (0, 0, 2500, 1499),
    ],
    ids=["a sale", "a purchase", "an export that is not run", "a wrong forecast"],
)
def test_only_a_wrong_forecast_moves_the_reserve(battery_wh, sold_wh, level_wh, expected_wh):
    storage = replace(STORAGE, content_start_uwh=3000 * UWH)
    bid = MicrogridBid([0, 1000], [0, 0], [0, 0], 0, NO_TURBINE, storage)
    sales = [Flow("neighbour", sold_wh, 0)] if sold_wh else []
    agreed = Agreement(0, 0, max(battery_wh, 0), max(-battery_wh, 0), 0, sales, [], 0)
    later = advance_bid(bid, level_wh * UWH)
    reserved = reserve_for_next_day(later, NEXT_LOAD_WH, [0, 0], compute_spent_uwh(bid, agreed))
    assert reserved.storage.content_end_uwh == expected_wh * UWH
