"""The rows of a trading community's documents: one for each item, at its mean price."""

from collections import defaultdict
from functools import partial
from itertools import groupby, product
from typing import TYPE_CHECKING, Literal, get_args

from gridpact.community.billing.bill_items import classify_line, get_day, get_energy_wh, get_subject
from gridpact.community.billing.drafts import GRID_LINES, Row
from gridpact.community.invoicing.labels import SIDE_PAYMENT_ROW
from gridpact.community.invoicing.types import Item
from gridpact.core.text.translation import Message, join_messages
from gridpact.core.units import NANO_PER_CENT, floor_divide, money_nano
from gridpact.ledger.allowances.fines import FINES, MG_PER_ALLOWANCE, REFUNDS, SHARES
from gridpact.ledger.billing.line_details import parse_hours
from gridpact.ledger.billing.lines import is_transfer

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence
    from datetime import date

    from gridpact.community.invoicing.types import Purpose, Vat
    from gridpact.community.settings.billing_calendar import BillingCalendar
    from gridpact.core.model import BillLine
    from gridpact.core.text.translation import Translator

_TEXTS: dict[tuple[Purpose, Item], Message] = {
    ("invoice", "energy"): Message("Energy bought", context="invoice row"),
    ("self_billed", "energy"): Message("Energy sold", context="invoice row"),
    ("invoice", "certificates"): Message("Green certificates bought"),
    ("self_billed", "certificates"): Message("Green certificates sold"),
    ("invoice", "allowances"): Message("Carbon allowances bought"),
    ("self_billed", "allowances"): Message("Carbon allowances sold"),
    ("invoice", "grid-energy"): GRID_LINES["invoice"],
    ("self_billed", "grid-energy"): GRID_LINES["self_billed"],
    ("invoice", "network-fee"): Message("Network fee"),
    ("invoice", "handling-fee"): Message("Fees for contracts"),
    ("penalties", "penalty"): Message("Penalties and damages, less those owed to you"),
}
_LUMP_SUMS = {"handling-fee", "penalty"}
_CARBON_PENALTIES = {
    FINES: Message("Fine for CO2 without allowances"),
    REFUNDS: Message("Refund of a fine for CO2, after a correction"),
    SHARES: Message("Share of the fines, for unused carbon allowances"),
}
_OWN_ROWS = {"premiums": Message("Premiums for green certificates"), **_CARBON_PENALTIES}
"""The subjects of bill lines that would distort the other rows of their item."""
ROW_TEXTS = (*_TEXTS.values(), *_OWN_ROWS.values(), SIDE_PAYMENT_ROW)


def sum_market_rows(
    lines: Sequence[BillLine],
    purpose: Purpose,
    period: str,
    calendar: BillingCalendar,
    translator: Translator,
    get_vat: Callable[[date], Vat],
) -> list[Row]:
    """Add up the lines of one document by period, VAT rate and item.

    An earlier period gets one row that reverses what was billed and one with the new amount,
    because the mean price of their difference would mean nothing.
    """

    def get_span(line: BillLine) -> tuple[str, Vat]:
        return calendar.name_period(get_day(line)), get_vat(get_day(line))

    rows: list[Row] = []
    corrections: list[Row] = []
    for (name, vat), span in groupby(sorted(lines, key=get_day), get_span):
        groups: dict[tuple[tuple[Purpose, Item] | None, str], list[BillLine]] = defaultdict(list)
        for line in span:
            subject = get_subject(line)
            groups[classify_line(line), subject if subject in _OWN_ROWS else ""].append(line)
        for item, subject in product(get_args(Item), ("", *_OWN_ROWS)):
            if not (group := groups[(purpose, item), subject]):
                continue
            whole = _OWN_ROWS[subject] if subject else _TEXTS[purpose, item]
            price = partial(
                _price_sales, purpose=purpose, item=item, vat=vat, translator=translator
            )
            for text, timed in _split_windows(group, whole):
                if name == period:
                    for label, part in _split_shared(timed, text, item):
                        rows += price(part, (label, SIDE_PAYMENT_ROW))
                    continue
                span_name = translator.format_period(*calendar.days_of(name))
                reversals, replacements = _split_corrections(timed)
                before = [
                    Message("Correction of {period}: {item} (old amount)", period=span_name, item=t)
                    for t in (text, SIDE_PAYMENT_ROW)
                ]
                after = [
                    Message("Correction of {period}: {item} (new amount)", period=span_name, item=t)
                    for t in (text, SIDE_PAYMENT_ROW)
                ]
                corrections += price(reversals, before) + price(replacements, after)
    if len({row.vat for row in rows}) == 1:  # only a change of the VAT rate needs dates
        rows = [row._replace(first_day=None, last_day=None) for row in rows]
    return rows + corrections


