"""The state of charge of members' batteries: the latest, and a history for those that plan.

The web server writes it, and the agents read it, which may run in another process. It is not on the
ledger, where a value every minute would outgrow the bids that already contain the result.
"""

from collections.abc import Iterable
from pathlib import Path

from gridpact.community.members.side_tables import SideTable
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.operations.agents.battery import REPORT_AGE_MAX_S, BatteryReport
from gridpact.operations.agents.forecast import HISTORY_DAYS

_TABLE = SideTable(
    "batteries.sqlite",
    "reports",
    """
    CREATE TABLE IF NOT EXISTS reports (
        member_id TEXT PRIMARY KEY, at_s INTEGER NOT NULL, charge_permille INTEGER NOT NULL
    ) STRICT;
    """,
)
_HISTORY = SideTable(
    _TABLE.file,
    "history",
    """
    CREATE TABLE IF NOT EXISTS history (
        member_id TEXT, at_s INTEGER, charge_permille INTEGER NOT NULL,
        PRIMARY KEY (member_id, at_s)
    ) STRICT, WITHOUT ROWID;
    CREATE INDEX IF NOT EXISTS history_by_time ON history (at_s);
    """,
)


def read_battery_report(folder: Path, member_id: str) -> BatteryReport | None:
    """Return a member's latest report, however old it is."""
    query = "SELECT at_s, charge_permille FROM reports WHERE member_id = ?"
    rows = _TABLE.select(folder, query, member_id)
    return BatteryReport(*rows[0]) if rows else None


def find_current_report(folder: Path, member_id: str, now_s: int) -> BatteryReport | None:
    """Return a member's latest report, or None if it is too old to be used."""
    report = read_battery_report(folder, member_id)
    return report if report is not None and report.is_current(now_s) else None


def list_battery_reports(folder: Path, member_id: str) -> list[BatteryReport]:
    """Return a member's first report of each recent slot, in chronological order."""
    query = "SELECT at_s, charge_permille FROM history WHERE member_id = ? ORDER BY at_s"
    return [BatteryReport(*row) for row in _HISTORY.select(folder, query, member_id)]


def extend_battery_history(
    folder: Path, member_id: str, report: BatteryReport, slot_start_s: int
) -> None:
    """Keep a report if it is the first of its slot, and delete those that no forecast uses."""
    query = "SELECT 1 FROM history WHERE member_id = ? AND at_s >= ?"
    if not _HISTORY.select(folder, query, member_id, slot_start_s):
        expire_battery_reports(folder, report.at_s)
        save_battery_history(folder, member_id, [report])


def save_battery_history(folder: Path, member_id: str, reports: Iterable[BatteryReport]) -> None:
    """Keep reports, each of which is the first of its slot."""
    rows = [(member_id, report.at_s, report.charge_permille) for report in reports]
    with _HISTORY.write(folder) as db:
        db.executemany("REPLACE INTO history VALUES (?, ?, ?)", rows)


def save_battery_report(folder: Path, member_id: str, report: BatteryReport) -> None:
    """Replace a member's report, and delete all reports that are too old to be used."""
    row = member_id, report.at_s, report.charge_permille
    with _TABLE.write(folder) as db:
        db.execute("DELETE FROM reports WHERE at_s < ?", (report.at_s - REPORT_AGE_MAX_S,))
        db.execute("REPLACE INTO reports VALUES (?, ?, ?)", row)


def expire_battery_reports(folder: Path, now_s: int) -> None:
    """Delete the reports that no forecast uses, also when no battery reports any more."""
    oldest_s = now_s - HISTORY_DAYS * SECONDS_PER_DAY
    for table in (_TABLE, _HISTORY):
        rows = f"FROM {table.name} WHERE at_s < ?"
        if table.select(folder, f"SELECT 1 {rows} LIMIT 1", oldest_s):
            with table.write(folder) as db:
                db.execute(f"DELETE {rows}", (oldest_s,))


def erase_battery_report(folder: Path, member_id: str) -> None:
    """Delete a member's reports."""
    _TABLE.erase(folder, "member_id = ?", member_id)
    _HISTORY.erase(folder, "member_id = ?", member_id)
