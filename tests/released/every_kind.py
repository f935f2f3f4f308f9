"""A village for `write`: awkward names, three kinds of market, corrections, claims that meet.

`a`, `a-b` and `a.b` are in one order as names and in another as parts of keys, where a slash
follows. `live` is what the ledger holds when it is released, `go_on` what it is continued with.
"""

from collections.abc import Iterator, Mapping, Sequence

import msgspec
from tests.support.bargain_cases import BARGAINS, MARKET_OF_BARGAINS
from tests.support.bargain_harness import bids_of, certified
from tests.support.carbon_harness import ANN, BOB, SLOTS, part, with_carbon
from tests.support.ledger_harness import (
    DELAY_S,
    LENGTH_S,
    MARKET,
    METERING,
    OPERATOR,
    OTHER_LENGTH_S,
    OTHER_MARKET,
    SEAL_SALT,
    SEALED_WAY,
    SLOT,
    TARIFF,
    UNIT,
    VALIDATORS,
    WAY,
    Bench,
    Signed,
    genesis_with,
)
from tests.support.trace_cases import (
    ACCEPTED,
    GRIDCO,
    HASH,
    PACKAGING,
    TERMS,
    UNJUDGED,
    WORKING,
    open_traces,
)

from gridpact.core.codec import Wire, sha256
from gridpact.core.model import (
    AccountMode,
    Metering,
    MicrogridBid,
    Phase,
    Quality,
    Role,
    Side,
    Verdict,
)
from gridpact.core.model.trace_jobs import TraceComparison, TraceMode, TraceResidualCheck
from gridpact.ledger.kernel.envelope import sealed_payload
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.transactions import (
    BatchPayload,
    CancelOrder,
    CloseAccount,
    GrantRole,
    JudgeResults,
    Kind,
    MovePhase,
    OrderPayload,
    PlaceOrder,
    PublishRates,
    ReportBatch,
    RequestTrace,
    RevealOrder,
    RotateKey,
    SealOrder,
    SendPackage,
    SendResult,
    SlotReading,
    order_commitment,
)
from gridpact.node import SimulatedKeys

MICROGRIDS = ("a", "a-b", "a.b")
MEMBERS = (*MICROGRIDS, "b")
ROUNDS = 2
"""How often claims meet: once on the ledger, once when it goes on."""
LEAVING = "old"
"""Members who leave in a round are called after it, and so are those who come."""
COMING = "new"


class LongOrder(Wire, frozen=True):
    """An order with a field that no order has."""

    side: Side
    price_micro_per_kwh: int
    energy_wh: int
    limit_micro_per_kwh: int
    submitted_ms: int
    more: int


def village_genesis(keys: SimulatedKeys) -> Genesis:
    """Three markets: open orders with carbon, sealed orders, bargains."""
    genesis = genesis_with(keys, other_deposit_nano=1_000)
    markets = [*genesis.markets, MARKET_OF_BARGAINS]
    # Only rules 5 open slots of several markets for the same time.
    return with_carbon(msgspec.structs.replace(genesis, markets=markets, app_version=5))


def live(bench: Bench) -> None:
    """Everything up to the release."""
    bench.join("a", "a-b", deposit_nano=50 * UNIT)
    bench.join("a.b", mode=AccountMode.CREDIT_LIMIT, limit_nano=20 * UNIT)
    bench.accept(bench.register("b", AccountMode.POSTPAID), bench.meter("b", reporter=METERING))
    bench.accept(bench.meter("b", "b.roof"))
    for number in range(ROUNDS):
        leaving = f"{LEAVING}-{number}"
        bench.accept(bench.register(leaving), bench.deposit(leaving, UNIT + number))
    bench.open()
    bench.accept(bench.bid("a", 200_000, 500), bench.bid("a", 210_000, 10))
    bench.accept(bench.write("a", Kind.CANCEL, CancelOrder(MARKET, SLOT, 1)))
    send_orders(bench, SLOT)
    refuse_unreadable_orders(bench, SLOT)
    late = bench.bid("a-b", 200_000, 10, expiry_s=SLOT - 1)
    assert bench.told(bench.phase(Phase.CLOSED), late) == [Verdict.ACCEPTED, Verdict.EXPIRED]
    bench.walk(Phase.DELIVERED)
    refuse_unreadable_readings(bench, SLOT)
    settle(bench, MARKET, SLOT)
    open_traces(bench, bare_barrier)
    pay_for_traces(bench)
    hidden = seal_orders(bench, SLOT)
    reveal_orders(bench, SLOT, hidden)
    bargain(bench, BARGAINS, SLOT, bids())
    let_claims_meet(bench, 0)
    pass_without_the_operator(bench)
    seal_orders(bench, SLOT + OTHER_LENGTH_S)


