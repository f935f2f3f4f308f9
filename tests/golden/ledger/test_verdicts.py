"""Golden verdicts for every fault of every transaction type.

Each line is one transaction on a fresh copy of the same small chain. Within a type, lines are in
descending precedence: each has its own fault and, where they can be combined, those of the lines
below it, so the verdict shown is the first in the documented order.
"""

from collections.abc import Callable

import msgspec
from tests.support import (
    allowance_cases,
    bargain_cases,
    bilateral_cases,
    certificate_cases,
    chain_cases,
    community_cases,
    election_cases,
    erasure_cases,
    fuel_cases,
    goods_cases,
    governance_cases,
    grid_cases,
    lifecycle_cases,
    limit_cases,
    move_cases,
    override_cases,
    oversight_cases,
    own_price_cases,
    parent_cases,
    participation_cases,
    path_cases,
    price_cases,
    seat_key_cases,
    succession_cases,
    supply_cases,
    trace_cases,
)
from tests.support.ballot_cases import ballots, raises
from tests.support.block_cases import block_table, block_world
from tests.support.carbon_cases import (
    HEAVY,
    carbon_at_the_barrier,
    carbon_reports,
    member_carbons,
    settle_two,
    slot_carbons,
)
from tests.support.carbon_harness import with_carbon
from tests.support.ledger_harness import (
    AUDITOR,
    DAY,
    DELAY_S,
    LENGTH_S,
    MARKET,
    METERING,
    NEVER,
    OPERATOR,
    OTHER_LENGTH_S,
    OTHER_MARKET,
    PRICES,
    SEAL_SALT,
    SLOT,
    TARIFF,
    UNIT,
    VALIDATORS,
    Bench,
    Signed,
    genesis_with,
    verify_once,
    with_one_seat,
)
from tests.support.reading_cases import batches, reports
from tests.support.request_cases import request_table, request_world
from tests.support.timetables import list_terms_rows

from gridpact.core.codec import Wire, decode, encode, sha256
from gridpact.core.model import (
    AccountMode,
    Phase,
    Role,
    Side,
    SlotTariff,
    Verdict,
)
from gridpact.core.model.preferences import Preference
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.app.application import Application, Candidate
from gridpact.ledger.kernel.envelope import Envelope, sealed_payload
from gridpact.ledger.rules.genesis import Genesis, Validator
from gridpact.ledger.rules.preferences import StatePreference
from gridpact.ledger.rules.standing_instructions import SetInstructions, StoredInstructions
from gridpact.ledger.rules.transactions import (
    CancelOrder,
    CloseAccount,
    Curtail,
    CurtailedTrade,
    CurtailmentPayload,
    Deposit,
    GrantRole,
    Kind,
    MoneyPayload,
    MovePhase,
    OrderBatchPayload,
    OrderPayload,
    ParticipantPayload,
    PlaceOrder,
    PlaceOrderBatch,
    RaiseRules,
    RegisterMeter,
    RegisterParticipant,
    RevealOrder,
    RotateKey,
    SealOrder,
    SetDayTariff,
    SetTariff,
    Withdraw,
    order_commitment,
)
from gridpact.node import SimulatedKeys

GUEST = "guest"
"""A party with the member role but without an account."""
DECIDING = (*VALIDATORS, "val-4", "val-5")
"""Enough validators for an election."""
FINAL_S, DELIVERED_S, CLOSED_S, OPEN_S, DEAR_S, FULL_S, BARE_S, CLEARED_S = (
    SLOT + i * LENGTH_S for i in range(8)
)
"""Slot starts by state. DEAR_S has the maximum tariff, FULL_S overflows its turnover, and BARE_S
has no tariff. The second of the two trades in CLEARED_S (301 Wh) is curtailed."""
SEALED = OTHER_MARKET
"""A market with sealed orders."""
SHUT_S, SEALED_S, LATER_S = (SLOT + i * OTHER_LENGTH_S for i in range(3))
"""Slots of the sealed market: one in the reveal phase, one open for seals, one not open."""
HIDDEN = OrderPayload(Side.BID, 200_000, 1_000, 200_000, 0)
"""The order behind every seal."""
DEAR = SlotTariff(QUANTITY_MAX, 0, 0, "north", DAY)
TIGHT = SlotTariff(100_000, 80_000, 20_000, "north", DAY)
"""A tariff without a spread between feed-in plus fee and retail."""
LATE_S = BARE_S + LENGTH_S + DELAY_S
LIMIT_SLOTS = 4096


