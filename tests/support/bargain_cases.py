"""Verdict table rows for microgrid bids and clearings.

Max, Ned and Sun bid like Ann, Bob and Sun in `bargain_harness`, with changes that some faults need:
Max has a turbine slightly cheaper than the grid and no bargaining weight, and Ned and Sun have
storage.
"""

from collections.abc import Callable
from functools import cache

import msgspec
import numpy as np
from tests.support.bargain_harness import (
    RULES,
    Proof,
    bid_of,
    bids_of,
    build_certificate,
    certified,
    proof_of,
    terms_of,
)
from tests.support.ledger_harness import DAY, LENGTH_S, MARKET, SLOT, TARIFF, Bench
from tests.support.real_market import RealBench

from gridpact.core.codec import Wire
from gridpact.core.model import AccountMode, Certificate, MicrogridBid, Phase, SlotTariff
from gridpact.core.model.microgrids import Column, GreenStep, SteppedBid, Storage, Turbine
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.transactions import (
    BidPayload,
    PlaceBid,
    ProposeClearing,
    SteppedBidPayload,
)
from gridpact.markets.microgrid.exact.array_codec import pack
from gridpact.markets.microgrid.rules import BargainRules, BargainWeight
from gridpact.markets.microgrid.solver.clearing import solve_storage_clearing

BARGAINS = "mg"
"""Name of the Nash bargaining market."""
ASKED_S, ASKING_S, UNASKED_S, DEFERRED_S = (SLOT + i * 2 * LENGTH_S for i in range(4))
"""Slot starts for the rows.

In order: closed with three bids, open with one bid, closed without bids, and the first of two slots
in which energy is stored for the second.
"""
LATER_S = DEFERRED_S + 4 * LENGTH_S
MARKET_OF_BARGAINS = Market(
    BARGAINS,
    LENGTH_S,
    "microgrid",
    BargainRules(10**6, 1_000_000, 200_000, [BargainWeight("max", 0)]),
)
EVENING = SlotTariff(900_000, 70_000, 20_000, "north", DAY)
WEIGHTS = {"max": 0, "ned": 1, "sun": 1}
STORE = Storage(100, 1000, 1000, 0, 10**8, 10**7, 10**7)
STORING = {
    "ann": bid_of([0, 1000], [0, 0], [0, 0], storage=Storage(1000, 1000, 1000, 0, 10**9, 0, 0)),
    "sun": bid_of([0, 0], [0, 0], [1000, 0]),
}
"""Ann stores Sun's energy for her next slot."""


def bids() -> dict[str, MicrogridBid]:
    """Return the bids of the closed slot."""
    ann, bob, sun = bids_of().values()
    return {
        "max": msgspec.structs.replace(ann, turbine=Turbine(0, 299_500, 1_000)),
        "ned": msgspec.structs.replace(bob, storage=STORE),
        "sun": msgspec.structs.replace(sun, storage=STORE),
    }


def storage_bids() -> dict[str, MicrogridBid]:
    """Return bids that store all PV energy for the dearer second slot.

    Ned's single Wh cannot pay for its share of the delay.
    """
    store = Storage(5_000, 1000, 1000, 0, 5_000 * 10**6, 0, 0)
    return {
        "max": bid_of([3_000, 5_000], [0, 5_000], [0, 0]),
        "ned": bid_of([1, 0], [0, 0], [0, 0]),
        "sun": bid_of([0, 0], [0, 0], [5_000, 0], storage=store),
    }


def open_bargains(bench: Bench) -> None:
    """Set up the members, slots and bids that the rows refer to."""
    bench.join(*WEIGHTS, mode=AccountMode.POSTPAID)
    alone = (ASKED_S, ASKING_S, UNASKED_S, DEFERRED_S)
    for first_s in alone:
        bench.accept(bench.tariff(first_s=first_s, market=BARGAINS))
    bench.accept(bench.tariff(EVENING, first_s=DEFERRED_S + LENGTH_S, market=BARGAINS))
    for first_s in alone:
        slots = 2 if first_s == DEFERRED_S else 1
        bench.accept(bench.phase(Phase.OPEN, first_s=first_s, slots=slots, market=BARGAINS))
    for start_s, asked in ((ASKED_S, bids()), (DEFERRED_S, storage_bids())):
        for name, bid in asked.items():
            bench.accept(bench.microgrid(name, bid, slot_s=start_s, market=BARGAINS))
    bench.accept(bench.microgrid("max", bids()["max"], slot_s=ASKING_S, market=BARGAINS))
    for first_s in (ASKED_S, UNASKED_S, DEFERRED_S):
        bench.accept(bench.phase(Phase.CLOSED, first_s=first_s, market=BARGAINS))


Make = Callable[..., object]


