"""Recomputation of whole documents: the market's rows, the fees, VAT and the totals.

Like `invoices`, this follows the manual (`prices.md` and `invoices.md`) and imports nothing of the
product. Fees and tax statuses come from the rehearsal's script, not from the ledger or the office.
It covers members who take part from the first trading day, and do not leave.
"""

import calendar
import json
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from datetime import date
from pathlib import Path
from typing import Any, NamedTuple

from gridpact.lab.faults.rehearsal.invoices import NANO_PER_CENT, Key, Recomputation, Row

VAT_RATES = {"standard": ("S", 200), "flat_rate_farmer": ("S", 130), "private": ("O", 0)}
"""Austria's VAT category and rate in permille, by the seller's status."""
Rates = Mapping[date, int]
"""A fee's amounts in millionths of the currency, by their first day."""


class Terms(NamedTuple):
    """The facts besides the market's results that decide the amounts of documents."""

    first_day: date
    monthly_fee: Rates
    meter_fee: Rates
    """Fee per metering point and month, which is charged by the day."""
    single_fee: Rates
    """Fee that every member pays once, on its only day."""
    community_status: str
    statuses: Mapping[str, str]
    """VAT status by member."""
    points: Mapping[str, int]
    """Number of metering points by member."""


class Amounts(NamedTuple):
    """All figures of a document."""

    rows: list[tuple[Row, str, int]]
    """The sorted rows, each with its VAT category and rate."""
    net_cents: int
    vat_cents: int
    total_cents: int


class Document(NamedTuple):
    """An invoice, credit note or cancellation that an office has issued."""

    number: str
    key: Key
    cancels: str
    amounts: Amounts


def compute_documents(
    market: Recomputation, terms: Terms, periods: Sequence[str]
) -> dict[Key, Amounts]:
    """Return the figures that each invoice and credit note of some months must have."""
    # The market keeps trading after the last of these months.
    rows = {key: own for key, own in market.compute_rows().items() if key[0] in periods}
    for period in periods:
        for member, points in terms.points.items():
            fees = _round_together(list(_list_fees(terms, period, points)))
            rows.setdefault((period, member, "invoice"), []).extend(fees)
    documents = {}
    for (period, member, kind), own in rows.items():
        # Penalties pay for no supply, so they are outside VAT like a private member's sales.
        statuses = {"invoice": terms.community_status, "penalties": "private"}
        category, permille = VAT_RATES[statuses.get(kind, terms.statuses[member])]
        net = sum(row.cents for row in own)
        vat = (net * permille + 500) // 1000
        taxed = sorted((row, category, permille) for row in own)
        documents[period, member, kind] = Amounts(taxed, net, vat, net + vat)
    return documents


def _list_fees(terms: Terms, period: str, points: int) -> Iterator[tuple[int, int]]:
    """Yield the quantity in thousandths and the price of each of a member's fees in a month."""
    first = date.fromisoformat(f"{period}-01")
    length = calendar.monthrange(first.year, first.month)[1]
    days = [first.replace(day=number) for number in range(1, length + 1)]
    days = [day for day in days if day >= terms.first_day]
    if price := _get_rate(terms.monthly_fee, days[0]):
        yield 1000, price
    for price, count in Counter(_get_rate(terms.meter_fee, day) for day in days).items():
        if price:
            yield from [((2000 * count + length) // (2 * length), price)] * points
    yield from ((1000, price) for day, price in terms.single_fee.items() if day in days)


def _get_rate(rates: Rates, day: date) -> int:
    return next((rates[first] for first in sorted(rates, reverse=True) if first <= day), 0)


def _round_together(fees: Sequence[tuple[int, int]]) -> list[Row]:
    """Round rows down, and give the cents that their rounded sum has more to the largest rests."""
    amounts = [quantity * price for quantity, price in fees]
    cents = [amount // NANO_PER_CENT for amount in amounts]
    missing = (sum(amounts) + NANO_PER_CENT // 2) // NANO_PER_CENT - sum(cents)
    for index in sorted(range(len(fees)), key=lambda i: -(amounts[i] % NANO_PER_CENT))[:missing]:
        cents[index] += 1
    return [Row(*fee, amount) for fee, amount in zip(fees, cents, strict=True)]


def list_stored(folder: Path) -> list[tuple[str, str, dict[str, Any]]]:
    """Return the period, member and stored form of each document in an office's folder."""
    return [
        (path.parent.name, entry["member"], document)
        for path in sorted(folder.glob("documents/*/issued.json"))
        for entry in json.loads(path.read_text("utf-8"))
        for document in entry["documents"]
    ]


def read_documents(folder: Path, listing: Sequence[Mapping[str, Any]]) -> list[Document]:
    """Return an office's documents, with the totals that `community invoices --json` has listed."""
    listed, documents = {entry["number"]: entry for entry in listing}, []
    for period, member, stored in list_stored(folder):
        rows = sorted(
            (
                Row(line["quantity_milli"], line["price_micro"], line["net_cents"]),
                line["vat"]["category"],
                line["vat"]["rate_permille"],
            )
            for line in stored["lines"]
        )
        number, kind, cancels = stored["number"], stored["kind"], stored["cancels"]
        # The list counts what the member owes, whereas a document shows what its buyer owes.
        sign = (1 if kind == "invoice" else -1) * (-1 if cancels else 1)
        totals = (sign * listed[number][f"{name}_cents"] for name in ("net", "vat", "total"))
        key = period, member, "penalties" if listed[number]["bills_penalties"] else kind
        documents.append(Document(number, key, cancels, Amounts(rows, *totals)))
    return documents


def compare_documents(issued: Sequence[Document], recomputed: Mapping[Key, Amounts]) -> list[str]:
    """Describe each document that differs when recomputed, is missing, or is valid twice."""
    cancelled = {document.cancels for document in issued}
    valid = Counter(item.key for item in issued if not (item.cancels or item.number in cancelled))
    return [
        f"invoices: {number} ({' '.join(key)}) has {_format(amounts)}, "
        f"but the recomputation gives {_format(recomputed.get(key))}"
        for number, key, _, amounts in issued
        if amounts != recomputed.get(key)
    ] + [
        f"invoices: {' '.join(key)} has {valid[key]} valid documents instead of one"
        for key in sorted(recomputed)
        if valid[key] != 1
    ]


def _format(amounts: Amounts | None) -> str:
    if amounts is None:
        return "no document"
    rows = ", ".join(
        f"{quantity} x {price} = {cents} ct ({category} {permille / 10} %)"
        for (quantity, price, cents), category, permille in amounts.rows
    )
    return f"{rows}; {amounts.net_cents} + {amounts.vat_cents} VAT = {amounts.total_cents} ct"
