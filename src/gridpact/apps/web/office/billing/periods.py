"""Billing periods as the office sees them: running, waiting for readings, ready, issued."""

from __future__ import annotations

from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from gridpact.apps.web.office.run_link import locate_run
from gridpact.community.actions.billing.issuance.readiness import check_readiness
from gridpact.community.views.billing.periods import State, find_state, list_period_names
from gridpact.core.text.translation import DayRange

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.findings import Finding
    from gridpact.community.invoicing import Document
    from gridpact.community.views.snapshot import Snapshot


PATH = "/office/closing"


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
    def run_path(self) -> str:
        """The address of the period's monthly run."""
        return locate_run(self.name)

    @property
    def documents(self) -> list[Document]:
        """The issued documents, in the order of their numbers."""
        return [document for bill in self.bills for document in bill.documents]


def check_periods(
    snapshot: Snapshot, periods: Sequence[Period], today: date
) -> dict[str, list[Finding]]:
    """Return the result of `check_readiness` for periods that are listed the latest first."""
    names = [period.name for period in reversed(periods) if period.state is State.READY]
    return check_readiness(snapshot, names, today)


def iterate_periods(snapshot: Snapshot, today: date) -> Iterator[Period]:
    """Return the periods from the first one with readings to today's, the latest first."""
    days_of = snapshot.office.settings.days_of
    for name in list_period_names(snapshot, today):
        bills = snapshot.closed_bills.get(name, [])
        yield Period(name, *days_of(name), find_state(snapshot, name, bills, today), bills)