def microgrids(
    make: Make,
    odd: object,
    auditor: str,
    guest: str,
    order_s: int,
    payload_of: Callable[[MicrogridBid], Wire] = BidPayload,
) -> list[object]:
    """Rows of bids."""
    none, shut = PlaceBid("lv9", 1), PlaceBid(BARGAINS, ASKED_S)
    here, elsewhere = PlaceBid(BARGAINS, ASKING_S), PlaceBid(MARKET, order_s)
    ann = bids_of()["ann"]
    absurd = payload_of(bid_of([QUANTITY_MAX], [0], [QUANTITY_MAX]))
    long = payload_of(bid_of([9, 9], [99, 9], [0, 0]))
    good = payload_of(ann)
    return [
        make("expired, odd payload, no role, no market", auditor, none, odd, 0),
        make("odd payload, no role, no market", auditor, none, odd),
        make("no role, no market", auditor, none, absurd),
        make("no market, no account, absurd", guest, none, absurd),
        make("no slot, no account, absurd", guest, PlaceBid(BARGAINS, LATER_S), absurd),
        make("no account, gate closed, absurd", guest, shut, absurd),
        make("gate closed, another bid, absurd", "max", shut, absurd),
        make("another bid, absurd", "max", here, absurd),
        make("no funds, no meter", "eve", here, good),
        make("no meter, two slots for one", "eve", here, long),
        make("a market of orders, two slots for one", "dan", elsewhere, long),
        make("two slots for one, more green than load", "ned", here, long),
        make("absurd", "ned", here, absurd),
        make("", "ned", here, good),
    ]


def stepped(make: Make, odd: object, auditor: str, guest: str, order_s: int) -> list[object]:
    """Return the same rows for stepped bids."""
    return microgrids(make, odd, auditor, guest, order_s, in_steps)


def in_steps(bid: MicrogridBid) -> SteppedBidPayload:
    """Add a step to the bid that values 1 Wh of each period lower than the rest."""
    step = GreenStep([1] * len(bid.load_wh), 10_000)
    return SteppedBidPayload(SteppedBid(*msgspec.structs.astuple(bid), lower_steps=[step]))


@cache
def sound() -> Certificate:
    return certified(bids(), weights=list(WEIGHTS.values()))


Change = Callable[[Proof], None]


def tamper(change: Change) -> Certificate:
    """Return the valid certificate with modified plans or duals, and all other fields unchanged."""
    proof = proof_of(sound(), 3, 1)
    change(proof)
    return msgspec.structs.replace(
        sound(),
        plan=pack(proof.plan),
        duals=pack(proof.duals),
        alone_plan=pack(proof.alone_plan),
        alone_duals=pack(proof.alone_duals),
    )


def at(name: str, column: Column, microgrid: int, by: int) -> Certificate:
    """Return a certificate with one plan entry changed; the microgrids are max, ned and sun."""

    def change(proof: Proof) -> None:
        getattr(proof, name)[column, microgrid, 0] += by

    return tamper(change)


def unbalance_trade(proof: Proof) -> None:
    """Make Max purchase 1 Wh less than is sold to him."""
    proof.plan[[Column.PURCHASE, Column.GREEN_OTHER], 0, 0] -= 1
    proof.plan[Column.BUY, 0, 0] += 1


def zero(name: str) -> Certificate:
    def change(proof: Proof) -> None:
        getattr(proof, name)[:] = 0

    return tamper(change)


def set_huge_dual(proof: Proof) -> None:
    proof.duals[0, 0, 0] = 2**45


def increment_first(name: str) -> Certificate:
    first, *rest = getattr(sound(), name)
    return msgspec.structs.replace(sound(), **{name: [first + 1, *rest]})


def pair(change: Change) -> Certificate:
    """Return a certificate with modified plans for Max and Ned, who have nothing to trade."""
    two = {name: bid for name, bid in bids().items() if name != "sun"}
    proof = proof_of(certified(two, weights=[0, 1]), 2, 1)
    change(proof)
    return build_certificate(proof, terms_of(), list(two.values()), [0, 1], keep=True)


def raise_joint_cost(proof: Proof) -> None:
    """Make Max's turbine generate 1 Wh less than it could, in the joint plan only."""
    proof.plan[[Column.TURBINE, Column.BUY], 0, 0] += np.array([-1, 1])


def add_useless_trade(proof: Proof) -> None:
    """Make Ned sell 1 Wh to himself, so that fees cancel Max's saving over a poor solo plan."""
    proof.plan[[Column.SELL, Column.PURCHASE], 1, 0] += 1
    wasted = np.array([-80, 80])  # x 500 nano = fees of 2 x 20,000 nano
    proof.alone_plan[[Column.TURBINE, Column.BUY], 0, 0] += wasted


