"""Carbon allowance cycles in a simulation: allocation, trading and surrender.

A cycle ends after a day whose slots are all final. Members with a deficit bid for it at the price
of the fine, and members with a surplus offer it at half that price; the order book sets the price.
Personal carbon accounts skip trading and surrender.
"""

from collections import Counter
from dataclasses import dataclass
from datetime import timedelta
from typing import TYPE_CHECKING, Any, cast

from gridpact.core.model import (
    ALLOWANCE_AUTHORITY,
    AllowanceCycleResult,
    AllowancePolicy,
    AllowanceRule,
    AllowanceStatementResult,
    CarbonStatement,
    LaterAllocation,
    Phase,
    Side,
)
from gridpact.core.units import PERMILLE, QUANTITY_MAX, UG_PER_G
from gridpact.ledger.allowances.keys import REGISTER, holding_key
from gridpact.ledger.allowances.types import (
    UNITS_MAX,
    AllocateAllowances,
    Allocation,
    AllocationPayload,
    AllowanceHolding,
    AllowanceStatement,
    Basis,
    CloseCycle,
    Cycle,
    CycleState,
    Emissions,
    EmissionsPayload,
    OpenCycle,
    SchemeRules,
    SetAllowanceRules,
    StateEmissions,
    SurrenderAllowances,
    SurrenderPayload,
    VerifyCycle,
)
from gridpact.ledger.goods.types import GoodsOrderPayload, MatchGoods, PlaceGoodsOrder
from gridpact.ledger.rules.keys import carbon_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.simulation.runner.carbon import list_plant_factors

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.codec import Wire
    from gridpact.core.model import CarbonPolicy, Member, Scenario, Slot
    from gridpact.node.client.submitter import TransactionRequest
    from gridpact.simulation.runner.outbox import Outbox
    from gridpact.simulation.runner.stored_results import RunLedger

SCHEMES = {AllowanceRule.TRADING: "trading", AllowanceRule.PERSONAL: "personal"}
"""Name of each scheme on the ledger."""
BASES = {
    LaterAllocation.EQUAL: Basis.EQUAL,
    LaterAllocation.BENCHMARK: Basis.USE,
    LaterAllocation.HISTORY: Basis.HISTORY,
}
EMISSIONS = {
    "traced": Emissions.USED,
    "contractual": Emissions.SUPPLIED,
    "generated": Emissions.STATED,
}


def scheme_rules(policy: AllowancePolicy) -> SchemeRules:
    """Convert an allowance policy to the scheme rules stored on the ledger."""
    trades = policy.rule is AllowanceRule.TRADING
    return SchemeRules(
        unit_ug=policy.unit_g * UG_PER_G,
        emissions=EMISSIONS[policy.emissions],
        threshold=0,
        fine_micro=policy.fine_micro,
        fine_price_permille=0,
        owed_permille=PERMILLE if trades else 0,
        banked_permille=PERMILLE if trades else 0,
        banked_max=UNITS_MAX,
        automatic=int(not trades),
        shared=int(not trades),
    )