def _split_windows(
    lines: Sequence[BillLine], text: Message
) -> Iterator[tuple[Message, Sequence[BillLine]]]:
    """Give grid energy and network fees a row for each window that has a price of its own."""
    groups: dict[tuple[str, int], list[BillLine]] = defaultdict(list)
    for line in lines:
        hours = parse_hours(line)
        # Windows of different weekdays can have the same hours.
        groups[hours, line.price_sum_micro_per_kwh if hours else 0].append(line)
    for (hours, _), group in sorted(groups.items()):
        yield join_messages(", ", text, hours.replace("-", "\N{EN DASH}")), group


def _split_shared(
    lines: Sequence[BillLine], text: Message, item: Item
) -> list[tuple[Message, Sequence[BillLine]]]:
    """Separate ordered energy from energy shared after metering, which has no price limit."""
    if item != "energy":
        return [(text, lines)]
    # A price by time of day adds its name to the reference of shared energy.
    traded = [line for line in lines if "shared" not in line.reference.split(".")]
    shared = [line for line in lines if "shared" in line.reference.split(".")]
    return [
        (Message("{item}, from your orders", item=text), traded),
        (Message("{item}, shared after metering", item=text), shared),
    ]


def _split_corrections(lines: Sequence[BillLine]) -> tuple[list[BillLine], list[BillLine]]:
    """Split bill lines into reversals and new amounts, dropping pairs that cancel each other."""
    reversals: list[BillLine] = []
    replacements = [line for line in lines if line.correction >= 0]
    for line in (line for line in lines if line.correction < 0):
        original = line.slot_start_s, line.kind, line.energy_wh, -line.amount_nano
        for other in replacements:
            if (other.slot_start_s, other.kind, other.energy_wh, other.amount_nano) == original:
                replacements.remove(other)
                break
        else:
            reversals.append(line)
    return reversals, replacements


def _price_sales(
    lines: Sequence[BillLine],
    texts: Sequence[Message],
    purpose: Purpose,
    item: Item,
    vat: Vat,
    translator: Translator,
) -> list[Row]:
    """Return the rows of `_price` with the first text, and a side payment with the second."""
    rows = list(_price(lines, texts[0], purpose, item, vat, translator))
    if not (transfers := list(filter(is_transfer, lines))):
        return rows
    sales = [line for line in lines if not is_transfer(line)]
    sold = list(_price(sales, texts[0], purpose, item, vat, translator))
    # The transfer takes the rest, so that the rounding of two rows changes neither total nor VAT.
    rest_nano = sum(row.amount_nano for row in rows) - sum(row.amount_nano for row in sold)
    span = get_day(transfers[0]), get_day(transfers[-1])
    return [*sold, *_lump(rest_nano, translator.render(texts[1]), span, item, vat)]


def _price(
    lines: Sequence[BillLine],
    text: Message,
    purpose: Purpose,
    item: Item,
    vat: Vat,
    translator: Translator,
) -> Iterator[Row]:
    """Yield an invoice row at the bill lines' mean price, and one for any remaining cents."""
    if not lines:
        return
    sign = 1 if purpose == "self_billed" else -1
    amount_nano = sign * sum(line.amount_nano for line in lines)
    quantity_milli = 0 if item in _LUMP_SUMS else sum(map(get_energy_wh, lines))
    unit: Literal["kWh", "kg"] = "kWh"
    if item == "allowances" or get_subject(lines[0]) in _CARBON_PENALTIES:
        unit, quantity_milli = "kg", floor_divide(sum(map(get_energy_wh, lines)), MG_PER_ALLOWANCE)
        if get_subject(lines[0]) in (REFUNDS, SHARES):  # They are credits on an invoice.
            quantity_milli = -quantity_milli
    span = get_day(lines[0]), get_day(lines[-1])
    if quantity_milli:
        # EN 16931 has no negative prices, so a negative mean price becomes a lump sum below.
        price_micro = max(0, _divide_to_nearest(amount_nano, quantity_milli))
        yield Row(translator.render(text), quantity_milli, price_micro, *span, unit, vat, item=item)
        amount_nano -= money_nano(price_micro, quantity_milli)
        text = Message("{item}: difference to the printed price", item=text)
    yield from _lump(amount_nano, translator.render(text), span, item, vat)


def _lump(
    amount_nano: int, text: str, span: tuple[date, date], item: Item, vat: Vat
) -> Iterator[Row]:
    """Yield a row for an amount without a quantity, unless it rounds to no cent."""
    if cents := floor_divide(abs(amount_nano) + NANO_PER_CENT // 2, NANO_PER_CENT):
        count_milli = 1000 if amount_nano > 0 else -1000
        price_micro = cents * NANO_PER_CENT // 1000
        yield Row(text, count_milli, price_micro, *span, "piece", vat, item=item)


def _divide_to_nearest(amount_nano: int, energy_wh: int) -> int:
    """Return the mean price in millionths per kWh; a reversal gets the price of its original."""
    sign = 1 if energy_wh > 0 else -1
    return floor_divide(sign * (2 * amount_nano + energy_wh), 2 * abs(energy_wh))
