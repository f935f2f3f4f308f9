"""Shapes of the allowance registry's transactions and state entries.

They are on the ledger, so they never change once released. Policies are numbers in `SchemeRules`:
an emissions trading system and personal carbon accounts differ in nothing else.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Int64, Name, Natural, PositiveQuantity, Quantity, Text, Wire

UNITS_MAX = 2**40
"""Most units of one scheme in one cycle, over all members: sums then stay far below 64 bits."""
Units = Annotated[int, Meta(ge=0, le=UNITS_MAX)]
"""Allowances, in whole units of their scheme."""
SomeUnits = Annotated[int, Meta(ge=1, le=UNITS_MAX)]
Micrograms = Annotated[int, Meta(ge=0, le=2**62)]
Permille = Annotated[int, Meta(ge=0, le=1000)]
Flag = Annotated[int, Meta(ge=0, le=1)]
Day = Annotated[str, Meta(pattern=r"^\d{4}-\d{2}-\d{2}\Z")]
"""A billing day, YYYY-MM-DD."""


class Emissions(IntEnum):
    """Which emissions of a member a scheme counts."""

    STATED = 1
    """what the authority states of each member."""
    USED = 2
    """carbon of the energy that it used, as traced through the power flow."""
    SUPPLIED = 3
    """contractual carbon of the energy that it bought, of members and from outside."""


class Basis(IntEnum):
    """How a cycle's allowances are allocated."""

    STATED = 1
    """each member's number comes in a transaction of its own, `allocation`."""
    EQUAL = 2
    """each metered member gets the same number."""
    OUTPUT = 3
    """a benchmark, mg/kWh, times the energy that a member generated in the reference days."""
    USE = 4
    """a benchmark, mg/kWh, times the energy that a member used in the reference days."""
    HISTORY = 5
    """so many thousandths of a member's emissions in the reference days."""


class CycleState(IntEnum):
    """Where a carbon cycle is. Only forward."""

    OPEN = 1
    """its emissions are not known yet."""
    VERIFIED = 2
    """members surrender."""
    CLOSED = 3


class SchemeRules(Wire, frozen=True):
    """The policy of a scheme; in force from one cycle to the next."""

    unit_ug: Annotated[int, Meta(ge=10**6, le=2**62)]
    """What one allowance permits to emit: a gram at least; 10^12 is a tonne. Fixed for the life of
    the scheme."""
    emissions: Emissions
    threshold: Units
    """Whose emissions of a cycle are below it has nothing to surrender for them."""
    fine_micro: Quantity
    """For each unit that is missing at the end, in micro-currency; the least of it where the next
    number is not 0."""
    fine_price_permille: Quantity
    """The same as thousandths of the cycle's average price."""
    owed_permille: Permille
    """How much of a shortfall must also be surrendered in the next cycle, on top of the fine."""
    banked_permille: Permille
    """Part of a member's unused allowances that it keeps for the next cycle."""
    banked_max: Units
    """Most that one member keeps."""
    automatic: Flag
    """1: when a cycle closes, allowances that a member still owes are taken from its holding."""
    shared: Flag
    """1: fines go to those whose unused allowances lapse, in proportion; 0: to the market fund."""


class SetAllowanceRules(Wire, frozen=True):
    """Begins a scheme, or changes its policy between two cycles."""

    scheme: Name
    rules: SchemeRules
    submitted_ms: Natural


class AllocateAllowances(Wire, frozen=True):
    """A member's allowances of the next cycle; they wait for the cycle to be opened."""

    scheme: Name
    cycle: PositiveQuantity
    participant: Name
    submitted_ms: Natural


class AllocationPayload(Wire, frozen=True):
    """How many."""

    quantity: Units


class Allocation(Wire, frozen=True):
    """How a cycle's allowances are divided."""

    basis: Basis
    budget: Units
    """All of them together where the basis is `stated` or `equal`. Elsewhere the most: when the
    sum is larger, all are cut in proportion."""
    rate: Quantity
    """Benchmark in mg/kWh, or thousandths of the emissions; 0 where the basis has none."""
    since_day: Day
    """First of the reference days, and below the last; the cycle's own where there are none."""
    until_day: Day


class OpenCycle(Wire, frozen=True):
    """Opens the next carbon cycle of a scheme and allocates its allowances."""

    scheme: Name
    cycle: PositiveQuantity
    """One above the last."""
    first_day: Day
    last_day: Day
    allocation: Allocation
    submitted_ms: Natural


