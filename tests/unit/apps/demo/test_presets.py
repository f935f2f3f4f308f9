"""Each paper's demo, founded in one process by the replicas of its engine."""

import asyncio
from datetime import datetime

import pytest
from tests.support.site_client import connect

from gridpact.apps.demo.processes import Village
from gridpact.apps.demo.server import open_village_site
from gridpact.apps.web.market.allowance_needs import read_allowance_needs
from gridpact.apps.web.market.carbon_map import trace_map
from gridpact.apps.web.market.defaults import read_defaults
from gridpact.apps.web.market.reader import MarketReader
from gridpact.community.members.directory import read_people
from gridpact.community.office import LEDGER, MARKET
from gridpact.community.views.governance.elections import read_election
from gridpact.community.views.trading.standing import read_standing
from gridpact.core.codec import decode
from gridpact.core.model import Agreement, CarbonLine, SlotCarbon, SlotState
from gridpact.lab.demo_village.device_log import list_device_slots
from gridpact.lab.demo_village.faults import Faults
from gridpact.lab.demo_village.founding import (
    GRID_G_PER_KWH,
    compute_begin_s,
    create_village,
    locate_validators,
)
from gridpact.lab.demo_village.opening import open_market
from gridpact.lab.demo_village.presets import PAPERS
from gridpact.lab.demo_village.village import FIRST_TRADING_DAY, ZONE, match_households, measure_wh
from gridpact.lab.faults.block_edits import double_first_price
from gridpact.ledger.rules.keys import carbon_key, position_key, slot_carbon_key, slot_key
from gridpact.node.devnet import Devnet
from gridpact.node.engine.identity import stored_engine
from gridpact.node.verification.audit import audit_ledger
from gridpact.operations.view import read_ledger

BEGIN_HOUR = 4
FIRST_S, MIDNIGHT_S, END_S = map(compute_begin_s, (-24, 0, BEGIN_HOUR))


def list_traded_slots(view):
    return [slot for slot in view.scan(f"slot/{MARKET}/", SlotState).values() if slot.traded_wh]


def check_contracts(folder, view):
    standings = [read_standing(view, person.id) for person in read_people(folder)]
    assert any(standing.total_nano < 0 for standing in standings)
    assert any(standing.score != standings[0].score for standing in standings)
    assert len({weight for _, weight in view.value("election").weights}) > 1
    names = {person.id: home.number for person, home in match_households(read_people(folder))}
    worst = read_defaults(view, FIRST_TRADING_DAY, names, is_complete=True).worst
    assert (worst.name, worst.is_seller) == (3, True)
    assert worst.penalty_nano > 10**9
    assert worst.result.after_micro < worst.result.before_micro / 4
    votes = dict(view.value("election").weights)[worst.backed]
    assert votes < read_election(view).previous_weights[worst.backed] - 2
    buyers = read_allowance_needs(view, FIRST_TRADING_DAY, names).buyers
    assert {buyer.name for buyer in buyers if buyer.fuel_wh} == {18, 79}
    assert all(buyer.emitted_g > buyer.allocated_g for buyer in buyers if buyer.fuel_wh)
    assert view.keys("certificate-trades/")
    assert len(view.keys("allowances/")) == len(standings)


