"""Accept a battery's state of charge for the member's agent.

Like a device's reading, this is a measurement that arrives every minute. So it neither waits for
the office's write lock nor enters the history of changes.
"""

from __future__ import annotations

from pathlib import Path

from gridpact.community.membership.battery_reports import save_battery_report
from gridpact.community.views.batteries import has_scheduled_battery
from gridpact.core.errors import InputError, Problem
from gridpact.operations.agents.battery import BatteryReport
from gridpact.operations.view import LedgerView


def report_battery(folder: Path, view: LedgerView, member: str, percent: float, now_s: int) -> None:
    """Store a member's state of charge, from which its next bid starts.

    Raises:
        InputError: the value is no percentage, or the market schedules no battery of the member.
    """
    if not 0 <= percent <= 100:
        raise InputError([Problem("percent", f"is {percent:g}; give a number from 0 to 100")])
    if not has_scheduled_battery(view, member):
        text = (
            "no agent uses a state of charge. In the market microgrid, first add the battery to "
            "your standing instructions"
        )
        raise InputError([Problem("battery", text)])
    save_battery_report(folder, member, BatteryReport(now_s, round(percent * 10)))
