"""Orders and battery plans of real members under time windows and their own suppliers' prices.

The band runs from 8 to 27 cents. Ada (m1) pays 17 before the fee, except for 12 from 11 to 13
o'clock. Sun (m2) gets 13, except for 30 from 14 o'clock on. Ben (m3) pays 35.
"""

import numpy as np
import pytest
from tests.support.battery_street import Street
from tests.support.contract_days import DAY, found_market, instruct, list_accepted, list_orders
from tests.support.node_runs import HOUR_S, advance, at, count_verdicts
from tests.support.own_price_cases import EVERY_DAY, UTC_CLOCK
from tests.support.solver_days import promise_sun

from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.members.directory import find_person, read_people
from gridpact.community.office import KEY, LEDGER, MARKET
from gridpact.community.trading.agents import open_author
from gridpact.core.model import Verdict
from gridpact.ledger.rules.own_prices import OwnPrices, SetOwnPrices
from gridpact.ledger.rules.time_of_day import LocalClock, TimeOfDay, Window
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import TransactionRequest
from gridpact.node.signer.keyfile import unlock

ADA, SUN, BEN = "m1", "m2", "m3"
OWN = "supplier_prices=own"


def build_window(first, end, retail=None, feed_in=None):
    window = Window(first * HOUR_S, end * HOUR_S, *EVERY_DAY, retail, feed_in, None)
    return TimeOfDay(LocalClock(HOUR_S, ()), (window,))


PRICES = {
    ADA: OwnPrices(220_000, None, build_window(11, 13, retail=170_000), (), 0),
    SUN: OwnPrices(None, 130_000, build_window(14, 24, feed_in=300_000), (), 0),
    BEN: OwnPrices(400_000, None, None, (), 0),
}


def sign_prices(folder, member, prices):
    author = open_author(find_person(read_people(folder), member), unlock(folder / KEY))
    request = TransactionRequest(author, Kind.OWN_PRICES, SetOwnPrices(MARKET), prices)
    send(folder / LEDGER, [request])


def trade(parent, market, until_hour, instructions=(), prices=PRICES, terms=(OWN,)):
    folder = found_market(parent, market, *(f"--term={term}" for term in terms))
    for member, own in prices.items():
        sign_prices(folder, member, own)
    for member, *changes in instructions:
        instruct(folder, member, *changes)
    if market == "microgrid":
        promise_sun(folder)
    assert advance(folder, at(DAY, until_hour), office_agents(folder, unlock(folder / KEY))) == []
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}
    return folder


def find_hour(start_s):
    return (start_s - at(DAY)) // HOUR_S


def list_book_cents(folder, member, hours):
    """Return the quote and the limit of a member's order in some hours; None without one."""
    cents = {
        find_hour(start_s): (order.price_micro_per_kwh / 1e4, order.limit_micro_per_kwh / 1e4)
        for start_s, order in list_orders(folder, member)
    }
    return [cents.get(hour) for hour in hours]


def test_own_prices_bind_the_quotes_and_limits_of_an_auction(tmp_path):
    given = [(ADA, "buy_quote=15", "buy_below=25"), (SUN, "sell_quote=9")]
    folder = trade(tmp_path, "auction", -11, given)
    assert list_book_cents(folder, ADA, (10, 11)) == [(15, 17), (12, 12)]
    assert list_book_cents(folder, SUN, (13, 14)) == [(13, 13), None]
    assert not list_accepted(folder, Kind.CANCEL, ADA)


def test_without_the_term_own_prices_change_no_order(tmp_path):
    folder = trade(tmp_path, "auction", -11, terms=["supplier_prices=common"])
    assert (
        list_book_cents(folder, ADA, [11]) == list_book_cents(folder, SUN, [14]) == [(17.5, 17.5)]
    )


