"""The billing periods with their states, as the terminal and the browser list them."""

import os
from collections.abc import Iterable, Iterator, Sequence
from datetime import date, timedelta
from enum import StrEnum
from typing import NamedTuple

from gridpact.community.billing.issue_log import (
    DOCUMENTS,
    exclude_forgotten,
    is_on_ledger,
    list_unreplaced,
)
from gridpact.community.database.invoices import ClosedBill
from gridpact.community.findings import Finding
from gridpact.community.invoicing import Document
from gridpact.community.ledger_days import settled_day
from gridpact.community.member_types import Person
from gridpact.community.members.contract_parties import restrict_to_contracts
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import MARKET, Office
from gridpact.community.readings.gaps import days_with_readings
from gridpact.community.readings.quality import explain_wait_for_final_values
from gridpact.community.trading.unconfirmed_days import list_unconfirmed_days
from gridpact.community.views.snapshot import Snapshot
from gridpact.core.text.translation import DayRange, Message, join_messages
from gridpact.energy.tables.calendar import days_between
from gridpact.ledger.rules.archived_days import is_day_archived

_NAMED_MAX = 3
"""The number of cancelled documents that a period's step names."""


def days_to_settle(office: Office, people: Sequence[Person], period: str) -> list[date]:
    """Return the days of a period on which members took part, and which are not settled."""
    people = restrict_to_contracts(office, people)
    holdings = [holding for person in people for holding in person.member.holdings]
    return [
        day
        for day in days_between(*office.settings.days_of(period))
        if settled_day(office, day) is None
        and day >= get_mode(office).get_first_day()
        and any(holding.first_day <= day <= holding.last_day for holding in holdings)
    ]


class State(StrEnum):
    """State of a billing period."""

    RUNNING = "running"
    WAITING = "waiting"
    """The period has ended, but readings are missing."""
    NOT_FINAL = "not_final"
    """The period has ended, but the market has not finished all its days."""
    UNCONFIRMED = "unconfirmed"
    """The period has ended, but readings up to its end wait for the witness or for a release."""
    PROVISIONAL = "provisional"
    """All readings are there, but the settings require final values."""
    NO_CONTRACT = "no_contract"
    """The period has ended before the first contract of an organiser's market begins."""
    READY = "ready"
    """All readings are there. Only `check_readiness` tells whether the period can be billed."""
    INTERRUPTED = "interrupted"
    REPLACING = "replacing"
    """A cancelled invoice has not been replaced yet."""
    ISSUED = "issued"


class BillingPeriod(NamedTuple):
    """A billing period with its state."""

    name: str
    first_day: date
    last_day: date
    state: State
    bills: Sequence[ClosedBill]
    unreplaced: Sequence[Document]
    """The cancelled documents that have no replacement yet."""

    @property
    def title(self) -> DayRange:
        """The period as people name it, such as "May 2026"."""
        return DayRange(self.first_day, self.last_day)

    @property
    def documents(self) -> list[Document]:
        """The issued documents, in the order of their numbers."""
        return [document for bill in self.bills for document in bill.documents]

    def describe_step(self, stops: Sequence[Finding] | None = None) -> tuple[Message, Message]:
        """Return the title and the detail of the work that a pending period waits for.

        Args:
            stops: the reasons why `close` would stop; None if they are not known.
        """
        name = self.title
        match self.state:
            case State.READY if stops:
                title = Message("Billing {period} is held up", period=name)
                detail = join_messages(" ", stops[0].message, "…" if stops[1:] else "")
            case State.READY if stops is None:
                title = Message("{period} has all its readings", period=name)
                detail = Message("The preview shows whether anything else is missing.")
            case State.READY:
                title = Message("{period} is ready to bill", period=name)
                detail = Message("All readings are there. You see a preview first.")
            case State.REPLACING:
                title = _name_unreplaced(self.unreplaced)
                detail = Message("Correct the mistake, then bill {period} again.", period=name)
            case State.INTERRUPTED:
                title = Message("Billing {period} was interrupted", period=name)
                detail = Message("Continue to write the remaining documents.")
            case State.PROVISIONAL:
                title = Message("{period} waits for definitive readings", period=name)
                detail = Message("Some readings are provisional, or only the market's estimates.")
            case State.UNCONFIRMED:
                title = Message("{period} waits for the witness", period=name)
                detail = Message("Some readings are neither confirmed nor accepted.")
            case _:
                title = Message("{period} waits for the market", period=name)
                detail = Message("Some days are not final yet.")
        return title, detail


