"""Money, escrow, energy and carbon balance under any sequence of transactions.

Method: Hypothesis generates valid, invalid and unauthorized transactions, and the bench checks the
audit invariants after every block. In addition, no accepted order or withdrawal may exceed its
sender's limit, and no escrow may remain once all slots are final.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import partial

import msgspec
import pytest
from hypothesis import assume, example, given
from hypothesis import strategies as st
from tests.support.carbon_harness import IMPORT_MG_PER_KWH, part, sums, with_carbon
from tests.support.ledger_harness import (
    LENGTH_S,
    MARKET,
    METERING,
    OPERATOR,
    SEALED_WAY,
    SLOT,
    UNIT,
    WAY,
    Bench,
    Signed,
    genesis_with,
    settled_by,
)
from tests.support.searches import examples

from gridpact.core.errors import InvariantError
from gridpact.core.model import (
    AccountMode,
    BillLine,
    LineKind,
    Phase,
    Quality,
    Seal,
    Settlement,
    Side,
    SlotCarbon,
    SlotOrders,
    SlotState,
    Verdict,
)
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.kernel import Account, Leg, account_key
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.keys import position_key, slot_carbon_key, slot_key
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.rules.slots import advance
from gridpact.ledger.rules.transactions import CancelOrder, Kind, OrderPayload
from gridpact.markets.order_book.ledger import clearing
from gridpact.markets.order_book.ledger import sealed_orders as sealing
from gridpact.markets.order_book.ledger import settlement as settling
from gridpact.node import SimulatedKeys

MEMBERS = ("ann", "bob", "dan")
MODES = {
    "ann": (AccountMode.PREPAID, 0),
    "bob": (AccountMode.CREDIT_LIMIT, UNIT // 2),
    "dan": (AccountMode.POSTPAID, 0),
}
SLOTS = (SLOT, SLOT + LENGTH_S)

members = st.sampled_from([*MEMBERS, "nobody"])
slots = st.sampled_from([*SLOTS, SLOT + 1, SLOT + 9 * LENGTH_S])
energies = st.sampled_from([1, 99, 100, 101, 1_000, 2_500, 2**31 - 1])
prices = st.sampled_from([0, 79_999, 80_000, 100_001, 150_000, 200_000, 300_000, 300_001])
amounts = st.sampled_from([1, UNIT // 3, UNIT, 5 * UNIT, 2**62])

CANCEL = CancelOrder(MARKET, SLOT, 1)
Sent = Callable[[Bench], Signed]


def order(
    member: str, side: Side, price: int, give: int, energy_wh: int, slot_s: int, time: int
) -> Sent:
    limit = max(0, price + give if side == Side.BID else price - give)
    return lambda bench: bench.order(
        member, side, price, energy_wh, limit=limit, slot_s=slot_s, submitted_ms=time
    )


def reading(
    member: str, sender: str, import_wh: int, export_wh: int, version: int, slot_s: int
) -> Sent:
    return lambda bench: bench.reading(
        member,
        import_wh,
        export_wh,
        sender=sender or f"{member}.meter",
        version=version,
        quality=Quality(1 + version % 3),
        slot_s=slot_s,
    )


def drawn_by_all(wh: int, lost_ug: int) -> SlotCarbon:
    """Return the totals of a slot in which every member imported `wh` from the grid."""
    mine = part(load=(wh, wh * IMPORT_MG_PER_KWH))
    return sums([mine] * len(MEMBERS), wh * len(MEMBERS), lost=(0, lost_ug))


transactions = st.one_of(
    st.builds(
        order,
        members,
        st.sampled_from(Side),
        prices,
        st.sampled_from([0, 0, 50_000, -1]),
        energies,
        slots,
        st.integers(0, 3),
    ),
    st.builds(
        lambda member, nonce, slot_s: lambda b: b.cancel(member, nonce, slot_s=slot_s),
        members,
        st.integers(1, 6),
        slots,
    ),
    st.builds(lambda member, amount: lambda b: b.withdraw(member, amount), members, amounts),
    st.builds(lambda member, amount: lambda b: b.deposit(member, amount), members, amounts),
    st.builds(
        reading,
        members,
        st.sampled_from(["", "", METERING, "ann.meter"]),
        st.sampled_from([0, 0, 70, 1_000]),
        st.sampled_from([0, 0, 50, 900]),
        st.integers(1, 4),
        slots,
    ),
    st.builds(
        lambda phase, slot_s, count: lambda b: b.phase(phase, first_s=slot_s, slots=count),
        st.sampled_from(Phase),
        slots,
        st.integers(1, 2),
    ),
    st.builds(
        lambda trade, wh, slot_s: lambda b: b.curtailment((trade, wh, "line-7"), slot_s=slot_s),
        st.integers(0, 3),
        st.sampled_from([1, 1, 50, 99, 10**6]),
        slots,
    ),
    st.builds(
        lambda member, net_wh, version: lambda b: b.batch(member, net_wh, version=version),
        members,
        st.lists(st.sampled_from([-900, 0, 50]), min_size=1, max_size=3),
        st.integers(1, 4),
    ),
    st.builds(
        lambda member, wh, ug, slot_s, count: (
            lambda b: b.member_carbon(member, *[part(load=(wh, ug))] * count, first_s=slot_s)
        ),
        members,
        st.sampled_from([0, 5, 70]),
        st.sampled_from([0, 1, 5 * IMPORT_MG_PER_KWH]),
        slots,
        st.integers(1, 2),
    ),
    st.builds(
        lambda wh, by, slot_s, count: (
            lambda b: b.slot_carbon(*[drawn_by_all(wh, by)] * count, first_s=slot_s)
        ),
        st.sampled_from([0, 5, 5, 70]),
        st.sampled_from([0, 0, 1]),
        slots,
        st.integers(1, 2),
    ),
    st.builds(lambda member: lambda b: b.meter(member, f"{member}.b"), members),
    st.builds(lambda member: lambda b: b.register(member), members),
    st.builds(
        lambda member, key: (
            lambda b: b.sign(member, Kind.CANCEL, CancelOrder("lv1", SLOT, 1), nonce=key)
        ),
        members,
        st.integers(1, 9),
    ),
)

orders = st.builds(
    order,
    st.sampled_from(MEMBERS),
    st.sampled_from(Side),
    st.sampled_from([100_001, 150_000, 200_000]),
    st.sampled_from([0, 20_000]),
    st.sampled_from([1, 99, 100, 1_000]),
    st.sampled_from(SLOTS),
    st.integers(0, 3),
)
"""Orders that are usually accepted, so that trades occur."""


sealed_orders = st.builds(
    lambda side, price, energy_wh: OrderPayload(side, price, energy_wh, price, 0),
    st.sampled_from(Side),
    st.sampled_from([100_001, 150_000, 200_000]),
    st.sampled_from([1, 99, 100, 10**5]),
)
seals = st.tuples(st.sampled_from(MEMBERS), st.sampled_from(SLOTS), sealed_orders)


def open_bench(deposit_nano: int = 0, settlement: Settlement = Settlement.FIRM) -> Bench:
    """Return a bench with two open slots and one member in each account mode."""
    keys = SimulatedKeys(7)
    genesis = with_carbon(genesis_with(keys, sealed_deposit_nano=deposit_nano))
    bench = Bench(settled_by(settlement, genesis), keys)
    for member, (mode, limit_nano) in MODES.items():
        bench.accept(
            bench.register(member, mode, limit_nano),
            bench.meter(member, reporter=METERING),
            bench.deposit(member, UNIT),
        )
    bench.open(slots=2)
    return bench


def send(bench: Bench, write: Sent) -> Verdict:
    """Execute one transaction in its own block, after resynchronizing all nonces."""
    for party in [*MEMBERS, *(f"{member}.meter" for member in MEMBERS), METERING, OPERATOR]:
        bench.wallet.resume(party, bench.party(party).nonce)
    sent = write(bench)
    (receipt,) = bench.decide(sent).receipts
    verdict = Verdict(receipt.verdict)
    transaction = bench.application.readable(sent[0])
    assert not isinstance(transaction, Verdict)
    envelope = transaction.envelope
    if verdict == Verdict.ACCEPTED and envelope.kind in (Kind.ORDER, Kind.WITHDRAW):
        account = bench.value(account_key(envelope.sender), Account)
        unlimited = account.limit_nano == Account.NO_LIMIT
        assert unlimited or account.available_nano >= -account.limit_nano
    return verdict


def finish(bench: Bench, way: tuple[Phase, ...] = WAY) -> None:
    """Submit all missing readings and move all slots to final."""
    for start_s in SLOTS:
        while (phase := bench.slot(start_s).phase) != Phase.FINAL:
            if phase == Phase.DELIVERED:
                for member in MEMBERS:
                    for meter in (f"{member}.meter", f"{member}.b"):
                        if bench.application.party(meter) is not None:
                            bench.wallet.resume(meter, bench.party(meter).nonce)
                            bench.decide(
                                bench.reading(member, 5, meter=meter, version=9, slot_s=start_s)
                            )
            send(
                bench,
                lambda b, phase=phase, start_s=start_s: b.phase(
                    way[way.index(phase) + 1] if phase in way else way[0], first_s=start_s
                ),
            )
            assert bench.slot(start_s).phase != phase
    rooms = {key.partition("/")[0] for key in bench.application.state.entries}
    assert not rooms & {"seals", "orders", "contracts", "readings", "parts", "claim"}
    assert all(bench.account(member)[1] == 0 for member in MEMBERS)


@examples(20, 60)
@given(
    st.sampled_from(Settlement),
    st.lists(orders, min_size=4, max_size=12),
    st.lists(st.lists(transactions, max_size=6), min_size=len(WAY), max_size=len(WAY)),
)
def test_balances_hold_under_arbitrary_transactions(
    settlement: Settlement, placed: list[Sent], between: list[list[Sent]]
) -> None:
    """Advance both slots as far as possible, with arbitrary transactions in between."""
    bench = open_bench(settlement=settlement)
    for write in placed:
        send(bench, write)
    for phase, writes in zip(WAY, between, strict=True):
        for write in writes:
            send(bench, write)
        send(bench, lambda b, phase=phase: b.phase(phase))
        send(bench, lambda b, phase=phase: b.phase(phase, first_s=SLOTS[1]))
    finish(bench)


@examples(10, 30)
@example(Settlement.FIRM, [], [lambda b: b.batch("ann", [-900])], 0)
@given(
    st.sampled_from(Settlement),
    st.lists(orders, min_size=2, max_size=8),
    st.lists(transactions, max_size=6),
    st.sampled_from([0, 5, 70, 10**6]),
)
def test_carbon_can_be_allotted_after_arbitrary_transactions(
    settlement: Settlement, placed: list[Sent], between: list[Sent], load_wh: int
) -> None:
    """The allotment succeeds once the members' parts match their last readings."""
    bench = open_bench(settlement=settlement)
    for write in placed:
        send(bench, write)
    for phase in WAY[:3]:
        send(bench, lambda b, phase=phase: b.phase(phase))
    for phase in WAY[3:5]:
        for member in MEMBERS:
            send(bench, lambda b, member=member, p=phase: last_reading(b, member, load_wh, p))
        send(bench, lambda b, phase=phase: b.phase(phase))
    for write in between:
        send(bench, write)
    assume(bench.slot().phase == Phase.SETTLED)
    assume(bench.entry(slot_carbon_key(MARKET, SLOT)) is None)
    for member in MEMBERS:
        send(bench, lambda b, member=member: last_reading(b, member, load_wh, Phase.FINAL))
        # A generated reading of the metering operator would outrank that of the meter.
        send(bench, lambda b, member=member: b.batch(member, [-load_wh], version=200))
    mine = part(load=(load_wh, load_wh * IMPORT_MG_PER_KWH))
    for member in MEMBERS:
        told = send(bench, lambda b, m=member: b.member_carbon(m, mine, submitted_ms=9))
        assert told == Verdict.ACCEPTED
    drawn = drawn_by_all(load_wh, 0)
    assert send(bench, lambda b: b.slot_carbon(drawn)) == Verdict.ACCEPTED
    finish(bench)
    allotted = bench.value(slot_carbon_key(MARKET, SLOT), SlotCarbon)
    assert allotted.load_ug == len(MEMBERS) * load_wh * IMPORT_MG_PER_KWH