def world(make: Callable[[Genesis, SimulatedKeys], Bench] = Bench) -> Bench:
    """Build the chain that all cases start from.

    Ann has 1.0, three open and three sealed orders; Eve has neither money nor meter; Dan, Fay and
    Gus are postpaid. Dan has one order to reveal, and Fay has not reported for one slot. Two slots
    are settled, one with its carbon allocated.
    """
    keys = SimulatedKeys(7)
    added = [(GUEST, Role.MEMBER), *((name, Role.VALIDATOR) for name in DECIDING[3:])]
    genesis = genesis_with(keys, parties=added, other_deposit_nano=1_000)
    genesis = msgspec.structs.replace(
        genesis,
        markets=[
            *genesis.markets,
            bargain_cases.MARKET_OF_BARGAINS,
            bilateral_cases.MARKET_OF_DEALS,
        ],
        validators=[Validator(name, 1) for name in DECIDING],
        voting="elected",
        app_version=5,  # Only rules 5 open slots of several markets for the same time.
    )
    bench = make(with_carbon(genesis, HEAVY), keys)
    bench.join("ann", deposit_nano=UNIT)
    bench.join("dan", "fay", "gus", mode=AccountMode.POSTPAID)
    settle_two(bench)
    bench.accept(bench.register("eve"))
    bench.accept(bench.tariff(slots=4), bench.tariff(DEAR, first_s=DEAR_S, slots=2))
    bench.move(Phase.OPEN, slots=4)
    bench.move(Phase.OPEN, first_s=DEAR_S, slots=2)
    for member in ("dan", "fay", "gus"):
        bench.accept(bench.bid(member, QUANTITY_MAX, QUANTITY_MAX, slot_s=FULL_S))
    bench.accept(
        *(bench.offer("ann", QUANTITY_MAX, QUANTITY_MAX, slot_s=FULL_S) for _ in "abc"),
        *(bench.bid("ann", 80_000, 1, slot_s=OPEN_S) for _ in "abc"),
    )
    bench.move(Phase.CLOSED, slots=3)
    bench.move(Phase.CLOSED, first_s=FULL_S)
    bench.walk(Phase.CLEARED, slots=2)
    bench.move(Phase.DELIVERED, slots=2)
    for member in ("ann", "dan", "fay", "gus"):
        bench.accept(bench.reading(member, slot_s=FINAL_S))
    bench.walk(Phase.FINAL, first_s=FINAL_S)
    bench.accept(bench.reading("ann", version=2, slot_s=DELIVERED_S))
    bench.accept(*(bench.reading(member, slot_s=DELIVERED_S) for member in ("dan", "gus")))
    bench.accept(
        bench.tariff(first_s=CLEARED_S),
        bench.tariff(first_s=SHUT_S, slots=2, market=SEALED),
    )
    bench.move(Phase.OPEN, first_s=CLEARED_S)
    bench.accept(
        bench.bid("dan", 200_000, 1_000, slot_s=CLEARED_S),
        bench.offer("fay", 100_000, 600, slot_s=CLEARED_S),
        bench.offer("gus", 100_001, 301, slot_s=CLEARED_S),
    )
    bench.walk(Phase.CLEARED, first_s=CLEARED_S)
    bench.accept(bench.curtailment((1, 1, "line-7"), slot_s=CLEARED_S))
    bench.accept(bench.phase(Phase.OPEN, first_s=SHUT_S, slots=2, market=SEALED))
    bench.accept(sealed(bench, "dan", SHUT_S), *(sealed(bench, "ann", SEALED_S) for _ in "abc"))
    bench.accept(bench.phase(Phase.CLOSED, first_s=SHUT_S, market=SEALED))
    bargain_cases.open_bargains(bench)
    allowance_cases.open_schemes(bench, pass_barrier)
    bilateral_cases.open_deals(bench, ("ann", "dan", "fay", "gus", "max", "ned", "sun"))
    bench.accept(bench.write(OPERATOR, Kind.RAISE_RULES, RaiseRules(6, 0)))
    trace_cases.open_traces(bench, pass_barrier)
    return bench


def world_with_one_seat() -> Bench:
    """Return `world` for a `fork` on which the operator needs no proposals."""
    bench = fork(world())
    bench.genesis = with_one_seat(bench.genesis)
    return bench


def world_with_rules_9() -> Bench:
    bench = fork(world_with_one_seat())
    for version in (7, 8, 9):
        bench.accept(bench.write(OPERATOR, Kind.RAISE_RULES, RaiseRules(version, 0)))
        pass_barrier(bench)
    return bench


def sealed(bench: Bench, sender: str, start_s: int) -> Signed:
    hashed = sha256(sealed_payload(SEAL_SALT, HIDDEN))
    commitment = order_commitment(sender, SEALED, start_s, hashed)
    return bench.write(sender, Kind.SEALED_ORDER, SealOrder(SEALED, start_s, commitment))


def fork(bench: Bench) -> Bench:
    """Return an independent copy of the chain."""
    copy = Bench(bench.genesis, bench.keys)
    here = bench.application
    copy.application = Application(bench.genesis, here.engine, verify_once)
    copy.application.restore(here.state.entries.items(), here.height, here.last_hash)
    copy.wallet._nonces.update(bench.wallet._nonces)
    return copy


class Odd(Wire, frozen=True):
    """A payload that matches no transaction type."""

    odd: int


Write = Callable[[Bench], Signed]
Row = tuple[str, str, Write]
"""A case: description of the faults, sender and transaction."""


def row(kind: Kind) -> Callable[..., Row]:
    """Return a factory for the rows of one transaction type."""

    def make(
        faults: str,
        sender: str,
        body: Wire,
        payload: Wire | None = None,
        expiry_s: int = NEVER,
        salt: bytes = b"",
    ) -> Row:
        return (
            faults,
            sender,
            lambda bench: bench.write(sender, kind, body, payload, expiry_s=expiry_s, salt=salt),
        )

    return make


KEY = bytes(32)

# Envelope validation


def spoilt(bench: Bench, **fields: object) -> Signed:
    raw, sealed = order_of_ann(bench)
    return encode(msgspec.structs.replace(decode(Envelope, raw), **fields)), sealed


def order_of_ann(bench: Bench, **more: object) -> Signed:
    body, payload = PlaceOrder(MARKET, OPEN_S), OrderPayload(Side.BID, 200_000, 1, 200_000, 0)
    arguments = {"nonce": bench.party("ann").nonce + 1, **more}
    return bench.sign("ann", Kind.ORDER, body, payload, **arguments)


