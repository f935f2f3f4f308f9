"""The net amounts that a series of documents has billed with the wrong VAT.

A line whose days all have one VAT is corrected as a whole. If the VAT changes within a line's days,
the period's amounts are divided by day first, as a new document would bill them.
"""

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.billing.daily_amounts import (
    DailyAmounts,
    VatGroup,
    get_vat_group,
    is_vat_correction,
)
from gridpact.community.billing.series import Series, classify_vat

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence
    from datetime import date

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.billing.series import BilledLine, VatSpan
    from gridpact.community.invoicing import Vat


class MistaxedAmount(NamedTuple):
    """A net amount that was billed with another VAT than that of its days."""

    first_day: date
    last_day: date
    is_supply: bool
    cents: int
    invoiced: Vat
    due: Vat


class _Part(NamedTuple):
    """A billed net amount whose days all have the same due VAT."""

    group: VatGroup
    first_day: date
    last_day: date
    cents: int


class VatCorrections:
    """Compares the VAT on valid documents with the VAT that a period's facts give."""

    def __init__(self, facts: BillingFacts) -> None:
        self._facts, self._amounts = facts, DailyAmounts(facts)

    def list_mistaxed(self, series: Series, period: str) -> Iterator[MistaxedAmount]:
        """Yield a period's amounts that no correction has given the right VAT yet."""
        first_day, last_day = self._facts.office.settings.days_of(period)
        lines = [
            item
            for item in self._facts.list_lines_since(series, period)
            if item.is_valid and item.is_taxed_as_sale and first_day <= item.first_day <= last_day
        ]
        if not lines:
            return
        spans = self._facts.list_vat_spans(series, period)
        if _needs_division(lines, spans):
            parts = list(_sum_days(self._amounts.divide(series, period, lines), spans))
        else:
            parts = _sum_lines(lines)
        invoiced = {get_vat_group(item): item.line.vat for item in reversed(lines)}
        for span in spans:
            own = [part for part in parts if span.first_day <= part.first_day <= span.last_day]
            for group, first, last, cents in own:
                # Rows that offset each other, as after a handover, need no correction.
                total_cents = sum(part.cents for part in own if part.group == group)
                vat = invoiced[group]
                if cents and total_cents and classify_vat(vat) != classify_vat(span.vat):
                    due = self._facts.get_vat(series, first)
                    yield MistaxedAmount(first, last, group.is_supply, cents, vat, due)

    def split_fees(
        self, series: Series, period: str, fees: Iterable[BilledLine]
    ) -> list[BilledLine]:
        """Return billed fees in parts that each have one VAT, so that they can be taken back."""
        facts, parts = self._facts, []
        is_corrected = "" in facts.get(period).corrected_sellers
        for item in fees:
            spans = [span for span in facts.list_vat_spans(series, period) if span.overlaps(item)]
            if len(spans) < 2 or item.line.is_untaxed:
                parts.append(item)
            elif is_corrected:
                parts += _split_fee(item, self._amounts.divide_fee(series, period, item), spans)
            else:  # A fee for a whole month has the VAT of one of its days, which the line shows.
                same = (s for s in spans if classify_vat(s.vat) == classify_vat(item.line.vat))
                parts.append(item._replace(taxed_on=next(same, spans[0]).first_day))
        return parts


def _needs_division(lines: Sequence[BilledLine], spans: Sequence[VatSpan]) -> bool:
    """Return whether the VAT changes within a line's days, or did so for an earlier correction."""
    billed = {(item.first_day, item.last_day) for item in lines if not is_vat_correction(item)}
    return any(
        (item.first_day, item.last_day) not in billed
        or sum(span.overlaps(item) for span in spans) > 1
        for item in lines
    )


def _sum_lines(lines: Iterable[BilledLine]) -> list[_Part]:
    sums: Counter[tuple[VatGroup, date, date]] = Counter()
    for item in lines:
        sums[get_vat_group(item), item.first_day, item.last_day] += item.line.net_cents
    return [_Part(*key, cents) for key, cents in sums.items()]


def _sum_days(days: Mapping[VatGroup, Counter[date]], spans: Sequence[VatSpan]) -> Iterator[_Part]:
    for group, cents in days.items():
        for span in spans:
            if own := [day for day in cents if span.first_day <= day <= span.last_day]:
                yield _Part(group, min(own), max(own), sum(cents[day] for day in own))


def _split_fee(
    item: BilledLine, shares: Mapping[date, int], spans: Sequence[VatSpan]
) -> Iterator[BilledLine]:
    for span in spans:
        milli = sum(part for day, part in shares.items() if span.first_day <= day <= span.last_day)
        if milli == item.line.quantity_milli:
            yield item._replace(taxed_on=span.first_day)
        elif milli:
            yield item._replace(
                line=replace(item.line, quantity_milli=milli),
                first_day=max(item.first_day, span.first_day),
                last_day=min(item.last_day, span.last_day),
            )
