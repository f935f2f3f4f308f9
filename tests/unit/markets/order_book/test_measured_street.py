"""Default quotes in a real auction of 17 homes. `pytest -s` prints the figures."""
# ruff: noqa: T201

import asyncio
import shutil
from contextlib import closing
from datetime import UTC, datetime
from statistics import correlation

import pytest
from tests.support import measured_street as street
from tests.support.measured_street import (
    CONSUMERS,
    HIGHEST,
    LOWEST,
    MEMBERS,
    MIDDLE,
    PRODUCERS,
    april,
    at,
)
from tests.support.node_runs import HOUR_S, read_value, wait_until
from tests.support.searches import sized
from tests.support.served_site import serving
from tests.support.trading_community import run
from tests.unit.apps.web.member.member_client import browse

import gridpact
from gridpact.apps.api.runs import choose_scenario, study_scenario
from gridpact.apps.client.server import Server
from gridpact.apps.client.signer import Signer
from gridpact.apps.meter.health import Health
from gridpact.apps.meter.orders import StandingLimits
from gridpact.apps.meter.registers import Limits
from gridpact.apps.meter.store import MeterStore
from gridpact.apps.meter.trading import Trader
from gridpact.apps.sites.folder import open_site
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, LEDGER, MARKET
from gridpact.community.trading.agents import open_author
from gridpact.community.views.energy.coverage import forecast_coverage
from gridpact.core.model import Side, SlotOrders, SlotState, Verdict
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.transactions import Kind, OrderPayload, PlaceOrder
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import TransactionRequest
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.agents.scarcity import PublicSum, estimate_coverage
from gridpact.operations.service import NodeService
from gridpact.operations.view import read_ledger

DAYS = sized(range(26, 27), range(1, 31))
"""The traded days. Their file comes after the last, so the quotes rest on sums from March."""
SHARED = range(-16, 0)
STARTS = range(at(DAYS[0]), at(DAYS[-1] + 1), HOUR_S)
CENT_MICRO, CENT_NANO = 10**4, 10**7
pytestmark = pytest.mark.search


@pytest.fixture(scope="module")
def founded(tmp_path_factory):
    return street.found_street(tmp_path_factory.mktemp("street"), DAYS[0], SHARED)


@pytest.fixture
def folder(founded, tmp_path):
    return shutil.copytree(founded, tmp_path / "c")


@pytest.fixture(scope="module")
def settled(founded, tmp_path_factory):
    folder = shutil.copytree(founded, tmp_path_factory.mktemp("settled") / "c")
    street.settle(folder, DAYS)
    return folder


def read_traded_slots(folder):
    with read_ledger(folder / LEDGER) as view:
        slots = {start_s: view.get(slot_key(MARKET, start_s), SlotState) for start_s in STARTS}
    return {start_s: slot for start_s, slot in slots.items() if slot and slot.traded_wh}


def read_gains_nano(folder, member):
    """Return a member's gain against its supplier in each slot."""
    with street.open_history(folder) as history:
        slots = [slot for day in DAYS for slot in history.read_slots(member, april(day))]
    return [s.bought_wh * HIGHEST - s.paid_nano + s.earned_nano - s.sold_wh * LOWEST for s in slots]


def compare_with_sharing(folder):
    """Return the gain of the homes without a plant, as a share of that from plain sharing."""
    shared_wh = 0
    for net_wh in map(street.read_net_wh().get, STARTS):
        demand_wh = sum(wh for wh in net_wh if wh > 0)
        shared_wh += sum(net_wh[len(PRODUCERS) :]) * min(1, 1 - sum(net_wh) / demand_wh)
    gain_nano = sum(sum(read_gains_nano(folder, member)) for member in CONSUMERS)
    return gain_nano / (shared_wh * (HIGHEST - MIDDLE))


def read_orders(folder, member, day):
    keys = (position_key("orders", member, MARKET, at(day, hour)) for hour in range(24))
    return [read_value(folder, key, SlotOrders).orders[0] for key in keys]