@dataclass(slots=True)
class AllowanceRun:
    """Simulates the allowance authority and the members' allowance transactions."""

    scenario: Scenario
    policy: AllowancePolicy
    outbox: Outbox

    @property
    def scheme(self) -> str:
        """Name of the scheme on the ledger."""
        return SCHEMES[self.policy.rule]

    def founding(self) -> list[TransactionRequest]:
        """Sign the transaction that sets the scheme's rules; it is sent after registration."""
        body = SetAllowanceRules(self.scheme, scheme_rules(self.policy), 0)
        return [self._by_authority(Kind.ALLOWANCE_RULES, body)]

    async def begin_day(self, number: int) -> None:
        """Open an allowance cycle if one begins on this day; the next barrier allocates."""
        if number % self.policy.cycle_days:
            return
        cycle, days = self._find_cycle(number)
        first, last = self._day(days[0]), self._day(days[-1])
        shares = {
            member.participant_id: self.policy.per_member_day * self._count_days(member, days)
            for member in self.scenario.members
        }
        budget = sum(shares.values())
        allocation = Allocation(Basis.EQUAL, budget, 0, first, first)
        if number:
            previous = self._day(number - self.policy.cycle_days), self._day(number - 1)
            basis = BASES[self.policy.later]
            if basis == Basis.USE and self.policy.emissions == "generated":
                basis = Basis.OUTPUT
            allocation = Allocation(basis, budget, self.policy.rate, *previous)
        stated = []
        # The ledger's equal shares know no membership dates, so unequal ones must be stated.
        if allocation.basis == Basis.EQUAL and len(set(shares.values())) > 1:
            allocation = Allocation(Basis.STATED, budget, 0, first, first)
            stated = [
                self._by_authority(
                    Kind.ALLOCATION,
                    AllocateAllowances(self.scheme, cycle, name, 0),
                    AllocationPayload(quantity),
                )
                for name, quantity in shares.items()
            ]
        body = OpenCycle(self.scheme, cycle, first, last, allocation, 0)
        await self.outbox.submit_checked([*stated, self._by_authority(Kind.OPEN_CYCLE, body)])

    async def end_day(self, number: int, slots: Sequence[Slot]) -> None:
        """On a cycle's last day, verify emissions, trade and surrender allowances, and close it.

        The day's slots are already final, so moving them to `FINAL` again only triggers a barrier.
        """
        cycle, days = self._find_cycle(number)
        if number != days[-1]:
            return
        declared = []
        if self.policy.emissions == "generated":
            declared = await self._declare_emissions(cycle, days)
        verified = self._by_authority(Kind.VERIFY_CYCLE, VerifyCycle(self.scheme, cycle, 0))
        await self.outbox.submit_checked([*declared, verified])
        await self.outbox.move(slots, Phase.FINAL)
        if self.policy.rule is AllowanceRule.TRADING:
            # A bid that its member cannot fund is rejected; the member is fined at closing.
            await self.outbox.send(self._orders(await self._holdings()))
            matched = MatchGoods(REGISTER, self.scheme, 0)
            await self.outbox.submit_checked(
                [self.outbox.by_operator(Kind.GOODS_MATCHING, matched)]
            )
            await self.outbox.move(slots, Phase.FINAL)
            await self.outbox.submit_checked(self._surrenders(cycle, await self._holdings()))
        closed = self._by_authority(Kind.CLOSE_CYCLE, CloseCycle(self.scheme, cycle, 0))
        await self.outbox.submit_checked([closed])
        await self.outbox.move(slots, Phase.FINAL)

    async def _declare_emissions(self, cycle: int, days: range) -> list[TransactionRequest]:
        """Declare each plant's output in the cycle's carbon statements times its emission factor.

        Source: [XIONG23], 4.2.5. Ours: the paper does not say how emissions are determined.
        """
        members, rules = self.scenario.members, cast("CarbonPolicy", self.scenario.carbon).rules
        factors = list_plant_factors(self.scenario, rules)
        factors = factors or [rules.generation_mg_per_kwh] * len(members)
        transactions = []
        for member, mg_per_kwh in zip(members, factors, strict=True):
            name = member.participant_id
            keys = [carbon_key(name, self._day(number)) for number in days]
            values = await self.outbox.engine.values(keys)
            output_wh = sum(day.generated_wh for day in values if isinstance(day, CarbonStatement))
            body = StateEmissions(self.scheme, cycle, name, 0)
            payload = EmissionsPayload(output_wh * mg_per_kwh)
            transactions.append(self._by_authority(Kind.EMISSIONS, body, payload))
        return transactions

    def _find_cycle(self, number: int) -> tuple[int, range]:
        """Return the number and the days of the cycle that includes a day of the run."""
        length = self.policy.cycle_days
        first = number - number % length
        return number // length + 1, range(first, min(first + length, self.scenario.days))

    def _day(self, number: int) -> str:
        return (self.scenario.first_day + timedelta(days=number)).isoformat()

    def _count_days(self, member: Member, numbers: range) -> int:
        """Return on how many of these days of the run a member takes part."""
        days = (self.scenario.first_day + timedelta(days=number) for number in numbers)
        return sum((member.from_day or day) <= day <= (member.to_day or day) for day in days)

    def _by_authority(
        self, kind: Kind, body: Wire, payload: Wire | None = None
    ) -> TransactionRequest:
        return self.outbox.by(ALLOWANCE_AUTHORITY, kind, body, payload)

    async def _holdings(self) -> dict[str, AllowanceHolding]:
        """Return the allowance holdings of the members that took part in the cycle."""
        names = [member.participant_id for member in self.scenario.members]
        values = await self.outbox.engine.values([holding_key(name, self.scheme) for name in names])
        pairs = zip(names, values, strict=True)
        return {name: value for name, value in pairs if isinstance(value, AllowanceHolding)}

    def _orders(self, holdings: dict[str, AllowanceHolding]) -> list[TransactionRequest]:
        transactions = []
        fine_micro = self.policy.fine_micro
        for name, holding in holdings.items():
            surplus = holding.flows.held - holding.duty.due
            if not surplus:
                continue
            side, price_micro = (
                (Side.OFFER, fine_micro // 2) if surplus > 0 else (Side.BID, fine_micro)
            )
            order = GoodsOrderPayload(side, price_micro, min(abs(surplus), QUANTITY_MAX), 0)
            body = PlaceGoodsOrder(REGISTER, self.scheme)
            transactions.append(self.outbox.by(name, Kind.GOODS_ORDER, body, order))
        return transactions

    def _surrenders(
        self, cycle: int, holdings: dict[str, AllowanceHolding]
    ) -> list[TransactionRequest]:
        body = SurrenderAllowances(self.scheme, cycle)
        transactions = []
        for name, holding in holdings.items():
            quantity = min(holding.flows.held - holding.locked, holding.duty.due)
            if quantity:
                payload = SurrenderPayload(quantity)
                transactions.append(self.outbox.by(name, Kind.SURRENDER, body, payload))
        return transactions


def read_allowance_results(
    store: RunLedger,
) -> tuple[tuple[AllowanceCycleResult, ...], tuple[AllowanceStatementResult, ...]]:
    """Return the closed cycles of a run and the members' statements, in time order."""
    closed, statements, owed = {}, [], Counter[int]()
    for key, entry in store.entries():
        value = entry.value
        if isinstance(value, Cycle) and value.state == CycleState.CLOSED:
            closed[int(key.split("/")[2])] = value
        elif isinstance(value, AllowanceStatement):
            _, participant, _, number = key.split("/")
            statements.append(
                _build_result(
                    AllowanceStatementResult,
                    *(value, value.flows, value.duty),
                    participant_id=participant,
                    cycle=int(number),
                )
            )
            owed[int(number)] += value.duty.owed
    cycles = [
        _build_result(AllowanceCycleResult, cycle, cycle.flows, cycle=number, owed=owed[number])
        for number, cycle in closed.items()
    ]
    cycles.sort(key=lambda each: each.cycle)
    statements.sort(key=lambda each: (each.cycle, each.participant_id))
    return tuple(cycles), tuple(statements)


def _build_result[Filled: (AllowanceCycleResult, AllowanceStatementResult)](
    kind: type[Filled], *sources: object, **known: Any
) -> Filled:
    """Build a dataclass, copying each field not in `known` from the first source that has it."""
    for name in kind.__dataclass_fields__.keys() - known.keys():
        known[name] = next(getattr(source, name) for source in sources if hasattr(source, name))
    return kind(**known)