def go_on(bench: Bench) -> None:
    """Sealed orders are revealed, traces go on, claims meet again, all slots become final."""
    first_s = SLOT + OTHER_LENGTH_S
    hidden = {
        name: entry.value.seals[0].nonce
        for name in MEMBERS
        if (entry := bench.entry(f"seals/{name}/{OTHER_MARKET}/{first_s}")) is not None
    }
    reveal_orders(bench, first_s, hidden)
    bargain(bench, BARGAINS, SLOT + LENGTH_S, bids())
    for sender, kind, body in (
        ("south", Kind.TRACE_PACKAGE, SendPackage(GRIDCO, PACKAGING, HASH)),
        ("cloud-b", Kind.TRACE_RESULT, SendResult(GRIDCO, WORKING, HASH, HASH)),
        (GRIDCO, Kind.TRACE_JUDGEMENT, JudgeResults(UNJUDGED, [TraceComparison(0, 1, 0)], [])),
        (GRIDCO, Kind.TRACE_RATES, PublishRates(ACCEPTED, HASH, [HASH] * 2)),
        (GRIDCO, Kind.TRACE_REQUEST, RequestTrace(MARKET, TERMS)),
    ):
        bench.accept(bench.write(sender, kind, body))
    let_claims_meet(bench, 1)


def not_yet_legal(bench: Bench) -> Iterator[Signed]:
    """Transactions whose public part has no meaning yet, and would be taken if it had one."""
    number = bench.application.phase + 1
    terms = msgspec.structs.replace(TERMS, mode=3)
    for sender, kind, body in (
        (OPERATOR, Kind.GRANT_ROLE, GrantRole("a", 4096, 1, 0)),
        (OPERATOR, Kind.GRANT_ROLE, GrantRole("a", 3, 1, 0)),
        (OPERATOR, Kind.PHASE, MovePhase(MARKET, number, 9, SLOT, 1, 0)),
        (GRIDCO, Kind.TRACE_REQUEST, RequestTrace(MARKET, terms)),
        (OPERATOR, max(Kind) + 1, RotateKey(HASH, 0)),
    ):
        yield bench.sign(sender, kind, body, nonce=bench.party(sender).nonce + 1)


def bare_barrier(bench: Bench) -> None:
    """Apply deferred transactions without changing any slot; the first slot stays final."""
    bench.move(Phase.FINAL)


# Orders


def send_orders(bench: Bench, slot_s: int) -> None:
    """Three equal bids share too little supply, so the first name gets the remaining Wh."""
    bench.accept(
        *(bench.bid(name, 200_000, 1_000, slot_s=slot_s) for name in reversed(MICROGRIDS)),
        bench.bid("a.b", 100_000, 300, limit=250_000, slot_s=slot_s),
        bench.offer("b", 100_000, 1_000, slot_s=slot_s),
        bench.offer("b", 220_000, 200, limit=150_000, slot_s=slot_s),
    )


def refuse_unreadable_orders(bench: Bench, slot_s: int) -> None:
    """Assert that orders with an unknown side or an extra field are rejected."""
    here = PlaceOrder(MARKET, slot_s)
    for payload in (
        OrderPayload(3, 200_000, 10, 200_000, 0),
        LongOrder(Side.BID, 200_000, 10, 200_000, 0, 0),
    ):
        bench.refuse(bench.write("a-b", Kind.ORDER, here, payload), Verdict.MALFORMED_PAYLOAD)


def refuse_unreadable_readings(bench: Bench, slot_s: int) -> None:
    """The same of readings and accounts, in a slot that waits for readings."""
    for quality in (0, 4):
        reading = {"quality": quality, "slot_s": slot_s}
        bench.refuse(bench.reading("a", **reading), Verdict.MALFORMED_PAYLOAD)
        batch = bench.batch("a", [0], sender="a.meter", quality=quality, first_s=slot_s)
        bench.refuse(batch, Verdict.MALFORMED_PAYLOAD)
    for mode in (4, 9):
        bench.refuse(bench.register("odd", mode), Verdict.MALFORMED_PAYLOAD)


