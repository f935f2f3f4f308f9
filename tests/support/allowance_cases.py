"""Verdict table rows for allowance transactions.

Each scheme is named after the state of its first cycle. Ann and Dan hold ten allowances in every
scheme that has opened a cycle; in `verified` their emissions amount to four allowances.
"""

from collections.abc import Callable

import msgspec
from tests.support.ledger_harness import OPERATOR, Bench, Signed

from gridpact.core.codec import Wire
from gridpact.core.model import Role, Side
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.allowances.terms import AdvanceCycle
from gridpact.ledger.allowances.types import (
    AllocateAllowances,
    Allocation,
    AllocationPayload,
    AllowancesPayload,
    Basis,
    CancelAllowances,
    CloseCycle,
    Emissions,
    EmissionsPayload,
    OpenCycle,
    SchemeRules,
    SetAllowanceRules,
    StateEmissions,
    SurrenderAllowances,
    SurrenderPayload,
    TransferAllowances,
    VerifyCycle,
)
from gridpact.ledger.goods.types import (
    ORDERS_MAX,
    CancelGoodsOrder,
    GoodsOrderPayload,
    MatchGoods,
    PlaceGoodsOrder,
)
from gridpact.ledger.rules.transactions import Kind

MINISTRY = "ministry"
IDLE, OPEN, TRACED, VERIFIED, CLOSED = "idle", "open", "traced", "verified", "closed"
RULES = SchemeRules(10**9, Emissions.STATED, 0, 1, 0, 0, 1000, 2**40, 0, 0)
"""Scheme rules under which one allowance covers one kilogram."""
FIRST, LAST = "2023-11-01", "2023-11-30"
EARLIER = "2023-10-01"
SHARED = Allocation(Basis.STATED, 20, 0, FIRST, FIRST)

Make = Callable[..., object]


def open_schemes(bench: Bench, barrier: Callable[[Bench], None]) -> None:
    """Set up the schemes, cycles and orders that the rows refer to."""

    def send(*transactions: tuple[Kind, Wire, Wire | None]) -> None:
        bench.accept(*(bench.write(MINISTRY, *transaction) for transaction in transactions))

    bench.accept(bench.register(MINISTRY), bench.grant(MINISTRY, Role.ALLOWANCE_AUTHORITY))
    barrier(bench)
    traced = msgspec.structs.replace(RULES, emissions=Emissions.USED)
    for scheme in (IDLE, OPEN, TRACED, VERIFIED, CLOSED):
        rules = traced if scheme == TRACED else RULES
        send((Kind.ALLOWANCE_RULES, SetAllowanceRules(scheme, rules, 0), None))
    barrier(bench)
    begun = (OPEN, TRACED, VERIFIED, CLOSED)
    for scheme in begun:
        for member in ("ann", "dan"):
            part = AllocateAllowances(scheme, 1, member, 0)
            send((Kind.ALLOCATION, part, AllocationPayload(10)))
        send((Kind.OPEN_CYCLE, OpenCycle(scheme, 1, FIRST, LAST, SHARED, 0), None))
    barrier(bench)
    for scheme in (VERIFIED, CLOSED):
        for member in ("ann", "dan"):
            stated = StateEmissions(scheme, 1, member, 0)
            send((Kind.EMISSIONS, stated, EmissionsPayload(4 * 10**9)))
        send((Kind.VERIFY_CYCLE, VerifyCycle(scheme, 1, 0), None))
    barrier(bench)
    send((Kind.CLOSE_CYCLE, CloseCycle(CLOSED, 1, 0), None))
    barrier(bench)
    offer = GoodsOrderPayload(Side.OFFER, 1, 1, 0)
    bid = GoodsOrderPayload(Side.BID, 1, 1, 0)
    bench.accept(
        bench.write("ann", Kind.GOODS_ORDER, PlaceGoodsOrder("allowances", OPEN), offer),
        *(
            bench.write("dan", Kind.GOODS_ORDER, PlaceGoodsOrder("allowances", OPEN), bid)
            for _ in range(ORDERS_MAX)
        ),
    )


