"""Verdict table rows for bilateral contracts."""

from collections.abc import Callable

import msgspec
from tests.support.bilateral_harness import (
    accept_offer,
    contract_offer,
    deal,
    register_device,
    terms_of,
)
from tests.support.ledger_harness import LENGTH_S, NEVER, SLOT, Bench, Signed

from gridpact.core.codec import Wire
from gridpact.core.model import Phase, Quality, Side
from gridpact.ledger.rules.transactions import (
    Curtail,
    CurtailedTrade,
    CurtailmentPayload,
    Kind,
    ReadingPayload,
    ReportReading,
)
from gridpact.markets.bilateral.acceptance import OfferedEnergy
from gridpact.markets.bilateral.offers import OFFERS_MAX, ContractOffer
from gridpact.markets.bilateral.rules import DEFAULT_RULES, bilateral_market
from gridpact.markets.bilateral.terms import ContractBody

DEALS = "bi"
"""Name of the bilateral market, which allows two contracts per member and slot."""
MARKET_OF_DEALS = bilateral_market(
    DEALS, LENGTH_S, msgspec.structs.replace(DEFAULT_RULES, contracts_per_slot=2)
)
DEALT_S, HELD_S, GIVEN_S, PAID_S, UNSEEN_S = (SLOT + i * 2 * LENGTH_S for i in range(5))
"""Slot starts: open, cleared, delivered and settled with a Dan-Fay contract; never opened."""
PRICE = 200_000
GOOD = terms_of("dan", "fay", 1_000, price=PRICE)

Row = tuple[str, str, Callable[[Bench], Signed]]


def open_deals(bench: Bench, metered: tuple[str, ...]) -> None:
    """Set up the slots and contracts that the rows refer to; `metered` lists all meter owners."""

    def move(phase: Phase, *starts: int) -> None:
        for start_s in starts:
            bench.accept(bench.phase(phase, first_s=start_s, market=DEALS))

    starts = (DEALT_S, HELD_S, GIVEN_S, PAID_S)
    bench.accept(*(bench.tariff(first_s=start_s, market=DEALS) for start_s in starts))
    move(Phase.OPEN, *starts)
    bench.accept(*(deal(bench, "dan", GOOD, first_s=start_s, market=DEALS) for start_s in starts))
    for phase in (Phase.CLOSED, Phase.CLEARED):
        move(phase, *starts[1:])
    move(Phase.DELIVERED, GIVEN_S, PAID_S)
    for owner in metered:
        body = ReportReading(DEALS, PAID_S, owner, f"{owner}.meter")
        seen = ReadingPayload(1, Quality.MEASURED, 0, 0)
        bench.accept(bench.write(f"{owner}.meter", Kind.READING, body, seen))
    move(Phase.METERED, PAID_S)
    move(Phase.SETTLED, PAID_S)


def contracts(odd: Wire, auditor: str) -> list[Row]:
    """Contracts by descending precedence."""

    def make(faults: str, sender: str, **more: object) -> Row:
        names = {"seller": "dan", "buyer": "fay", "price": PRICE, "number": 9}
        changed = {name: more.pop(name, usual) for name, usual in names.items()}
        energy_wh = more.pop("energy_wh", [1_000])
        terms = terms_of(changed["seller"], changed["buyer"], *energy_wh, **_rest(changed))
        where = {"first_s": DEALT_S, "market": DEALS, **more}
        return faults, sender, lambda bench: deal(bench, sender, terms, **where)

    return [
        *_bad_payload_rows(Kind.CONTRACT, odd, auditor),
        make("no role, no market", auditor, market="lv9"),
        make("no market, unknown side", "dan", buyer="nobody", market="lv9"),
        make("no slot, unknown side", "dan", buyer="nobody", first_s=UNSEEN_S),
        make("unknown side, price too low", "dan", buyer="nobody", price=1),
        make(
            "beyond 64 bits, nothing in the first slot",
            "dan",
            first_s=2**63 - 1,
            energy_wh=[0],
        ),
        make("gate closed, price too low", "dan", first_s=HELD_S, price=1),
        make("price of the feed-in tariff, no meter", "dan", buyer="eve", price=80_000),
        make("price of retail less fee, no meter", "dan", buyer="eve", price=280_000),
        make("no meter, signed by the sender alone", "dan", buyer="eve", by="dan"),
        make(
            "a market of bargains, sent by a third", "gus", market="mg", first_s=SLOT + LENGTH_S * 2
        ),
        make("sent by a third", "gus"),
        make("with oneself, nothing in the first slot", "dan", buyer="dan", energy_wh=[0]),
        make(
            "nothing in the first slot, signed by the sender alone", "dan", energy_wh=[0], by="dan"
        ),
        make("signed by the sender alone", "dan", by="dan"),
        make("", "dan"),
        make("the buyer sends it", "fay"),
    ]


