"""The rows that a document shows, in which the lines of a correction are added up.

A document stores a line for each corrected day, because the books and later corrections count by
the day. Its PDF, its XML and its page show their sums, which have the same total for each VAT rate.
"""

from collections import defaultdict
from dataclasses import replace
from datetime import date
from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.community.invoicing.types import (
    Line,
    Vat,
    compute_amount_nano,
    round_to_cents,
    split_cents,
)
from gridpact.community.invoicing.wording import compile_wording
from gridpact.core.text.translation import Message, Translator
from gridpact.core.units import NANO_PER_CENT, floor_divide, money_nano

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from gridpact.community.invoicing.types import Document

Role = Literal["old", "new", "difference"]
"""Whether a line takes back an amount at one price, bills it at another, or keeps its price."""
_WORDINGS: dict[Role, Message] = {
    "old": Message("Correction of {period}: {item} (old amount)", period="", item=""),
    "new": Message("Correction of {period}: {item} (new amount)", period="", item=""),
    "difference": Message("Correction: {description}", description=""),
}
"""The texts of stored lines. Only a market's lines state whether they are old or new."""
_LUMP_SUMS = ("manual", "vat-correction")


class ShownRow(NamedTuple):
    """A row of a document's table."""

    line: Line
    """Its amounts, with a text that needs no heading."""
    parts: tuple[int, ...]
    """The positions of the stored lines that it adds up."""
    label: str = ""
    """Its text below the heading of the correction; empty if it is no part of one."""


class _Part(NamedTuple):
    """A stored line of a correction."""

    position: int
    line: Line
    subject: str
    """The line's text without the words that mark it as a correction."""
    role: Role | None = None
    """The role that its text states; None if the text has none of `_WORDINGS`."""
    scope: Hashable = None
    """The day or period within which one line can reverse another."""


def list_shown_rows(document: Document) -> list[ShownRow]:
    """Return a document's own rows, followed by those of its correction."""
    translator = Translator(document.language, document.community.country, document.currency)
    rows, sums = _add_up_corrections(document, translator)
    return [*rows, *_round_sums(sums, translator)]


def round_lines(document: Document) -> tuple[tuple[Line, ...], bool]:
    """Round each shown row once, and divide its cents among its stored lines.

    A market's lines are each in cents already. Its correction therefore takes back exactly what was
    invoiced, and the period costs as much as if its first invoice had been right.

    Returns:
        the lines, and whether a row has gained or lost a cent so that all add up to their sum.
    """
    translator = Translator(document.language, document.community.country, document.currency)
    # The sign of an amount decides its row, so the lines need provisional ones.
    lines = [replace(line, net_cents=_round(line)) for line in document.lines]
    own, sums = _add_up_corrections(replace(document, lines=tuple(lines), layout=2), translator)
    # Ties go to the earlier stored line, with or without a correction.
    rows = sorted([*own, *sums], key=lambda row: row.parts)
    parts_nano = [[compute_amount_nano(lines[position]) for position in row.parts] for row in rows]
    amounts = [sum(amounts_nano) for amounts_nano in parts_nano]
    cents = round_to_cents(amounts)
    for row, row_cents, amounts_nano in zip(rows, cents, parts_nano, strict=True):
        for position, share in zip(row.parts, split_cents(row_cents, amounts_nano), strict=True):
            lines[position] = replace(lines[position], net_cents=share)
    return tuple(lines), cents != [round_to_cents([amount])[0] for amount in amounts]


def has_shifted_cents(rows: Sequence[ShownRow]) -> bool:
    """Return whether a sum is a cent above or below its rounded quantity times its price."""
    return any(_is_product(row) and row.line.net_cents != _round(row.line) for row in rows)


def _add_up_corrections(
    document: Document, translator: Translator
) -> tuple[list[ShownRow], list[ShownRow]]:
    """Return a document's own rows, and the sums of its correction's lines."""
    rows, parts = [], []
    for position, line in enumerate(document.lines):
        if document.layout and document.is_correction(line):
            parts.append(_parse_part(position, line, translator))
        else:
            rows.append(ShownRow(line, (position,)))
    return rows, [_add_up(group, translator) for group in _group_parts(parts)]


def _parse_part(position: int, line: Line, translator: Translator) -> _Part:
    for role, wording in _WORDINGS.items() if line.type != "manual" else ():
        if match := compile_wording(wording, translator).fullmatch(line.what):
            if role != "difference":
                return _Part(position, line, match["item"], role, (match["period"], match["item"]))
            subject = match["description"]
            mark = line.adjustment
            scope = (mark.period, subject) if mark else (line.first_day, line.type)
            return _Part(position, line, subject, role, scope)
    return _Part(position, line, line.what)