def check_prices(folder):
    slots = read_traded_slots(folder)
    cents = [slot.turnover_nano / slot.traded_wh / CENT_MICRO for slot in slots.values()]
    trend = correlation(cents, [-sum(street.read_net_wh()[start_s]) for start_s in slots])
    print(f"{min(cents):.2f} to {max(cents):.2f} cents; correlation with the surplus {trend:.2f}")
    assert max(cents) - min(cents) >= 5
    # The invented loads are random in every hour, so past days predict them less well.
    assert trend < (-0.6 if street.MEASURED_TABLE else -0.5)
    assert not any(slot.second_stage_wh for slot in slots.values())


def test_prices_span_five_cents_and_fall_as_the_surplus_rises(settled):
    check_prices(settled)


def test_prices_follow_the_surplus_with_daily_files_too(folder):
    for day in DAYS:
        street.settle(folder, [day])
    check_prices(folder)


def test_no_member_pays_more_than_with_its_supplier(settled):
    print(f"homes without a plant gain {compare_with_sharing(settled):.1%} of plain sharing")
    for member in MEMBERS:
        gains_nano = read_gains_nano(settled, member)
        assert (len(gains_nano), min(gains_nano) >= 0) == (len(STARTS), True)


def test_members_with_quotes_of_their_own_trade_in_the_second_stage(folder):
    tables = {"m16": {"buy_quote": 9, "buy_below": 20}, "m1": {"sell_quote": 26, "sell_above": 9}}
    street.instruct(folder, tables)
    street.trade(folder, STARTS.stop)
    second_wh = sum(slot.second_stage_wh for slot in read_traded_slots(folder).values())
    print(f"{second_wh} Wh in the second stage")
    assert second_wh > 1000


@pytest.mark.parametrize("key", ["sell_quote", "sell_above"])
def test_sellers_who_all_ask_the_top_take_little_from_homes_without_a_plant(folder, key):
    street.instruct(folder, {member: {key: 27} for member in PRODUCERS})
    street.settle(folder, DAYS)
    print(f"homes without a plant keep {compare_with_sharing(folder):.1%} of plain sharing")
    assert compare_with_sharing(folder) >= 0.9


@pytest.mark.parametrize(
    "sellers", [{}, {"sell_quote": 27, "sell_above": 8}], ids=["default", "27"]
)
def test_one_trade_of_1_wh_moves_no_default_members_day_by_a_cent(folder, tmp_path, sellers):
    """At the top quote, that trade is the only one of the first stage, and prices the second."""
    street.instruct(folder, dict.fromkeys(PRODUCERS, sellers) | {"m17": {"trade": False}})
    street.trade(folder, at(DAYS[0], 11))
    other = shutil.copytree(folder, tmp_path / "other")
    author, noon_s = open_author(read_people(other)[-1], unlock(other / KEY)), at(DAYS[0], 12)
    bid = OrderPayload(Side.BID, HIGHEST, 1, HIGHEST, 0)
    request = TransactionRequest(author, Kind.ORDER, PlaceOrder(MARKET, noon_s), bid)
    assert send(other / LEDGER, [request]) == [Verdict.ACCEPTED]
    for variant in (folder, other):
        # The office would cancel the order of a paused member, so the duties run without agents.
        street.advance(variant, noon_s)
        street.settle(variant, DAYS[:1])
    before, after = (read_value(f, slot_key(MARKET, noon_s), SlotState) for f in (folder, other))
    assert after.traded_wh == before.traded_wh + 1
    moves = [sum(read_gains_nano(other, m)) - sum(read_gains_nano(folder, m)) for m in MEMBERS[:-1]]
    print(f"1 Wh moves a member's day by at most {max(map(abs, moves)) / CENT_NANO:.4f} cents")
    assert max(map(abs, moves)) < CENT_NANO / 10