def seal_orders(bench: Bench, slot_s: int) -> dict[str, int]:
    """Everybody seals an order, `b` a second one that it takes back; returns the nonces."""
    bench.accept(bench.tariff(first_s=slot_s, market=OTHER_MARKET))
    bench.accept(bench.phase(Phase.OPEN, first_s=slot_s, market=OTHER_MARKET))
    nonces = {}
    for name in MEMBERS:
        hashed = sha256(sealed_payload(SEAL_SALT, inside(name)))
        commitment = order_commitment(name, OTHER_MARKET, slot_s, hashed)
        nonces[name] = bench.wallet.next_nonce(name)
        body = SealOrder(OTHER_MARKET, slot_s, commitment)
        bench.accept(bench.write(name, Kind.SEALED_ORDER, body))
    taken_back = CancelOrder(OTHER_MARKET, slot_s, bench.wallet.next_nonce("b"))
    bench.accept(bench.write("b", Kind.SEALED_ORDER, SealOrder(OTHER_MARKET, slot_s, HASH)))
    bench.accept(bench.write("b", Kind.CANCEL, taken_back))
    return nonces


def inside(name: str) -> OrderPayload:
    """The order that a member seals."""
    side, price = (Side.OFFER, 100_000) if name == "b" else (Side.BID, 200_000)
    return OrderPayload(side, price, 1_000, price, 0)


def reveal_orders(bench: Bench, slot_s: int, hidden: Mapping[str, int]) -> None:
    """`a` and `a.b` lose their deposits, the others open their orders; the slot goes to its end."""
    advance(bench, OTHER_MARKET, slot_s, Phase.CLOSED)
    for name, nonce in hidden.items():
        if name not in ("a", "a.b"):
            body = RevealOrder(OTHER_MARKET, slot_s, nonce)
            bench.accept(bench.write(name, Kind.REVEAL, body, inside(name), salt=SEAL_SALT))
    settle(bench, OTHER_MARKET, slot_s)


# Bargains


AGREED_WH = {"a": [-3_000], "a-b": [-1_000], "a.b": [3_900]}
"""What meters see: 100 Wh of what these bids come to are not delivered."""


def bids(slots: int = 1) -> dict[str, MicrogridBid]:
    """Those of `bargain_harness` under awkward names."""
    return dict(zip(MICROGRIDS, bids_of(slots).values(), strict=True))


def bargain(bench: Bench, market: str, slot_s: int, asked: Mapping[str, MicrogridBid]) -> None:
    """Microgrids bid, `a` a second time, one clearing is proposed, too little is delivered."""
    bench.accept(bench.tariff(first_s=slot_s, market=market))
    bench.accept(bench.phase(Phase.OPEN, first_s=slot_s, market=market))
    order = OrderPayload(Side.BID, 200_000, 1, 200_000, 0)
    sent = bench.write("a", Kind.ORDER, PlaceOrder(market, slot_s), order)
    bench.refuse(sent, Verdict.MECHANISM_WRONG)
    taken_back = CancelOrder(market, slot_s, bench.wallet.next_nonce("a"))
    bench.accept(bench.microgrid("a", asked["a-b"], slot_s=slot_s, market=market))
    bench.accept(bench.write("a", Kind.CANCEL, taken_back))
    for name, bid in reversed(asked.items()):
        bench.accept(bench.microgrid(name, bid, slot_s=slot_s, market=market))
    advance(bench, market, slot_s, Phase.CLOSED)
    certificate = certified(asked)
    bench.accept(bench.clearing(certificate, slot_s=slot_s, market=market))
    settle(bench, market, slot_s, AGREED_WH)


# Phases and readings


def advance(
    bench: Bench,
    market: str,
    slot_s: int,
    last: Phase,
    net_wh: Mapping[str, Sequence[int]] | None = None,
) -> None:
    """Move a slot on to a phase, with everybody's readings before it is metered: see `report`."""
    now = bench.slot(slot_s, market).phase
    for phase in SEALED_WAY if market == OTHER_MARKET else WAY:
        if phase is Phase.METERED and now < phase <= last:
            report(bench, market, slot_s, 1, net_wh)
        if now < phase <= last:
            bench.accept(bench.phase(phase, first_s=slot_s, market=market))


