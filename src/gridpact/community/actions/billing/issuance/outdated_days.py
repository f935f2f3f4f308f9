"""Days that a close settles again, because members, prices or readings have changed since."""

from typing import TYPE_CHECKING

from gridpact.community.actions.billing.changed_amounts import corrections
from gridpact.community.backups.restore import require_confirmed_restore
from gridpact.community.billing.issue_log import list_unreplaced, read_closed_bills, require_issued
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.members.directory import read_people
from gridpact.community.modes.lookup import get_mode
from gridpact.community.readings.settlement import plan_settlement
from gridpact.community.readings.staleness import find_last_affected_day, find_stale_days
from gridpact.community.trading.market_days import plan_deferred_days
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from gridpact.community.office import Office, Task


def plan_days(office: Office, period: str) -> list[Task]:
    """Plan all transactions that settle or bill days before a period's documents are drafted."""
    tasks = _plan_outdated_days(office, period)
    return [*tasks, *get_mode(office).plan_day_billing(tasks)]


def check_outdated_days(office: Office, period: str) -> list[Finding]:
    """Say that a close settles days again, and which invoiced amounts that changes."""
    if not (tasks := _plan_outdated_days(office, period)):
        return []
    people = read_people(office.folder)
    text = Message("Some days are settled again, because members, prices or readings have changed.")
    changes = (item.describe() for item in corrections(office, people, tasks))
    return [
        *list_findings(
            "members_completed", Level.CONFIRM, get_mode(office).plan_backlog(people).warnings
        ),
        Finding("days_settled_again", Level.NOTE, text),
        *list_findings("correction", Level.NOTE, changes),
    ]


def _plan_outdated_days(office: Office, period: str) -> list[Task]:
    # The days that have waited for a witness or a vote include the outdated ones.
    if not _drafts_documents(office, period) or plan_deferred_days(office):
        return []
    people = read_people(office.folder)
    stale = find_stale_days(office, people, find_last_affected_day(office, period))
    if not stale or any(stale.values()):  # `require_current` asks for missing readings.
        return []
    require_confirmed_restore(office)
    backlog = get_mode(office).plan_backlog(people)
    return [*backlog.enrolment, *plan_settlement(office, people, {*stale, *backlog.days}, {}).tasks]


def _drafts_documents(office: Office, period: str) -> bool:
    """Return False if a close only writes missing files, or an interrupted one comes first."""
    try:
        if not require_issued(office, period):
            return False
    except InputError:  # The draft stops at this, after more urgent checks.
        return False
    closed = read_closed_bills(office)
    return period not in closed or bool(list_unreplaced(closed, period))
