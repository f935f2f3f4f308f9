"""Transactions and state entries of the allowance registry.

They are stored on the ledger, so their schemas never change once released. `SchemeRules` expresses
a policy as parameters, which cover both emissions trading systems and personal carbon accounts.
"""

from enum import IntEnum
from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Int64, Name, Natural, PositiveQuantity, Quantity, Text, Wire

UNITS_MAX = 2**40
"""Maximum total units of a scheme in one cycle, which keeps sums far below 64 bits."""
Units = Annotated[int, Meta(ge=0, le=UNITS_MAX)]
"""Allowances, in whole units of their scheme."""
SomeUnits = Annotated[int, Meta(ge=1, le=UNITS_MAX)]
Micrograms = Annotated[int, Meta(ge=0, le=2**62)]
Permille = Annotated[int, Meta(ge=0, le=1000)]
Flag = Annotated[int, Meta(ge=0, le=1)]
Day = Annotated[str, Meta(pattern=r"^\d{4}-\d{2}-\d{2}\Z")]
"""A billing day, YYYY-MM-DD."""


class Emissions(IntEnum):
    """The source of the emissions that a scheme counts."""

    STATED = 1
    """Emissions that the authority declares for each member."""
    USED = 2
    """Flow-traced emissions of the member's consumption."""
    SUPPLIED = 3
    """Market-based emissions of the energy bought from members and externally."""


class Basis(IntEnum):
    """How a cycle's allowances are allocated."""

    STATED = 1
    """Each member's amount is set by its own `allocation` transaction."""
    EQUAL = 2
    """Every metered member receives the same amount."""
    OUTPUT = 3
    """A benchmark in mg/kWh times the member's generation on the reference days."""
    USE = 4
    """A benchmark in mg/kWh times the member's consumption on the reference days."""
    HISTORY = 5
    """A share, in permille, of the member's emissions on the reference days."""


class CycleState(IntEnum):
    """The state of a carbon cycle, which only moves forward."""

    OPEN = 1
    """Emissions are not yet verified."""
    VERIFIED = 2
    """Emissions are fixed and members can surrender."""
    CLOSED = 3


class SchemeRules(Wire, frozen=True):
    """The policy of a scheme, which can change only between cycles."""

    unit_ug: Annotated[int, Meta(ge=10**6, le=2**62)]
    """Emissions permitted by one allowance: at least a gram (10^12 is a tonne). It is fixed for
    the life of the scheme.
    """
    emissions: Emissions
    threshold: Units
    """Emissions per cycle, in units, below which a member need not surrender for them."""
    fine_micro: Quantity
    """Fine per missing unit in micro-currency; a minimum if `fine_price_permille` is set."""
    fine_price_permille: Quantity
    """Fine per missing unit, in permille of the cycle's average price."""
    owed_permille: Permille
    """Share of a shortfall that must be surrendered in the next cycle, in addition to the fine."""
    banked_permille: Permille
    """Share of a member's unused allowances that is banked for the next cycle."""
    banked_max: Units
    """Maximum number of units that one member can bank."""
    automatic: Flag
    """1 if outstanding units are surrendered from the holding automatically at the close."""
    shared: Flag
    """1 if members share the fines in proportion to their lapsed allowances; 0 if the fines go to
    the market fund.
    """


class SetAllowanceRules(Wire, frozen=True):
    """Creates a scheme or changes its policy between cycles."""

    scheme: Name
    rules: SchemeRules
    submitted_ms: Natural


class AllocateAllowances(Wire, frozen=True):
    """Sets a member's allocation, which takes effect when the next cycle opens."""

    scheme: Name
    cycle: PositiveQuantity
    participant: Name
    submitted_ms: Natural


class AllocationPayload(Wire, frozen=True):
    """The number of allowances allocated to a member."""

    quantity: Units


class Allocation(Wire, frozen=True):
    """How a cycle's allowances are divided."""

    basis: Basis
    budget: Units
    """Exact total for the bases `stated` and `equal`. For the others it is a cap, above which all
    allocations are scaled down pro rata.
    """
    rate: Quantity
    """Benchmark in mg/kWh or share of emissions in permille; 0 if the basis has no rate."""
    since_day: Day
    """First reference day; the cycle's own first day if the basis needs no reference days."""
    until_day: Day


class OpenCycle(Wire, frozen=True):
    """Opens the next carbon cycle of a scheme and allocates its allowances."""

    scheme: Name
    cycle: PositiveQuantity
    """Previous cycle number plus one."""
    first_day: Day
    last_day: Day
    allocation: Allocation
    submitted_ms: Natural


class StateEmissions(Wire, frozen=True):
    """Declares a member's emissions in the open cycle of a scheme with declared emissions."""

    scheme: Name
    cycle: PositiveQuantity
    participant: Name
    submitted_ms: Natural