def last_reading(bench: Bench, member: str, load_wh: int, phase: Phase) -> Signed:
    """Sign a reading whose version exceeds all generated ones, and rises with the phase."""
    return bench.reading(member, load_wh, version=100 + phase)


@examples(15, 40)
@given(
    st.lists(seals, min_size=3, max_size=9),
    st.sets(st.integers(0, 8)),
    st.lists(st.lists(transactions, max_size=4), min_size=8, max_size=8),
    st.sampled_from([1, UNIT // 4]),
)
def test_with_sealed_orders_all_sums_stay_zero(
    placed: list[tuple[str, int, OrderPayload]],
    silent: set[int],
    between: list[list[Sent]],
    deposit_nano: int,
) -> None:
    """Some orders are never revealed, and some are not funded."""
    bench = open_bench(deposit_nano)
    kept = []
    for member, slot_s, order in placed:
        write = partial(Bench.seal, sender=member, order=order, slot_s=slot_s)
        if send(bench, lambda b, write=write: write(b)) == Verdict.ACCEPTED:
            kept.append((member, bench.party(member).nonce, order, slot_s))
    for phase, writes in zip(SEALED_WAY, between, strict=False):
        for write in writes:
            send(bench, write)
        for slot_s in SLOTS:
            send(bench, lambda b, phase=phase, slot_s=slot_s: b.phase(phase, first_s=slot_s))
        if phase == Phase.CLOSED:
            for number, (member, nonce, order, slot_s) in enumerate(kept):
                if number not in silent:
                    show = partial(Bench.reveal, sender=member, nonce=nonce, order=order)
                    send(bench, lambda b, show=show, slot_s=slot_s: show(b, slot_s=slot_s))
    finish(bench, SEALED_WAY)
    assert bench.system("fund") >= 0


# Mutants


def cancelling_keeps_the_order(call: Call, body: CancelOrder, _: None) -> Verdict:
    key = position_key("orders", call.sender, body.market, body.slot_start_s)
    held = call.draft.get(key, SlotOrders)
    slot = call.draft.get(slot_key(body.market, body.slot_start_s), SlotState)
    if held is None or slot is None or slot.phase != Phase.OPEN:
        return Verdict.UNKNOWN_ORDER
    escrow = held.orders[0].escrow_nano
    call.draft.post(Leg(account_key(call.sender), escrow, -escrow))
    return Verdict.ACCEPTED


def a_free_cancel(patch: pytest.MonkeyPatch) -> None:
    rule = replace(KINDS[Kind.CANCEL], handler=cancelling_keeps_the_order)
    patch.setitem(KINDS, Kind.CANCEL, rule)


def clearing_frees_nothing(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(clearing, "clear_slot", lambda _, *slot: advance(Phase.CLEARED)(*slot))


def a_lost_watt_hour(patch: pytest.MonkeyPatch) -> None:
    honest = settling.imbalance_line

    def imbalance_line(**arguments: object) -> BillLine | None:
        line = honest(**arguments)
        return line and msgspec.structs.replace(line, energy_wh=line.energy_wh - 1)

    patch.setattr(settling, "imbalance_line", imbalance_line)


def escrow_that_settlement_forgets(patch: pytest.MonkeyPatch) -> None:
    honest = SlotPostings.enter
    patch.setattr(
        SlotPostings,
        "enter",
        lambda self, owner, escrow_nano, lines: honest(self, owner, 0 * escrow_nano, lines),
    )


def a_deposit_that_is_lost_and_not_booked(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(sealing.SlotPostings, "enter", lambda *_: None)


def a_deposit_that_vanishes(patch: pytest.MonkeyPatch) -> None:
    honest = SlotPostings.close

    def close(self: SlotPostings) -> None:
        self.by_kind[LineKind.LOST_DEPOSIT] = 0
        honest(self)

    patch.setattr(SlotPostings, "close", close)


def a_seal_that_stays_when_it_is_revealed(patch: pytest.MonkeyPatch) -> None:
    honest = sealing.store_seals

    def keep(call: Call, market: str, start_s: int, kept: list[Seal]) -> None:
        if call.envelope.kind == Kind.SEALED_ORDER:
            honest(call, market, start_s, kept)

    patch.setattr(sealing, "store_seals", keep)


def a_seal_that_is_free(patch: pytest.MonkeyPatch) -> None:
    honest = sealing.Seal
    patch.setattr(sealing, "Seal", lambda nonce, commitment, _: honest(nonce, commitment, 0))


def sealed_day(bench: Bench) -> None:
    """A trade of two revealed orders; the third stays sealed."""
    bid = OrderPayload(Side.BID, 200_000, 1_000, 200_000, 0)
    offer = OrderPayload(Side.OFFER, 100_001, 101, 100_001, 0)
    for member, order in (("ann", bid), ("dan", offer), ("bob", offer)):
        send(bench, lambda b, member=member, order=order: b.seal(member, order))
    send(bench, lambda b: b.phase(Phase.CLOSED))
    send(bench, lambda b: b.reveal("ann", 1, bid))
    send(bench, lambda b: b.reveal("dan", 1, offer))
    finish(bench, SEALED_WAY)


@pytest.mark.parametrize(
    ("twin", "found"),
    [
        (a_deposit_that_is_lost_and_not_booked, "escrow: accounts hold "),
        (a_deposit_that_vanishes, "postings do not balance"),
        (a_seal_that_stays_when_it_is_revealed, "escrow: accounts hold -"),
        (a_seal_that_is_free, "escrow: accounts hold "),
    ],
)
def test_a_sealed_order_mutant_is_caught(
    twin: Callable[[pytest.MonkeyPatch], None], found: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    twin(monkeypatch)
    bench = open_bench(UNIT // 4)
    with pytest.raises((AssertionError, InvariantError), match=found):
        sealed_day(bench)


def test_the_sealed_day_balances_without_a_mutant() -> None:
    bench = open_bench(UNIT // 4)
    sealed_day(bench)
    assert bench.system("fund") == UNIT // 4 + 1
    assert bench.bill("bob").lost_deposits_nano == -UNIT // 4
    assert bench.slot().traded_wh == 101


def usual_day(bench: Bench) -> list[Verdict]:
    """A trade, a cancel, imbalances of all three."""
    told = [
        send(bench, order("ann", Side.BID, 200_000, 0, 1_000, SLOT, 0)),
        send(bench, order("dan", Side.OFFER, 100_001, 0, 101, SLOT, 0)),
        send(bench, order("bob", Side.OFFER, 290_000, 0, 101, SLOT, 0)),
        send(bench, lambda b: b.cancel("bob", 1)),
    ]
    finish(bench)
    return told


@pytest.mark.parametrize(
    ("twin", "found"),
    [
        (a_free_cancel, "escrow: accounts hold -"),
        (clearing_frees_nothing, "escrow: accounts hold "),
        (a_lost_watt_hour, "Wh from balancing"),
        (escrow_that_settlement_forgets, "escrow: accounts hold "),
    ],
)
def test_a_mutant_is_caught(
    twin: Callable[[pytest.MonkeyPatch], None], found: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    twin(monkeypatch)
    bench = open_bench()
    with pytest.raises(AssertionError, match=found):
        usual_day(bench)


def test_the_day_balances_without_a_mutant() -> None:
    bench = open_bench()
    assert usual_day(bench) == [Verdict.ACCEPTED] * 4
    assert bench.system("fund") == 1