def read_period(snapshot: Snapshot, name: str, today: date) -> BillingPeriod:
    """Return a period by its name; raise InputError if there is none."""
    days, bills = snapshot.office.settings.days_of(name), snapshot.closed_bills.get(name, [])
    cancelled = list_unreplaced({name: bills}, name)
    members = {person.id for person in snapshot.members} if cancelled else set()
    unreplaced = [document for bill, document in cancelled if bill.member in members]
    state = _find_state(snapshot, name, bills, today)
    if state is State.ISSUED and unreplaced:
        state = State.REPLACING
    return BillingPeriod(name, *days, state, bills, unreplaced)


def iterate_periods(snapshot: Snapshot, today: date) -> Iterator[BillingPeriod]:
    """Yield the periods from the first one with readings to today's, the latest first."""
    return (read_period(snapshot, name, today) for name in list_period_names(snapshot, today))


def list_pending(snapshot: Snapshot, today: date) -> list[BillingPeriod]:
    """Return the result of `select_pending`, without reading the documents of archived periods."""
    office, closed = snapshot.office, snapshot.closed_bills

    def is_finished(name: str) -> bool:
        last_day = office.settings.days_of(name)[1].isoformat()
        is_archived = name in closed and is_day_archived(office.view, MARKET, last_day)
        return is_archived and not list_unreplaced(closed, name)

    names = (name for name in list_period_names(snapshot, today) if not is_finished(name))
    return select_pending(office, (read_period(snapshot, name, today) for name in names))


def select_pending(office: Office, periods: Iterable[BillingPeriod]) -> list[BillingPeriod]:
    """Return the periods of `iterate_periods` that belong on the to-do list, the oldest first."""
    # Missing readings have entries of their own, by day.
    idle = {State.RUNNING, State.WAITING, State.NO_CONTRACT, State.ISSUED}
    pending = [item for item in periods if item.state not in idle and not is_empty(office, item)]
    return pending[::-1]


def is_empty(office: Office, period: BillingPeriod) -> bool:
    """Return whether a ready period has no energy, so that closing it may leave no record."""
    if period.state is not State.READY:
        return False
    final = set(get_mode(office).list_unbilled_days())
    days = days_between(period.first_day, period.last_day)
    return not any(day in final or settled_day(office, day) is not None for day in days)


def list_period_names(snapshot: Snapshot, today: date) -> Iterator[str]:
    """Yield the periods from today's back to the first one with readings or documents."""
    office, settings = snapshot.office, snapshot.office.settings
    if (start := get_mode(office).get_first_day()) == date.min:
        closed = (settings.days_of(name)[0] for name in snapshot.closed_bills)
        start = min([*days_with_readings(office)[:1], *closed], default=date.max)
    day = today
    while day >= start:
        yield (name := settings.period(day))
        day = settings.days_of(name)[0] - timedelta(days=1)


def list_open_days(snapshot: Snapshot, name: str) -> list[date]:
    """Return the days for which a period waits; closing bills a market's final days itself."""
    final = set(get_mode(snapshot.office).list_unbilled_days())
    return [
        day for day in days_to_settle(snapshot.office, snapshot.members, name) if day not in final
    ]


def _find_state(snapshot: Snapshot, name: str, bills: Sequence[ClosedBill], today: date) -> State:
    """Return the state of a period that has these closed bills, apart from cancellations."""
    office = snapshot.office
    if bills:
        folder = office.folder / DOCUMENTS / name
        files = set(os.listdir(folder)) if folder.is_dir() else set()  # noqa: PTH208 - much faster
        documents = (item for bill in exclude_forgotten(office, bills) for item in bill.documents)
        if not is_on_ledger(office, name, bills) or any(
            f"{document.number}.pdf" not in files for document in documents
        ):
            return State.INTERRUPTED
        return State.ISSUED
    if (last_day := office.settings.days_of(name)[1]) >= today:
        return State.RUNNING
    if get_mode(office).is_before_start(name):
        return State.NO_CONTRACT
    if any(item.day <= last_day.isoformat() for item in list_unconfirmed_days(office)):
        return State.UNCONFIRMED
    if open_days := list_open_days(snapshot, name):
        return State.WAITING if all(map(office.is_shared, open_days)) else State.NOT_FINAL
    waits = explain_wait_for_final_values(office, snapshot.members, name)
    return State.PROVISIONAL if waits else State.READY


def _name_unreplaced(documents: Sequence[Document]) -> Message:
    names = [f"{item.number} ({item.member.name})" for item in documents[:_NAMED_MAX]]
    return Message(
        "{documents} is cancelled and has no replacement yet",
        "{count} cancelled documents have no replacement yet: {documents}",
        count=len(documents),
        documents=", ".join([*names, "…"] if documents[_NAMED_MAX:] else names),
    )
