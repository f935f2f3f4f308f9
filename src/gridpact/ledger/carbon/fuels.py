"""The fuel of a member's plant, which gives its output an emission factor and no certificates."""

from __future__ import annotations

from typing import Literal

from gridpact.core.codec import Name, Natural, Quantity, Wire
from gridpact.core.model import Verdict
from gridpact.ledger.carbon.closed_days import is_day_closed
from gridpact.ledger.kernel import Account, Privacy, account_key
from gridpact.ledger.rules.interfaces import Call, DeferredContext
from gridpact.ledger.rules.keys import Leaf, of_kind
from gridpact.ledger.rules.terms import Date, StateReader, is_date

FUELS_SINCE = 10
"""First rules version with fuels and signed import intensities."""


class SetFuel(Wire, frozen=True):
    """Sets the fuel of a member's plant from a day on."""

    owner: Name
    submitted_ms: Natural


class Fuel(Wire, frozen=True):
    """The fuel of a member's plant from one day until the first day of its next fuel."""

    first_day: Date
    technology: Literal["", "gas", "oil", "other"]
    """Empty if the plant no longer burns a fuel."""
    mg_per_kwh: Quantity
    """Emissions per kWh of the plant's output; 0 without a fuel."""


class FuelHistory(Wire, frozen=True):
    """All fuels of a member's plant, in chronological order."""

    fuels: list[Fuel]


FUEL_LEAF = Leaf("fuel", FuelHistory, Privacy.OWNED, of_kind)


def fuel_key(member: str) -> str:
    """Return the key of a member's `FuelHistory`; it is absent if the member never had a fuel."""
    return f"{FUEL_LEAF.name}/{member}"


def list_fuels(state: StateReader, member: str) -> list[Fuel]:
    """Return a member's fuels and returns to none, in chronological order."""
    history = state.get(fuel_key(member), FuelHistory)
    return [] if history is None else history.fuels


def get_fuel(state: StateReader, member: str, day: str) -> Fuel | None:
    """Return the fuel of a member's plant on a day, or None if it burns none."""
    fuel = next((f for f in reversed(list_fuels(state, member)) if f.first_day <= day), None)
    return fuel if fuel is not None and fuel.technology else None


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
