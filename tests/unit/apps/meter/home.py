"""Invented consumption histories of a household."""

from collections.abc import Callable
from datetime import UTC, datetime

from gridpact.core.model import Quality
from gridpact.operations.agents.history import History, SlotEnergy

NOON_S = int(datetime(2026, 6, 3, 12, tzinfo=UTC).timestamp())
"""A Wednesday."""
LENGTH_S = 900


def slots(days: int, energy: Callable[[datetime], tuple[int, int]]) -> list[SlotEnergy]:
    """Return the slots of the days before `NOON_S`; `energy` maps a time to (import, export)."""
    return [
        SlotEnergy(start_s, *energy(datetime.fromtimestamp(start_s, UTC)), Quality.MEASURED)
        for start_s in range(NOON_S - days * 86_400, NOON_S, LENGTH_S)
    ]


def history(days: int, energy: Callable[[datetime], tuple[int, int]]) -> History:
    """Return the same slots as a `History`."""
    return History(slots(days, energy), UTC, LENGTH_S)
