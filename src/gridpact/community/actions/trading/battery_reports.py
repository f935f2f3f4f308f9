"""Accept a battery's state of charge for the member's agent.

Like a device's reading, this is a measurement that arrives every minute. So it neither waits for
the office's write lock nor enters the history of changes.
"""

from datetime import datetime
from pathlib import Path

from gridpact.community.members.battery_plans import find_planned_battery
from gridpact.community.members.battery_reports import (
    expire_battery_reports,
    extend_battery_history,
    save_battery_report,
)
from gridpact.community.views.trading.batteries import has_scheduled_battery
from gridpact.core.errors import InputError, Problem
from gridpact.ledger.rules.terms import get_terms
from gridpact.operations.agents.battery import BatteryReport
from gridpact.operations.view import LedgerView


def report_battery(folder: Path, view: LedgerView, member: str, percent: float, now_s: int) -> None:
    """Store a member's state of charge, from which its next bid or plan starts.

    Raises:
        InputError: the value is no percentage, or the member has described no battery.
    """
    if not 0 <= percent <= 100:
        raise InputError([Problem("percent", f"is {percent:g}; give a number from 0 to 100")])
    if not has_scheduled_battery(folder, view, member):
        text = (
            "no agent uses a state of charge. In an auction, requests or microgrid, first add the "
            "battery to your standing instructions, and in a sharing community at /me/schedule"
        )
        raise InputError([Problem("battery", text)])
    report, market = BatteryReport(now_s, round(percent * 10)), view.genesis.markets[0]
    # The history comes first, because a new latest report makes other threads plan from it.
    if find_planned_battery(folder, view, member):
        terms = get_terms(view, market.market, now_s)
        origin_s = terms.start_s if terms else 0
        slot_start_s = now_s - (now_s - origin_s) % market.slot_length_s
        extend_battery_history(folder, member, report, slot_start_s)
    save_battery_report(folder, member, report)


def delete_old_reports(folder: Path, now: datetime) -> None:
    """Delete old states of charge, which would otherwise stay in the folder and each new backup."""
    expire_battery_reports(folder, int(now.timestamp()))