def test_own_prices_bind_requests_and_offers(tmp_path):
    folder = trade(tmp_path, "requests", 15, [(SUN, "markup_percent=-50")])

    def list_prices(kind, member):
        sent = list_accepted(folder, kind, member)
        return {find_hour(body.slot_start_s): order.price_micro_per_kwh for body, order in sent}

    requests = list_prices(Kind.REQUEST, ADA)
    assert (requests[10], requests[11]) == (170_000, 120_000)
    assert set(list_prices(Kind.REQUEST, BEN).values()) == {270_000}
    offers = list_prices(Kind.SUPPLY_OFFER, SUN)
    assert (max(offers), set(offers.values())) == (13, {130_000})


@pytest.mark.parametrize(("asked", "price"), [((), 200_000), (["asking_price=9"], 130_001)])
def test_a_contract_has_only_the_slots_in_which_it_beats_both_suppliers(tmp_path, asked, price):
    folder = trade(tmp_path, "bilateral", -1, [(SUN, *asked)] if asked else [])
    ((offer, offered),) = list_accepted(folder, Kind.BINDING_OFFER, SUN)
    assert offer.price_micro_per_kwh == price
    assert (offered.energy_wh[13] > 0, any(offered.energy_wh[14:])) == (True, False)
    assert len(list_accepted(folder, Kind.ACCEPT_OFFER, BEN)) == 1
    accepted = [payload.energy_wh for _, payload in list_accepted(folder, Kind.ACCEPT_OFFER, ADA)]
    idle_hours = [[hour for hour, wh in enumerate(day_wh) if not wh] for day_wh in accepted]
    assert idle_hours == ([[11, 12]] if asked else [])


def test_own_prices_bind_quotes_and_blocks(tmp_path):
    block = "blocks=[{side='buy', power_kw=0.5, minutes=60, start='09:00', end='12:00', price=25}]"
    folder = trade(tmp_path, "blocks", -11, [(ADA, block)])
    bids, offers = (list_accepted(folder, Kind.SLOT_QUOTES, m)[0][1].quotes for m in (ADA, SUN))
    assert [quote.price_micro_per_kwh for quote in bids[10:12]] == [170_000, 120_000]
    assert (offers[13].price_micro_per_kwh, offers[14].energy_wh) == (130_000, 0)
    assert list_accepted(folder, Kind.BLOCK_ORDER, ADA)[0][1].price_micro_per_kwh == 119_999


def test_the_ledger_accepts_the_bids_of_microgrids_with_own_prices(tmp_path):
    folder = trade(tmp_path, "microgrid", 9, prices={m: PRICES[m] for m in (ADA, BEN)})
    cheap, dear = (list_accepted(folder, Kind.BID, m)[-1][1].bid for m in (ADA, BEN))
    assert not any(cheap.load_wh)
    assert (dear.shortage_micro_per_kwh, dear.green_demand_wh) == (80_000, dear.load_wh)


DULL_DAY = [(900 if 8 <= hour < 12 else -800, -300) for hour in range(24)]
"""The first home's battery stores enough for four hours, and is empty by 17 o'clock."""


def test_a_battery_saves_its_charge_for_a_dear_evening(tmp_path):
    """Monday's evening is dear in the market, and Wednesday's at the first home's supplier."""
    terms = [OWN, "time_of_day=17:00-21:00 mon retail=48"]
    street = Street(tmp_path, "requests", 2, [0], wait="6d", terms=terms)
    evening = Window(17 * HOUR_S, 21 * HOUR_S, (2,), EVERY_DAY[1], 480_000, None, None)
    sign_prices(street.folder, "m1", OwnPrices(None, None, TimeOfDay(UTC_CLOCK, (evening,)), (), 0))
    street.live(DULL_DAY * 5)
    street.live(DULL_DAY[:1])  # The ledger settles the five days from which the plans learn.
    street.run_batteries(DULL_DAY[1:] + DULL_DAY + DULL_DAY[:21])
    evenings_wh = [street.net_wh[24 * day + 17 : 24 * day + 21] for day in (5, 6, 7)]
    monday_wh, tuesday_wh, wednesday_wh = -np.sum(evenings_wh, axis=1)[:, 0]
    assert tuesday_wh > 3000
    assert max(monday_wh, wednesday_wh) < 500
