"""A home with habits, for tests of what is said about it."""

from __future__ import annotations

from collections.abc import Callable
from datetime import UTC, datetime

from gridpact.apps.meter.history import History
from gridpact.apps.meter.slots import SlotEnergy
from gridpact.core.model import Quality

NOON_S = int(datetime(2026, 6, 3, 12, tzinfo=UTC).timestamp())
"""A Wednesday."""
LENGTH_S = 900


def slots(days: int, energy: Callable[[datetime], tuple[int, int]]) -> list[SlotEnergy]:
    """So many days up to noon, from a function of the time to (import, export)."""
    return [
        SlotEnergy(start_s, *energy(datetime.fromtimestamp(start_s, UTC)), Quality.MEASURED)
        for start_s in range(NOON_S - days * 86_400, NOON_S, LENGTH_S)
    ]


def history(days: int, energy: Callable[[datetime], tuple[int, int]]) -> History:
    """The same as a history."""
    return History(slots(days, energy), UTC, LENGTH_S)
