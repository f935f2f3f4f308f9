"""Every market keeps the sum of a member's orders within its plant, battery and connection."""

from tests.support.bilateral_harness import DealBench, deal, terms_of
from tests.support.block_harness import BlockBench, block, quotes
from tests.support.ledger_harness import (
    OPERATOR,
    UNIT,
    Bench,
    genesis_with,
    with_one_seat,
)
from tests.support.lifecycle_cases import apply
from tests.support.request_harness import RequestBench, request, supply

from gridpact.core.model import Phase, Side, Verdict
from gridpact.ledger.rules.device_limits import UNKNOWN_RATING, Rating, SetRating, rating_key
from gridpact.ledger.rules.transactions import CloseAccount, Kind, OrderPayload
from gridpact.node import SimulatedKeys

PRICE, BEYOND = 100_000, Verdict.BEYOND_DEVICES
RATING = Rating(3_000, 1_000, 4_000)
"""Allows 1,000 Wh in a quarter of an hour."""


def rate(bench, member, rating=RATING):
    return apply(bench, bench.write(OPERATOR, Kind.RATING, SetRating(member, 0), rating))


def open_book(**options):
    keys = SimulatedKeys(7)
    bench = Bench(with_one_seat(genesis_with(keys, **options)), keys)
    bench.join("ann", "bob", "sun", deposit_nano=10 * UNIT)
    bench.open()
    return bench


def sold_wh(bench, member):
    return sum(contract.energy_wh for contract in bench.contracts(member))


def test_an_order_book_adds_up_orders_and_earlier_gates():
    bench = open_book()
    rate(bench, "sun")
    bench.refuse(bench.offer("sun", PRICE, 1_001), BEYOND)
    bench.accept(bench.offer("sun", PRICE, 600), bench.bid("bob", PRICE, 400))
    bench.refuse(bench.offer("sun", PRICE, 401), BEYOND)
    bench.walk(Phase.CLEARED)
    bench.move(Phase.OPEN)  # 400 Wh are sold, and 200 Wh rest in the book
    bench.refuse(bench.offer("sun", PRICE, 401), BEYOND)
    bench.accept(bench.cancel("sun", bench.orders("sun")[0].nonce))
    bench.accept(bench.offer("sun", PRICE, 600), bench.bid("sun", 90_000, 5_000))


def test_only_a_known_output_limits_offers():
    bench = open_book()
    rate(bench, "ann", Rating(None, None, 0))
    rate(bench, "sun", Rating(3_000, None, None))
    bench.refuse(bench.offer("ann", PRICE, 1), BEYOND)
    bench.accept(bench.offer("bob", PRICE, 9_000), bench.offer("sun", PRICE, 9_000))
    rate(bench, "ann", UNKNOWN_RATING)
    bench.accept(bench.offer("ann", PRICE, 9_000))
    assert bench.entry(rating_key("ann")) is None


def test_clearing_cuts_orders_that_are_older_than_the_limit():
    bench = open_book()
    offers = [bench.offer("sun", PRICE, wh) for wh in (700, 700, 700)]
    bench.accept(*offers, bench.offer("ann", PRICE, 500), bench.bid("bob", PRICE, 9_000))
    rate(bench, "sun")
    rate(bench, "ann", Rating(0, 0, 0))
    bench.walk(Phase.DELIVERED)
    assert [order.energy_wh for order in bench.orders("sun")] == [700, 300]
    assert (sold_wh(bench, "sun"), sold_wh(bench, "ann")) == (1_000, 0)
    assert bench.account("ann") == (10 * UNIT, 0)


def test_a_sealed_order_is_cut_and_keeps_its_deposit():
    bench = open_book(sealed_deposit_nano=UNIT)
    rate(bench, "sun")
    orders = {
        name: OrderPayload(side, PRICE, 5_000, PRICE, 0)
        for name, side in (("sun", Side.OFFER), ("bob", Side.BID))
    }
    bench.accept(*(bench.seal(name, order) for name, order in orders.items()))
    bench.move(Phase.CLOSED)
    bench.accept(*(bench.reveal(name, 1, order) for name, order in orders.items()))
    bench.walk(Phase.CLEARED)
    assert (sold_wh(bench, "sun"), sum(bench.account("sun"))) == (1_000, 10 * UNIT)


def test_requests_count_earlier_gates():
    bench = RequestBench("bob", "sun")
    rate(bench, "sun")
    bench.gate({"bob": (600, 200_000)}, {"sun": (600, PRICE)})
    bench.move(Phase.OPEN)
    bench.accept(request(bench, "bob", 5_000))
    bench.move(Phase.CLOSED)
    bench.refuse(supply(bench, "sun", 401, PRICE), BEYOND)
    bench.accept(supply(bench, "sun", 400, PRICE))


def test_a_block_counts_with_the_quotes_wherever_it_could_run():
    bench = BlockBench("sun")
    rate(bench, "sun")
    bench.refuse(quotes(bench, "sun", 0, 1_001), BEYOND)
    bench.accept(quotes(bench, "sun", -5_000, 0, 0, 700))
    sale = {"side": Side.OFFER, "price": PRICE, "slot": 1}
    bench.refuse(block(bench, "sun", 100, 301, later=1, **sale), BEYOND)
    bench.accept(block(bench, "sun", 900, 300, later=1, **sale))
    bench.refuse(quotes(bench, "sun", 101, slot=2), BEYOND)
    bench.refuse(quotes(bench, "sun", 1, slot=3), BEYOND)
    bench.accept(quotes(bench, "sun", 100, 100, slot=1))


def test_contracts_add_up_to_plant_and_battery():
    bench = DealBench(version=7, deposit_nano=10 * UNIT)
    rate(bench, "sol")  # replaces the unlimited unit that the bench has registered
    verdicts = [
        apply(bench, deal(bench, "sol", terms_of("sol", "bea", wh, number=number)))
        for number, wh in enumerate((600, 401, 400))
    ]
    assert verdicts == [Verdict.ACCEPTED, BEYOND, Verdict.ACCEPTED]


def test_a_rating_needs_an_account_and_ends_with_it():
    bench = Bench()
    bench.join("sun")
    assert rate(bench, "nobody") == Verdict.UNKNOWN_PARTY
    assert rate(bench, "sun") == Verdict.ACCEPTED
    closure = bench.write(OPERATOR, Kind.CLOSE_ACCOUNT, CloseAccount("sun", 0))
    assert (apply(bench, closure), bench.entry(rating_key("sun"))) == (Verdict.ACCEPTED, None)
