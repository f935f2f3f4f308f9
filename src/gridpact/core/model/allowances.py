"""Carbon allowances in a run: what a scenario asks for, and what its cycles came to."""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum

ALLOWANCE_AUTHORITY = "allowance-authority"
"""Party id of who allocates allowances in simulated runs."""


class AllowanceRule(IntEnum):
    """What becomes of too many and too few."""

    TRADING = 1
    """members trade, surrender, keep what is left, and owe what is missing besides a fine."""
    PERSONAL = 2
    """personal carbon accounts: the registry surrenders, fines go to those with allowances left."""


class LaterAllocation(IntEnum):
    """How allowances are allocated from the second cycle on; in the first all get as much."""

    EQUAL = 1
    BENCHMARK = 2
    """by the energy that a member used in the cycle before."""
    HISTORY = 3
    """by what it emitted in the cycle before."""


@dataclass(frozen=True, slots=True)
class AllowancePolicy:
    """The [allowances] table of a scenario."""

    rule: AllowanceRule
    unit_g: int
    """What one allowance permits."""
    per_member_day: int
    """Allowances for each member and day; later the mean, and so the most of all together."""
    cycle_days: int
    later: LaterAllocation
    rate: int
    """Benchmark in mg/kWh, or thousandths of the emissions before; 0 when equal."""
    fine_micro: int
    """For each missing allowance."""
    contractual: bool = False
    """Whether contractual carbon counts, and not what the power flow says."""


@dataclass(frozen=True, slots=True)
class AllowanceCycleResult:
    """Sums of a closed carbon cycle over all members, as they stand on the ledger.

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
    """Part of what was due that had been missing in the cycle before."""
    missing: int
    fines_nano: int
    shared_nano: int
    """Part of the fines that went to members."""


@dataclass(frozen=True, slots=True)
class AllowanceStatementResult:
    """What a closed cycle came to for one member, as it stands on the ledger."""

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
    """For allowances bought, less what was got for those sold."""
    fine_nano: int
    share_nano: int
    """Of the fines of others."""
    score_micro: int | None

    @property
    def cost_nano(self) -> int:
        """What the cycle cost the member, + = paid."""
        return self.paid_nano + self.fine_nano - self.share_nano