ENVELOPES: list[Row] = [
    (
        "one byte above the cap, all zero",
        "ann",
        lambda b: (bytes(b.genesis.limits.envelope_bytes + 1), b""),
    ),
    ("a byte short", "ann", lambda b: (order_of_ann(b)[0][:-1], b"")),
    (
        "version 2, kind 99, no body, no payload hash",
        "ann",
        lambda b: spoilt(b, version=2, kind=99, public=b"", payload_hash=b""),
    ),
    (
        "kind 99, no body, no payload hash",
        "ann",
        lambda b: spoilt(b, kind=99, public=b"", payload_hash=b""),
    ),
    ("no body, no payload hash", "ann", lambda b: spoilt(b, public=b"", payload_hash=b"")),
    ("no payload hash", "ann", lambda b: spoilt(b, payload_hash=b"")),
    ("another payload", "ann", lambda b: (order_of_ann(b)[0], bytes(40))),
    (
        "unknown, key of ann, nonce 9",
        "zoe",
        lambda b: b.sign("zoe", Kind.ROTATE_KEY, RotateKey(KEY, 0), nonce=9, key_of="ann"),
    ),
    ("key of eve, nonce 1, expired", "ann", lambda b: order_of_ann(b, key_of="eve", nonce=1)),
    ("nonce 1, expired", "ann", lambda b: order_of_ann(b, nonce=1, expiry_s=0)),
    ("nonce 99, expired", "ann", lambda b: order_of_ann(b, nonce=99, expiry_s=0)),
]

# Deferred types: the verdict on submission; the verdict at the barrier follows further below

MEMBER = ParticipantPayload(bytes(32), AccountMode.PREPAID, 0)
ONE, MOST = MoneyPayload(1, ""), MoneyPayload(2**62, "")


def registrations() -> list[Row]:
    make = row(Kind.REGISTER_PARTICIPANT)
    taken, new = RegisterParticipant("ann", KEY, 0), RegisterParticipant("zoe", KEY, 0)
    return [
        make("expired, odd payload, no role, id taken", AUDITOR, taken, Odd(1), 0),
        make("odd payload, no role, id taken", AUDITOR, taken, Odd(1)),
        make("no role, id taken", AUDITOR, taken, MEMBER),
        make("id taken", OPERATOR, taken, MEMBER),
        make("", OPERATOR, new, MEMBER),
    ]


def meters() -> list[Row]:
    make = row(Kind.REGISTER_METER)
    taken = RegisterMeter("ann.meter", KEY, "nobody", "nobody", 0)
    return [
        make("expired, no role, id taken, unknown owner", AUDITOR, taken, None, 0),
        make("no role, id taken, unknown owner", AUDITOR, taken),
        make("id taken, unknown owner", OPERATOR, taken),
        make("", METERING, RegisterMeter("eve.meter", KEY, "eve", METERING, 0)),
    ]


def grants() -> list[Row]:
    make = row(Kind.GRANT_ROLE)
    body = GrantRole("ann", int(Role.ISSUER), 1, 0)
    return [
        make("expired, no role", AUDITOR, body, None, 0),
        make("no role", AUDITOR, body),
        make("", OPERATOR, body),
    ]


def rotations() -> list[Row]:
    make = row(Kind.ROTATE_KEY)
    return [
        make("expired", AUDITOR, RotateKey(KEY, 0), None, 0),
        make("", AUDITOR, RotateKey(KEY, 0)),
    ]


def closings() -> list[Row]:
    make = row(Kind.CLOSE_ACCOUNT)
    body = CloseAccount("nobody", 0)
    return [
        make("expired, no role", AUDITOR, body, None, 0),
        make("no role", AUDITOR, body),
        make("", OPERATOR, body),
    ]


def preferences() -> list[Row]:
    make = row(Kind.PREFERENCE)
    wish = Preference("", 1, 0)
    return [
        make("expired, odd payload, no role", AUDITOR, StatePreference("ann", 0), Odd(1), 0),
        make("odd payload, no role", AUDITOR, StatePreference("ann", 0), Odd(1)),
        make("no role", AUDITOR, StatePreference("ann", 0), wish),
        make("of another member", "eve", StatePreference("ann", 0), wish),
        make("", "ann", StatePreference("ann", 0), wish),
    ]


def deposits(kind: Kind = Kind.DEPOSIT) -> list[Row]:
    make = row(kind)
    body = Deposit("nobody", 0)
    return [
        make("expired, odd payload, no role", AUDITOR, body, Odd(1), 0),
        make("odd payload, no role", AUDITOR, body, Odd(1)),
        make("no role", AUDITOR, body, ONE),
        make("", OPERATOR, Deposit("ann", 0), ONE),
    ]


def withdrawals() -> list[Row]:
    make = row(Kind.WITHDRAW)
    body = Withdraw(0)
    return [
        make("expired, odd payload, no role", AUDITOR, body, Odd(1), 0),
        make("odd payload, no role", AUDITOR, body, Odd(1)),
        make("no role", AUDITOR, body, MOST),
        make("no account, no funds", GUEST, body, MOST),
        make("no funds", "ann", body, MOST),
        make("no funds but credit", "fay", body, MOST),
        make("", "ann", body, ONE),
    ]


def tariffs() -> list[Row]:
    make = row(Kind.TARIFF)

    def body(
        market: str = MARKET, first_s: int = OPEN_S, slots: int = 1, prices: SlotTariff = TIGHT
    ) -> SetTariff:
        return SetTariff(market, first_s, slots, prices, 0)

    return [
        make("expired, no role, no market, no room", AUDITOR, body("lv9"), None, 0),
        make("no role, no market, no room", AUDITOR, body("lv9")),
        make("no market, no room", PRICES, body("lv9")),
        make("too long, no room, open", PRICES, body(slots=LIMIT_SLOTS + 1)),
        make("beyond 64 bits, no room", PRICES, body(first_s=LAST_S, slots=2)),
        make("no room", PRICES, body(first_s=BARE_S)),
        make("slot is open", PRICES, body(prices=TARIFF)),
        make("slot is final", PRICES, body(first_s=FINAL_S, prices=TARIFF)),
        make("", PRICES, body(first_s=BARE_S, prices=TARIFF)),
    ]


