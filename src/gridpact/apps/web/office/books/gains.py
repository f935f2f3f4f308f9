"""Page with each member's gain or loss from the community in recent periods."""

from typing import NamedTuple

from litestar import Response, get

from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.payments.listing import build_listing
from gridpact.community.views.summary.types import Saving
from gridpact.core.text.translation import DayRange, Message

PERIODS_MAX = 6


class GainRow(NamedTuple):
    """A member's gains, the latest period first."""

    member: str
    name: str
    """Empty if the member was erased."""
    savings: list[Saving | None]

    @property
    def cents(self) -> list[int | None]:
        """The gain in each period; None without a document."""
        return [saving.cents if saving else None for saving in self.savings]

    @property
    def total_cents(self) -> int:
        """The sum over the periods."""
        return sum(filter(None, self.cents))

    @property
    def has_loss(self) -> bool:
        """Whether the member lost in the latest period."""
        return bool(self.savings[0] and self.savings[0].is_loss)


@get("/gains", sync_to_thread=True)
def show_gains(request: WebRequest) -> Response[str]:
    """Show each member's gain in recent periods, losses first."""
    snapshot = get_context(request).community.read()
    periods = snapshot.money.periods[:PERIODS_MAX]
    savings = [snapshot.money.sum_savings(*period) for period in periods]
    rows = [
        GainRow(
            person.id,
            "" if person.is_forgotten else person.member.name,
            [own.get(person.id) for own in savings],
        )
        for person in snapshot.people.values()
        if any(person.id in own for own in savings)
    ]
    rows.sort(key=lambda row: (not row.has_loss, -abs(row.total_cents)))
    listing = build_listing(
        request, rows, lambda row: [row.name], {"loss": (Message("Lost"), lambda row: row.has_loss)}
    )
    columns = zip(*(row.cents for row in listing.matches), strict=True)
    return render(
        request,
        "office/books/gains.html",
        periods=[DayRange(*period) for period in periods],
        latest=list(savings[0].values()) if periods else [],
        saving=sum(savings[0].values(), Saving()) if periods else None,
        listing=listing,
        totals=[sum(filter(None, column)) for column in columns],
    )
