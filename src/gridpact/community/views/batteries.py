"""Whether the market schedules a member's battery, or the battery plans for the market."""

from __future__ import annotations

from gridpact.operations.agents.contract import find_instructions
from gridpact.operations.view import LedgerView


def has_scheduled_battery(view: LedgerView, member: str) -> bool:
    """Return whether a member's standing instructions offer a battery to the market."""
    return getattr(find_instructions(view, member), "battery", None) is not None