def day_tariffs() -> list[Row]:
    make = row(Kind.DAY_TARIFF)

    def body(market: str = MARKET, first_s: int = BARE_S, length_s: int = 1) -> SetDayTariff:
        return SetDayTariff(market, first_s, 1, length_s, TARIFF, 0)

    return [
        make("expired, no role, no market", AUDITOR, body("lv9"), None, 0),
        make("no role, no market", AUDITOR, body("lv9")),
        make("no market, two slots long", PRICES, body("lv9", length_s=2 * LENGTH_S)),
        make("two slots long", PRICES, body(length_s=2 * LENGTH_S)),
        make("slot is open", PRICES, body(first_s=OPEN_S)),
        make("", PRICES, body()),
    ]


LAST_S = (2**63 - 1) // LENGTH_S * LENGTH_S

# Immediate types


def orders() -> list[Row]:
    make = row(Kind.ORDER)

    def bid(price: int, energy_wh: int, limit: int) -> OrderPayload:
        return OrderPayload(Side.BID, price, energy_wh, limit, 0)

    none, shut, here = (
        PlaceOrder("lv9", 1),
        PlaceOrder(MARKET, CLOSED_S),
        PlaceOrder(MARKET, OPEN_S),
    )
    cheap, crossed = bid(1, QUANTITY_MAX, 0), bid(200_000, QUANTITY_MAX, 100_000)
    dear = bid(200_000, QUANTITY_MAX, 200_000)
    offer = OrderPayload(Side.OFFER, 300_000, 1, 300_000, 0)
    return [
        make("expired, odd payload, no role, no market", AUDITOR, none, Odd(1), 0),
        make("odd payload, no role, no market", AUDITOR, none, Odd(1)),
        make("no role, no market", AUDITOR, none, cheap),
        make("no market, no account, out of band", GUEST, none, cheap),
        make("no slot, no account, out of band", GUEST, PlaceOrder(MARKET, BARE_S), cheap),
        make("no account, gate closed, out of band", GUEST, shut, cheap),
        make("gate closed, out of band, crossed, no funds", "eve", shut, cheap),
        make("out of band, crossed, no funds, no meter", "eve", here, cheap),
        make("crossed, no funds, no meter", "eve", here, crossed),
        make("three open orders, no funds", "ann", here, dear),
        make("no funds, no meter", "eve", here, dear),
        make(
            "debt has an end",
            "dan",
            PlaceOrder(MARKET, DEAR_S),
            bid(QUANTITY_MAX, QUANTITY_MAX, QUANTITY_MAX),
        ),
        make("no meter, sealed market", "eve", PlaceOrder(SEALED, SEALED_S), offer),
        make("sealed market", "dan", PlaceOrder(SEALED, SEALED_S), HIDDEN),
        make("", "dan", here, bid(200_000, 1_000, 250_000)),
    ]


def order_batches() -> list[Row]:
    def make(faults: str, sender: str, *starts_s: int, market: str = MARKET) -> Row:
        payload = OrderBatchPayload(
            [OrderPayload(Side.BID, 200_000, 1, 200_000, 0)] * len(starts_s)
        )
        return row(Kind.ORDER_BATCH)(
            faults, sender, PlaceOrderBatch(market, list(starts_s)), payload
        )

    return [
        make("no role, no market", AUDITOR, 1, market="lv9"),
        make("no market, no account", GUEST, 1, market="lv9"),
        make("no second slot", "dan", OPEN_S, OPEN_S + 1),
        make("no account, gate closed", GUEST, CLOSED_S),
        make("a slot twice, gate closed", "dan", CLOSED_S, CLOSED_S),
        make("one gate closed", "dan", *sorted((OPEN_S, CLOSED_S))),
        make("three open orders", "ann", OPEN_S),
        make("no funds, no meter", "eve", OPEN_S),
        make("sealed market", "dan", SEALED_S, market=SEALED),
        make("", "dan", OPEN_S),
    ]


def cancels() -> list[Row]:
    make = row(Kind.CANCEL)
    return [
        make("expired, no role, no slot", AUDITOR, CancelOrder("lv9", 1, 99), None, 0),
        make("no role, no slot", AUDITOR, CancelOrder("lv9", 1, 99)),
        make("no slot, no order", "ann", CancelOrder("lv9", 1, 99)),
        make("gate closed, no order", "ann", CancelOrder(MARKET, CLOSED_S, 99)),
        make("no order", "ann", CancelOrder(MARKET, OPEN_S, 99)),
        make("an order of ann", "eve", CancelOrder(MARKET, OPEN_S, 4)),
        make("", "ann", CancelOrder(MARKET, OPEN_S, 4)),
        make("a sealed order", "ann", CancelOrder(SEALED, SEALED_S, 7)),
    ]


def seals() -> list[Row]:
    make = row(Kind.SEALED_ORDER)
    none, shut = SealOrder("lv9", 1, KEY), SealOrder(SEALED, SHUT_S, KEY)
    here, elsewhere = SealOrder(SEALED, SEALED_S, KEY), SealOrder(MARKET, OPEN_S, KEY)
    return [
        make("expired, no role, no market", AUDITOR, none, None, 0),
        make("no role, no market", AUDITOR, none),
        make("no market, no account", GUEST, none),
        make("no slot, no account", GUEST, SealOrder(SEALED, LATER_S, KEY)),
        make("no account, gate closed", GUEST, shut),
        make("gate closed, no funds, no meter", "eve", shut),
        make("three sealed orders", "ann", here),
        make("no funds, no meter", "eve", here),
        make("no meter, open market", "eve", elsewhere),
        make("open market", "dan", elsewhere),
        make("", "dan", here),
    ]


