"""Transactions and state entries of a real market's scheme, which runs without an authority.

One allowance of this scheme permits a gram of CO2.
"""

from gridpact.core.codec import Int64, Natural, Wire
from gridpact.core.model import Side
from gridpact.ledger.allowances.types import Day, Flag
from gridpact.ledger.policy.allowances import (
    AllowanceTerms,
)

AUTOMATIC_SINCE = 7
"""First version of the rules in which a real market has allowances."""
SCHEME = "community"
"""Name of a real market's scheme, and of its good on the order book."""
UNIT_UG = 10**6


class DatedTerms(Wire, frozen=True):
    """Terms that hold until the first day of the next ones."""

    first_day: Day
    terms: AllowanceTerms


class AllowancePlan(Wire, frozen=True):
    """The terms of a real market's scheme, and the progress of its latest cycle."""

    history: list[DatedTerms]
    """Terms in chronological order. Each begins with a cycle."""
    counted_day: str
    """Last day whose allocation and emissions are in the members' holdings."""
    due_s: Natural
    """Header time from which a cycle whose days are all counted takes its next step."""
    watched_days: list[Day]
    """Days that were billed after their cycle's verification, and had not ended at the last
    recount. Billing may issue certificates anew, which members retire only later.
    """
    recount_s: Natural
    """Header time from which the watched days are counted again; 0 if there is no need."""
    final_cycle: Natural
    """Number of the last cycle that no correction can reach."""

    def find_terms(self, day: str) -> AllowanceTerms | None:
        """Return the terms of a day, or None if the scheme does not cover it."""
        terms = next((item.terms for item in reversed(self.history) if item.first_day <= day), None)
        return terms if terms is not None and terms.cycle_months else None


class AdvanceCycle(Wire, frozen=True):
    """Takes the step of a real market's scheme that is due, at the next barrier."""

    submitted_ms: Natural


class CorrectedDay(Wire, frozen=True):
    """A member's billed import on a day whose carbon was allocated from other readings."""

    day: Day
    import_wh: Natural | None
    """None if the member did not take part after all."""


class DayCount(Wire, frozen=True):
    """A member's allocation and emissions of one day."""

    allocated: Natural
    emitted_ug: Natural


class CountedDay(Wire, frozen=True):
    """A day of a closed cycle. A count is None if the member did not take part in the day."""

    day: Day
    at_close: DayCount | None
    latest: DayCount | None


class DayTrade(Wire, frozen=True):
    """A member's purchases, or its sales, that are billed with one day."""

    day: Day
    side: Side
    quantity: Natural
    amount_nano: Natural
    kept: Natural
    """Part of the quantity that no change of the membership has taken back."""


class CycleResult(Wire, frozen=True):
    """A member's figures in a closed cycle, after all corrections that have been booked."""

    allocated: Natural
    carried: Natural
    received: Natural
    sent: Natural
    """Allowances that were sold, given away or cancelled."""
    emitted: Natural
    banked: Natural
    lapsed: Natural
    paid_nano: Int64
    """Purchases less sales."""
    fine_nano: Natural
    share_nano: Natural


class CycleRecord(Wire, frozen=True):
    """The facts from which a member's part in a cycle can be computed again.

    Its days and trades are removed once no correction can reach the cycle.
    """

    cycle: Natural
    trades: list[DayTrade]
    absent_days: list[Day]
    """Days with a carbon statement that lay outside the membership when trading opened."""
    carried: Natural
    """Allowances that the member had from the cycle before when trading opened."""
    days: list[CountedDay]
    stays: Flag
    """1 if the scheme and the membership both go on after the cycle."""
    closing_day: str
    """Day with which the cycle's fines and shares were billed; empty before the close."""
    result: CycleResult | None
    """None before the close."""


class AllowanceCorrections(Wire, frozen=True):
    """A member's corrected imports, and its records of cycles, both oldest first."""

    days: list[CorrectedDay]
    cycles: list[CycleRecord]
