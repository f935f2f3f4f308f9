"""Verdict table rows for energy requests and supply offers."""

from collections.abc import Callable

import msgspec
from tests.support.bilateral_harness import register_device
from tests.support.ledger_harness import (
    AUDITOR,
    LENGTH_S,
    MARKET,
    NEVER,
    SLOT,
    Bench,
    Signed,
    genesis_with,
)
from tests.support.request_harness import MOST, request

from gridpact.core.codec import Wire
from gridpact.core.model import AccountMode, Phase, Role
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.requests.rules import request_market
from gridpact.markets.requests.terms import RequestBody
from gridpact.node import SimulatedKeys

REQUESTS = "rq"
"""Name of the request market; the other markets have order books."""
GUEST = "guest"
"""A member without an account."""
OPEN_S, CALLED_S, UNSEEN_S = (SLOT + i * LENGTH_S for i in range(3))
"""Slot starts: open, closed with a request from Dan, and never opened."""

Row = tuple[str, str, Callable[[Bench], Signed]]


def request_world() -> Bench:
    """Build the fixture: Dan and Fay have meters, and Eve has none."""
    keys = SimulatedKeys(7)
    genesis = genesis_with(keys, parties=[(GUEST, Role.MEMBER)])
    markets = [*genesis.markets, request_market(REQUESTS, LENGTH_S)]
    bench = Bench(msgspec.structs.replace(genesis, markets=markets), keys, rules=5)
    bench.join("dan", "fay", mode=AccountMode.POSTPAID)
    bench.accept(bench.register("eve"))
    bench.open()
    bench.accept(bench.tariff(slots=2, market=REQUESTS))
    bench.accept(bench.phase(Phase.OPEN, slots=2, market=REQUESTS))
    bench.accept(request(bench, "dan", 100, market=REQUESTS, slot_s=CALLED_S))
    bench.accept(bench.phase(Phase.CLOSED, first_s=CALLED_S, market=REQUESTS))
    return bench


def request_table(odd: Wire) -> list[tuple[str, list[Row]]]:
    """Return the rows of both kinds by descending precedence; `odd` is an invalid payload."""
    make, offer = _maker(Kind.REQUEST, OPEN_S), _maker(Kind.SUPPLY_OFFER, CALLED_S)
    return [
        (
            "request",
            [
                *_common_rows(make, Kind.REQUEST, odd),
                make("gate closed, price too high", "fay", price=MOST + 1, slot_s=CALLED_S),
                *_request_rows(make),
                make("", "fay"),
            ],
        ),
        (
            "supply_offer",
            [
                *_common_rows(offer, Kind.SUPPLY_OFFER, odd),
                *_request_rows(offer, ("more than its plant gives", "fay", _offer_above_capacity)),
                offer("nobody has requested yet", "fay", slot_s=OPEN_S),
                offer("requests energy itself", "dan"),
                offer("", "fay"),
            ],
        ),
    ]


def _maker(kind: Kind, slot_s: int) -> Callable[..., Row]:
    def make(
        faults: str, sender: str, energy_wh: int = 100, price: int = MOST, **where: object
    ) -> Row:
        more = {"market": REQUESTS, "slot_s": slot_s, **where}
        return (
            faults,
            sender,
            lambda bench: request(bench, sender, energy_wh, price, kind=kind, **more),
        )

    return make


def _common_rows(make: Callable[..., Row], kind: Kind, odd: Wire) -> list[Row]:
    """Return the rows for the checks common to all transactions, up to the account check."""
    body = RequestBody("lv9", OPEN_S)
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
        make("no slot, no account", GUEST, slot_s=UNSEEN_S),
        make("no account, price too high", GUEST, price=MOST + 1),
    ]


def _offer_above_capacity(bench: Bench) -> Signed:
    """Offer 100 Wh from a plant that can generate 50 Wh per slot."""
    register_device(bench, "fay", REQUESTS, p_max_w=200)
    return request(bench, "fay", 100, kind=Kind.SUPPLY_OFFER, market=REQUESTS, slot_s=CALLED_S)


def _request_rows(make: Callable[..., Row], *more: Row) -> list[Row]:
    """Return the rows for the later checks: price, meter and energy."""
    return [
        make("price above retail less fee, no meter", "eve", price=MOST + 1),
        make("price below feed-in, no meter", "eve", price=79_999),
        make("no meter, nothing", "eve", 0),
        make("a market of orders, nothing", "fay", 0, market=MARKET, slot_s=SLOT),
        *more,
        make("nothing", "fay", 0),
    ]
