"""Transactions and state entries of a real market's scheme, which runs without an authority.

One allowance of this scheme permits a gram of CO2.
"""

from __future__ import annotations

from typing import Annotated, Literal

from msgspec import Meta

from gridpact.core.codec import Int64, Natural, Wire
from gridpact.ledger.allowances.types import Day, Flag

AUTOMATIC_SINCE = 7
"""First version of the rules in which a real market has allowances."""
SCHEME = "community"
"""Name of a real market's scheme, and of its good on the order book."""
UNIT_UG = 10**6
PER_DAY_MAX_G = 10**6
PER_KWH_MAX_G = 2000
FINE_MAX_MICRO = 2000
"""Highest fine per gram: 2 currency units per kg."""
FINE_CAP_MAX_NANO = 10**15
TRADING_DAYS_MAX = 20
"""Longest trading window. It is shorter than a month, so that cycles cannot fall behind."""


class AllowanceTerms(Wire, frozen=True):
    """The terms on which a community allocates allowances and fines shortfalls."""

    cycle_months: Literal[0, 1, 3]
    """A cycle is a calendar month or quarter; 0 ends the scheme."""
    per_day_g: Annotated[int, Meta(ge=0, le=PER_DAY_MAX_G)]
    """Allocation for each day on which a member takes part."""
    per_kwh_g: Annotated[int, Meta(ge=0, le=PER_KWH_MAX_G)]
    """Further allocation for each kWh that it imports."""
    is_market_based: Flag
    """1 if market-based emissions count, and 0 if location-based ones do."""
    fine_micro: Annotated[int, Meta(ge=1, le=FINE_MAX_MICRO)]
    """Fine per missing gram."""
    fine_cap_nano: Annotated[int, Meta(ge=1, le=FINE_CAP_MAX_NANO)]
    """Most that a member pays in fines, or gets of them, in one cycle."""
    shares_fines: Flag
    """1 if unused allowances lapse and earn the fines; 0 if they are banked."""
    trading_days: Annotated[int, Meta(ge=1, le=TRADING_DAYS_MAX)]
    """Days between the verification of a cycle's emissions and its close."""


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


class CountedDay(Wire, frozen=True):
    """A corrected day of a closed cycle, as the member's refund last counted it."""

    day: Day
    excess_ug: Int64
    """Emissions less allocation; negative for a surplus."""


class Refund(Wire, frozen=True):
    """The effect of corrections on a fine of a closed cycle."""

    cycle: Natural
    change_ug: Int64
    """Change of the member's emissions less that of its allocation; + is a larger shortfall."""
    refunded_nano: Natural
    days: list[CountedDay]


class AllowanceCorrections(Wire, frozen=True):
    """The corrections of a member's readings that concern its allowances, oldest first."""

    days: list[CorrectedDay]
    refunds: list[Refund]
