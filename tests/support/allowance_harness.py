"""An in-memory ledger with an allowance authority and a small scheme.

A final slot serves as the barrier. One allowance covers ten grams, so that two households emit
several whole allowances in two slots.
"""

from collections.abc import Sequence

import msgspec
from tests.support.carbon_harness import SLOTS, allotment, settle, with_carbon
from tests.support.ledger_harness import (
    LENGTH_S,
    SLOT,
    TARIFF,
    Bench,
    Signed,
    genesis_with,
    with_one_seat,
)

from gridpact.core.model import Phase, Role, Side, Verdict
from gridpact.ledger.allowances.keys import cycle_key, holding_key, holding_of, statement_key
from gridpact.ledger.allowances.types import (
    AllocateAllowances,
    Allocation,
    AllocationPayload,
    AllowanceHolding,
    AllowancesPayload,
    AllowanceStatement,
    Basis,
    CancelAllowances,
    CloseCycle,
    Cycle,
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
from gridpact.ledger.app.application import BlockResult
from gridpact.ledger.goods.types import (
    CancelGoodsOrder,
    GoodsOrderPayload,
    MatchGoods,
    PlaceGoodsOrder,
)
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Scoring
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import SimulatedKeys

AUTHORITY = "authority"
SCHEME = "ets"
UNIT_UG = 10_000_000
DAY_BEFORE = "2023-11-13"
"""Billing day of the slot that only serves as a barrier."""
QUIET_S = SLOT - 100 * LENGTH_S
RULES = SchemeRules(
    unit_ug=UNIT_UG,
    emissions=Emissions.STATED,
    threshold=0,
    fine_micro=1_000,
    fine_price_permille=0,
    owed_permille=1000,
    banked_permille=1000,
    banked_max=2**40,
    automatic=0,
    shared=0,
)
"""Emissions trading rules: a shortfall is fined and stays owed, and any surplus is banked."""
PERSONAL = msgspec.structs.replace(
    RULES, emissions=Emissions.USED, owed_permille=0, banked_permille=0, automatic=1, shared=1
)
"""Personal carbon accounts: members with higher emissions pay those with lower emissions."""


def allocation(
    basis: Basis, budget: int, rate: int = 0, since: str = DAY_BEFORE, until: str = DAY_BEFORE
) -> Allocation:
    return Allocation(basis, budget, rate, since, until)


class AllowanceBench(Bench):
    """A bench whose members have a deposit and a meter, but no allowances yet."""

    def __init__(
        self,
        *members: str,
        rules: SchemeRules = RULES,
        scores: Scoring | None = None,
        parties: Sequence[tuple[str, Role]] = (),
    ) -> None:
        self.sent: list[Signed] = []
        """All transactions passed to `block`, in order."""
        keys = SimulatedKeys(7)
        genesis = with_one_seat(
            genesis_with(keys, parties=[(AUTHORITY, Role.ALLOWANCE_AUTHORITY), *parties])
        )
        genesis = with_carbon(genesis)
        scored = msgspec.structs.replace(genesis.markets[0], scores=scores)
        genesis = msgspec.structs.replace(genesis, markets=[scored, *genesis.markets[1:]])
        super().__init__(genesis, keys)
        self.open(first_s=QUIET_S, prices=msgspec.structs.replace(TARIFF, billing_day=DAY_BEFORE))
        self.walk(Phase.FINAL, first_s=QUIET_S)
        if members:
            self.join(*members, deposit_nano=10**9)
        self.accept(self.rules(rules))
        self.barrier()

    def block(self, *transactions: Signed, time_s: int = 0) -> BlockResult:
        """Execute a block and record its transactions in `sent`."""
        self.sent += transactions
        return super().block(*transactions, time_s=time_s)

    def barrier(self) -> None:
        """Apply deferred transactions without changing the phase of any slot."""
        self.accept(self.phase(Phase.FINAL, first_s=QUIET_S))

    def trade_a_day(self) -> None:
        """Run the two slots of `carbon_harness` from registration to final, including carbon."""
        settle(self)
        self.accept(*allotment(self))
        self.move(Phase.FINAL, slots=len(SLOTS))

    def by_claim(self, transaction: Signed) -> Verdict:
        """Submit a deferred transaction and return its verdict at the next barrier."""
        self.accept(transaction)
        self.barrier()
        candidate = self.candidate(*transaction)
        envelope = candidate.transaction.envelope  # type: ignore[union-attr]
        return self.events[f"claim/{envelope.sender}/{envelope.nonce}"]

    # Transaction builders

    def rules(self, rules: SchemeRules = RULES, scheme: str = SCHEME) -> Signed:
        body = SetAllowanceRules(scheme, rules, 0)
        return self.write(AUTHORITY, Kind.ALLOWANCE_RULES, body)

    def part(self, member: str, quantity: int, cycle: int = 1) -> Signed:
        body = AllocateAllowances(SCHEME, cycle, member, 0)
        return self.write(AUTHORITY, Kind.ALLOCATION, body, AllocationPayload(quantity))

    def opening(
        self,
        how: Allocation,
        cycle: int = 1,
        first: str = "2023-11-14",
        last: str = "2023-11-14",
    ) -> Signed:
        body = OpenCycle(SCHEME, cycle, first, last, how, 0)
        return self.write(AUTHORITY, Kind.OPEN_CYCLE, body)

    def emitted(self, member: str, emitted_ug: int, cycle: int = 1) -> Signed:
        body = StateEmissions(SCHEME, cycle, member, 0)
        return self.write(AUTHORITY, Kind.EMISSIONS, body, EmissionsPayload(emitted_ug))

    def verification(self, cycle: int = 1) -> Signed:
        return self.write(AUTHORITY, Kind.VERIFY_CYCLE, VerifyCycle(SCHEME, cycle, 0))

    def closing(self, cycle: int = 1) -> Signed:
        return self.write(AUTHORITY, Kind.CLOSE_CYCLE, CloseCycle(SCHEME, cycle, 0))

    def surrender(self, member: str, quantity: int, cycle: int = 1) -> Signed:
        body = SurrenderAllowances(SCHEME, cycle)
        return self.write(member, Kind.SURRENDER, body, SurrenderPayload(quantity))

    def cancellation(self, member: str, quantity: int) -> Signed:
        payload = AllowancesPayload(quantity, "for good")
        return self.write(member, Kind.ALLOWANCE_CANCEL, CancelAllowances(SCHEME), payload)

    def gift(self, member: str, other: str, quantity: int) -> Signed:
        payload = AllowancesPayload(quantity, "")
        body = TransferAllowances(SCHEME, other, 0)
        return self.write(member, Kind.ALLOWANCE_TRANSFER, body, payload)

    def good(
        self, member: str, side: Side, price_micro: int, quantity: int, submitted_ms: int = 0
    ) -> Signed:
        """Sign an order for allowances."""
        payload = GoodsOrderPayload(side, price_micro, quantity, submitted_ms)
        return self.write(member, Kind.GOODS_ORDER, PlaceGoodsOrder("allowances", SCHEME), payload)

    def withdrawal_of(self, member: str, nonce: int) -> Signed:
        body = CancelGoodsOrder("allowances", SCHEME, nonce)
        return self.write(member, Kind.GOODS_CANCEL, body)

    def matching(self) -> Signed:
        return self.write("operator", Kind.GOODS_MATCHING, MatchGoods("allowances", SCHEME, 0))

    # State queries

    def holding(self, member: str) -> AllowanceHolding:
        return holding_of(Draft(self.application.state, 0), member, SCHEME)

    def has_holding(self, member: str) -> bool:
        return self.entry(holding_key(member, SCHEME)) is not None

    def cycle(self, number: int = 1) -> Cycle:
        return self.value(cycle_key(SCHEME, number), Cycle)

    def statement(self, member: str, cycle: int = 1) -> AllowanceStatement:
        return self.value(statement_key(member, SCHEME, cycle), AllowanceStatement)
