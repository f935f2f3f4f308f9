"""The pairing of a real market's sales, and the reduction of trades after a correction."""

from collections import Counter

from hypothesis import given, settings
from hypothesis import strategies as st

from gridpact.core.model import Side
from gridpact.core.model.certificates import SlotTrade
from gridpact.ledger.certificates.pro_rata import CertifiedOutput, pair_pro_rata
from gridpact.ledger.certificates.trade_records import reduce_trades
from gridpact.ledger.rules.interfaces import Sale

OUTPUTS = {"sun": CertifiedOutput("pv-rooftop", 20), "dam": CertifiedOutput("hydro", 10)}
SOLD_WH, BOUGHT_WH = {"sun": 20, "dam": 10, "gas": 10}, {"ann": 20, "bob": 20}


def sum_by_pair(sales):
    energies_wh = Counter()
    for sale in sales:
        energies_wh[sale.seller, sale.buyer] += sale.energy_wh
    return [[energies_wh[seller, buyer] for seller in SOLD_WH] for buyer in BOUGHT_WH]


def test_each_technology_is_divided_pro_rata():
    assert sum_by_pair(pair_pro_rata([], BOUGHT_WH, SOLD_WH, OUTPUTS, ())) == [[10, 5, 5]] * 2


def test_green_buyers_come_first():
    sales = pair_pro_rata([], BOUGHT_WH, SOLD_WH, OUTPUTS, {"bob"})
    assert sum_by_pair(sales) == [[10, 0, 10], [10, 10, 0]]


def test_a_contract_keeps_its_seller_as_far_as_the_readings_cover_it():
    sales = pair_pro_rata([Sale(3, "sun", "bob", 25)], BOUGHT_WH, SOLD_WH, OUTPUTS, ())
    assert sales[0] == Sale(3, "sun", "bob", 20)
    assert sum_by_pair(sales) == [[0, 10, 10], [20, 0, 0]]


MEMBERS = st.sampled_from("abcd")
COUNTS = st.fixed_dictionaries({name: st.tuples(st.integers(0, 12)) for name in "abcd"})


@settings(max_examples=150, deadline=None)
@given(st.lists(st.tuples(MEMBERS, MEMBERS, st.integers(1, 9), st.integers(0, 7))), COUNTS, COUNTS)
def test_reduced_trades_balance_and_are_covered(deals, held, used_wh):
    trades = {}
    for seller, buyer, count, price in deals:
        for member, side in ((seller, Side.OFFER), (buyer, Side.BID)):
            trades.setdefault(member, []).append(SlotTrade(0, "day", side, count, count * price))
    del used_wh["a"], used_wh["b"]
    net, money = Counter(), 0
    for member, rows in reduce_trades(trades, held, used_wh).items():
        for old, new in zip(trades[member], rows, strict=True):
            assert 0 <= new.count <= old.count
            assert 0 <= new.amount_nano <= old.amount_nano
            sign = 1 if new.side == Side.BID else -1
            net[member] += sign * new.count
            money += sign * new.amount_nano
    assert (sum(net.values()), money) == (0, 0)
    assert all(held[member][0] + count >= 0 for member, count in net.items())


def test_a_returned_purchase_is_refunded_in_full_by_the_sellers_of_its_day():
    trades = {
        "ann": [SlotTrade(0, "monday", Side.OFFER, 100, 3_000)],
        "bob": [SlotTrade(0, "monday", Side.BID, 100, 3_000)],
        "cem": [SlotTrade(0, "tuesday", Side.OFFER, 100, 1_000)],
        "dan": [SlotTrade(0, "tuesday", Side.BID, 100, 1_000)],
    }
    held = {"ann": [100], "bob": [0], "cem": [100], "dan": [0]}
    reduced = reduce_trades(trades, held, {"bob": [0], "dan": [100]})
    kept = [(row.count, row.amount_nano) for (row,) in reduced.values()]
    assert kept == [(0, 0), (0, 0), (100, 1_000), (100, 1_000)]


def test_no_money_stays_paid_once_a_slot_has_no_certificates():
    deals = {"ann": 3_000, "bob": 3_000, "cem": 1_000, "dan": 1_000}
    sides = Side.OFFER, Side.BID, Side.OFFER, Side.BID
    trades = {
        member: [SlotTrade(0, "monday", side, 100, amount_nano)]
        for (member, amount_nano), side in zip(deals.items(), sides, strict=True)
    }
    held = {"ann": [100], "bob": [0], "cem": [100], "dan": [0]}
    trades = reduce_trades(trades, held, {"bob": [0]})
    trades = reduce_trades(trades, {member: [0] for member in held}, {})
    assert [(row.count, row.amount_nano) for (row,) in trades.values()] == [(0, 0)] * 4


def test_a_resale_stays_when_another_trade_is_reduced():
    trades = {
        "ann": [SlotTrade(0, "monday", Side.OFFER, 100, 100)],
        "bob": [
            SlotTrade(0, "monday", Side.BID, 100, 100),
            SlotTrade(0, "tuesday", Side.OFFER, 50, 100),
        ],
        "cem": [SlotTrade(0, "tuesday", Side.BID, 50, 100)],
    }
    reduced = reduce_trades(trades, {"ann": [90], "bob": [0], "cem": [0]}, {})
    assert [row.count for rows in reduced.values() for row in rows] == [90, 90, 50, 50]
