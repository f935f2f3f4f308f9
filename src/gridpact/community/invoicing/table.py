"""The texts of a document's rows, correction and totals, and of the member's balance."""

import re
from calendar import monthrange
from dataclasses import replace
from datetime import date
from decimal import Decimal
from itertools import groupby
from typing import TYPE_CHECKING, Any

from gridpact.community.invoicing import labels
from gridpact.community.invoicing.shown_rows import ShownRow, list_shown_rows
from gridpact.core.text.translation import Message, Translator

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.invoicing.types import Document, Line


def format_table(document: Document, translator: Translator) -> dict[str, Any]:
    """Return the texts of the table, as `page.typ` and the member's page lay them out."""
    rows = list_shown_rows(document)
    corrections = [row for row in rows if row.label]
    return {
        "header": [translator.render(heading) for heading in labels.COLUMNS],
        "rows": [_format_row(document, row.line, translator) for row in rows if not row.label],
        "correction": _format_correction(document, corrections, translator)
        if corrections
        else None,
        "totals": _format_totals(document, translator),
    }


def format_account(
    document: Document, payment: labels.Payment, translator: Translator
) -> dict[str, Any] | None:
    """Return the member's balance with an invoice, if an earlier amount was open at its issue."""
    if not document.earlier_cents:
        return None
    is_debt, balance_cents = document.earlier_cents > 0, document.due_cents + document.earlier_cents
    rows = (
        (Message("This invoice"), document.due_cents),
        (
            Message("Unpaid from earlier") if is_debt else Message("Your credit"),
            document.earlier_cents,
        ),
        (labels.name_balance(balance_cents), abs(balance_cents)),
    )
    notes = [Message("The amount at the top is only for this invoice.")]
    if is_debt:
        notes.append(
            Message(
                "Please add the earlier amount to your transfer, unless you have paid it since."
            )
            if payment == "pay"
            else Message("A recent payment may not be included yet.")
        )
    return {
        "title": translator.gettext("Your account's balance"),
        "summary": labels.describe_earlier_amount(document, translator),
        "rows": [[translator.render(text), translator.format_cents(cents)] for text, cents in rows],
        "note": " ".join(map(translator.render, notes)),
    }


def _format_correction(
    document: Document, rows: Sequence[ShownRow], translator: Translator
) -> dict[str, Any]:
    corrected = [line for line in document.lines if document.is_correction(line)]
    runs = _list_month_runs(corrected)
    lines = [replace(row.line, what=row.label) for row in rows]
    # A row needs its own days only if they are not those of the heading.
    lines = [
        replace(line, first_day=None, last_day=None)
        if [(line.first_day, line.last_day)] == runs
        else line
        for line in lines
    ]
    months = ", ".join(_name_months(*run, translator) for run in runs)
    # VAT is rounded per document, so only a difference of totals is exact.
    own = tuple(line for line in document.lines if not document.is_correction(line))
    effect = _describe_effect(document, replace(document, lines=own), translator)
    return {
        "title": translator.gettext("Correction of {period}", period=months),
        "rows": [_format_row(document, line, translator) for line in lines],
        "reasons": document.correction_reasons or (),
        "effect": translator.render(effect) if effect else "",
    }


def _list_month_runs(lines: Sequence[Line]) -> list[tuple[date, date]]:
    """Return the first and last day of each run of months in which the lines have days."""
    months = {
        month
        for line in lines
        if line.first_day and line.last_day
        for month in range(_count_months(line.first_day), _count_months(line.last_day) + 1)
    }
    runs = []
    for _, run in groupby(enumerate(sorted(months)), lambda pair: pair[1] - pair[0]):
        days = [date(month // 12, month % 12 + 1, 1) for _, month in run]
        runs.append((days[0], days[-1].replace(day=monthrange(days[-1].year, days[-1].month)[1])))
    return runs


def _count_months(day: date) -> int:
    return 12 * day.year + day.month - 1


def _name_months(first_day: date, last_day: date, translator: Translator) -> str:
    first = translator.format_month(first_day, year=first_day.year != last_day.year)
    last = translator.format_month(last_day)
    match _count_months(last_day) - _count_months(first_day):
        case 0:
            return last
        case 1:
            return translator.gettext(
                "{first} and {last}", context="period", first=first, last=last
            )
        case _:
            return translator.gettext("{first} to {last}", context="period", first=first, last=last)


def _describe_effect(
    document: Document, uncorrected: Document, translator: Translator
) -> Message | None:
    """Say by how much the correction changes the total, with VAT."""
    if document.cancels or not (cents := document.total_cents - uncorrected.total_cents):
        return None
    amount = translator.format_cents(abs(cents))
    return {
        ("invoice", True): Message("You pay {amount} more.", amount=amount),
        ("invoice", False): Message("You pay {amount} less.", amount=amount),
        ("self_billed", True): Message("You receive {amount} more.", amount=amount),
        ("self_billed", False): Message("You receive {amount} less.", amount=amount),
    }[document.kind, cents > 0]


def _format_row(document: Document, line: Line, translator: Translator) -> list[str]:
    """Return a row's text, its days and VAT rate, and its quantity, price and amount."""
    details = []
    if line.first_day and line.last_day:
        period = translator.format_period(line.first_day, line.last_day)
        # Rows of changed prices and of a market's corrections name their days in their text.
        if line.type == "manual" or not re.search(rf"(?<!\w){re.escape(period)}", line.what):
            details.append(period)
    if line.unit == "kWh":
        quantity = translator.format_energy(line.quantity_milli)
        price = translator.format_cents_per_kwh(line.price_micro)
    elif line.unit == "kg":
        quantity = f"{translator.render(Decimal(line.quantity_milli).scaleb(-3))} kg"
        price = f"{translator.format_price(line.price_micro, translator.currency)}/kg"
    else:
        count = Decimal(line.quantity_milli).scaleb(-3)
        months = Message("{count} month", "{count} months", count=count)
        quantity = translator.render(months if line.unit == "month" else count)
        price = translator.format_price(line.price_micro, translator.currency)
    rate = translator.gettext("{rate}% VAT", rate=Decimal(line.vat.rate_permille).scaleb(-1))
    if line.type == "vat-correction":  # Its two rows differ only in the rate.
        price = rate
    elif document.layout and document.has_several_rates:
        details.append(rate)
    amount = translator.format_cents(line.net_cents)
    return [line.what, " · ".join(details), quantity, price, amount]


def _format_totals(document: Document, translator: Translator) -> list[list[str]]:
    rows = []
    if any(total.vat.rate_permille for total in document.vat_totals):
        rows.append((translator.gettext("Total without VAT"), document.net_cents))
        for total in document.vat_totals:
            rate = Decimal(total.vat.rate_permille).scaleb(-1)
            net = translator.format_cents(total.net_cents)
            label = translator.gettext("{rate}% VAT on {amount}", rate=rate, amount=net)
            rows.append((label, total.vat_cents))
    rows.append((translator.gettext("Total"), document.total_cents))
    if prepayments := labels.list_prepayments(document, translator):
        rows += [(label, -cents) for label, cents in prepayments]
        rows.append((translator.gettext("Open", context="unpaid amount"), document.due_cents))
    return [[label, translator.format_cents(cents)] for label, cents in rows]