def settle(
    bench: Bench, market: str, slot_s: int, net_wh: Mapping[str, Sequence[int]] | None = None
) -> None:
    """On to the end, with late readings on the way that become credit notes."""
    advance(bench, market, slot_s, Phase.SETTLED, net_wh)
    bench.accept(batch(bench, market, slot_s, "a", [-777], version=2, quality=Quality.ESTIMATED))
    bench.accept(batch(bench, market, slot_s, "a.b", [3_000], version=2))
    advance(bench, market, slot_s, Phase.FINAL)


def report(
    bench: Bench,
    market: str,
    first_s: int,
    slots: int,
    net_wh: Mapping[str, Sequence[int]] | None = None,
) -> list[str]:
    """Readings of all meters that were there when the slots opened; returns the owners.

    Of whom `net_wh` does not name the meter saw nothing; without it everybody uses something.
    """
    opened = bench.slot(first_s, market).opened_phase
    meters = [
        (key.partition("/")[2], meter.meter)
        for key, entry in sorted(bench.application.state.entries.items())
        if isinstance(entry.value, Metering)
        for meter in entry.value.meters
        if meter.since_phase <= opened
    ]
    for owner, meter in meters:
        usual = [100 * len(meter) - 1_000 if net_wh is None else 0] * slots
        seen = (net_wh or {}).get(owner, usual) if meter == f"{owner}.meter" else usual
        bench.accept(batch(bench, market, first_s, owner, seen, meter=meter))
    return sorted({owner for owner, _ in meters})


def batch(
    bench: Bench,
    market: str,
    first_s: int,
    owner: str,
    net_wh: Sequence[int],
    *,
    meter: str = "",
    version: int = 1,
    quality: Quality = Quality.MEASURED,
) -> Signed:
    """Readings by the meter itself; + is export."""
    seen = [SlotReading(quality, max(0, -net), max(0, net)) for net in net_wh]
    meter = meter or f"{owner}.meter"
    body = ReportBatch(market, first_s, owner, meter)
    return bench.write(meter, Kind.READING_BATCH, body, BatchPayload(version, seen))


def pass_without_the_operator(bench: Bench) -> None:
    """Two validators close a gate; a third asks for more and stays alone."""
    slot_s = SLOT + 30 * LENGTH_S
    bench.open(first_s=slot_s)
    late_s = slot_s + LENGTH_S + DELAY_S
    number = bench.application.phase + 1
    for validator in VALIDATORS[:2]:
        body = MovePhase(MARKET, number, Phase.CLOSED, slot_s, 1, late_s)
        bench.accept(bench.write(validator, Kind.PHASE, body), time_s=late_s)
    advance(bench, MARKET, slot_s, Phase.SETTLED)
    body = MovePhase(MARKET, bench.application.phase + 1, Phase.FINAL, slot_s, 1, late_s)
    bench.accept(bench.write(VALIDATORS[2], Kind.PHASE, body), time_s=late_s)
    again = bench.write(VALIDATORS[2], Kind.PHASE, body)
    assert bench.told(again, time_s=late_s) == [Verdict.ALREADY_ENDORSED]


# Traces


def pay_for_traces(bench: Bench) -> None:
    """Two jobs of different fees are paid at one barrier; for a third nobody packages in time."""
    trace = msgspec.structs.replace(TERMS, mode=TraceMode.RESIDUAL, providers=["cloud-a"])
    soon_s = SLOT + 9 * LENGTH_S
    late = msgspec.structs.replace(trace, packages_by_s=soon_s, results_by_s=soon_s + LENGTH_S)
    first = bench.wallet.next_nonce(GRIDCO)
    dear = msgspec.structs.replace(trace, fee_nano=333)
    for terms in (trace, dear, late):
        bench.accept(bench.write(GRIDCO, Kind.TRACE_REQUEST, RequestTrace(MARKET, terms)))
    bare_barrier(bench)
    for station in TERMS.substations:
        for job in (first, first + 1):
            body = SendPackage(GRIDCO, job, HASH)
            bench.accept(bench.write(station, Kind.TRACE_PACKAGE, body))
    bare_barrier(bench)
    for job in (first, first + 1):
        body = SendResult(GRIDCO, job, HASH, HASH)
        bench.accept(bench.write("cloud-a", Kind.TRACE_RESULT, body))
    bare_barrier(bench)
    for job in (first, first + 1):
        body = JudgeResults(job, [], [TraceResidualCheck(0, 1)])
        bench.accept(bench.write(GRIDCO, Kind.TRACE_JUDGEMENT, body))
    bare_barrier(bench)


