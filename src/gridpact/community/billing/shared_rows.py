"""The stored rows of a sharing community: one for each price, and for each corrected day."""

from collections import Counter, defaultdict
from collections.abc import Callable, Mapping, Sequence
from datetime import date
from functools import partial
from itertools import groupby

from gridpact.community.billing.bill_items import get_day, get_energy_wh
from gridpact.community.billing.drafts import ENERGY_LINES, GRID_LINES, Kind, Row
from gridpact.community.invoicing.types import Vat
from gridpact.community.ledger_days import settled_day
from gridpact.community.member_types import Member
from gridpact.community.members.terms import split_by_price
from gridpact.community.members.timeline import get_tariffs
from gridpact.community.office import Office
from gridpact.core.model import BillLine
from gridpact.core.text.translation import Message, Translator
from gridpact.markets.sharing.days.pricing import GRID_KINDS, get_window_name


def sum_shared_rows(
    lines: Sequence[BillLine],
    kind: Kind,
    translator: Translator,
    period_days: Sequence[date],
    get_vat: Callable[[date], Vat],
    labels: Mapping[str, str],
    name_points: Callable[[BillLine], str] = lambda _: "",
) -> list[Row]:
    """Add up lines of the same price and VAT; each corrected day of another period gets a row.

    Args:
        labels: the names of the prices by time of day, by their keys.
        name_points: returns the metering points that a line bills, if it is not for all.
    """
    add_up = partial(_sum_rows, translator, period_days, get_vat, labels)
    shared = [line for line in lines if line.kind not in GRID_KINDS]
    grid = [line for line in lines if line.kind in GRID_KINDS]
    grid_rows = add_up(grid, GRID_LINES[kind], lambda _: "")  # All points have the same price.
    return [
        *add_up(shared, ENERGY_LINES[kind], name_points),
        *(row._replace(item="grid-energy") for row in grid_rows),
    ]


def _sum_rows(
    translator: Translator,
    period_days: Sequence[date],
    get_vat: Callable[[date], Vat],
    labels: Mapping[str, str],
    lines: Sequence[BillLine],
    subject: Message,
    name_points: Callable[[BillLine], str],
) -> list[Row]:
    if not lines:  # A member that sells nothing needs no VAT rule.
        return []
    spans: dict[date, tuple[date, date]] = {}
    for _, group in groupby(period_days, get_vat):
        days = list(group)
        spans |= dict.fromkeys(days, (days[0], days[-1]))
    # A reversal and the line that it reverses must cancel out before either gets a row.
    daily_wh: dict[tuple[date, int, str], int] = defaultdict(int)
    examples = {}
    # A window that repeats the common price, as one for grid prices does, needs no row of its own.
    common = {line.price_sum_micro_per_kwh for line in lines if not get_window_name(line)}
    for line in lines:
        window = "" if line.price_sum_micro_per_kwh in common else get_window_name(line)
        key = get_day(line), line.price_sum_micro_per_kwh // 2, window
        daily_wh[key] += get_energy_wh(line)
        examples[key] = line
    groups: dict[tuple[date, date, int, str, str], dict[date, int]] = defaultdict(dict)
    for key, energy_wh in daily_wh.items():
        day, price_micro, window = key
        if energy_wh:
            span = spans.get(day, (day, day))
            groups[*span, price_micro, window, name_points(examples[key])][day] = energy_wh
    prices = Counter((first, window, points) for first, _, _, window, points in groups)
    rows = []
    for (first, last, price_micro, window, points), parts in sorted(groups.items(), reverse=True):
        span, days_text = (first, last), ""
        if prices[first, window, points] > 1:  # The price has changed, so each row names its days.
            span = min(parts), max(parts)
            days_text = translator.format_period(*span) if first in spans else ""
        label = labels.get(window, window)
        text = ", ".join(filter(None, (translator.render(subject), label, days_text, points)))
        if first not in spans:
            text = translator.gettext("Correction: {description}", description=text)
        if energy_wh := sum(parts.values()):
            rows.append(Row(text, energy_wh, price_micro, *span, vat=get_vat(first)))
    return rows


def name_priced_points(office: Office, member: Member, kind: Kind, line: BillLine) -> str:
    """Return the metering points that have a line's price, unless all of the member's have it."""
    day, price_micro = get_day(line), line.price_sum_micro_per_kwh // 2
    holdings = [
        holding
        for holding in member.holdings
        if (holding.takes if kind == "invoice" else holding.gives)
        and holding.first_day <= day <= holding.last_day
    ]
    if len(holdings) < 2 or (settled := settled_day(office, day)) is None:
        return ""
    common_micro = settled.price_micro_per_kwh if kind == "invoice" else settled.paid_micro_per_kwh
    points = []
    for holding in holdings:
        parts = split_by_price(holding, get_tariffs(office))
        own = next((price for part, price in parts if part.first_day <= day <= part.last_day), None)
        # Prices by time of day apply only to points without a price of their own.
        if (
            own is None
            if get_window_name(line)
            else price_micro == (common_micro if own is None else own)
        ):
            points.append(holding.point)
    return ", ".join(points) if len(points) < len(holdings) else ""