def policies(make: Make, auditor: str) -> list[object]:
    """Rows of `allowance_rules`."""

    def body(scheme: str, unit_ug: int = 10**6) -> SetAllowanceRules:
        return SetAllowanceRules(scheme, msgspec.structs.replace(RULES, unit_ug=unit_ug), 0)

    return [
        make("expired, no role, a cycle runs", auditor, body(OPEN), None, 0),
        make("no role, a cycle runs", auditor, body(OPEN)),
        make("a cycle runs, another unit", MINISTRY, body(OPEN)),
        make("another unit", MINISTRY, body(CLOSED)),
        make("", MINISTRY, body(CLOSED, RULES.unit_ug)),
        make("a new scheme", MINISTRY, body("new")),
    ]


def allocations(make: Make, odd: Wire, auditor: str) -> list[object]:
    """Rows of `allocation`."""
    some, none = AllocationPayload(1), AllocateAllowances("none", 9, "nobody", 0)
    return [
        make("expired, odd payload, no role, nobody", auditor, none, odd, 0),
        make("odd payload, no role, nobody", auditor, none, odd),
        make("no role, nobody", auditor, none, some),
        make("nobody, no scheme", MINISTRY, none, some),
        make("no scheme", MINISTRY, AllocateAllowances("none", 9, "ann", 0), some),
        make("cycle 9, one runs", MINISTRY, AllocateAllowances(OPEN, 9, "ann", 0), some),
        make("one runs", MINISTRY, AllocateAllowances(OPEN, 2, "ann", 0), some),
        make("", MINISTRY, AllocateAllowances(CLOSED, 2, "ann", 0), some),
    ]


def openings(make: Make, auditor: str) -> list[object]:
    """Rows of `open_cycle`."""
    wrong = Allocation(Basis.EQUAL, 1, 7, FIRST, FIRST)

    def body(scheme: str, cycle: int, first: str = EARLIER, how: Allocation = wrong) -> OpenCycle:
        return OpenCycle(scheme, cycle, first, "2023-12-31", how, 0)

    return [
        make("expired, no role, no scheme", auditor, body("none", 9), None, 0),
        make("no role, no scheme", auditor, body("none", 9)),
        make("no scheme", MINISTRY, body("none", 9)),
        make("cycle 9, one runs", MINISTRY, body(OPEN, 9)),
        make("one runs, begins too early", MINISTRY, body(OPEN, 2)),
        make("begins too early, rate without use", MINISTRY, body(CLOSED, 2)),
        make("rate without use", MINISTRY, body(CLOSED, 2, "2023-12-01")),
        make("", MINISTRY, body(CLOSED, 2, "2023-12-01", SHARED)),
    ]


def statements(make: Make, odd: Wire, auditor: str) -> list[object]:
    """Rows of `emissions`."""
    some, none = EmissionsPayload(1), StateEmissions("none", 9, "nobody", 0)
    return [
        make("expired, odd payload, no role, nobody", auditor, none, odd, 0),
        make("odd payload, no role, nobody", auditor, none, odd),
        make("no role, nobody", auditor, none, some),
        make("nobody, no scheme", MINISTRY, none, some),
        make("no scheme", MINISTRY, StateEmissions("none", 9, "ann", 0), some),
        make("cycle 9", MINISTRY, StateEmissions(CLOSED, 9, "ann", 0), some),
        make("cycle is closed", MINISTRY, StateEmissions(CLOSED, 1, "ann", 0), some),
        make("of a scheme that traces", MINISTRY, StateEmissions(TRACED, 1, "ann", 0), some),
        make("", MINISTRY, StateEmissions(OPEN, 1, "ann", 0), some),
    ]


def endings(
    make: Make, auditor: str, body: type[VerifyCycle | CloseCycle], waits: str
) -> list[object]:
    """Rows of `verify_cycle` and `close_cycle`; `waits` names the scheme that is ready for it."""
    return [
        make("expired, no role, no scheme", auditor, body("none", 9, 0), None, 0),
        make("no role, no scheme", auditor, body("none", 9, 0)),
        make("no scheme", MINISTRY, body("none", 9, 0)),
        make("cycle 9 of a closed one", MINISTRY, body(CLOSED, 9, 0)),
        make("cycle is closed", MINISTRY, body(CLOSED, 1, 0)),
        make("", MINISTRY, body(waits, 1, 0)),
    ]