def clearings(make: Make, odd: object, auditor: str, operator: str, order_s: int) -> list[object]:
    """Rows of clearings."""
    unread = Certificate(b"", b"", b"", b"", b"", [], [], [], [])

    def here(*left_out: str, start_s: int = ASKED_S, market: str = BARGAINS) -> ProposeClearing:
        return ProposeClearing(market, start_s, list(left_out))

    def one(faults: str, certificate: Certificate, *left_out: str) -> object:
        return make(faults, operator, here(*left_out), certificate)

    loss = certified(storage_bids(), later_terms(), list(WEIGHTS.values()))
    short = msgspec.structs.replace(sound(), plan=b"")
    return [
        make("expired, odd payload, no role, no market", auditor, here(market="lv9"), odd, 0),
        make("odd payload, no role, no market", auditor, here(market="lv9"), odd),
        make("no role, no market", auditor, here(market="lv9"), unread),
        make("no market", operator, here(market="lv9"), unread),
        make("no slot, eve left out", operator, here("eve", start_s=LATER_S), unread),
        make("orders", operator, here("eve", start_s=order_s, market=MARKET), unread),
        make("open, eve left out", operator, here("eve", start_s=ASKING_S), unread),
        make("no bids, eve left out", operator, here("eve", start_s=UNASKED_S), unread),
        one("eve left out, unreadable", unread, "eve"),
        one("all left out, unreadable", unread, "max", "ned", "sun"),
        one("out of order, unreadable", unread, "sun", "ned"),
        one("only who has no weight is left, unreadable", unread, "ned", "sun"),
        one("unreadable", unread),
        one("no plan", short),
        one("of three, for two", sound(), "sun"),
        one("a dual beyond all bounds", tamper(set_huge_dual)),
        one("less than nothing", at("plan", Column.BUY, 1, -1)),
        one("a Wh of green power goes nowhere", at("plan", Column.EXPORT, 2, 1)),
        one("a Wh more than the load", at("plan", Column.BUY, 0, 1)),
        one("stored from nowhere", at("plan", Column.CONTENT, 2, 1)),
        one("sold, and not purchased", tamper(unbalance_trade)),
        one("another cost", increment_first("cost_nano")),
        one("no duals", zero("duals")),
        one("alone: less than nothing", at("alone_plan", Column.EXPORT, 0, -1)),
        one("alone: a Wh of green power goes nowhere", at("alone_plan", Column.EXPORT, 2, -1)),
        one("alone: a Wh less than the load", at("alone_plan", Column.BUY, 0, -1)),
        one("alone: stored from nowhere", at("alone_plan", Column.CONTENT, 2, 1)),
        one("alone: another cost", increment_first("alone_cost_nano")),
        one("alone: no duals", zero("alone_duals")),
        one("together dearer than alone", pair(raise_joint_cost), "sun"),
        one("trade, and nobody gains", pair(add_useless_trade), "sun"),
        one("another transfer", increment_first("transfer_nano")),
        one("another first transfer", increment_first("first_transfer_nano")),
        make("a slot that costs more than held", operator, here(start_s=DEFERRED_S), loss),
        one("", sound()),
        one("", pair(lambda _: None), "sun"),
    ]


def storage_world() -> Bench:
    """Return a real market whose closed slot has the bids of `STORING`."""
    bench = RealBench(*STORING, market=Market(MARKET, LENGTH_S, "microgrid", RULES), slots=2)
    bench.accept(*(bench.microgrid(name, bid) for name, bid in STORING.items()))
    bench.move(Phase.CLOSED)
    return bench


def list_storage_rows(make: Make, operator: str) -> list[object]:
    """Rows of clearings that change stored energy."""
    terms = msgspec.structs.replace(terms_of(2), fee_per_side_micro_per_kwh=10_000)
    proof = solve_storage_clearing(RULES, terms, STORING)[0].certificate
    body = ProposeClearing(MARKET, SLOT, [])

    def one(faults: str, **numbers: int) -> object:
        changes = {name: pack(np.array([[[number]]])) for name, number in numbers.items()}
        return make(faults, operator, body, msgspec.structs.replace(proof, **changes))

    return [
        make("no role", "ann", body, proof),
        make("no later plan", operator, body, msgspec.structs.replace(proof, later_plan=b"")),
        one("a positive dual, too much power", later_duals=1, later_plan=-1001),
        one("too much power", later_plan=-1001),
        one("an idle storage", later_plan=0),
        one(""),
    ]


def later_terms() -> object:
    return msgspec.structs.replace(
        terms_of(2),
        retail_micro_per_kwh=[TARIFF.retail_micro_per_kwh, EVENING.retail_micro_per_kwh],
        feed_in_micro_per_kwh=[TARIFF.feed_in_micro_per_kwh, EVENING.feed_in_micro_per_kwh],
    )
