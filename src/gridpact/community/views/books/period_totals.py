"""The community's totals by invoiced period, as far as its members may see them.

A period is summed once, and the result is stored. Otherwise a correction or an erasure would give
a second version, whose difference from the first is the energy of one member.
"""

from contextlib import suppress
from datetime import date
from threading import Lock
from typing import TYPE_CHECKING, Any, NamedTuple

import msgspec

from gridpact.community.backups.restore import read_restore
from gridpact.community.json_lists import read_list, write_list
from gridpact.community.members.preferences import read_all_preferences
from gridpact.community.views.energy.member_sums import Total, sum_period, tabulate_slots
from gridpact.community.views.energy_history.service import WAITING_MEMBER_DAYS_MAX
from gridpact.core.errors import GridpactError
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.views.energy_history.service import History
    from gridpact.community.views.snapshot import Snapshot

FILE = "period-totals.json"
PERIODS_SHOWN = 12
_WRITING = Lock()


class _Period(msgspec.Struct, frozen=True):
    first_day: date
    last_day: date
    totals: dict[str, Total]


class PeriodTotals(NamedTuple):
    """The totals of a period; None stands for one that lacks somebody's consent."""

    first_day: date
    last_day: date
    consumed_wh: int | None
    fed_in_wh: int | None
    shared_wh: int | None


def list_period_totals(snapshot: Snapshot, history: History) -> list[PeriodTotals]:
    """Return the totals of the latest invoiced periods, the latest first; not for visitors."""
    folder = snapshot.office.folder
    # Others get the stored periods meanwhile, and nobody gets one that could not be stored.
    if _WRITING.acquire(blocking=False):
        try:
            with suppress(GridpactError):
                _store_new_periods(snapshot, history)
        finally:
            _WRITING.release()
    choices, restore = read_all_preferences(folder), read_restore(folder)
    agreed = {member for member, own in choices.items() if own.get_valid_consent(restore)}

    def reveal(total: Total | None) -> int | None:
        return total.energy_wh if total and agreed.issuperset(total.exposed) else None

    return [
        PeriodTotals(
            period.first_day,
            period.last_day,
            *(reveal(period.totals.get(name)) for name in ("consumed", "fed_in", "shared")),
        )
        for period in read_list(folder / FILE, _Period)[:PERIODS_SHOWN]
    ]


def list_own_totals(folder: Path, member_id: str) -> list[dict[str, Any]]:
    """List the totals that need a member's consent, as JSON values without the others' data."""
    return [
        {"first_day": str(period.first_day), "last_day": str(period.last_day), "total": name}
        for period in read_list(folder / FILE, _Period)
        for name, total in period.totals.items()
        if member_id in total.exposed
    ]


def erase_period_totals(folder: Path, member_id: str) -> None:
    """Delete the totals that need the consent of a member who is being erased."""
    with _WRITING:
        periods = read_list(folder / FILE, _Period)
        for period in periods:
            for name in [name for name, own in period.totals.items() if member_id in own.exposed]:
                del period.totals[name]
        if periods:
            write_list(folder / FILE, periods)


def _store_new_periods(snapshot: Snapshot, history: History) -> None:
    office, member_days = snapshot.office, 0
    stored = read_list(office.folder / FILE, _Period)
    erased = {person.id for person in snapshot.people.values() if person.is_forgotten}
    spans = sorted((office.settings.days_of(name), name) for name in office.issued_periods())
    for (first_day, last_day), name in reversed(spans[-PERIODS_SHOWN:]):
        # After a change of the periods' length, another period may have the same days.
        if any(old.first_day <= last_day and first_day <= old.last_day for old in stored):
            continue
        if any(bill.member in erased for bill in snapshot.closed_bills.get(name, ())):
            continue  # The totals would lack exactly that member.
        days = days_between(first_day, last_day)
        tables = (tabulate_slots(history.read_members_slots(day)) for day in days)
        stored.append(_Period(first_day, last_day, sum_period(tables)))
        stored.sort(key=lambda period: period.first_day, reverse=True)
        write_list(office.folder / FILE, stored)
        member_days += len(days) * len(snapshot.people)
        if member_days > WAITING_MEMBER_DAYS_MAX:
            break  # The next visit continues.
