"""The rows of a sharing community's documents: one for each price, and for each corrected day."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from datetime import date
from itertools import groupby

from gridpact.community.bill_items import get_day, get_energy_wh
from gridpact.community.invoicing.types import Vat
from gridpact.community.periods.billing import ENERGY_LINES, Kind, Row
from gridpact.core.model import BillLine
from gridpact.core.text.translation import Translator
from gridpact.markets.sharing.days.pricing import get_window_name


def sum_shared_rows(
    lines: Sequence[BillLine],
    kind: Kind,
    translator: Translator,
    period_days: Sequence[date],
    get_vat: Callable[[date], Vat],
    labels: Mapping[str, str],
) -> list[Row]:
    """Add up lines of the same price and VAT; each corrected day of another period gets a row.

    Args:
        labels: the names of the prices by time of day, by their keys.
    """
    if not lines:  # A member that sells nothing needs no VAT rule.
        return []
    spans: dict[date, tuple[date, date]] = {}
    for _, group in groupby(period_days, get_vat):
        days = list(group)
        spans |= dict.fromkeys(days, (days[0], days[-1]))
    sums: dict[tuple[date, date, int, str], int] = defaultdict(int)
    for line in lines:
        day = get_day(line)
        price_micro = line.price_sum_micro_per_kwh // 2
        sums[*spans.get(day, (day, day)), price_micro, get_window_name(line)] += get_energy_wh(line)
    rows = []
    for (first, last, price_micro, window), energy_wh in sorted(sums.items(), reverse=True):
        text = translator.render(ENERGY_LINES[kind])
        if window:
            text += f", {labels.get(window, window)}"
        if first not in spans:
            text = translator.gettext("Correction: {description}", description=text)
        if energy_wh:
            rows.append(Row(text, energy_wh, price_micro, first, last, vat=get_vat(first)))
    return rows