def reveals() -> list[Row]:
    make = row(Kind.REVEAL)
    none = RevealOrder("lv9", 1, 99)
    shut, here = RevealOrder(SEALED, SHUT_S, 99), RevealOrder(SEALED, SEALED_S, 7)
    replace = msgspec.structs.replace
    cheap = replace(HIDDEN, price_micro_per_kwh=1, limit_micro_per_kwh=0)
    crossed = replace(HIDDEN, limit_micro_per_kwh=100_000)
    other = replace(HIDDEN, energy_wh=999)
    return [
        make("expired, odd payload, no role, no slot", AUDITOR, none, Odd(1), 0),
        make("odd payload, no role, no slot", AUDITOR, none, Odd(1)),
        make("no role, no slot", AUDITOR, none, cheap),
        make("no slot, no account, out of band", GUEST, none, cheap),
        make("no account, out of band, no seal", GUEST, shut, cheap),
        make("out of band, crossed, no funds, no seal", "eve", shut, cheap),
        make("crossed, no funds, no seal", "eve", shut, crossed),
        make("no funds, no seal", "eve", shut, HIDDEN),
        make("no seal of this nonce, gate open", "ann", replace(here, order_nonce=99), HIDDEN),
        make("a seal of dan", "fay", RevealOrder(SEALED, SHUT_S, 3), HIDDEN, salt=SEAL_SALT),
        make("another order, gate open", "ann", here, other, salt=SEAL_SALT),
        make("another salt, gate open", "ann", here, HIDDEN),
        make("gate open", "ann", here, HIDDEN, salt=SEAL_SALT),
        make("", "dan", RevealOrder(SEALED, SHUT_S, 3), HIDDEN, salt=SEAL_SALT),
    ]


def curtailments() -> list[Row]:
    make = row(Kind.CURTAILMENT)
    none, early = Curtail("lv9", 1, 0), Curtail(MARKET, OPEN_S, 0)
    here = Curtail(MARKET, CLEARED_S, 0)

    def cut(*trades: tuple[int, int]) -> CurtailmentPayload:
        return CurtailmentPayload([CurtailedTrade(trade, wh, "line-7") for trade, wh in trades])

    return [
        make("expired, odd payload, no role, no slot", AUDITOR, none, Odd(1), 0),
        make("odd payload, no role, no slot", AUDITOR, none, Odd(1)),
        make("no role, no slot", AUDITOR, none, cut((9, 1))),
        make("no slot, no trade", OPERATOR, none, cut((9, 1))),
        make("not cleared, no trade", OPERATOR, early, cut((9, 1))),
        make("delivered", OPERATOR, Curtail(MARKET, DELIVERED_S, 0), cut((9, 1))),
        make("no trade, another twice", OPERATOR, here, cut((0, 1), (0, 1), (9, 1))),
        make("one trade twice", OPERATOR, here, cut((0, 1), (0, 1))),
        make("one Wh more than the trade", OPERATOR, here, cut((0, 601))),
        make("curtailed already", OPERATOR, here, cut((1, 1))),
        make("", OPERATOR, here, cut((0, 600))),
    ]


def phases() -> list[Row]:
    make = row(Kind.PHASE)
    validator = VALIDATORS[0]

    def body(
        phase: Phase, first_s: int, *, off: int = 0, market: str = MARKET, not_before_s: int = 0
    ) -> Callable[[Bench], MovePhase]:
        return lambda b: MovePhase(
            market, b.application.phase + 1 + off, phase, first_s, 1, not_before_s
        )

    def phase_row(
        faults: str, sender: str, write: Callable[[Bench], MovePhase], expiry_s: int = NEVER
    ) -> Row:
        return faults, sender, lambda b: make("", sender, write(b), None, expiry_s)[2](b)

    def twice(bench: Bench) -> Signed:
        vote = body(Phase.OPEN, BARE_S, not_before_s=LATE_S)(bench)
        bench.accept(bench.write(validator, Kind.PHASE, vote), time_s=LATE_S)
        return bench.write(validator, Kind.PHASE, vote)

    wrong = body(Phase.FINAL, OPEN_S + 1, off=5, market="lv9")
    numbered = body(Phase.FINAL, OPEN_S + 1, off=5)
    return [
        phase_row("expired, no role, no market, number off", AUDITOR, wrong, 0),
        phase_row("no role, no market, number off", AUDITOR, wrong),
        phase_row("no market, number off, early", validator, wrong),
        phase_row("number off, skipping, early", validator, numbered),
        phase_row("skipping, early", validator, body(Phase.FINAL, OPEN_S)),
        phase_row("early, no reading of fay", validator, body(Phase.METERED, DELIVERED_S)),
        ("voted already, no tariff", validator, twice),
        phase_row("no reading of fay", OPERATOR, body(Phase.METERED, DELIVERED_S)),
        phase_row("no tariff", OPERATOR, body(Phase.OPEN, BARE_S)),
        phase_row("64 bits are full", OPERATOR, body(Phase.CLEARED, FULL_S)),
        phase_row("", OPERATOR, body(Phase.CLEARED, CLOSED_S)),
        phase_row("a bare barrier", OPERATOR, body(Phase.FINAL, FINAL_S)),
        phase_row("a vote", validator, body(Phase.CLEARED, CLOSED_S, not_before_s=LATE_S)),
    ]


# At the barrier


