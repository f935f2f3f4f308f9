"""The cards of each market, on real ledgers: complete in a demo, and else only sums of five."""

import re
from datetime import UTC
from random import Random
from unittest.mock import Mock

import pytest
from msgspec.structs import replace
from tests.support import trading_community as small
from tests.support.community_folder import ADA
from tests.support.site_client import connect

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.market import moved_load
from gridpact.apps.web.market.auction import Auction
from gridpact.apps.web.market.bargain import has_public_costs
from gridpact.apps.web.market.day import Exchange, MarketDay
from gridpact.apps.web.market.privacy import ELSEWHERE, Quote, has_anonymous_rest
from gridpact.apps.web.market.reader import MarketReader
from gridpact.apps.web.market.street_carbon import sum_street_carbon
from gridpact.apps.web.market.volumes import list_requests, list_stages
from gridpact.core.model import CarbonStatement, Side
from gridpact.lab.demo_village.device_log import DeviceSlot, store_device_slots
from gridpact.ledger.settlement.carbon import NO_CARBON
from gridpact.operations.agents.battery import BatteryReport, BatterySize
from gridpact.operations.view import read_ledger

POINTS = [f"{ADA[:-2]}{number}" for number in range(10, 20)]
"""Five homes in Ahornweg, and five plants in Feldweg."""


def found(parent, market, *options):
    rows = ["Name;Straße;Zählpunkt;Richtung;Anlage (kWp)"]
    rows += [f"Home {n};Ahornweg {n};{p};Verbrauch;" for n, p in enumerate(POINTS[:5], 1)]
    rows += [f"Plant {n};Feldweg {n};{p};Erzeugung;1" for n, p in enumerate(POINTS[5:], 1)]
    options += ("--term", "wait=2h")
    folder = small.found(parent, market, *options, table="\n".join(rows)).folder
    small.run("community", "advance", folder, "2026-11-01T12:10")
    return folder


def finish_day(folder, plants_kwh):
    """Make the first day final: each home takes 1 kWh an hour, and the plants never stop."""
    rows = [";".join(["Zeit", *POINTS])]
    energies = ";".join(["1,000"] * 5 + plants_kwh)
    rows += [f"01.11.2026 {hour:02}:00;{energies}" for hour in range(24)]
    (path := folder.parent / "day.csv").write_text("\n".join(rows), "utf-8")
    small.run("community", "advance", folder, "2026-11-02T00:30")
    small.run("community", "import", folder, path)
    small.run("community", "advance", folder, "2026-11-02T04:00")


def visit(folder, *, is_demo=False):
    """Return the details, after checking that the page has their cards and names no real member."""
    site = open_site(folder, is_demo=is_demo)
    with connect(site) as client:
        page = client.get("/").text
        details = MarketReader(site.folder).read(site.folder.read_time(0)).details
    site.accounts.close()
    assert all(f'id="{name}"' in page for name in details.list_cards())
    assert is_demo or not re.search(r"(Ahornweg|Feldweg|Home|Plant) \d|>m\d", page)
    return details


def test_requests_are_served_as_far_as_offers_reach(tmp_path):
    folder = found(tmp_path, "requests")
    rows = visit(folder, is_demo=True).requests
    assert any(row.slot.energy_wh for row in rows)
    assert all(row.slot.energy_wh == min(row.requested_wh, row.offered_wh) for row in rows)
    assert visit(folder).requests[0] == rows[0]


def test_no_site_loses_by_a_bargain_and_visitors_see_only_the_first_total(tmp_path):
    folder = found(tmp_path, "microgrid")
    demo, real = visit(folder, is_demo=True).costs, visit(folder)
    assert len(demo.sites) == 10
    (gain_nano,) = {site.gain_nano for site in demo.sites}
    assert demo.total.gain_nano == 10 * gain_nano > 0
    assert sum(site.transfer_nano for site in demo.sites) == 0
    assert len({site.transfer_nano for site in demo.sites}) > 1
    assert not any(nano % 10**7 for site in demo.sites for nano in site[1:4])
    assert sum(site.together_nano for site in demo.sites) == demo.total.together_nano
    assert (real.solver.block, real.solver.solver) == (demo.block, "operator")
    assert real.costs.slot.start_s == demo.slot.start_s - 12 * 3600
    assert not real.costs.sites


@pytest.mark.parametrize("weak", [1, 5])
def test_defaults_and_carbon_of_the_final_day(tmp_path, weak):
    folder = found(tmp_path, "bilateral", "--carbon", 400)
    assert visit(folder).list_cards() == []
    finish_day(folder, ["0,050"] * weak + ["1,000"] * (5 - weak))
    demo, real = visit(folder, is_demo=True), visit(folder)
    worst = {row.name for row in demo.defaults.members if row.penalty_nano}
    assert worst == {f"Feldweg {number + 1}" for number in range(weak)}
    assert demo.defaults.supplied_percent < demo.defaults.consumed_percent == 100
    assert not real.defaults.members
    assert real.defaults.supplied_percent == (demo.defaults.supplied_percent if weak == 5 else None)
    with read_ledger(folder / "ledger") as view:
        own = view.get("carbon/m1/2026-11-01", CarbonStatement)
    grams = own.load_ug / own.load_wh / 1000
    assert demo.streets.streets == [("Ahornweg", round(grams))]
    assert [street.g_per_kwh for street in real.streets.streets] == [round(grams, -1)]