def check_auction(_, view):
    slots = list_traded_slots(view)
    assert any(0 < slot.second_stage_wh < slot.traded_wh for slot in slots)
    prices = [slot.turnover_nano // slot.traded_wh for slot in slots]
    assert max(prices) - min(prices) > 50_000
    assert len(view.value("election").weights) == 4


def check_carbon(folder, view):
    assert len(view.keys("slot-carbon/")) == 96
    assert len({home.street for _, home in match_households(read_people(folder))}) == 8


def check_carbon_map(folder):
    """The map of a final day's slot has the members' carbon that the ledger recorded."""
    start_s, day = compute_begin_s(-16), str(FIRST_TRADING_DAY)
    state = MarketReader(folder).read(datetime.fromtimestamp(END_S, ZONE))
    readings = folder.history.read_members_slots(FIRST_TRADING_DAY)[start_s]
    public = folder.history.read_public_slots(FIRST_TRADING_DAY)
    grid = state.grid.grid.solve(next(s for s in public if s.start_s == start_s), readings)
    with folder.read_ledger() as view:
        traced = trace_map(view, grid, day, readings)
        slots = view.scan(f"slot-carbon/{MARKET}/", SlotCarbon)
        for member, part in traced.members.items():
            lines = (
                decode(CarbonLine, d.data) for d in view.store.documents(carbon_key(member, day))
            )
            assert [line.physical for line in lines if line.slot_start_s == start_s] == [part]
    assert len({slot.import_mg_per_kwh for slot in slots.values()}) > 50
    assert 1000 * traced.feeder == slots[slot_carbon_key(MARKET, start_s)].import_mg_per_kwh
    streets = traced.sum_streets().values()
    assert min(streets) == 0 < traced.station < traced.feeder
    assert max(streets) == pytest.approx(traced.station, abs=1)
    # Before sunrise, every street draws the intensity of the operator's file for today.
    night = state.details.cables
    assert night.feeder != GRID_G_PER_KWH
    assert list(night.sum_streets().values()) == pytest.approx([night.feeder] * 8, abs=1)


def check_requests(folder, view):
    slots = list_device_slots(folder, FIRST_S, MIDNIGHT_S)
    charged_wh = sum(slot.car_wh for slot in slots)
    assert charged_wh == sum(slot.usual_car_wh for slot in slots)
    assert sum(slot.car_wh for slot in slots if not slot.usual_car_wh) > charged_wh / 2
    # Before sunrise, only a battery that follows its plan has anything to sell.
    assert view.value(slot_key(MARKET, END_S)).traded_wh > 0
    assert min(slot.battery_wh for slot in list_device_slots(folder, MIDNIGHT_S, END_S)) < -100


def check_peak(folder):
    peak = MarketReader(folder).read(folder.read_time(0)).details.peak
    homes = [home for _, home in match_households(read_people(folder.path))]
    # At 20:00, the batteries still serve only their own homes, and three cars would draw 3.7 kW.
    slot = 4 * 20
    devices = list_device_slots(folder.path, FIRST_S + 900 * slot, FIRST_S + 900 * (slot + 1))
    loads = [measure_wh(home, FIRST_S, MIDNIGHT_S) for home in homes]
    net_wh = sum(taken[slot] - given[slot] for taken, given in loads)
    net_wh += sum(own.battery_wh for own in devices)
    assert peak.without_market_w[slot] == 4 * net_wh + 3 * 3700
    assert max(peak.with_market_w) < max(peak.without_market_w) - 5000


def check_bargain(folder, view):
    members = {home.number: person.id for person, home in match_households(read_people(folder))}
    slots = list_device_slots(folder, MIDNIGHT_S, END_S)
    assert len(members) == 4
    assert any(slot.battery_wh for slot in slots)
    assert any(slot.generator_wh for slot in slots)
    for slot in slots:
        agreed = view.get(
            position_key("agreements", members[slot.number], MARKET, slot.start_s), Agreement
        )
        assert slot.battery_wh == agreed.charge_wh - agreed.discharge_wh


EXPECTED = {
    "XIONG23": ("bilateral", "weighted-raft", check_contracts),
    "WANG24": ("auction", "score-dpos", check_auction),
    "SUN23": ("auction", "improved-pbft", check_carbon),
    "CESDT23": ("requests", "pbft", check_requests),
    "AEPS22": ("microgrid", "sdbft", check_bargain),
}


@pytest.mark.parametrize("paper", PAPERS)
def test_a_papers_market_trades_on_its_engine(paper, tmp_path):
    market, engine, check = EXPECTED[paper]
    folder = tmp_path / "village"
    create_village(folder, 1, BEGIN_HOUR, has_validators=True, preset=PAPERS[paper])
    asyncio.run(open_market(folder, BEGIN_HOUR))
    with read_ledger(folder / LEDGER) as view:
        assert (view.genesis.markets[0].mechanism, stored_engine(view.store)) == (market, engine)
        assert len(list_traded_slots(view)) > 10
        check(folder, view)
    assert audit_ledger(folder / LEDGER).violations == []

    homes = locate_validators(folder)
    faults = Faults(Devnet(list(homes.values())), folder)
    site = open_village_site(Village(folder, bool, faults))
    with connect(site) as client:
        assert client.get("/").status_code == 200
        if market == "microgrid":
            client.post(f"/homes/{read_people(folder)[0].id}")
            pages = (client.get(f"/me/trading?side={side}").text for side in ("buy", "sell"))
            assert any('data-source="traded"' in page for page in pages)
        if paper == "SUN23":
            check_carbon_map(site.folder)
        if market == "requests":
            check_peak(site.folder)
        is_offered = "/demo/blocks/sign-twice" in client.get("/network").text
        client.post("/demo/blocks/sign-twice", follow_redirects=False)
    site.accounts.close()
    assert is_offered == faults.signs_twice == (engine == "score-dpos")

    edit = double_first_price(homes["town"] / LEDGER)
    assert str(edit.height) in audit_ledger(edit.ledger).violations[0]