def barrier_rows() -> list[Row]:
    """Return cases whose last transaction is accepted and then evaluated at the barrier."""

    def rival(bench: Bench) -> Signed:
        bench.accept(bench.register("zoe", submitted_ms=1))
        return bench.register("zoe", submitted_ms=2)

    def rival_meter(bench: Bench) -> Signed:
        bench.accept(bench.meter("ann", "roof"))
        return bench.meter("eve", "roof")

    def overpaid(bench: Bench) -> Signed:
        bench.accept(bench.deposit("ann", 2**62))
        return bench.deposit("ann", 2**62)

    def prefer(sender: str, participant: str) -> Write:
        body, wish = StatePreference(participant, 0), Preference("elm", 1, 0)
        return lambda bench: bench.write(sender, Kind.PREFERENCE, body, wish)

    def close(participant: str) -> Write:
        body = CloseAccount(participant, 0)
        return lambda bench: bench.write(OPERATOR, Kind.CLOSE_ACCOUNT, body)

    def cut_twice(bench: Bench) -> Signed:
        cut = (0, 1, "line-7")
        bench.accept(bench.curtailment(cut, slot_s=CLEARED_S, submitted_ms=1))
        return bench.curtailment(cut, slot_s=CLEARED_S, submitted_ms=2)

    return [
        ("owner unknown", OPERATOR, lambda b: b.meter("nobody", "x")),
        ("reporter unknown", OPERATOR, lambda b: b.meter("eve", "x", reporter="nobody")),
        ("a rival meter", OPERATOR, rival_meter),
        ("a rival signed earlier", OPERATOR, rival),
        ("deposit for nobody", OPERATOR, lambda b: b.deposit("nobody", 1)),
        ("deposit for a party without account", OPERATOR, lambda b: b.deposit(AUDITOR, 1)),
        ("end of a party without account", OPERATOR, close(AUDITOR)),
        ("64 bits are full", OPERATOR, overpaid),
        ("a curtailment signed earlier", OPERATOR, cut_twice),
        ("preference of nobody", OPERATOR, prefer(OPERATOR, "nobody")),
        ("an area of one's own choice", "ann", prefer("ann", "ann")),
        (
            "prices from a second after a slot begins",
            PRICES,
            lambda b: b.tariff(first_s=OPEN_S + 1),
        ),
        ("end of a member with open orders", OPERATOR, close("ann")),
        *carbon_at_the_barrier(OPERATOR),
        *bilateral_cases.at_the_barrier(),
        ("", OPERATOR, close("eve")),
        (
            "",
            OPERATOR,
            lambda b: b.curtailment((0, 600, "line-7"), slot_s=CLEARED_S),
        ),
        ("", OPERATOR, lambda b: b.register("zoe")),
        ("", "ann", lambda b: b.withdraw("ann", 1)),
        *allowance_cases.allowances_at_the_barrier(),
    ]


def pass_barrier(bench: Bench) -> None:
    """Pass a barrier by opening distant slots."""
    start_s = BARE_S + LENGTH_S * (1 + bench.application.phase)
    bench.accept(bench.tariff(first_s=start_s))
    bench.move(Phase.OPEN, first_s=start_s)


# The table


def submit_for_verdict(bench: Bench, write: Write) -> Verdict:
    sent = write(bench)
    (receipt,) = bench.decide(sent, time_s=NEVER).receipts
    return Verdict(receipt.verdict)


def verdict_at_barrier(bench: Bench, write: Write) -> Verdict:
    sent = write(bench)
    assert bench.told(sent) == [Verdict.ACCEPTED]
    candidate = bench.candidate(*sent)
    assert isinstance(candidate, Candidate)
    envelope = candidate.transaction.envelope
    pass_barrier(bench)
    return bench.events[f"claim/{envelope.sender}/{envelope.nonce}"]


def verdict_in_community(bench: Bench, write: Write) -> Verdict:
    bench.accept(write(bench))
    bench.accept(community_cases.next_barrier(bench))
    return list(bench.events.values())[-1]


def standing_instructions() -> list[Row]:
    make, document = row(Kind.STANDING_INSTRUCTIONS), StoredInstructions(b"{}")
    return [
        make("too long", "ann", SetInstructions(), StoredInstructions(bytes(32_769))),
        make("no member", AUDITOR, SetInstructions(), document),
        make("no account", GUEST, SetInstructions(), document),
        make("", "ann", SetInstructions(), document),
    ]