class EmissionsPayload(Wire, frozen=True):
    """A member's declared emissions."""

    emitted_ug: Micrograms


class VerifyCycle(Wire, frozen=True):
    """Ends the open cycle and fixes each member's emissions and surrender obligation."""

    scheme: Name
    cycle: PositiveQuantity
    submitted_ms: Natural


class SurrenderAllowances(Wire, frozen=True):
    """Surrenders some of the sender's allowances for its verified emissions."""

    scheme: Name
    cycle: PositiveQuantity


class SurrenderPayload(Wire, frozen=True):
    """The number of allowances to surrender."""

    quantity: SomeUnits


class CancelAllowances(Wire, frozen=True):
    """Cancels some of the sender's allowances permanently, without covering any emissions."""

    scheme: Name


class TransferAllowances(Wire, frozen=True):
    """Transfers allowances to a member: locked immediately and delivered at the next barrier."""

    scheme: Name
    participant: Name
    submitted_ms: Natural


class AllowancesPayload(Wire, frozen=True):
    """The quantity and reference text of a transfer or cancellation."""

    quantity: SomeUnits
    reference: Text


class CloseCycle(Wire, frozen=True):
    """Closes a verified cycle: charges fines, banks surpluses and publishes the totals."""

    scheme: Name
    cycle: PositiveQuantity
    submitted_ms: Natural


# State entries


class Scheme(Wire, frozen=True):
    """The public state of a scheme."""

    rules: SchemeRules
    cycle: Natural
    """Number of the last cycle that was opened; 0 before the first."""


class Flows(Wire, frozen=True):
    """Sources and uses of allowances in one cycle, for one member or in total.

    allocated + carried + received = sent + held + surrendered + cancelled + lapsed + banked.
    `lapsed` and `banked` are 0 before the cycle closes, and `held` is 0 afterwards.
    """

    allocated: Natural
    carried: Natural
    """Units banked in the previous cycle."""
    received: Natural
    """Units bought or received by transfer."""
    sent: Natural
    """Units sold or transferred away."""
    held: Natural
    surrendered: Natural
    cancelled: Natural
    """Units cancelled voluntarily by their owners."""
    lapsed: Natural
    """Units that were neither used nor banked at the close."""
    banked: Natural

    @property
    def residual(self) -> int:
        """Sources minus uses, which must be 0."""
        used = self.sent + self.held + self.surrendered + self.cancelled
        return self.allocated + self.carried + self.received - used - self.lapsed - self.banked


class Duty(Wire, frozen=True):
    """A member's surrender obligation in a cycle."""

    obliged: Flag
    """0 if the member holds allowances without an allocation, so its emissions are not counted."""
    known: Flag
    """1 once the member's emissions in the cycle have been verified."""
    emitted_ug: Natural
    rest_ug: Natural
    """Emissions of less than one unit, carried over from the previous cycle."""
    owed: Natural
    """Units still owed from the previous cycle."""
    due: Natural
    """Total units to surrender; 0 until emissions are verified."""


class AllowanceHolding(Wire, frozen=True):
    """A member's allowances in the cycle that is open, or that comes next."""

    flows: Flows
    locked: Natural
    """Units of the holding that are on offer or being transferred."""
    paid_nano: Int64
    """Net payments on the order book: purchases minus sales."""
    duty: Duty


class AllowanceStatement(Wire, frozen=True):
    """One member's results in a closed cycle."""

    flows: Flows
    paid_nano: Int64
    """Net payments on the order book: purchases minus sales."""
    duty: Duty
    missing: Natural
    """Units that were due and not surrendered."""
    owed: Natural
    """Part of the missing units that is due in the next cycle."""
    rest_ug: Natural
    """Emissions of less than one unit, carried over to the next cycle."""
    fine_nano: Natural
    share_nano: Natural
    """The member's share of the distributed fines."""
    score_micro: Natural | None
    """Carbon score W_ce in millionths of a point; None for a member without an allocation.

    Source: [XIONG23], eq. (21), (22).
    """


class Cycle(Wire, frozen=True):
    """The public totals of a carbon cycle. Members' activity is summed when it closes."""

    state: CycleState
    first_day: Day
    last_day: Day
    allocation: Allocation
    members: Natural
    """Number of members that received an allocation."""
    flows: Flows
    """Sums over all members: `allocated` and `carried` from the start, the others at the close."""
    traded: Natural
    """Units that were sold on the order book."""
    turnover_nano: Natural
    due: Natural
    missing: Natural
    fine_micro: Natural
    """Fine per missing unit."""
    fines_nano: Natural
    shared_nano: Natural
    """Part of the fines that went to members."""
