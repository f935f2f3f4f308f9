"""Carbon allowance policy of a scenario and the results of its compliance cycles."""

from dataclasses import dataclass
from enum import IntEnum
from typing import Literal

ALLOWANCE_AUTHORITY = "allowance-authority"
"""Party id of the authority that allocates allowances in simulated runs."""
EmissionScope = Literal["traced", "contractual", "generated"]
"""The emissions that count: traced or market-based ones of consumption, or those of plants."""


class AllowanceRule(IntEnum):
    """Treatment of surplus and missing allowances at the end of a cycle."""

    TRADING = 1
    """Members trade, surrender and bank allowances; a shortfall is fined and remains owed."""
    PERSONAL = 2
    """Personal carbon accounts: the registry surrenders allowances on the members' behalf, and
    fines go to members with a surplus."""


class LaterAllocation(IntEnum):
    """Allocation method from the second cycle on. The first cycle allocates equally."""

    EQUAL = 1
    BENCHMARK = 2
    """Allocate in proportion to the member's consumption in the previous cycle, or to its
    generation if the emissions of plants count."""
    HISTORY = 3
    """Allocate in proportion to the member's emissions in the previous cycle (grandfathering)."""


@dataclass(frozen=True, slots=True)
class AllowancePolicy:
    """The [allowances] table of a scenario."""

    rule: AllowanceRule
    unit_g: int
    """Emissions that one allowance permits, in grams."""
    per_member_day: int
    """Allowances allocated per member and day. In later cycles members get different amounts with
    this mean, which caps the total."""
    cycle_days: int
    later: LaterAllocation
    rate: int
    """Parameter of the later allocation: the benchmark in mg/kWh, or the allocated share of
    previous emissions in permille; 0 for equal allocation."""
    fine_micro: int
    """Fine per missing allowance, in micro-currency."""
    emissions: EmissionScope = "traced"


@dataclass(frozen=True, slots=True)
class AllowanceCycleResult:
    """Totals of a closed compliance cycle over all members, as recorded on the ledger.

    allocated + carried = surrendered + cancelled + lapsed + banked.
    """

    cycle: int
    first_day: str
    last_day: str
    members: int
    allocated: int
    carried: int
    surrendered: int
    cancelled: int
    lapsed: int
    banked: int
    traded: int
    turnover_nano: int
    due: int
    owed: int
    """Part of `due` that is the shortfall of the previous cycle."""
    missing: int
    fines_nano: int
    shared_nano: int
    """Part of the fines that was distributed to members."""


@dataclass(frozen=True, slots=True)
class AllowanceStatementResult:
    """One member's result of a closed compliance cycle, as recorded on the ledger."""

    participant_id: str
    cycle: int
    allocated: int
    carried: int
    received: int
    sent: int
    surrendered: int
    cancelled: int
    lapsed: int
    banked: int
    emitted_ug: int
    due: int
    missing: int
    paid_nano: int
    """Cost of allowances bought minus the proceeds of those sold."""
    fine_nano: int
    share_nano: int
    """The member's share of the fines that others paid."""
    score_micro: int | None

    @property
    def cost_nano(self) -> int:
        """Net cost of the cycle to the member; positive means paid."""
        return self.paid_nano + self.fine_nano - self.share_nano
