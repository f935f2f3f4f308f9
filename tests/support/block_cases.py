"""Verdict table rows for slot quotes, block orders and block proposals."""

from collections.abc import Callable

import msgspec
from tests.support.block_harness import MOST, at, block, proposal, quotes
from tests.support.ledger_harness import (
    AUDITOR,
    LENGTH_S,
    MARKET,
    NEVER,
    Bench,
    Signed,
    genesis_with,
)

from gridpact.core.codec import Wire
from gridpact.core.model import AccountMode, Phase, Role
from gridpact.ledger.rules.transactions import Kind, PlaceOrder
from gridpact.markets.blocks.terms import ProposalBody, block_market
from gridpact.node import SimulatedKeys

BLOCKS = "bk"
"""Name of the block order market; the other markets have plain order books."""
GUEST = "guest"
"""A member without an account."""
TOGETHER, CLOSED, UNSEEN = 0, 2, 3
"""Slot indices: 0 and 1 open together, 2 is closed, and 3 was never opened."""

Row = tuple[str, str, Callable[[Bench], Signed]]


def block_world() -> Bench:
    """Build the fixture: Dan and Fay have meters and orders in the closed slot; Eve has none."""
    keys = SimulatedKeys(7)
    genesis = genesis_with(keys, parties=[(GUEST, Role.MEMBER)])
    markets = [*genesis.markets, block_market(BLOCKS, LENGTH_S, orders_per_slot=4)]
    bench = Bench(msgspec.structs.replace(genesis, markets=markets), keys, rules=5)
    bench.join("dan", "fay", mode=AccountMode.POSTPAID)
    bench.accept(bench.register("eve"))
    bench.open()
    bench.accept(bench.tariff(slots=3, market=BLOCKS))
    bench.accept(bench.phase(Phase.OPEN, slots=2, market=BLOCKS))
    bench.accept(bench.phase(Phase.OPEN, first_s=at(CLOSED), market=BLOCKS))
    bench.accept(quotes(bench, "fay", 500, price=150_000, slot=CLOSED, market=BLOCKS))
    parent = bench.party("dan").nonce + 1
    bench.accept(
        block(bench, "dan", 100, slot=CLOSED, market=BLOCKS),
        block(bench, "dan", 100, slot=CLOSED, market=BLOCKS, parent=parent),
        block(bench, "dan", 900, slot=CLOSED, market=BLOCKS),
        block(bench, "dan", 100, slot=CLOSED, market=BLOCKS, price=149_999),
    )
    bench.accept(bench.phase(Phase.CLOSED, first_s=at(CLOSED), market=BLOCKS))
    bench.accept(*(quotes(bench, "dan", -1, market=BLOCKS) for _ in range(4)))
    return bench


def block_table(odd: Wire) -> list[tuple[str, list[Row]]]:
    """Return the rows of all three kinds by descending precedence; `odd` is an invalid payload."""
    quote, whole = _maker(quotes, -100), _maker(block, 100)
    return [
        (
            "slot_quotes",
            [*_common_rows(quote, Kind.SLOT_QUOTES, odd), *_order_rows(quote), quote("", "fay")],
        ),
        (
            "block_order",
            [
                *_common_rows(whole, Kind.BLOCK_ORDER, odd),
                *_order_rows(whole),
                whole("a parent that is not there", "fay", parent=99),
                whole("", "fay", 100, 100),
            ],
        ),
        ("block_proposal", _proposals(odd)),
    ]


def _maker(order: Callable[..., Signed], usual_wh: int) -> Callable[..., Row]:
    def make(faults: str, sender: str, *energy_wh: int, **more: object) -> Row:
        where = {"market": BLOCKS, **more}
        energies = energy_wh or (usual_wh,)
        return (faults, sender, lambda bench: order(bench, sender, *energies, **where))

    return make


def _common_rows(make: Callable[..., Row], kind: Kind, odd: Wire) -> list[Row]:
    """Return the rows for the checks common to all orders, up to gate closure."""
    body = PlaceOrder("lv9", at(0))
    return [
        *(
            (
                f"{expired}odd payload, no role, no market",
                AUDITOR,
                lambda b, expiry_s=expiry_s: b.write(AUDITOR, kind, body, odd, expiry_s=expiry_s),
            )
            for expired, expiry_s in (("expired, ", 0), ("", NEVER))
        ),
        make("no role, no market", AUDITOR, market="lv9"),
        make("no market, no account", GUEST, market="lv9"),
        make("no slot, no account", GUEST, slot=UNSEEN),
        make("no account, price too high", GUEST, price=MOST + 1),
        make("gate closed, price too high", "fay", price=MOST + 1, slot=CLOSED),
    ]


def _order_rows(make: Callable[..., Row]) -> list[Row]:
    """Return the rows for the later checks: price, order limit, meter, energy and slots."""
    return [
        make("price above retail less fee, too many orders", "dan", price=MOST + 1),
        make("price below feed-in, no meter", "eve", price=79_999),
        make("too many orders, nothing", "dan", 0),
        make("no meter, nothing", "eve", 0),
        make("a market of orders, nothing", "fay", 0, market=MARKET),
        make("nothing, a slot that opened later", "fay", 0, 0, 0),
        make("a slot that opened later", "fay", 100, 100, 100),
    ]


def _proposals(odd: Wire) -> list[Row]:
    body = ProposalBody("lv9", at(CLOSED), [])

    def make(faults: str, sender: str, *accepted: int | tuple[int, int], **more: object) -> Row:
        where = {"market": BLOCKS, "slot": CLOSED, **more}
        return (faults, sender, lambda b: proposal(b, *accepted, sender=sender, **where))

    def write(expiry_s: int) -> Callable[[Bench], Signed]:
        return lambda b: b.write(AUDITOR, Kind.BLOCK_PROPOSAL, body, expiry_s=expiry_s)

    return [
        ("expired, no role, no market", AUDITOR, write(0)),
        ("no role, no market", AUDITOR, write(NEVER)),
        make("no market, block not there", "operator", 9, market="lv9"),
        make("no slot, block not there", "operator", 9, slot=UNSEEN),
        make("a market of orders, block not there", "operator", 9, market=MARKET, slot=0),
        make("slots still open, block not there", "operator", 9, slot=TOGETHER),
        make("block not there, child alone", "operator", 1, 9),
        make("a block twice", "operator", 0, 0),
        make("begins too late", "operator", (0, 1)),
        make("child alone, too much", "operator", 1, 2),
        make("more than is offered, at a loss", "operator", 2, 3),
        make("at a loss", "operator", 3),
        make("", "val-1", 0, 1),
    ]
