"""Page with each member's gain or loss from the community in recent periods."""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, NamedTuple

from litestar import Response, get

from gridpact.apps.web.office.payments.listing import build_listing
from gridpact.apps.web.rendering import render
from gridpact.apps.web.request_context import WebRequest, get_context
from gridpact.community.views.documents import (
    ComparedEnergy,
    MemberDocument,
    issued_documents,
    parse_issuer,
    price_elsewhere,
)
from gridpact.core.text.translation import DayRange, Message

if TYPE_CHECKING:
    from collections.abc import Collection

    from gridpact.community.invoicing import Document
    from gridpact.community.settings import Settings

PERIODS_MAX = 6


class GainRow(NamedTuple):
    """A member's gains, the latest period first."""

    member: str
    name: str
    """Empty if the member was erased."""
    cents: list[int | None]

    @property
    def total_cents(self) -> int:
        """The sum over the periods."""
        return sum(filter(None, self.cents))

    @property
    def has_loss(self) -> bool:
        """Whether the member lost in the latest period."""
        return (self.cents[0] or 0) < 0


@get("/gains", sync_to_thread=True)
def show_gains(request: WebRequest) -> Response[str]:
    """Show each member's gain in recent periods, losses first."""
    snapshot = get_context(request).community.read()
    gains = sum_gains(issued_documents(snapshot.office), snapshot.office.settings)
    days = {period: snapshot.office.settings.days_of(period) for period in gains}
    periods = sorted(gains, key=days.__getitem__, reverse=True)[:PERIODS_MAX]
    rows = [
        GainRow(
            person.id,
            "" if person.is_forgotten else person.member.name,
            [gains[period].get(person.id) for period in periods],
        )
        for person in snapshot.people.values()
        if any(person.id in gains[period] for period in periods)
    ]
    rows.sort(key=lambda row: (not row.has_loss, -abs(row.total_cents)))
    listing = build_listing(
        request, rows, lambda row: [row.name], {"loss": (Message("Lost"), lambda row: row.has_loss)}
    )
    columns = zip(*(row.cents for row in listing.matches), strict=True)
    return render(
        request,
        "office/reports/gains.html",
        periods=[DayRange(*days[period]) for period in periods],
        latest=list(gains[periods[0]].values()) if periods else [],
        listing=listing,
        totals=[sum(filter(None, column)) for column in columns],
    )


def sum_gains(documents: Collection[MemberDocument], settings: Settings) -> dict[str, Counter[str]]:
    """Return the cents that each member has gained, by period, compared with having no community.

    The gain is the amount by which the same energy would otherwise have cost more or earned less.
    Cancelled invoices are excluded.
    """
    cancelled = {document.cancels for _, _, document in documents}
    gains: dict[str, Counter[str]] = defaultdict(Counter)
    for period, member, document in documents:
        elsewhere, total = document.elsewhere_cents, document.total_cents
        is_refund = elsewhere is None and total < 0 and document.purpose != "penalties"
        if not (document.cancels or document.number in cancelled or is_refund):
            gain = (elsewhere or 0) - total
            gains[period][member] += gain if document.kind == "invoice" else -gain
            if seller := parse_issuer(document.number):
                gains[period][seller] += total - _price_feed_in(document, settings)
    return dict(gains)


def _price_feed_in(document: Document, settings: Settings) -> int:
    """Return the cents that the energy of a seller's invoice would have earned from the grid."""
    # A line has no energy by day, so its first day's price stands for all of them.
    compared = [
        ComparedEnergy(day, line.quantity_milli, settings.get_comparison(day), line.vat)
        for line in document.lines
        if line.is_energy
        for day in (line.first_day or document.first_day,)
    ]
    return price_elsewhere("self_billed", compared)