def test_no_difference_of_stages_requests_and_curves_describes_few_members():
    shown = set()
    for seed in range(300):
        rng = Random(seed)
        # Each order's energy is a bit of its own, so a sum tells how many members it has.
        stages = [1] * rng.randint(1, 14) + [2] * rng.randint(0, 9) + [0] * rng.randint(0, 9)
        quotes = [
            Quote(f"m{n}", n, 1 << n, (stage > 0) << n, (stage == 2) << n)
            for n, stage in enumerate(stages)
        ]
        traded = {quote.member: quote.traded_wh for quote in quotes if quote.traded_wh}
        auction = Auction(dict.fromkeys(Side, quotes), [Mock()], dict.fromkeys(Side, traded))
        slot = Exchange(0, 900, sum(traded.values()) if auction.is_public else 0, None)
        day = MarketDay(small.day(1), UTC, is_complete=False, contracted=[slot])
        state = Mock(second_stage_wh=sum(quote.second_stage_wh for quote in quotes))
        rows = list_stages(day, {0: state}, {0: auction})
        shown |= {bool(row.second_wh) for row in rows}
        sums = [wh for row in rows + list_requests(day, {0: auction}) for wh in row[1:]]
        sums += [step.energy_wh for step in auction.list_steps(is_merged=True)[Side.BID]]
        # Members who are in exactly the same sums cannot be separated by any combination of them.
        patterns = [[wh >> n & 1 for wh in sums] for n in range(len(quotes))]
        assert all(patterns.count(own) >= 5 for own in patterns if any(own)), seed
    assert shown == {False, True}


@pytest.mark.parametrize(
    ("homes", "plants", "names"),
    [
        ("AAAAABBBBB", 5, {"A", "B"}),
        ("AAAAAABBBBBC", 5, {"A", ELSEWHERE}),
        ("AAAAABBBBB", 4, set()),
        ("AAAA", 5, set()),
    ],
)
def test_carbon_shows_neither_a_small_street_nor_few_plants(homes, plants, names):
    streets = {f"m{number}": street for number, street in enumerate(homes)}
    statements = dict.fromkeys(streets, replace(NO_CARBON, load_wh=1000, load_ug=200_000_000))
    statements |= {f"p{number}": replace(NO_CARBON, generated_wh=1) for number in range(plants)}
    rows = sum_street_carbon(statements, streets, dict.fromkeys(streets, 500), is_complete=False)
    assert {row.name for row in rows} == names


@pytest.mark.parametrize(("count", "wh", "may_show"), [(4, 90, False), (5, 90, True), (1, 9, True)])
def test_a_day_minus_its_public_slots_describes_enough_members(count, wh, may_show):
    hidden = {f"m{number}": Mock(bought_wh=wh, sold_wh=wh) for number in range(count)}
    assert has_anonymous_rest([Mock(start_s=0, bought_wh=1000)], {900: hidden}) is may_show


@pytest.mark.parametrize(("sites", "trading"), [(4, 4), (4, 0), (9, 4), (9, 5)])
def test_costs_are_public_if_five_sites_make_their_difference(sites, trading):
    together = [10**8] * trading + [10**9 - 1] * (sites - trading)
    proof = Mock(alone_cost_nano=[10**9] * sites, cost_nano=together)
    assert has_public_costs(proof) is (trading == 5)


def test_cars_move_the_difference_from_their_usual_charging(tmp_path):
    slots = [Exchange(start_s, start_s + 900, 0, None) for start_s in (0, 900, 1800)]
    store_device_slots(
        tmp_path, [DeviceSlot(1, 0, 0, 700, 200, 0), DeviceSlot(1, 900, 0, 0, 400, 0)]
    )
    assert moved_load.read_moved_cars(tmp_path, slots) == [(slots[0], 500, 0), (slots[1], 0, 400)]


def test_moved_load_needs_five_batteries_and_a_slot_is_never_summed_twice(tmp_path, monkeypatch):
    battery = BatterySize(capacity_kwh=10, power_kw=5, efficiency_percent=100)
    owners = {f"m{number}": battery for number in range(1, 8)}
    folder = found(tmp_path, "auction")
    assert visit(folder).stages
    site = open_site(folder)
    now = site.folder.read_time(0)
    noon_s = int(now.timestamp()) - 600

    def list_reports(_, member):
        step = -100 if member == "m1" else 100
        return [BatteryReport(noon_s + 3600 * hour, 500 + step * hour) for hour in range(-2, 3)]

    monkeypatch.setattr(
        moved_load, "find_planned_battery", lambda _, __, member: owners.get(member)
    )
    monkeypatch.setattr(moved_load, "list_battery_reports", list_reports)
    reader = MarketReader(site.folder)
    assert not reader.read(now).details.moved
    assert [row[1:3] for row in reader.read(now.replace(hour=13)).details.moved] == [(6000, 0)]
    del owners["m7"]
    assert [row[1] for row in reader.read(now.replace(hour=14)).details.moved] == [6000, 5000]
    assert not MarketReader(site.folder).read(now.replace(hour=14)).details.moved
    site.accounts.close()