def _rest(changed: dict[str, object]) -> dict[str, object]:
    return {name: changed[name] for name in ("price", "number")}


def _bad_payload_rows(kind: Kind, odd: Wire, auditor: str) -> list[Row]:
    body = ContractBody("lv9", DEALT_S, 0)
    return [
        (
            f"{expired}odd payload, no role, no market",
            auditor,
            lambda b, expiry_s=expiry_s: b.write(auditor, kind, body, odd, expiry_s=expiry_s),
        )
        for expired, expiry_s in (("expired, ", 0), ("", NEVER))
    ]


def ends(odd: Wire, auditor: str) -> list[Row]:
    """Contract terminations by descending precedence."""

    def make(faults: str, sender: str, terms: object = GOOD, **more: object) -> Row:
        where = {"first_s": DEALT_S, "market": DEALS, **more}
        return faults, sender, lambda bench: deal(bench, sender, terms, end=True, **where)

    other = terms_of("dan", "fay", 1_000, price=PRICE, number=5)
    return [
        *_bad_payload_rows(Kind.CONTRACT_END, odd, auditor),
        make("no role, no market", auditor, market="lv9"),
        make("no market, sent by a third", "gus", market="lv9"),
        make("gate closed, sent by a third", "gus", first_s=HELD_S),
        make("sent by a third", "gus"),
        make("signed by the sender alone, no such contract", "dan", other, by="dan"),
        make("no such contract", "dan", other),
        make("", "dan"),
    ]


def faults(odd: Wire, auditor: str, grid_company: str) -> list[Row]:
    """Line faults by descending precedence."""

    def make(
        faults: str,
        sender: str,
        start_s: int,
        *cuts: tuple[int, int],
        market: str = DEALS,
        expiry_s: int = NEVER,
    ) -> Row:
        payload = CurtailmentPayload([CurtailedTrade(trade, wh, "line-7") for trade, wh in cuts])
        body = Curtail(market, start_s, 0)
        sent = payload if cuts else odd
        return (
            faults,
            sender,
            lambda b: b.write(sender, Kind.LINE_FAULT, body, sent, expiry_s=expiry_s),
        )

    much = (0, 1_001)
    return [
        make("expired, odd payload, no role, no slot", auditor, UNSEEN_S, expiry_s=0),
        make("odd payload, no role, no slot", auditor, UNSEEN_S),
        make("no role, no slot", auditor, UNSEEN_S, much),
        make("no slot, no trade", grid_company, UNSEEN_S, (7, 1)),
        make("not delivered, no trade", grid_company, HELD_S, (7, 1)),
        make("settled, no trade", grid_company, PAID_S, (7, 1)),
        make("no trade, another too much", grid_company, GIVEN_S, (7, 1), much),
        make("too much", grid_company, GIVEN_S, much),
        make("one trade twice", grid_company, GIVEN_S, (0, 1), (0, 1)),
        make("", grid_company, GIVEN_S, (0, 1)),
    ]