QUOTES_ROWS, *BLOCKS_ROWS = block_table(Odd(1))
TABLE: list[tuple[str, list[Row]]] = [
    ("any kind", ENVELOPES),
    ("register_participant", registrations()),
    ("register_meter", meters()),
    ("grant_role", grants()),
    ("rotate_key", rotations()),
    ("close_account", closings()),
    ("raise_rules", raises(row(Kind.RAISE_RULES), AUDITOR, OPERATOR)),
    ("ballot", ballots(row(Kind.BALLOT), Odd(1), DECIDING, AUDITOR, GUEST)),
    ("participation", participation_cases.reports(row(Kind.PARTICIPATION))),
    ("barrier", community_cases.barriers(row(Kind.BARRIER))),
    ("deposit", deposits()),
    ("withdraw", withdrawals()),
    ("payout", deposits(Kind.PAYOUT)),
    ("tariff", tariffs()),
    ("order", orders()),
    ("cancel", cancels()),
    ("phase", phases()),
    ("sealed_order", seals()),
    ("reveal", reveals()),
    ("curtailment", curtailments()),
    ("bid", bargain_cases.microgrids(row(Kind.BID), Odd(1), AUDITOR, GUEST, OPEN_S)),
    ("clearing", bargain_cases.clearings(row(Kind.CLEARING), Odd(1), AUDITOR, OPERATOR, OPEN_S)),
    ("day_tariff", day_tariffs()),
    ("reading", reports(row(Kind.READING), Odd(1))),
    ("reading_batch", batches(row(Kind.READING_BATCH), Odd(1))),
    ("stepped_bid", bargain_cases.stepped(row(Kind.STEPPED_BID), Odd(1), AUDITOR, GUEST, OPEN_S)),
    *request_table(Odd(1)),
    ("preference", preferences()),
    QUOTES_ROWS,
    ("member_carbon", member_carbons(row(Kind.MEMBER_CARBON), Odd(1))),
    ("slot_carbon", slot_carbons(row(Kind.SLOT_CARBON))),
    ("trace_request", trace_cases.requests(row(Kind.TRACE_REQUEST), AUDITOR)),
    ("trace_package", trace_cases.packages(row(Kind.TRACE_PACKAGE), AUDITOR)),
    ("trace_result", trace_cases.results(row(Kind.TRACE_RESULT), AUDITOR)),
    ("trace_judgement", trace_cases.judgements(row(Kind.TRACE_JUDGEMENT), AUDITOR)),
    ("trace_rates", trace_cases.rates(row(Kind.TRACE_RATES), AUDITOR)),
    *BLOCKS_ROWS,
    *((kind.name.lower(), rows(row(kind))) for kind, rows in certificate_cases.ROWS.items()),
    *allowance_cases.table(row, Odd(1), Odd(-1), AUDITOR, GUEST),
    ("contract", bilateral_cases.contracts(Odd(1), AUDITOR)),
    ("contract_end", bilateral_cases.ends(Odd(1), AUDITOR)),
    ("line_fault", bilateral_cases.faults(Odd(1), AUDITOR, trace_cases.GRIDCO)),
    ("contract_offer", bilateral_cases.offers(AUDITOR, GUEST)),
    ("binding_offer", bilateral_cases.list_binding_offers()),
    ("accept_offer", bilateral_cases.list_acceptances()),
    *(
        (kind.name.lower(), rows(row(kind), Odd(1)))
        for kind, rows in (path_cases.ROWS | chain_cases.ROWS | community_cases.ROWS).items()
    ),
    ("market_terms", list_terms_rows(row(Kind.MARKET_TERMS))),
    ("standing_instructions", standing_instructions()),
    ("bill_day", community_cases.list_bill_day_rows(row(Kind.BILL_DAY))),
    *(
        (kind.name.lower(), rows(row(kind), Odd(1)))
        for kind, rows in (
            lifecycle_cases.ROWS | governance_cases.ROWS | erasure_cases.ROWS
        ).items()
    ),
    *community_cases.list_archive_rows(row),
    *(
        (kind.name.lower(), rows(row(kind), Odd(1)))
        for kind, rows in (succession_cases.ROWS | supply_cases.ROWS).items()
    ),
    ("carbon_report", carbon_reports(row(Kind.CARBON_REPORT))),
    ("unit_limits", lifecycle_cases.list_limit_rows(row(Kind.UNIT_LIMITS), Odd(1))),
    *(
        (kind.name.lower(), rows(row(kind), Odd(1)))
        for kind, rows in (governance_cases.POLICY_ROWS | limit_cases.ROWS).items()
    ),
    ("rotate_seat_key", seat_key_cases.list_rows(row(Kind.ROTATE_SEAT_KEY))),
    ("suspend_key", lifecycle_cases.list_suspension_rows(row(Kind.SUSPEND_KEY))),
    *((kind.name.lower(), rows(row(kind))) for kind, rows in election_cases.ROWS.items()),
    *((kind.name.lower(), rows(row(kind), Odd(1))) for kind, rows in grid_cases.ROWS.items()),
    ("rating", lifecycle_cases.list_rating_rows(row(Kind.RATING), Odd(1))),
    *((kind.name.lower(), rows(row(kind))) for kind, rows in goods_cases.ROWS.items()),
    ("advance_cycle", allowance_cases.list_advance_rows(row(Kind.ADVANCE_CYCLE), AUDITOR)),
    *((kind.name.lower(), rows(row(kind))) for kind, rows in parent_cases.ROWS.items()),
    *((kind.name.lower(), rows(row(kind))) for kind, rows in oversight_cases.ROWS.items()),
    ("order_batch", order_batches()),
    *((kind.name.lower(), rows(row(kind))) for kind, rows in price_cases.ROWS.items()),
    *((k.name.lower(), move_cases.list_rows(k, row(k))) for k in move_cases.MOVE_BODIES),
    *((kind.name.lower(), rows(row(kind), Odd(1))) for kind, rows in fuel_cases.ROWS.items()),
    ("own_prices", own_price_cases.list_rows(row(Kind.OWN_PRICES), Odd(1))),
    ("override_devices", override_cases.list_rows(row(Kind.OVERRIDE_DEVICES))),
    ("record_identity", oversight_cases.list_identity_rows(row(Kind.RECORD_IDENTITY))),
    ("request_prices", oversight_cases.list_price_request_rows(row(Kind.REQUEST_PRICES))),
    ("certificate_ceilings", goods_cases.list_ceilings_rows(row(Kind.CERTIFICATE_CEILINGS))),
    ("storage_clearing", bargain_cases.list_storage_rows(row(Kind.STORAGE_CLEARING), OPERATOR)),
]
BY_KIND = (lifecycle_cases, grid_cases, certificate_cases, path_cases, chain_cases, community_cases)
BY_KIND += (governance_cases, erasure_cases, succession_cases, supply_cases, limit_cases)
BY_KIND += (fuel_cases,)
WORLDS = {kind.name.lower(): part.world for part in BY_KIND for kind in part.ROWS}
WORLDS |= dict.fromkeys(("request", "supply_offer"), request_world)
WORLDS |= dict.fromkeys(("slot_quotes", "block_order", "block_proposal"), block_world)
WORLDS |= {kind.name.lower(): move_cases.world for kind in move_cases.MOVE_BODIES}
WORLDS["participation"] = participation_cases.world
WORLDS |= dict.fromkeys(("grant_role", "raise_rules", "market_terms"), world_with_one_seat)
WORLDS |= dict.fromkeys(("propose_policy", "declare_fees"), governance_cases.world)
WORLDS |= dict.fromkeys(("rotate_seat_key", "confirm_election"), governance_cases.world)
WORLDS |= dict.fromkeys(("suspend_key", "back_validator", "advance_cycle"), lifecycle_cases.world)
WORLDS |= {kind.name.lower(): goods_cases.world for kind in goods_cases.ROWS}
WORLDS |= {kind.name.lower(): parent_cases.world for kind in parent_cases.ROWS}
WORLDS |= {
    kind.name.lower(): oversight_cases.world for kind in oversight_cases.ROWS | price_cases.ROWS
}
WORLDS |= dict.fromkeys(("rating", "order_batch"), world_with_rules_9)
WORLDS["own_prices"] = fuel_cases.world
WORLDS["override_devices"] = override_cases.world
WORLDS["record_identity"] = fuel_cases.world
WORLDS["request_prices"] = oversight_cases.world
WORLDS["certificate_ceilings"] = goods_cases.ceilings_world
WORLDS["storage_clearing"] = bargain_cases.storage_world
WORLDS["barrier"] = community_cases.world
"""Setups for the blocks that do not start from the default chain."""


