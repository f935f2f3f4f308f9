"""The market page of the demo, of real trading communities and of simulations."""

import re
import shutil
from base64 import b64decode
from contextlib import contextmanager
from datetime import datetime

import pytest
from tests.support import trading_community as small
from tests.support.site_client import connect
from tests.support.small_village import found_village
from tests.unit.simulation.live.stepped_clock import SteppedClock
from tests.unit.simulation.runner.small_day import run, scenario_in, with_feeder

from gridpact.apps.sites.folder import open_site
from gridpact.apps.sites.scenario import live_site
from gridpact.apps.web.market import reader
from gridpact.apps.web.market.auction import read_auction
from gridpact.community.trading.own_prices import find_binding_terms, read_record
from gridpact.core.codec import decode
from gridpact.core.errors import InvariantError
from gridpact.core.model import Phase, SharedEnergy, Side, SlotState
from gridpact.lab.demo_village.device_log import read_meter_wh
from gridpact.lab.demo_village.village import ZONE, list_households
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.rules.fuel_history import list_fuels
from gridpact.operations.view import read_ledger

CLEARED_S = int(datetime(2026, 6, 30, 8, 15, tzinfo=ZONE).timestamp())
"""The village's last cleared slot at 8 o'clock."""


@contextmanager
def visit(site):
    with connect(site) as client:
        client.headers["accept-language"] = "en"
        yield client
    site.accounts.close()


def read_text(client, path="/"):
    response = client.get(path)
    assert response.status_code == 200
    return " ".join(re.sub("<[^>]*>", " ", response.text).split())


@pytest.fixture(scope="module")
def village(tmp_path_factory):
    folder = tmp_path_factory.mktemp("market") / "village"
    found_village(folder, 8)
    return folder


@pytest.fixture(scope="module")
def guest(village):
    with visit(open_site(village, is_demo=True)) as client:
        yield client


def test_the_demo_shows_homes_curves_and_the_block_of_its_trades(guest, village):
    text = read_text(guest)
    with read_ledger(village / "ledger") as view:
        cleared = view.value(f"slot/community/{CLEARED_S}")
    measured = [
        read_meter_wh(village, home, CLEARED_S - 1800, CLEARED_S - 900)
        for home in list_households()
    ]
    import_wh, export_wh = (sum(sides[side][0] for sides in measured) for side in (0, 1))
    # Home 34 gets more from its supplier than from the neighbours, so it shares nothing.
    shared_wh = export_wh - sum(export[0] for _, export in measured[33:34])
    assert f"running on {round(100 * shared_wh / import_wh)}% local power" in text
    assert f"neighbours take {4 * import_wh / 1000:.1f} kW" in text
    assert all(f"{home.address}" in text for home in list_households())
    assert "Gate closes at 08:15" in text
    assert f"{cleared.turnover_nano / cleared.traded_wh / 10_000:.1f} ct/kWh · " in text
    assert f"All {cleared.trades} 08:15\N{EN DASH}08:30" in text
    (block,) = re.findall(r'href="(/network/blocks/\d+)"', guest.get("/").text)
    assert guest.get(block).status_code == 200
    assert f"{cleared.trades} trades" in read_text(guest, "/market/trades")


def test_open_orders_stay_private_even_in_the_demo(guest, village):
    open_s = CLEARED_S + 900
    assert guest.get(f"/market/trades?slot={open_s}").status_code == 404
    with read_ledger(village / "ledger") as view:
        assert view.value(f"slot/community/{open_s}").phase is Phase.OPEN
        with pytest.raises(InvariantError):
            read_auction(view, "community", open_s, ["m1"])


def test_visitors_share_one_computation(guest, monkeypatch):
    first = guest.get("/").text
    monkeypatch.delattr(reader.MarketReader, "_collect")
    assert guest.get("/").text == first


def test_the_demo_takes_only_small_uploads(village):
    with visit(open_site(village, is_demo=True)) as guest:
        guest.post("/demo/office", follow_redirects=False)
        size = {"content-length": f"{11 * 2**20}"}
        assert guest.post("/office/readings", content=b"", headers=size).status_code == 413


def read_entries(client, keys):
    values = client.post("/api/ledger/values", json={"keys": keys}).json()["values"]
    kinds = [LEAVES[key.partition("/")[0]].wire_type for key in keys]
    return [
        text and decode(kind, b64decode(text)) for kind, text in zip(kinds, values, strict=True)
    ]