def offers(auditor: str, guest: str) -> list[Row]:
    """Published offers by descending precedence."""

    def make(faults: str, sender: str, **more: object) -> Row:
        where = {"first_s": DEALT_S, "market": DEALS, "price": PRICE, **more}
        return faults, sender, lambda bench: contract_offer(bench, sender, **where)

    nowhere = ContractOffer("lv9", DEALT_S, 1, Side.OFFER, PRICE, 1)

    def ninth(bench: Bench) -> Signed:
        for _ in range(OFFERS_MAX):
            bench.accept(contract_offer(bench, "dan", first_s=DEALT_S, market=DEALS, price=PRICE))
        return contract_offer(bench, "dan", first_s=DEALT_S, market=DEALS, price=PRICE)

    return [
        (
            "expired, no role, no market",
            auditor,
            lambda b: b.write(auditor, Kind.CONTRACT_OFFER, nowhere, expiry_s=0),
        ),
        make("no role, no market", auditor, market="lv9"),
        make("no market, no account", guest, market="lv9"),
        make("no slot, no account", guest, first_s=UNSEEN_S),
        make("no account, price too low", guest, price=1),
        make("beyond 64 bits", "dan", first_s=2**63 - 1),
        make("gate closed, price too low", "dan", first_s=HELD_S, price=1),
        make("price of the feed-in tariff, no meter", "eve", price=80_000),
        ("a ninth offer", "dan", ninth),
        make("no meter", "eve"),
        make("a market of bargains", "dan", market="mg", first_s=SLOT + LENGTH_S * 2),
        make("", "dan"),
    ]


def list_binding_offers() -> list[Row]:
    """Binding offers by descending precedence; they share the checks of public offers."""

    def make(faults, listed_wh, price=PRICE):
        body = ContractOffer(DEALS, DEALT_S, 1, Side.OFFER, price, 5)
        payload = OfferedEnergy(listed_wh, [])
        return faults, "dan", lambda bench: bench.write("dan", Kind.BINDING_OFFER, body, payload)

    return [make("price too low, less energy", [4], 1), make("less energy", [4]), make("", [5])]


def list_acceptances() -> list[Row]:
    """Acceptances by descending precedence; they share the checks of contracts."""

    def sign(bench, seller="dan", **more):
        where = {"first_s": DEALT_S, "market": DEALS, "price": PRICE, **more}
        return accept_offer(bench, "fay", seller, 5, **where)

    def sign_again(bench):
        bench.accept(sign(bench))
        return sign(bench)

    return [
        ("gate closed, its own offer", "fay", lambda bench: sign(bench, "fay", first_s=HELD_S)),
        ("its own offer", "fay", lambda bench: sign(bench, "fay")),
        ("accepted before", "fay", sign_again),
        ("", "fay", sign),
    ]


def at_the_barrier() -> list[Row]:
    """Return rows whose verdict is only known at the next barrier."""

    def again(bench: Bench) -> Signed:
        return deal(bench, "fay", GOOD, first_s=DEALT_S, market=DEALS)

    def third(bench: Bench) -> Signed:
        bench.accept(numbered(bench, "dan", 1))
        return numbered(bench, "gus", 2)

    def numbered(bench: Bench, seller: str, number: int, energy_wh: int = 1_000) -> Signed:
        terms = terms_of(seller, "fay", energy_wh, price=PRICE, number=number)
        return deal(bench, seller, terms, first_s=DEALT_S, market=DEALS, submitted_ms=number)

    def ended_twice(bench: Bench) -> Signed:
        bench.accept(deal(bench, "dan", GOOD, first_s=DEALT_S, market=DEALS, end=True))
        return deal(bench, "fay", GOOD, first_s=DEALT_S, market=DEALS, end=True, submitted_ms=1)

    def weak(bench: Bench) -> Signed:
        register_device(bench, "gus", DEALS, p_max_w=999)
        return numbered(bench, "gus", 2)

    return [
        ("a third contract in a slot", "gus", third),
        ("more than a prepaid account can hold", "ann", lambda b: numbered(b, "ann", 1, 10**8)),
        ("the same contract, sent by the other side", "fay", again),
        ("an end that was sent twice", "fay", ended_twice),
        ("more than a plant can give", "gus", weak),
        ("a second contract", "gus", lambda b: numbered(b, "gus", 1)),
    ]
