"""Billing periods as the office sees them: running, waiting for readings, ready, issued."""

from __future__ import annotations

from datetime import date, timedelta
from enum import StrEnum
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.contracts.records import precedes_contracts
from gridpact.community.periods.close import days_to_settle
from gridpact.community.periods.issue_log import DOCUMENTS, exclude_forgotten, list_unreplaced
from gridpact.community.periods.market_days import get_first_day, list_unbilled_days
from gridpact.community.readings.gaps import days_with_readings
from gridpact.community.readings.quality import explain_wait_for_final_values
from gridpact.core.text.translation import DayRange

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.apps.web.data.snapshot import Snapshot
    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing import Document


PATH = "/office/closing"


class State(StrEnum):
    """State of a billing period."""

    RUNNING = "running"
    WAITING = "waiting"
    """The period has ended, but readings are missing."""
    NOT_FINAL = "not_final"
    """The period has ended, but the market has not finished all its days."""
    PROVISIONAL = "provisional"
    """All readings are there, but the settings require final values."""
    NO_CONTRACT = "no_contract"
    """The period has ended before the first contract of an organiser's market begins."""
    READY = "ready"
    INTERRUPTED = "interrupted"
    REPLACING = "replacing"
    """A cancelled invoice has not been replaced yet."""
    ISSUED = "issued"


class Period(NamedTuple):
    """A billing period."""

    name: str
    first_day: date
    last_day: date
    state: State
    bills: Sequence[ClosedBill]

    @property
    def title(self) -> DayRange:
        """The period as people name it, such as "May 2026"."""
        return DayRange(self.first_day, self.last_day)

    @property
    def path(self) -> str:
        """The address of the period's page."""
        return f"{PATH}/{self.name}"

    @property
    def documents(self) -> list[Document]:
        """The issued documents, in the order of their numbers."""
        return [document for bill in self.bills for document in bill.documents]


def iterate_periods(snapshot: Snapshot, today: date) -> Iterator[Period]:
    """Return the periods from the first one with readings to today's, the latest first."""
    office, settings = snapshot.office, snapshot.office.settings
    plans = snapshot.plans
    firsts = [*days_with_readings(office)[:1], *(settings.days_of(name)[0] for name in plans)]
    if office.is_trading:
        firsts = [get_first_day(office)]
    last_day = today
    while firsts and last_day >= min(firsts):
        name = settings.period(last_day)
        first_day, last_day = settings.days_of(name)
        bills = plans.get(name, [])
        yield Period(name, first_day, last_day, _find_state(snapshot, name, bills, today), bills)
        last_day = first_day - timedelta(days=1)


def list_open_days(snapshot: Snapshot, name: str) -> list[date]:
    """Return the days for which a period waits; closing bills a market's final days itself."""
    final = set(list_unbilled_days(snapshot.office))
    return [
        day for day in days_to_settle(snapshot.office, snapshot.members, name) if day not in final
    ]


def _find_state(snapshot: Snapshot, name: str, bills: Sequence[ClosedBill], today: date) -> State:
    office = snapshot.office
    if bills:
        folder, remaining = office.folder / DOCUMENTS / name, exclude_forgotten(office, bills)
        numbers = [document.number for bill in remaining for document in bill.documents]
        if any(item.issued_as(name) not in office.entries for item in remaining) or not all(
            (folder / f"{number}.pdf").exists() for number in numbers
        ):
            return State.INTERRUPTED
        members = {item.id for item in snapshot.members}
        replaces = any(item.member in members for item, _ in list_unreplaced({name: bills}, name))
        return State.REPLACING if replaces else State.ISSUED
    if office.settings.days_of(name)[1] >= today:
        return State.RUNNING
    if precedes_contracts(office, name):
        return State.NO_CONTRACT
    if open_days := list_open_days(snapshot, name):
        return State.WAITING if all(map(office.is_shared, open_days)) else State.NOT_FINAL
    waits = explain_wait_for_final_values(office, snapshot.members, name)
    return State.PROVISIONAL if waits else State.READY
