"""The worth that a member's documents have stated for days with prices by time of day.

Such a day's mean price depends on its readings. A document keeps the mean that it was issued with,
so the one that bills new readings also states the change in worth of the energy billed before.
"""

from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.units import money_nano

if TYPE_CHECKING:
    from collections.abc import Iterable
    from datetime import date

    from gridpact.community.invoicing.types import Document


class StatedDay(NamedTuple):
    """The sum of a day's parts on the valid documents of one kind."""

    energy_wh: int = 0
    worth_nano: int = 0
    """The energy at the retail price or at the feed-in price."""
    tariffs: frozenset[str] = frozenset()
    """The member's prices by time of day that the parts name."""


def sum_stated_days(documents: Iterable[Document], *, is_sale: bool) -> dict[date, StatedDay]:
    """Add up the invoices, or the credit notes, that store their comparison for each day."""
    days: dict[date, StatedDay] = defaultdict(StatedDay)
    for document in documents:
        if is_sale != (document.kind == "self_billed") or not document.compares_by_day:
            continue
        for part in document.compared_parts or ():
            retail, feed_in, _ = part.prices_micro_per_kwh
            worth_nano = money_nano(feed_in if is_sale else retail, part.energy_wh)
            before = days[part.first_day]
            days[part.first_day] = StatedDay(
                before.energy_wh + part.energy_wh,
                before.worth_nano + worth_nano + (part.revalued_nano or 0),
                before.tariffs | {part.tariff} if part.tariff else before.tariffs,
            )
    return dict(days)