class StateEmissions(Wire, frozen=True):
    """A member's emissions in the open cycle, where the scheme has them stated."""

    scheme: Name
    cycle: PositiveQuantity
    participant: Name
    submitted_ms: Natural


class EmissionsPayload(Wire, frozen=True):
    """How much."""

    emitted_ug: Micrograms


class VerifyCycle(Wire, frozen=True):
    """Ends the open cycle: fixes what each member has emitted and has to surrender."""

    scheme: Name
    cycle: PositiveQuantity
    submitted_ms: Natural


class SurrenderAllowances(Wire, frozen=True):
    """Uses some of the sender's allowances up for its verified emissions."""

    scheme: Name
    cycle: PositiveQuantity


class SurrenderPayload(Wire, frozen=True):
    """How many."""

    quantity: SomeUnits


class CancelAllowances(Wire, frozen=True):
    """Takes some of the sender's allowances out of use for good; covers none of its emissions."""

    scheme: Name


class TransferAllowances(Wire, frozen=True):
    """Gives allowances to another member; set aside at once, received at the next barrier."""

    scheme: Name
    participant: Name
    submitted_ms: Natural


class AllowancesPayload(Wire, frozen=True):
    """How many, and what for."""

    quantity: SomeUnits
    reference: Text


class CloseCycle(Wire, frozen=True):
    """Closes a verified cycle: fines, carries over, publishes its sums."""

    scheme: Name
    cycle: PositiveQuantity
    submitted_ms: Natural


# In the state


class Scheme(Wire, frozen=True):
    """A scheme, public."""

    rules: SchemeRules
    cycle: Natural
    """The last one that was opened; 0 before the first."""


class Flows(Wire, frozen=True):
    """Where allowances of one cycle came from and went, of one member or of all.

    allocated + carried + received = sent + held + surrendered + cancelled + lapsed + banked, where
    only one of `held`, before the cycle closes, and `lapsed` and `banked`, after it, is above 0.
    """

    allocated: Natural
    carried: Natural
    """Banked in the cycle before."""
    received: Natural
    """Bought or given."""
    sent: Natural
    """Sold or given."""
    held: Natural
    surrendered: Natural
    cancelled: Natural
    """By their owners' will."""
    lapsed: Natural
    """Unused at the end and not banked."""
    banked: Natural

    @property
    def residual(self) -> int:
        """What came less what went: 0."""
        gone = self.sent + self.held + self.surrendered + self.cancelled
        return self.allocated + self.carried + self.received - gone - self.lapsed - self.banked


class Duty(Wire, frozen=True):
    """What a member has to surrender in a cycle."""

    obliged: Flag
    """0: it holds allowances and was allocated none, so its emissions are not counted."""
    known: Flag
    """Whether its emissions are there."""
    emitted_ug: Natural
    rest_ug: Natural
    """Less than one unit, left over in the cycle before and counted with this one's."""
    owed: Natural
    """From the cycle before."""
    due: Natural
    """Units in all; 0 before emissions are verified."""


class AllowanceHolding(Wire, frozen=True):
    """A member's allowances in the cycle that is open, or that comes next."""

    flows: Flows
    locked: Natural
    """Units of the holding that are on offer or being transferred."""
    paid_nano: Int64
    """Purchases on the order book less sales; below 0 where it sold for more."""
    duty: Duty


class AllowanceStatement(Wire, frozen=True):
    """What a closed cycle came to for one member."""

    flows: Flows
    paid_nano: Int64
    """As of a holding."""
    duty: Duty
    missing: Natural
    """Units that were due and not surrendered."""
    owed: Natural
    """Part of them that is due in the next cycle."""
    rest_ug: Natural
    """Emissions that made no whole unit; counted in the next cycle."""
    fine_nano: Natural
    share_nano: Natural
    """Of the fines of others."""
    score_micro: Natural | None
    """W_ce in millionths of a point; None for who was allocated nothing and so has no such part.
    Source: [XIONG23], eq. (21), (22)."""


class Cycle(Wire, frozen=True):
    """A carbon cycle over all members, public. Sums of what members did come when it closes."""

    state: CycleState
    first_day: Day
    last_day: Day
    allocation: Allocation
    members: Natural
    """Those to whom allowances were allocated."""
    flows: Flows
    """Sums over all members: `allocated` and `carried` from the start, the others at the close."""
    traded: Natural
    """Units that were sold on the order book."""
    turnover_nano: Natural
    due: Natural
    missing: Natural
    fine_micro: Natural
    """For each missing unit."""
    fines_nano: Natural
    shared_nano: Natural
    """Part of the fines that went to members."""
