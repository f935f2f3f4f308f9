"""A battery keeps the energy for the next night, although a window ends at midnight."""

import pytest
from msgspec.structs import replace
from tests.support.hourly_street import describe_street

import gridpact
from gridpact.core.model import MicrogridBid, Storage
from gridpact.markets.microgrid.agents.bids import reserve_for_next_day
from gridpact.markets.microgrid.settings import NO_TURBINE

UWH = 10**6
HOMES = {
    "owner": {"load": lambda *_: 0.5, "pv": lambda _, hour: 2 * (8 <= hour < 16)},
    "neighbour": {"load": lambda _, hour: 1.5 if hour >= 17 else 0.3},
}
STORAGE = Storage(3000, 1000, 1000, 1000 * UWH, 10_000 * UWH, 6000 * UWH, 1000 * UWH)
NEXT_LOAD_WH = [500, 1500]


def test_an_owner_gains_and_imports_nothing_at_night(tmp_path):
    content = describe_street(tmp_path, HOMES, "microgrid", days=3) | {"days": 3}
    content["participant"][0]["battery"] = {"capacity_wh": 10_000, "charge_w": 3000}
    run = gridpact.run(content, engine="memory")
    assert not run.result.remarks
    assert run.members["difference_nano"].min() > 0
    assert max(run.bills.filter(participant="owner")["grid_import_wh"][1:]) < 10


@pytest.mark.parametrize(
    ("start_wh", "target_wh", "expected_wh"),
    [(6000, 1000, 3000), (6000, 4000, 4000), (3000, 1000, 1999), (1500, 1000, 1000)],
    ids=["the next day's load", "a higher target", "what would be left", "nothing left"],
)
def test_the_reserve_is_needed_and_within_reach(start_wh, target_wh, expected_wh):
    storage = replace(STORAGE, content_start_uwh=start_wh * UWH, content_end_uwh=target_wh * UWH)
    bid = MicrogridBid([1000], [0], [0], 0, NO_TURBINE, storage)
    assert reserve_for_next_day(bid, NEXT_LOAD_WH).storage.content_end_uwh == expected_wh * UWH
