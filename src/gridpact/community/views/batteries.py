"""Whether the market schedules a member's battery, and its reported state of charge."""

from __future__ import annotations

from pathlib import Path

from gridpact.community.membership.battery_reports import read_battery_report
from gridpact.core.errors import InputError
from gridpact.core.registry import MARKETS
from gridpact.ledger.rules.standing_instructions import StoredInstructions, instructions_key
from gridpact.operations.agents.battery import BatteryReport
from gridpact.operations.agents.contract import load_agent
from gridpact.operations.agents.instructions import decode_instructions, parse_instructions
from gridpact.operations.view import LedgerView


def has_scheduled_battery(view: LedgerView, member: str) -> bool:
    """Return whether a member's standing instructions offer a battery to the market."""
    stored = view.get(instructions_key(member), StoredInstructions)
    mechanism = view.genesis.markets[0].mechanism
    if stored is None or not MARKETS[mechanism].agent:
        return False
    try:
        given = parse_instructions(load_agent(mechanism).instructions, decode_instructions(stored))
    except InputError:
        return False
    return getattr(given, "battery", None) is not None


def find_current_report(folder: Path, member: str, now_s: int) -> BatteryReport | None:
    """Return the report from which a member's next bid starts, or None."""
    report = read_battery_report(folder, member)
    return report if report is not None and report.is_current(now_s) else None