def surrenders(make: Make, odd: Wire, auditor: str) -> list[object]:
    """Rows of `surrender`."""

    def body(scheme: str, cycle: int = 1) -> SurrenderAllowances:
        return SurrenderAllowances(scheme, cycle)

    eleven = SurrenderPayload(11)
    return [
        make("expired, odd payload, no role, no scheme", auditor, body("none"), odd, 0),
        make("odd payload, no role, no scheme", auditor, body("none"), odd),
        make("no role, no scheme", auditor, body("none"), eleven),
        make("no scheme", "ann", body("none"), eleven),
        make("cycle 9 of a closed one", "ann", body(CLOSED, 9), eleven),
        make("cycle is closed, has 10", "ann", body(CLOSED), eleven),
        make("nothing is verified, has 10", "ann", body(OPEN), eleven),
        make("has 10, 4 are due", "ann", body(VERIFIED), eleven),
        make("4 are due", "ann", body(VERIFIED), SurrenderPayload(5)),
        make("", "ann", body(VERIFIED), SurrenderPayload(4)),
    ]


def uses(
    make: Make,
    odd: Wire,
    auditor: str,
    body: Callable[[str], CancelAllowances | TransferAllowances],
) -> list[object]:
    """Rows of `allowance_cancel` and `allowance_transfer`."""
    return [
        make("expired, odd payload, no role, no scheme", auditor, body("none"), odd, 0),
        make("odd payload, no role, no scheme", auditor, body("none"), odd),
        make("no role, no scheme", auditor, body("none"), AllowancesPayload(1, "")),
        make("no scheme", "ann", body("none"), AllowancesPayload(1, "")),
        make("has 10, offers 1 of them", "ann", body(OPEN), AllowancesPayload(10, "")),
        make("", "ann", body(OPEN), AllowancesPayload(9, "")),
    ]


def orders(make: Make, odd: Wire, auditor: str, guest: str) -> list[object]:
    """Rows of `goods_order`."""
    none, book = PlaceGoodsOrder("allowances", "none"), PlaceGoodsOrder("allowances", OPEN)
    dear = GoodsOrderPayload(Side.BID, QUANTITY_MAX, QUANTITY_MAX, 0)

    def offer(quantity: int) -> GoodsOrderPayload:
        return GoodsOrderPayload(Side.OFFER, 1, quantity, 0)

    return [
        make("expired, odd payload, no role", auditor, none, odd, 0),
        make("odd payload, no role", auditor, none, odd),
        make("no role, no account", auditor, none, dear),
        make("no account", guest, none, dear),
        make("16 bids are there, too dear", "dan", book, dear),
        make("too dear", "eve", book, dear),
        make("no such good", "ann", none, offer(11)),
        make("no such register", "ann", PlaceGoodsOrder("sand", OPEN), offer(11)),
        make("has 10", "ann", book, offer(11)),
        make("offers already", "ann", book, GoodsOrderPayload(Side.BID, 1, 1, 0)),
        make("", "ann", book, offer(9)),
    ]


def withdrawals(make: Make, auditor: str) -> list[object]:
    """Rows of `goods_cancel`."""
    none = CancelGoodsOrder("allowances", "none", 1)

    def first(bench: Bench) -> Signed:
        nonce = bench.party("ann").nonce
        body = CancelGoodsOrder("allowances", OPEN, nonce)
        return bench.write("ann", Kind.GOODS_CANCEL, body)

    return [
        make("expired, no role, no order", auditor, none, None, 0),
        make("no role, no order", auditor, none),
        make("no order", "ann", none),
        ("", "ann", first),
    ]


def matchings(make: Make, auditor: str) -> list[object]:
    """Rows of `goods_matching`."""
    none = MatchGoods("allowances", "none", 0)
    return [
        make("expired, no role, no such good", auditor, none, None, 0),
        make("no role, no such good", auditor, none),
        make("no such good", OPERATOR, none),
        make("", OPERATOR, MatchGoods("allowances", OPEN, 0)),
    ]