def block(
    title: str, rows: list[Row], start: Bench, judge: Callable[[Bench, Write], Verdict]
) -> tuple[list[str], list[Verdict]]:
    lines, verdicts = [], []
    for faults, sender, write in rows:
        verdict = judge(fork(start), write)
        verdicts.append(verdict)
        shown = f"{title:<21} {sender:<10} {int(verdict):>6}  {verdict.name:<31} {faults}"
        lines.append(shown.rstrip())
    return [*lines, ""], verdicts


def test_every_fault_of_every_kind(golden: Callable[[str, str], None]) -> None:
    start = world()
    lines = [
        "# One transaction a line, on a fresh copy of one world; its faults, and what it is told.",
        f"{'kind':<21} {'sender':<10} number  {'verdict':<31} faults",
        "",
    ]
    shown: set[Verdict] = set()
    starts = {make: make() for make in set(WORLDS.values())}
    for title, rows in TABLE:
        of_title = starts[WORLDS[title]] if title in WORLDS else start
        text, verdicts = block(title, rows, of_title, submit_for_verdict)
        lines += text
        refused = [verdict for verdict in verdicts if verdict != Verdict.ACCEPTED]
        assert refused == sorted(refused), f"{title}: not by descending precedence"
        is_known = Verdict.UNKNOWN_KIND not in verdicts
        assert is_known or title == "any kind", f"{title}: its world needs newer rules"
        shown |= set(verdicts)
    lines.append("# What waits for a barrier is accepted first; this is what its claim comes to.")
    text, verdicts = block("at the barrier", barrier_rows(), start, verdict_at_barrier)
    certified = certificate_cases.barrier_rows(row), starts[certificate_cases.world]
    more, told_later = block("at the barrier", *certified, verdict_at_barrier)
    shared = community_cases.barrier_rows(row), starts[community_cases.world]
    days, told_of_days = block("at the barrier", *shared, verdict_in_community)
    golden("verdicts.txt", "\n".join([*lines, *text, *more, *days]))
    elsewhere = {Verdict.MEMPOOL_FULL, Verdict.NO_ELECTION}  # by hosts; where nobody is elected
    elsewhere.add(Verdict.DAY_UNBALANCED)  # compared between rules 5 and 6 in test_days.py
    elsewhere.add(Verdict.MEMBER_ERASED)  # test_erasures.py
    elsewhere.add(Verdict.CORRECTION_PENDING)  # test_billing.py
    elsewhere |= {Verdict.REFERENCE_BOOKED, Verdict.ACCOUNT_MODE_WRONG}  # test_money, test_meters
    elsewhere |= {Verdict.SEATS_FIXED, Verdict.PROPOSAL_REQUIRED}  # tests/unit/ledger/governance
    elsewhere |= {Verdict.TOO_MANY_PROPOSALS, Verdict.NOT_CAUGHT_UP}
    elsewhere.add(Verdict.TOO_MANY_ROTATIONS)  # test_seat_keys.py
    elsewhere.add(Verdict.KEY_SUSPENDED)  # test_key_suspension.py
    elsewhere |= {Verdict.BEYOND_GRID_LIMIT, Verdict.GRID_LIMITS_WRONG}  # tests/unit/ledger/grid
    # archive/test_handlers.py
    elsewhere |= {Verdict.PERIOD_NOT_INVOICED, Verdict.DAY_IN_USE, Verdict.ALREADY_ARCHIVED}
    elsewhere |= {Verdict.CHAIN_FROZEN, Verdict.IMPORT_PENDING}  # tests/unit/ledger/succession
    elsewhere.add(Verdict.CHAIN_PAUSED)
    elsewhere.add(Verdict.CARBON_DAY_CLOSED)  # carbon/test_fuels.py
    elsewhere.add(Verdict.APPROVAL_MISSING)  # tests/unit/ledger/limits
    elsewhere.add(Verdict.TOO_MANY_ANCHORS)  # anchoring/test_communities.py
    elsewhere.add(Verdict.READINGS_UNCONFIRMED)  # tests/unit/ledger/oversight
    elsewhere.add(Verdict.SUPPLY_LIMIT)  # tests/unit/ledger/supply
    elsewhere |= {Verdict.DUTY_KEY_FORBIDDEN, Verdict.NOT_DERIVED}  # test_duty_keys.py
    unseen = set(Verdict) - shown - set(verdicts) - set(told_later) - set(told_of_days) - elsewhere
    assert not unseen, f"no row of TABLE shows {', '.join(verdict.name for verdict in unseen)}"


def test_the_table_has_a_block_for_every_kind() -> None:
    assert [title for title, _ in TABLE[1:]] == [kind.name.lower() for kind in Kind]
