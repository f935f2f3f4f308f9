"""The public record of the factors with which a day's carbon was allocated.

Retirements, allowances and documents read it long after the day, when its terms may be gone.
"""

from gridpact.core.codec import Natural, Quantity, Wire
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import Leaf
from gridpact.ledger.rules.terms import StateReader


class CarbonDay(Wire, frozen=True):
    """The factors of a day's allocated slots."""

    grid_mg_per_kwh: Quantity
    """The grid's factor of the day."""
    highest_mg_per_kwh: Quantity
    """The highest factor of the grid, the signed intensities and the plants that ran."""
    source: str
    """Name of the signed series; empty if the day had none."""
    slots: Natural
    missing_slots: Natural
    """Number of slots without a signed intensity, which used the grid's factor."""
    residual_mixes: list[tuple[Natural, Quantity]]
    """Start and mg/kWh of the mix of import and fuel, for each slot in which a fuel was burnt."""


CARBON_DAY_LEAF = Leaf("carbon-day", CarbonDay, Privacy.PUBLIC)


def carbon_day_key(market: str, day: str) -> str:
    """Return the key of a day's `CarbonDay`."""
    return f"{CARBON_DAY_LEAF.name}/{market}/{day}"


def get_carbon_day(state: StateReader, market: str, day: str) -> CarbonDay | None:
    """Return a day's record; None unless its carbon was allocated under rules 10 or later.

    An archived day has its record in the archive.
    """
    return state.get(carbon_day_key(market, day), CarbonDay)


def get_highest_mg_per_kwh(state: StateReader, market: Market, day: str) -> int:
    """Return the factor of the dirtiest source of a day whose carbon is allocated."""
    if (record := get_carbon_day(state, market.market, day)) is not None:
        return record.highest_mg_per_kwh
    rules = market.carbon
    return max(rules.supplier_mg_per_kwh, rules.generation_mg_per_kwh) if rules else 0