def allowances_at_the_barrier() -> list[object]:
    """Return rows whose verdict is only known at the next barrier."""

    def by(sender: str, kind: Kind, body: Wire, payload: Wire | None = None) -> object:
        return lambda bench: bench.write(sender, kind, body, payload)

    equal = Allocation(Basis.EQUAL, 9, 0, FIRST, FIRST)
    days = ("2023-12-01", "2023-12-31")
    alone, shared = OpenCycle(IDLE, 1, *days, SHARED, 0), OpenCycle(IDLE, 1, *days, equal, 0)
    gift = AllowancesPayload(1, "")
    return [
        (
            "gift to nobody",
            "ann",
            by("ann", Kind.ALLOWANCE_TRANSFER, TransferAllowances(OPEN, "nobody", 0), gift),
        ),
        (
            "slots are not final",
            MINISTRY,
            by(MINISTRY, Kind.VERIFY_CYCLE, VerifyCycle(TRACED, 1, 0)),
        ),
        ("20 to share, no part of anybody", MINISTRY, by(MINISTRY, Kind.OPEN_CYCLE, alone)),
        ("nobody's emissions", MINISTRY, by(MINISTRY, Kind.VERIFY_CYCLE, VerifyCycle(OPEN, 1, 0))),
        ("", MINISTRY, by(MINISTRY, Kind.OPEN_CYCLE, shared)),
        ("", MINISTRY, by(MINISTRY, Kind.CLOSE_CYCLE, CloseCycle(VERIFIED, 1, 0))),
        ("", "ann", by("ann", Kind.ALLOWANCE_TRANSFER, TransferAllowances(OPEN, "dan", 0), gift)),
        ("", OPERATOR, by(OPERATOR, Kind.GOODS_MATCHING, MatchGoods("allowances", OPEN, 0))),
    ]


def table(
    row: Callable[[Kind], Make], odd: Wire, negative: Wire, auditor: str, guest: str
) -> list[tuple[str, list[object]]]:
    """Return the rows of every transaction kind.

    Args:
        row: Returns the row factory of a kind.
        odd: A payload that is invalid for every kind.
        negative: An invalid payload with a negative number, for single-number payloads.
        auditor: A party whose role permits none of these kinds.
        guest: A member without an account.
    """

    def gift(scheme: str) -> TransferAllowances:
        return TransferAllowances(scheme, "dan", 0)

    verify, close = row(Kind.VERIFY_CYCLE), row(Kind.CLOSE_CYCLE)
    cancel, give = row(Kind.ALLOWANCE_CANCEL), row(Kind.ALLOWANCE_TRANSFER)
    return [
        ("allowance_rules", policies(row(Kind.ALLOWANCE_RULES), auditor)),
        ("allocation", allocations(row(Kind.ALLOCATION), negative, auditor)),
        ("open_cycle", openings(row(Kind.OPEN_CYCLE), auditor)),
        ("emissions", statements(row(Kind.EMISSIONS), negative, auditor)),
        ("verify_cycle", endings(verify, auditor, VerifyCycle, OPEN)),
        ("surrender", surrenders(row(Kind.SURRENDER), negative, auditor)),
        ("allowance_cancel", uses(cancel, odd, auditor, CancelAllowances)),
        ("allowance_transfer", uses(give, odd, auditor, gift)),
        ("close_cycle", endings(close, auditor, CloseCycle, VERIFIED)),
        ("goods_order", orders(row(Kind.GOODS_ORDER), odd, auditor, guest)),
        ("goods_cancel", withdrawals(row(Kind.GOODS_CANCEL), auditor)),
        ("goods_matching", matchings(row(Kind.GOODS_MATCHING), auditor)),
    ]


def list_advance_rows(make: Make, auditor: str) -> list[object]:
    """Return the cases of `advance_cycle`, for a ledger under the latest rules."""
    return [
        make("no role", auditor, AdvanceCycle(0)),
        make("no scheme of a real market", OPERATOR, AdvanceCycle(0)),
    ]
