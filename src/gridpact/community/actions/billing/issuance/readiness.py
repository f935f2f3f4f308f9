"""Whether `close` would work for the periods that have all their readings."""

from typing import TYPE_CHECKING

from gridpact.community.actions.billing.issuance.close import preview
from gridpact.community.actions.billing.issuance.issue import require_unused_numbers
from gridpact.community.backups.restore import LOST_DOCUMENTS, require_confirmed_restore
from gridpact.community.billing.issue_log import require_issued
from gridpact.community.database.year_lock import require_open_year
from gridpact.community.findings import build_stop, list_stops
from gridpact.community.governance.fee_checks import require_recorded_fees
from gridpact.community.office import LEDGER
from gridpact.community.views.backups.office_copy import require_current_office
from gridpact.community.views.billing.monthly_run import is_backup
from gridpact.community.views.billing.periods import BillingPeriod, State
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.node.client.submission import runs_by_itself
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import date

    from gridpact.community.findings import Finding
    from gridpact.community.office import Office
    from gridpact.community.views.snapshot import Snapshot

DRAFTS_MAX = 120
"""The number of members' bills that are drafted for a status, which takes about a second."""
DRAFTS_PER_PERIOD_MIN = 20
"""The cost of a period, in drafts, however few members it has."""
_drafted: dict[object, dict[str, list[Finding]]] = {}
"""The stops of the drafted periods, for the latest state of the records only."""


def check_readiness(
    snapshot: Snapshot, periods: Sequence[str], today: date
) -> dict[str, list[Finding]]:
    """Return the reasons for which `close` would stop, by period; a ready one has none.

    Only drafting finds every reason. A period is left out if that would take too long, and
    nobody has drafted it yet. It must not be called ready then.

    Args:
        periods: periods that have all their readings, the oldest first.
    """
    office, drafted = snapshot.office, _get_drafted(snapshot, today)
    try:
        if periods:
            _require_working_office(office, today)
    except InputError as error:
        return dict.fromkeys(periods, _list_stops(error, str(office.folder)))
    for period in periods[: DRAFTS_MAX // max(len(snapshot.members), DRAFTS_PER_PERIOD_MIN)]:
        if period not in drafted:
            try:
                require_unused_numbers(office, preview(office, period, today))
            except InputError as error:
                drafted[period] = _list_stops(error, period)
            else:
                drafted[period] = []
    return {period: drafted[period] for period in periods if period in drafted}


def check_periods(
    snapshot: Snapshot, periods: Sequence[BillingPeriod], today: date
) -> dict[str, list[Finding]]:
    """Return the result of `check_readiness` for the ready ones of periods, the oldest first."""
    names = [period.name for period in periods if period.state is State.READY]
    return check_readiness(snapshot, names, today)


def remember_draft(snapshot: Snapshot, period: str, today: date, error: InputError | None) -> None:
    """Keep the outcome of a plan for closing a period that was made for another purpose."""
    _get_drafted(snapshot, today)[period] = _list_stops(error, period) if error else []


def _list_stops(error: InputError, known: str) -> list[Finding]:
    """Return an error's findings without the period or folder, which their reader knows."""
    problems = [
        Problem("", item.message_source, item.code) if item.where == known else item
        for item in error.problems
    ]
    return list_stops(InputError(problems))


def _get_drafted(snapshot: Snapshot, today: date) -> dict[str, list[Finding]]:
    folder = snapshot.office.folder
    # Confirming a restore deletes files that the snapshot does not watch.
    markers = is_backup(folder), (folder / LOST_DOCUMENTS).exists()
    version = folder, snapshot.office_marks, markers, today
    if version not in _drafted:
        _drafted.clear()
    return _drafted.setdefault(version, {})


def _require_working_office(office: Office, today: date) -> None:
    """Raise InputError for the stops that hold for every period, and need no drafts."""
    folder = office.folder
    require_current_office(folder)
    require_confirmed_restore(office)
    require_issued(office)
    require_recorded_fees(office)
    require_open_year(folder, today)
    if runs_by_itself(folder / LEDGER) and not is_listening(rpc_socket_path(folder)):
        text = Message("The node of this ledger does not answer.")
        raise build_stop("node_stopped", [Problem("", text)])