def test_the_api_of_a_real_community_gives_only_the_sums_of_many(guest, village, tmp_path):
    with read_ledger(village / "ledger") as view:
        slots, shared = view.scan("slot/", SlotState), view.scan("shared/", SharedEnergy)
        others = [view.keys("day-prices/")[0], view.keys("system/")[0]]
    assert read_entries(guest, [*slots]) == [*slots.values()]
    with visit(open_site(shutil.copytree(village, tmp_path / "real"))) as visitor:
        public_slots, public_sums = (read_entries(visitor, [*keys]) for keys in (slots, shared))
        assert read_entries(visitor, others) == [None, None]
        assert None not in read_entries(visitor, ["clock", "party/m1"])
    assert any(slot.traded_wh for slot in slots.values())
    assert [
        (slot.phase, slot.tariff, slot.traded_wh, slot.turnover_nano) for slot in public_slots
    ] == [(slot.phase, slot.tariff, 0, 0) for slot in slots.values()]
    # At dawn, fewer than five of the village's plants feed in.
    published = {
        bool(public)
        for public, own in zip(public_sums, shared.values(), strict=True)
        if own.shared_wh
    }
    assert published == {False, True}


def test_a_real_community_shows_no_home_order_or_trade(village, tmp_path):
    site = open_site(shutil.copytree(village, tmp_path / "real"))
    with visit(site) as visitor:
        paths = "/", "/market/trades", f"/market/trades?slot={CLEARED_S}"
        pages = " ".join(visitor.get(path).text for path in paths)
        state = reader.MarketReader(site.folder).read(site.folder.read_time(0))
    pages = re.sub('(?s)id="contact".*?</section>', "", pages)  # The office is in one of the homes.
    assert not [home.address for home in list_households() if home.address in pages]
    assert not re.search(r"\bm\d+\b", re.sub(' d="[^"]*"', "", pages))
    assert re.search("Lindenweg, takes", pages)
    assert "Schulweg" not in pages  # It has three homes.
    assert "Each step combines at least five members." in pages
    assert len(state.curves.steps[Side.OFFER]) == 1  # The village has eight plants.
    assert state.trades is None


def test_a_market_with_readings_from_files_shows_contracts_and_hides_those_of_few(tmp_path):
    folder = small.found(tmp_path).folder
    with visit(open_site(folder)) as visitor:
        assert "at least five members" in read_text(visitor)
    small.run("community", "advance", folder, "2026-11-01T12:10")
    with visit(open_site(folder)) as visitor:
        text = read_text(visitor)
        assert "No trades to show" in read_text(visitor, "/market/trades")
    with read_ledger(folder / "ledger") as view:
        assert any(view.value(key).traded_wh for key in view.keys("slot/"))
    assert "Mean price of the contracts" in text
    assert "No public price" in text
    assert "Supply and demand" not in text
    assert not re.search(r"\d kWh", text)


def test_a_scenario_is_seen_as_it_trades_by_day_and_by_night(tmp_path):
    clocks = []

    def clock_at(start_s):
        clocks.append(SteppedClock(start_s))
        return clocks[0]

    scenario = with_feeder(scenario_in(tmp_path), tmp_path, ampere=200)
    with visit(live_site(tmp_path / "live", scenario, clock_at, begins_at=3)) as guest:
        while guest.get("/").status_code == 503 or not clocks:
            pass
        assert "is running on grid power" in read_text(guest)
        guest.blocking_portal.call(clocks[0].go_to, clocks[0].now_s + 9 * 3600)
        text = read_text(guest)
        assert "12:00" in text
        assert "2 homes have power to spare" in text
        assert "Supply: 2 offers" in text
        assert "home-1, feeds in" in text
        guest.blocking_portal.call(clocks[0].go_to, clocks[0].now_s + 11 * 3600)
        assert re.search(r"has shared [\d.]+ kWh today", read_text(guest))


def test_the_result_of_a_run_shows_its_last_day(tmp_path):
    village = run(scenario_in(tmp_path), tmp_path / "out")
    with read_ledger(village.ledger) as view:
        shared_wh = sum(view.value(key).shared_wh for key in view.keys("shared/"))
    with visit(open_site(village.folder)) as visitor:
        text = read_text(visitor)
    assert f"shared {shared_wh / 1000:.1f} kWh on {village.scenario.first_day.day} " in text
    assert "Gate closes" not in text


def test_the_village_has_own_prices_that_bind_and_a_fuel_that_feeds_in(village):
    with read_ledger(village / "ledger") as view:
        assert find_binding_terms(view) is not None
        retail = [read_record(view, member).retail_micro_per_kwh for member in ("m1", "m2", "m5")]
        assert retail == [275_000, None, 380_000]
        assert [fuel.technology for fuel in list_fuels(view, "m79")] == ["gas"]
        assert read_auction(view, "community", CLEARED_S, ["m79"]).traded_wh[Side.OFFER]["m79"]
