"""The emission factors that hold on a day: the grid's, the imports' and each member's."""

from collections.abc import Iterable

from gridpact.ledger.carbon.intensities import get_intensities
from gridpact.ledger.rules.fuel_history import get_fuel
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.terms import StateReader, get_terms_on


def get_grid_mg_per_kwh(state: StateReader, market: Market, day: str) -> int:
    """Return the grid's emission factor on a day; 0 if the market does not account for carbon."""
    if market.carbon is None:
        return 0
    terms = get_terms_on(state, market.market, day)
    changed = terms.extension.grid_mg_per_kwh if terms else None
    return market.carbon.supplier_mg_per_kwh if changed is None else changed


def list_import_mg_per_kwh(
    state: StateReader, market: Market, day: str, starts: Iterable[int]
) -> list[int]:
    """Return the imports' intensity in slots of a day: the signed one, or the grid's factor."""
    grid_mg_per_kwh = get_grid_mg_per_kwh(state, market, day)
    series = get_intensities(state, market.market, day)
    signed = (series.get_mg_per_kwh(start_s) if series else None for start_s in starts)
    return [grid_mg_per_kwh if value is None else value for value in signed]


def get_generation_mg_per_kwh(state: StateReader, market: Market, member: str, day: str) -> int:
    """Return the emission factor of a member's output on a day: its fuel's, or the market's."""
    if (fuel := get_fuel(state, member, day)) is not None:
        return fuel.mg_per_kwh
    return 0 if market.carbon is None else market.carbon.generation_mg_per_kwh
