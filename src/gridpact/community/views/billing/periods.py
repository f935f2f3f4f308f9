"""The state of a billing period: running, waiting for readings, ready or issued."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from datetime import date, timedelta
from enum import StrEnum

from gridpact.community.billing.issue_log import (
    DOCUMENTS,
    exclude_forgotten,
    is_on_ledger,
    list_unreplaced,
)
from gridpact.community.database.invoices import ClosedBill
from gridpact.community.ledger_days import settled_day
from gridpact.community.member_types import Person
from gridpact.community.members.contract_parties import restrict_to_contracts
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import Office
from gridpact.community.readings.gaps import days_with_readings
from gridpact.community.readings.quality import explain_wait_for_final_values
from gridpact.community.trading.unconfirmed_days import list_unconfirmed_days
from gridpact.community.views.snapshot import Snapshot
from gridpact.energy.tables.calendar import days_between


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


def find_state(snapshot: Snapshot, name: str, bills: Sequence[ClosedBill], today: date) -> State:
    """Return the state of a period that has these closed bills."""
    office = snapshot.office
    if bills:
        folder = office.folder / DOCUMENTS / name
        files = set(os.listdir(folder)) if folder.is_dir() else set()  # noqa: PTH208 - much faster
        documents = (item for bill in exclude_forgotten(office, bills) for item in bill.documents)
        if not is_on_ledger(office, name, bills) or any(
            f"{document.number}.pdf" not in files for document in documents
        ):
            return State.INTERRUPTED
        members = {item.id for item in snapshot.members}
        replaces = any(item.member in members for item, _ in list_unreplaced({name: bills}, name))
        return State.REPLACING if replaces else State.ISSUED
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
