"""Corrections and manual rows that wait for a member's next document."""

from typing import TYPE_CHECKING, Any, NamedTuple

from gridpact.community.billing.agreed_fees import get_configured_fees
from gridpact.community.billing.bill_items import get_day, get_energy_wh
from gridpact.community.billing.bill_lines import BillLines
from gridpact.community.billing.documents import ENERGY_KINDS, KINDS
from gridpact.community.billing.facts import BillingFacts
from gridpact.community.billing.office_rows import OfficeRows
from gridpact.community.billing.series import Series
from gridpact.community.facts import differences
from gridpact.community.invoicing.types import round_to_cents
from gridpact.community.modes.lookup import get_mode

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator
    from datetime import date

    from gridpact.community.billing.drafts import Kind, Row
    from gridpact.community.facts.base import Difference
    from gridpact.community.office import Office


class PendingCorrection(NamedTuple):
    """A row for a member's next invoice or credit note. Energy waits on the ledger instead."""

    member: str
    name: str
    kind: Kind
    seller: str
    """The id of the member in whose name the invoice is, if any."""
    text: str
    period: str
    """The period that the row corrects, if any."""
    net_cents: int
    """The amount by which the document's net total rises."""
    id: int | None
    """The number of a row that a person has added, and can withdraw."""


def list_differences(office: Office, period: str) -> list[Difference[Any]]:
    """Return the settings that differ from those with which a period was settled or invoiced."""
    office.settings.days_of(period)  # This rejects an invalid name.
    facts = get_mode(office).read_facts()
    # An edit is listed before the validators have agreed to it; its correction says what to do.
    facts.fees = get_configured_fees(office.settings)
    return differences.list_differences(facts, period)


def _list_series(facts: BillingFacts) -> list[Series]:
    """Return the series that get documents. A new holder has corrections, but no document."""
    own = [Series(member, kind) for member in facts.people for kind in ("invoice", "self_billed")]
    return list(filter(facts.has_parties, dict.fromkeys([*own, *facts.lines])))


def iterate_adjustments(facts: BillingFacts, party: str = "") -> Iterator[tuple[Series, Row]]:
    """Yield the waiting rows of all members, or those in which one is the buyer or the seller."""
    rows = OfficeRows(facts)
    for series in _list_series(facts):
        if party in ("", series.member, series.issuer):
            yield from ((series, row) for row in rows.list_adjustments(series))


def iterate_waiting_energy(
    facts: BillingFacts, periods: Collection[str]
) -> Iterator[tuple[Series, date, int, int]]:
    """Yield the series, day, shared Wh and net nano of each line that corrects some periods."""
    if not (periods := [period for period in periods if period in facts.closed]):
        return
    with facts.office.ledger() as store:
        index = BillLines(store, facts.office, facts.closed)
        for series in _list_series(facts):
            sign = -1 if series.kind == "invoice" else 1  # On the ledger, + is a credit.
            for line in index.list_corrections(series.member, periods, series.issuer):
                if ENERGY_KINDS.get(line.kind) == series.kind:
                    shared_wh = get_energy_wh(line) if line.kind in KINDS else 0
                    yield series, get_day(line), shared_wh, sign * line.amount_nano


def list_waiting_rows(office: Office, party: str = "") -> list[PendingCorrection]:
    """Return the rows of `iterate_adjustments` with their members' names."""
    facts = get_mode(office).read_facts()
    entered = {str(row.id): row.id for row in facts.manual_rows if row.is_entered}
    return [
        PendingCorrection(
            *(series.member, facts.people[series.member].member.name, series.kind, series.issuer),
            *(row.what, adjustment.period, round_to_cents([row.amount_nano])[0]),
            entered.get(adjustment.key) if adjustment.kind == "manual" else None,
        )
        for series, row in iterate_adjustments(facts, party)
        if (adjustment := row.adjustment)
    ]
