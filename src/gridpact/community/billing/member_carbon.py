"""The carbon of a member's consumption in a period, as pages and invoices state it."""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.model.certificates import DailyUse
from gridpact.core.units import floor_divide
from gridpact.ledger.allowances.plan import get_plan
from gridpact.ledger.carbon.corrections import corrected_carbon_key, read_corrected_carbon
from gridpact.ledger.carbon.days import get_carbon_day
from gridpact.ledger.carbon.factors import get_grid_mg_per_kwh
from gridpact.ledger.certificates.keys import use_key
from gridpact.ledger.rules.fuel_history import fuel_key, get_fuel
from gridpact.ledger.settlement.carbon import contractual_of_day_ug

if TYPE_CHECKING:
    from collections.abc import Iterable
    from datetime import date

    from gridpact.community.billing.grid_factor import GridFactor
    from gridpact.operations.view import LedgerView


class Footprint(NamedTuple):
    """The CO2 of a member's consumption on the days of a period on which it is known."""

    mass_ug: int
    """The traced carbon, plus an estimate for the energy that is not traced."""
    is_estimated: bool
    """Whether any part of `mass_ug` is an estimate."""
    traced_days: list[str]
    """The days with a carbon statement on the ledger."""
    market_based_ug: int | None
    """The carbon by contracts and certificates; None without certificates or allowances."""
    is_market_based_estimated: bool
    is_grid_only: bool
    """Whether `mass_ug` omits the neighbours' energy, because nobody had to state its origin."""
    unknown_days: list[date]
    """The days that are left out, because they lack a factor or may have energy from a fuel."""


def compute_footprint(
    view: LedgerView,
    member: str,
    days: Iterable[tuple[date, int, int]],
    factor: GridFactor | None,
) -> Footprint | None:
    """Return a member's carbon; None without consumption whose carbon is known.

    Args:
        days: each day with the member's Wh from neighbours and from the grid.
        factor: the office's factor for untraced energy; by default the market's.
    """
    has_carbon = view.genesis.markets[0].carbon is not None
    plants = view.list_names(fuel_key(""))
    first_market_day = view.genesis.terms[0].first_day if view.genesis.terms else ""
    mass_ug = market_based_ug = consumed_wh = 0
    is_estimated = is_market_based_estimated = has_certificates = False
    has_market_days = False
    traced_days = []
    unknown_days = []
    for day, bought_wh, grid_wh in days:
        name = day.isoformat()
        statement = read_corrected_carbon(view, member, name) if has_carbon else None
        traced_ug = estimated_ug = 0
        untraced_wh = import_wh = bought_wh + grid_wh
        if statement is not None:
            untraced_wh -= statement.load_wh + statement.charged_wh
        if untraced_wh > 0:
            day_ug = _estimate_ug(view, name, bought_wh, grid_wh, factor(day) if factor else None)
            # Only tracing tells how much of the neighbours' energy came from a fuel.
            if day_ug is None or (bought_wh and any(get_fuel(view, p, name) for p in plants)):
                unknown_days.append(day)
                continue
            estimated_ug = floor_divide(day_ug * untraced_wh, import_wh)
            is_estimated = True
        has_market_days |= has_carbon and name >= first_market_day
        consumed_wh += import_wh
        if statement is not None:
            traced_days.append(name)
            traced_ug = statement.load_ug
            consumed_wh += statement.load_wh  # A simulation also traces a home's own solar power.
            # The power flow is not solved again for corrected readings.
            if view.genesis.network and view.value(corrected_carbon_key(member, name)):
                is_estimated = True
        mass_ug += traced_ug + estimated_ug

        use = view.get(use_key(member, name), DailyUse) if has_carbon else None
        has_certificates |= use is not None
        # With certificates, a statement has no market-based part until they are retired.
        if use or (statement and statement.bought_wh + statement.supplied_wh):
            market_based_ug += contractual_of_day_ug(statement, use) + (0 if use else estimated_ug)
            is_market_based_estimated |= use is None and untraced_wh > 0
        elif import_wh:
            market_based_ug += traced_ug + estimated_ug
            is_market_based_estimated = True
    if not consumed_wh:
        return None
    has_instruments = has_certificates or bool(traced_days and get_plan(view).history)
    return Footprint(
        mass_ug,
        is_estimated,
        traced_days,
        market_based_ug if has_instruments else None,
        is_market_based_estimated,
        is_grid_only=not (has_market_days or traced_days or has_instruments),
        unknown_days=unknown_days,
    )


def _estimate_ug(
    view: LedgerView, day: str, bought_wh: int, grid_wh: int, grid_mg_per_kwh: int | None
) -> int | None:
    """Return the carbon of a day's energy by fixed factors; None if the grid has no factor."""
    market = view.genesis.markets[0]
    if market.carbon is None:
        return None if grid_mg_per_kwh is None else grid_wh * grid_mg_per_kwh
    if grid_mg_per_kwh is None:
        # A move to another market leaves the old terms behind, but keeps the days' records.
        record = get_carbon_day(view, market.market, day)
        grid_mg_per_kwh = (
            record.grid_mg_per_kwh if record else get_grid_mg_per_kwh(view, market, day)
        )
    return grid_wh * grid_mg_per_kwh + bought_wh * market.carbon.generation_mg_per_kwh
