"""The latest state of charge of each member's battery.

The web server writes it, and the agents read it, which may run in another process. It is not on the
ledger, where a value every minute would outgrow the bids that already contain the result.
"""

from __future__ import annotations

from pathlib import Path

from gridpact.community.membership.side_tables import SideTable
from gridpact.operations.agents.battery import REPORT_AGE_MAX_S, BatteryReport

_TABLE = SideTable(
    "batteries.sqlite",
    "reports",
    """
    CREATE TABLE IF NOT EXISTS reports (
        member_id TEXT PRIMARY KEY, at_s INTEGER NOT NULL, charge_permille INTEGER NOT NULL
    ) STRICT;
    """,
)


def read_battery_report(folder: Path, member_id: str) -> BatteryReport | None:
    """Return a member's latest report, however old it is."""
    query = "SELECT at_s, charge_permille FROM reports WHERE member_id = ?"
    rows = _TABLE.select(folder, query, member_id)
    return BatteryReport(*rows[0]) if rows else None


def save_battery_report(folder: Path, member_id: str, report: BatteryReport) -> None:
    """Replace a member's report, and delete all reports that are too old to be used."""
    row = member_id, report.at_s, report.charge_permille
    with _TABLE.write(folder) as db:
        db.execute("DELETE FROM reports WHERE at_s < ?", (report.at_s - REPORT_AGE_MAX_S,))
        db.execute("REPLACE INTO reports VALUES (?, ?, ?)", row)


def erase_battery_report(folder: Path, member_id: str) -> None:
    """Delete a member's report."""
    _TABLE.erase(folder, "member_id = ?", member_id)
