"""The stored fuels of a member's plant, which the pairing of orders reads too."""

from typing import Literal

from gridpact.core.codec import Quantity, Wire
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.rules.keys import Leaf, of_kind
from gridpact.ledger.rules.terms import Date, StateReader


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
