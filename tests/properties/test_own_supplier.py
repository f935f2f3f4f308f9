"""In no slot does a member do worse than with its own supplier, also after corrections."""

from random import Random

from tests.support.ledger_harness import LENGTH_S, MARKET
from tests.support.own_price_cases import EVERY_DAY, OwnPriceBench
from tests.support.real_market import FEE, FEED_IN, NEXT_PERIOD, RETAIL, slot_start
from tests.support.searches import seeds

from gridpact.core.model import FeePayer, Phase, Side, Verdict
from gridpact.core.registry import BUILT_IN_ORDER_BOOKS
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.time_of_day import Window

MEMBERS, SLOTS = ("ada", "ben", "cleo", "dan", "eve", "sun"), 3
SELLER_FEES = {FeePayer.BUYER: 0, FeePayer.SELLER: FEE, FeePayer.SHARED: FEE // 2}


def draw_energy(rng):
    return [rng.choice([0, 1, -1, *rng.sample(range(-5_000, 5_000), 6)]) for _ in range(SLOTS)]


def draw_prices(rng):
    """Return a retail and a feed-in price, each of which may be missing."""
    retail = rng.choice([None, *rng.sample(range(120_000, 340_000), 3)])
    return retail, rng.choice([None, *rng.sample(range(40_000, 260_000), 3)])


def draw_supplier(rng, payer):
    """Return a member's record, and the lowest and highest price that it gains by in each slot."""
    usual, special, index = draw_prices(rng), draw_prices(rng), rng.randrange(SLOTS)
    clock_s = slot_start(index) % SECONDS_PER_DAY
    window = Window(clock_s, clock_s + LENGTH_S, *EVERY_DAY, *special, None)
    limits = []
    for slot in range(SLOTS):
        retail, feed_in = special if slot == index else usual
        lowest = (feed_in or usual[1] or FEED_IN) + SELLER_FEES[payer]
        limits.append((lowest, (retail or usual[0] or RETAIL) - FEE + SELLER_FEES[payer]))
    return (*usual, [window]), limits


def place_orders(rng, bench, metered, limits, payer):
    """Send orders of a wrong size, at any price that both the band and the own prices allow."""
    for name in MEMBERS:
        for index, (wh, (own_lowest, own_highest)) in enumerate(
            zip(metered[name], limits[name], strict=True)
        ):
            lowest = max(FEED_IN + SELLER_FEES[payer], own_lowest if wh > 0 else 0)
            highest = min(RETAIL - FEE + SELLER_FEES[payer], RETAIL if wh > 0 else own_highest)
            if lowest <= highest and rng.random() < 0.7:
                side, price = Side.OFFER if wh > 0 else Side.BID, rng.randint(lowest, highest)
                energy_wh = 1 + abs(wh) * rng.randrange(200) // 100
                bench.accept(bench.order(name, side, price, energy_wh, slot_s=slot_start(index)))


def check_slots(bench, limits):
    """Check every slot of the day, and that the accounts hold exactly the slots' amounts."""
    shares = bench.divide().corrected
    for name in MEMBERS:
        total_nano = 0
        for share, (lowest, highest) in zip(shares[name], limits[name], strict=True):
            paid_nano = -share.bought.traded_nano - share.bought.shared_nano
            received_nano = share.sold.traded_nano + share.sold.shared_nano
            assert paid_nano <= share.bought.total_wh * highest, name
            assert received_nano >= share.sold.total_wh * lowest, name
            total_nano += received_nano - paid_nano
        assert bench.account(name) == (total_nano, 0)
    for index in range(SLOTS):
        check_remainder([(shares[name][index], limits[name][index]) for name in MEMBERS])


def check_remainder(members):
    """Check that one side of the members who gain by the remainder's price has nothing left."""
    sellers = [share.sold for share, _ in members if share.sold.shared_wh]
    if sellers:
        price = sellers[0].shared_nano // sellers[0].shared_wh
        need_wh = sum(s.energy.need_wh - s.bought.total_wh for s, own in members if price <= own[1])
        left_wh = sum(
            s.energy.surplus_wh - s.sold.total_wh for s, own in members if price >= own[0]
        )
        assert min(need_wh, left_wh) == 0


@seeds(12, 240)
def test_the_ledger_lets_nobody_lose_against_its_own_supplier(seed):
    rng = Random(seed)
    payer = rng.choice(list(SELLER_FEES))
    mechanism = BUILT_IN_ORDER_BOOKS[seed % len(BUILT_IN_ORDER_BOOKS)]
    market = book_market(MARKET, LENGTH_S, mechanism=mechanism, fee_payer=payer)
    suppliers = {name: draw_supplier(rng, payer) for name in MEMBERS}
    prices = {name: record for name, (record, _) in suppliers.items()}
    limits = {name: own for name, (_, own) in suppliers.items()}
    bench = OwnPriceBench(*MEMBERS, prices=prices, market=market, slots=SLOTS)
    first = {name: draw_energy(rng) for name in MEMBERS}
    place_orders(rng, bench, first, limits, payer)
    bench.deliver(first, last=Phase.SETTLED)
    first[rng.choice(MEMBERS)] = draw_energy(rng)
    bench.report(first, version=2)
    bench.advance(Phase.FINAL)
    assert bench.bill_day() == Verdict.ACCEPTED
    check_slots(bench, limits)
    for _ in range(3):
        bench.import_file({name: draw_energy(rng) for name in rng.sample(MEMBERS, 2)})
        assert bench.bill_day(NEXT_PERIOD) == Verdict.ACCEPTED
        check_slots(bench, limits)
    bench.import_file(first)
    assert bench.bill_day(NEXT_PERIOD) == Verdict.ACCEPTED
    assert [bench.sum_period(name, NEXT_PERIOD) for name in MEMBERS] == [0] * len(MEMBERS)
