"""The terms of carbon allowances that the validators of a real market decide."""

from typing import Annotated, Literal

from msgspec import Meta

from gridpact.core.codec import Wire
from gridpact.core.model.certificates import Flag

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
    """1 if market-based emissions count, and 0 if traced ones do."""
    fine_micro: Annotated[int, Meta(ge=1, le=FINE_MAX_MICRO)]
    """Fine per missing gram."""
    fine_cap_nano: Annotated[int, Meta(ge=1, le=FINE_CAP_MAX_NANO)]
    """Most that a member pays in fines, or gets of them, in one cycle."""
    shares_fines: Flag
    """1 if unused allowances lapse and earn the fines; 0 if they are banked."""
    trading_days: Annotated[int, Meta(ge=1, le=TRADING_DAYS_MAX)]
    """Days between the verification of a cycle's emissions and its close."""