def test_a_visitor_can_compute_the_coverage_from_the_public_sums(settled, tmp_path):
    folder, day = shutil.copytree(settled, tmp_path / "c"), DAYS[-1] + 3
    street.trade(folder, at(day, 1), away_until_s=at(day))
    with street.open_history(folder) as history:
        slots = [s for n in [*SHARED, *DAYS][-14:] for s in history.read_public_slots(april(n))]
    assert any(slot.export_wh and not slot.bought_wh for slot in slots)  # Some sums are withheld.
    past = [PublicSum(*slot[:5]) for slot in slots]
    expected = estimate_coverage(past, range(at(day), at(day + 1), HOUR_S), HOUR_S)
    with read_ledger(folder / LEDGER) as view:
        assert forecast_coverage(view, view.store, at(day, 1)) == expected != {}
    with browse(folder) as client:
        assert 'id="quotes-scarcity"' in client.get("/me/limits").text


def test_new_sums_replace_no_open_order(tmp_path):
    folder = street.found_street(tmp_path, 10, [1])
    street.trade(folder, at(10, -11))
    before = read_orders(folder, "m16", 10)
    street.report(folder, [2])
    street.trade(folder, at(10, -10))
    assert read_orders(folder, "m16", 10) == before


def test_a_meter_quotes_as_the_office_does(folder, tmp_path):
    key = tmp_path / "member.key"
    run("meter", "key", key)
    run("community", "key", folder, "--member", "m17", "--public-key", key)
    street.trade(folder, at(DAYS[0], -11))

    async def trade(address, store):
        async with Server(address) as server:
            signer = Signer("m17", unlock(key), await server.market())
            limits = StandingLimits(key.name, buy_quote=9)
            await Trader(signer, limits, store, Health(store, print), print).trade(server)

    with NodeService(folder).in_background(), serving(open_site(folder)) as site:
        wait_until(lambda: is_listening(rpc_socket_path(folder)))
        with closing(MeterStore(tmp_path / "meter.sqlite", Limits(HOUR_S, 100_000))) as store:
            asyncio.run(trade(site.address, store))
    own, default = (read_orders(folder, member, DAYS[0]) for member in ("m17", "m16"))
    assert {order.price_micro_per_kwh for order in own} == {9 * CENT_MICRO}
    # Without a limit, an own quote gives way as far as the default quote.
    assert [o.limit_micro_per_kwh for o in own] == [o.price_micro_per_kwh for o in default]
    assert max(order.price_micro_per_kwh for order in default) > MIDDLE


def test_a_study_predicts_the_prices(tmp_path):
    folder = street.found_street(tmp_path, 20, range(4, 18))
    street.trade(folder, at(21))
    rows = [["time", *(f"{kind}_{member}" for member in MEMBERS for kind in ("load", "pv"))]]
    for start_s, net_wh in street.read_net_wh().items():
        values = (str(max(0, sign * wh)) for wh in net_wh for sign in (1, -1))
        rows.append([datetime.fromtimestamp(start_s, UTC).isoformat(), *values])
    path = tmp_path / "homes.csv"
    path.write_text("\n".join(map(",".join, rows)))
    scenario = {
        "version": 2,
        "name": "street",
        "currency": "EUR",
        "time_zone": "UTC",
        "first_day": april(16),
        "days": 5,
        "slot_length_s": HOUR_S,
        "agents": {"season_days": 14},
        "participant": [{"id": m, "load": f"load_{m}", "pv": f"pv_{m}"} for m in MEMBERS],
        "tariff": {"retail": 0.32, "feed_in": 0.08, "network_fee": 0.05},
        "profiles": {"source": "csv", "file": str(path), "time_column": "time", "unit": "wh"},
    }
    result = gridpact.run(scenario, engine="memory")
    predicted = result.slots["reference_price_micro_per_kwh"].to_list()[-24:]
    for hour in range(8, 17):
        real = read_value(folder, slot_key(MARKET, at(20, hour)), SlotState)
        # A real community also withholds the rare sums that balance to within a few Wh.
        assert abs(predicted[hour] - real.reference_price_micro_per_kwh) < CENT_MICRO / 5
    arrays = study_scenario(choose_scenario(scenario, days=None, seed=None))
    assert arrays.engine != "memory"
    assert arrays.slots["turnover_nano"].to_list() == result.slots["turnover_nano"].to_list()
