"""The fuel of a member's plant, which gives its output an emission factor and no certificates."""

from gridpact.core.codec import Name, Natural, Wire
from gridpact.core.model import Verdict
from gridpact.ledger.carbon.closed_days import is_day_closed
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.rules.fuel_history import (
    Fuel,
    FuelHistory,
    fuel_key,
    list_fuels,
)
from gridpact.ledger.rules.interfaces import Call, DeferredContext
from gridpact.ledger.rules.terms import is_date

FUELS_SINCE = 10
"""First rules version with fuels and signed import intensities."""


class SetFuel(Wire, frozen=True):
    """Sets the fuel of a member's plant from a day on."""

    owner: Name
    submitted_ms: Natural


def set_fuel(call: Call, body: SetFuel, fuel: Fuel) -> Verdict:
    """Request that a member's plant burns a fuel, or none, from a day on.

    Rejections: FUEL_WRONG.
    """
    is_valid = is_date(fuel.first_day) and (fuel.technology or not fuel.mg_per_kwh)
    return Verdict.ACCEPTED if is_valid else Verdict.FUEL_WRONG


def apply_fuel(claimed: DeferredContext, body: SetFuel, fuel: Fuel) -> Verdict:
    """Store the fuel in place of the member's fuels from its first day on.

    Rejections: UNKNOWN_PARTY, CARBON_DAY_CLOSED.
    """
    draft, member = claimed.draft, body.owner
    if draft.get(account_key(member), Account) is None:
        return Verdict.UNKNOWN_PARTY
    markets = claimed.rules.markets.values()
    if any(is_day_closed(draft, market, fuel.first_day) for market in markets):
        return Verdict.CARBON_DAY_CLOSED
    fuels = [earlier for earlier in list_fuels(draft, member) if earlier.first_day < fuel.first_day]
    before = (fuels[-1].technology, fuels[-1].mg_per_kwh) if fuels else ("", 0)
    if (fuel.technology, fuel.mg_per_kwh) != before:
        fuels.append(fuel)
    draft.put_or_delete(fuel_key(member), FuelHistory(fuels) if fuels else None)
    return Verdict.ACCEPTED
