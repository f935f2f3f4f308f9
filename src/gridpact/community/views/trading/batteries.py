"""Whether the market schedules a member's battery, or the battery plans for itself."""

from pathlib import Path

from gridpact.community.members.battery_plans import find_planned_battery
from gridpact.operations.agents.contract import find_instructions
from gridpact.operations.view import LedgerView


def has_scheduled_battery(folder: Path, view: LedgerView, member: str) -> bool:
    """Return whether a member has a battery whose state of charge a bid or a plan uses."""
    is_offered = getattr(find_instructions(view, member), "battery", None) is not None
    return is_offered or find_planned_battery(folder, view, member) is not None