def _assign_roles(parts: Sequence[_Part]) -> list[_Part]:
    """Tell a change of the price from a change of the quantity, for the lines of one scope."""
    prices = {(part.subject, part.line.price_micro) for part in parts}
    # One text at two prices is a new price. So is energy that only moves to another text, as when
    # a price by time of day begins. New readings, though, may raise one text and lower another.
    is_moved = len(prices) > 1 and not sum(part.line.quantity_milli for part in parts)
    if not is_moved and len(prices) == len({subject for subject, _ in prices}):
        return [part._replace(role="difference") for part in parts]
    return [
        part._replace(role="old" if part.line.quantity_milli < 0 else "new")
        if part.role == "difference"
        else part
        for part in parts
    ]


def _group_parts(parts: Sequence[_Part]) -> list[list[_Part]]:
    """Group lines by text, price and VAT. What is taken back comes before what is billed anew."""
    scopes: dict[Hashable, list[_Part]] = defaultdict(list)
    for part in parts:
        if part.role:
            scopes[part.scope].append(part)
    assigned = {part.position: part for scope in scopes.values() for part in _assign_roles(scope)}
    groups: dict[Hashable, list[_Part]] = defaultdict(list)
    for part in (assigned.get(part.position, part) for part in parts):
        line = part.line
        price = None if line.type in _LUMP_SUMS else line.price_micro
        is_refund = line.type == "manual" and line.net_cents < 0  # It must not hide a charge.
        groups[part.role, part.subject, line.type, line.unit, price, is_refund, line.vat].append(
            part
        )
    types, roles = [part.line.type for part in parts], [*_WORDINGS, None]

    def rank(group: Sequence[_Part]) -> tuple[int, int, date]:
        days = (part.line.first_day or date.min for part in group if part.role)
        first_day = min(days, default=date.min)
        return types.index(group[0].line.type), roles.index(group[0].role), first_day

    return sorted(groups.values(), key=rank)


def _add_up(group: Sequence[_Part], translator: Translator) -> ShownRow:
    first, lines = group[0], [part.line for part in group]
    label = first.subject
    if first.role == "old":
        label = translator.gettext("{item}, taken back", item=label)
    elif first.role == "new":
        label = translator.gettext("{item}, billed anew", item=label)
    what = translator.gettext("Correction: {description}", description=label)
    days = [day for line in lines for day in (line.first_day, line.last_day) if day]
    line = replace(
        first.line,
        what=what if first.role else label,
        quantity_milli=sum(line.quantity_milli for line in lines),
        net_cents=sum(line.net_cents for line in lines),
        first_day=min(days, default=None),
        last_day=max(days, default=None),
    )
    if line.type in _LUMP_SUMS:
        line = _set_lump_sum(line, line.net_cents)
    return ShownRow(line, tuple(part.position for part in group), label)


def _round_sums(rows: Sequence[ShownRow], translator: Translator) -> list[ShownRow]:
    """Make each sum its quantity times its price, without changing the net amount of any VAT rate.

    A market rounds each stored line, as all documents did up to release 0.7, so a sum can be some
    cents off. What does not cancel out among the rows of a rate gets a row of its own.
    """
    rows = list(rows)
    groups: dict[Vat, dict[int, Line]] = defaultdict(dict)
    for index, row in enumerate(rows):
        if _is_product(row):
            groups[row.line.vat][index] = row.line
    for vat, lines in groups.items():
        cents = {index: _round(line) for index, line in lines.items()}
        rest_cents = sum(line.net_cents for line in lines.values()) - sum(cents.values())
        step = 1 if rest_cents > 0 else -1
        # Only a row that was rounded the other way can take a cent, and stay within one of exact.
        errors = sorted(
            (step * (cents[index] * NANO_PER_CENT - _multiply(line)), index)
            for index, line in lines.items()
        )
        takers = [index for error, index in errors if error < 0][: abs(rest_cents)]
        if len(takers) == abs(rest_cents):
            cents |= {index: cents[index] + step for index in takers}
        else:
            # It has neither kWh nor an item, since checkers would look for it on the ledger.
            text = translator.gettext("Rounding of the corrected amounts")
            empty = Line(what=text, quantity_milli=0, price_micro=0, net_cents=0, vat=vat)
            rows.append(ShownRow(_set_lump_sum(empty, rest_cents), (), text))
        for index, line in lines.items():
            rows[index] = rows[index]._replace(line=replace(line, net_cents=cents[index]))
    return rows


def _is_product(row: ShownRow) -> bool:
    return len(row.parts) > 1 and row.line.type not in _LUMP_SUMS


def _multiply(line: Line) -> int:
    return money_nano(line.price_micro, line.quantity_milli)


def _round(line: Line) -> int:
    return floor_divide(_multiply(line) + NANO_PER_CENT // 2, NANO_PER_CENT)


def _set_lump_sum(line: Line, cents: int) -> Line:
    count_milli, price_micro = -1000 if cents < 0 else 1000, abs(cents) * NANO_PER_CENT // 1000
    return replace(
        line, unit="piece", quantity_milli=count_milli, price_micro=price_micro, net_cents=cents
    )