# Claims


def let_claims_meet(bench: Bench, number: int) -> None:
    """Claims of all kinds wait for one barrier, sent in the reverse of the order of their effects.

    Somebody comes and somebody leaves with it; what is done for them before and after shows in the
    state. Carbon is that of `carbon_harness`, with `a` as Ann and `b` as Bob.
    """
    first_s = SLOT + (10 + 5 * number) * LENGTH_S
    cleared_s, later_s = first_s + 2 * LENGTH_S, first_s + 3 * LENGTH_S
    bench.open(first_s=first_s, slots=3)
    for slot_s in range(first_s, later_s, LENGTH_S):
        send_orders(bench, slot_s)
    bench.walk(Phase.CLEARED, first_s=first_s, slots=3)
    bench.move(Phase.DELIVERED, first_s=first_s, slots=2)
    seen = {"a": [each.net_wh for each in ANN], "b": [each.net_wh for each in BOB]}
    owners = report(bench, MARKET, first_s, 2, seen)
    bench.move(Phase.METERED, first_s=first_s, slots=2)
    bench.move(Phase.SETTLED, first_s=first_s, slots=2)
    parts = {owner: [part(), part()] for owner in owners} | {"a": ANN, "b": BOB}
    prices = msgspec.structs.replace(TARIFF, billing_day=f"2023-12-0{number + 1}")
    coming, leaving = f"{COMING}-{number}", f"{LEAVING}-{number}"
    sent = [
        bench.write(OPERATOR, Kind.CLOSE_ACCOUNT, CloseAccount(leaving, 0)),
        *(bench.deposit(name, UNIT // 7) for name in (coming, leaving)),
        *(bench.withdraw(name, UNIT // 3) for name in ("a-b", leaving)),
        *(bench.rotate(name, f"{name}/{number}") for name in ("a", leaving)),
        *(bench.grant(name, Role.ISSUER) for name in (f"{coming}.meter", coming, leaving)),
        *(bench.meter(name) for name in (leaving, coming)),
        bench.register(coming, AccountMode.POSTPAID, submitted_ms=2),
        bench.register(coming, AccountMode.PREPAID, submitted_ms=1),
        *(
            bench.tariff(msgspec.structs.replace(prices, region=region), first_s=later_s)
            for region in ("east", "west", "south", "east", "north", "west", "east")
        ),
        bench.slot_carbon(*SLOTS, first_s=first_s),
        *(bench.member_carbon(name, *each, first_s=first_s) for name, each in parts.items()),
        bench.curtailment((1, 100, "line-7"), (0, 50, "bus-2"), slot_s=cleared_s),
    ]
    bench.accept(*sent)
    barrier = bench.phase(Phase.DELIVERED, first_s=cleared_s)
    with_old_key = bench.withdraw("a", 1)
    assert bench.told(barrier, with_old_key) == [Verdict.ACCEPTED, Verdict.BAD_SIGNATURE]
    bench.wallet._nonces["a"] -= 1
    for name in ("a", leaving):
        bench.use_key(name, f"{name}/{number}")
    bench.refuse(bench.rotate(leaving, leaving), Verdict.ROLE_MISSING)
    bench.move(Phase.OPEN, first_s=later_s)
    refuse_unreadable_orders(bench, later_s)
    refuse_unreadable_readings(bench, cleared_s)
    advance(bench, MARKET, cleared_s, Phase.SETTLED)
    bench.accept(
        bench.reading("b", 0, 300, slot_s=cleared_s, version=2, quality=Quality.SUBSTITUTED),
        bench.reading("b", 0, 200, slot_s=cleared_s, sender=METERING, quality=Quality.ESTIMATED),
    )
    for name in MICROGRIDS:
        bench.accept(bench.member_carbon(name, part(load=(1, 1)), first_s=cleared_s))
    bench.move(Phase.FINAL, first_s=first_s, slots=3)
    advance(bench, MARKET, later_s, Phase.SETTLED, {})
    bench.accept(batch(bench, MARKET, later_s, "a-b", [-5], version=2))  # who has no bill that day
    advance(bench, MARKET, later_s, Phase.FINAL)
