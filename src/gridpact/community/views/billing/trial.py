"""A trial period: each member's total beside the one that another billing program has computed."""

import re
from collections import Counter, defaultdict
from decimal import Decimal
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from gridpact.community.billing.issue_log import read_closed_bills
from gridpact.community.billing.trial_table import TrialRow, TrialTable, read_trial_table
from gridpact.community.findings import Finding, Level
from gridpact.community.members.directory import list_named, read_people
from gridpact.core.text.translation import Energy, Message, Money, join_messages
from gridpact.core.units import NANO_PER_CENT, PERMILLE

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing import Document, Line
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office

_KINDS = {"invoice": Message("Invoice"), "self_billed": Message("Credit note")}


class Reason(NamedTuple):
    """A cause of a difference."""

    code: str
    message: Message


class ComparedTotal(NamedTuple):
    """A member's total here and in the table: positive if it pays, and None if there is none."""

    member: str
    """The member's id; empty for rows that name no member."""
    name: str
    cents: int | None
    table_cents: int | None
    reasons: list[Reason]
    """Empty exactly if the totals agree."""

    @property
    def difference_cents(self) -> int:
        """The amount that the member pays more here."""
        return (self.cents or 0) - (self.table_cents or 0)


class Trial(NamedTuple):
    """The result of a comparison, with the totals that differ first."""

    totals: list[ComparedTotal]
    notes: list[Message]
    """The way in which the table was read."""

    @property
    def verdict(self) -> Finding:
        """The number of totals that differ."""
        if count := sum(bool(total.reasons) for total in self.totals):
            text = Message(
                "{count} of {total} totals differs.",
                "{count} of {total} totals differ.",
                count=count,
                total=len(self.totals),
            )
            return Finding("trial_differs", Level.WARNING, text)
        text = Message("All totals agree, within a cent for each row.")
        return Finding("trial_agrees", Level.NOTE, text)


def assume_billed(office: Office, period: str) -> Office:
    """Return a copy for planning that bills a period, even if another program has billed it."""
    first_day, _ = office.settings.days_of(period)
    if office.settings.bills_day(first_day):
        return office
    return office.with_settings(replace(office.settings, first_billed_day=first_day))


def compare_totals(office: Office, period: str, drafts: Sequence[ClosedBill], path: Path) -> Trial:
    """Compare a period's drafts and its valid documents with a table.

    Raises:
        InputError: as `read_trial_table`.
    """
    table, people = read_trial_table(path, office.settings.currency), read_people(office.folder)
    bills = [*read_closed_bills(office).get(period, ()), *drafts]
    cancelled = {document.cancels for bill in bills for document in bill.documents}
    documents: dict[str, list[Document]] = defaultdict(list)
    for bill in bills:
        documents[bill.member] += (
            item for item in bill.documents if not item.cancels and item.number not in cancelled
        )
    rows, unknown, notes = defaultdict(list), defaultdict(list), list(table.notes)
    for row in table.rows:
        if (person := _find_member(people, row)) is None:
            unknown[f"{row.number} {row.name}".strip()].append(row)
            continue
        rows[person.id].append(row)
        if row.name and not list_named([person], row.name):
            text = Message(
                "“{written}” is read as {name}, who has this member number.",
                written=row.name,
                name=person.member.name,
            )
            notes.append(text)
    comparer = _Comparer(table, office.settings.currency)
    totals = [
        comparer.compare(person, documents[person.id], rows[person.id])
        for person in people
        if documents[person.id] or rows[person.id]
    ]
    for name, own in unknown.items():
        text = Message(
            "Row {rows} of the table matches no member, or several.",
            rows=", ".join(str(row.line) for row in own),
        )
        cents = sum(row.cents for row in own)
        totals.append(ComparedTotal("", name, None, cents, [Reason("unknown_member", text)]))
    totals.sort(key=lambda total: not total.reasons)
    return Trial(totals, list({str(note): note for note in notes}.values()))


def _find_member(people: Sequence[Person], row: TrialRow) -> Person | None:
    named = list_named(people, row.name)
    numbered = list_named(named or people, row.number)
    if row.name and not named:
        # "Dr. Ada Moser" is Ada Moser, but two programs may give one number to different people.
        words = set(row.name.casefold().split())
        numbered = [item for item in numbered if words & set(item.member.name.casefold().split())]
    matches = named if len(named) == 1 else numbered
    return matches[0] if len(matches) == 1 else None


class _Comparer:
    """Compares a member's documents with its rows, in as much detail as the table has."""

    def __init__(self, table: TrialTable, currency: str) -> None:
        self._table, self._currency = table, currency
        self._has_net = "net" in table.columns
        self._has_items = "quantity" in table.columns and bool({"text", "unit"} & {*table.columns})

    def compare(
        self, person: Person, documents: Sequence[Document], rows: Sequence[TrialRow]
    ) -> ComparedTotal:
        ours, theirs = self._sum_documents(documents), sum(row.cents for row in rows)
        reasons = []
        if not rows and ours:
            reasons = [Reason("not_in_table", Message("The table has no row for this member."))]
        elif not documents and theirs:
            reasons = [Reason("no_document", Message("This member gets no document here."))]
        elif abs(ours - theirs) > _count_rows(documents, rows):
            other = Reason("unexplained", Message("The table does not show the reason."))
            reasons = list(self._explain_member(documents, rows)) or [other]
        sums = ours if documents else None, theirs if rows else None
        return ComparedTotal(person.id, person.member.name, *sums, reasons)

    def _explain_member(
        self, documents: Sequence[Document], rows: Sequence[TrialRow]
    ) -> Iterator[Reason]:
        if "kind" not in self._table.columns and not self._has_items:
            yield from self._explain_total(documents, rows)
            return
        for kind, label in _KINDS.items():
            own = [document for document in documents if document.kind == kind]
            theirs = [
                row
                for row in rows
                if kind == (row.kind or ("self_billed" if row.cents < 0 else "invoice"))
            ]
            cents, table_cents = self._sum_documents(own), sum(row.cents for row in theirs)
            if abs(cents - table_cents) <= _count_rows(own, theirs):
                continue
            if not (own and theirs):
                yield self._contrast("document", label, cents, table_cents)
                continue
            explain = self._explain_items if self._has_items else self._explain_total
            for code, message in explain(own, theirs):
                yield Reason(code, join_messages(": ", label if documents[1:] else "", message))

    def _explain_items(
        self, documents: Sequence[Document], rows: Sequence[TrialRow]
    ) -> Iterator[Reason]:
        tolerance = _count_rows(documents, rows)
        # Amounts by the text of a fee, and under None those of energy.
        ours: Counter[str | None] = Counter()
        theirs: Counter[str | None] = Counter()
        for document in documents:
            for line in document.lines:
                name = None if line.unit == "kWh" else _name_fee(line.what)
                ours[name] += document.sign * self._price_line(line)
        for row in rows:
            theirs[None if row.energy_wh else _name_fee(row.text)] += self._price_row(row)
        cents, table_cents = ours.pop(None, 0), theirs.pop(None, 0)
        energy_wh, table_wh = _sum_energy(documents), sum(row.energy_wh for row in rows)
        yield from _compare_energy(energy_wh, table_wh, cents, tolerance)
        if energy_wh and table_wh and abs(cents * table_wh / energy_wh - table_cents) > tolerance:
            text = Message(
                "A kWh costs {here} {currency} here on average, and {there} in the table.",
                here=round(Decimal(10 * cents) / energy_wh, 4),
                there=round(Decimal(10 * table_cents) / table_wh, 4),
                currency=self._currency,
            )
            yield Reason("price", text)
        if abs(ours.total() - theirs.total()) > tolerance:
            # The programs name a fee differently, so equal amounts count as the same fee.
            for name, amount in list(ours.items()):
                if same := [key for key, value in theirs.items() if abs(value - amount) <= 1]:
                    del ours[name], theirs[same[0]]
            for name in {**ours, **theirs}:
                yield self._contrast("fee", name or Message("Fees"), ours[name], theirs[name])
        yield from self._compare_vat(documents, rows)

    def _explain_total(
        self, documents: Sequence[Document], rows: Sequence[TrialRow]
    ) -> Iterator[Reason]:
        """Explain a difference without items, where only an equal amount hints at its cause."""
        tolerance, total = _count_rows(documents, rows), self._sum_documents(documents)
        lines = [(item.sign, line) for item in documents for line in item.lines]
        ours = sum(sign * self._price_line(line) for sign, line in lines)
        theirs = sum(map(self._price_row, rows))
        if abs(total + sum(row.cents for row in rows)) <= tolerance:
            yield Reason("sign", Message("The table has this amount with the opposite sign."))
            return
        if "quantity" in self._table.columns and len(documents) == 1:
            table_wh = sum(row.energy_wh for row in rows)
            yield from _compare_energy(_sum_energy(documents), table_wh, ours, tolerance)
        parts = [
            ("fee", line.what, sign * self._price_line(line))
            for sign, line in lines
            if line.unit != "kWh"
        ]
        candidates: list[tuple[str, str | Message, int]] = [
            *parts,
            ("fee", Message("Fees"), sum(cents for _, _, cents in parts)),
            ("vat", Message("VAT"), ours - sum(sign * line.net_cents for sign, line in lines)),
        ]
        for code, name, cents in candidates:
            if abs(cents) > tolerance >= abs(ours - theirs - cents):
                text = Message("The table seems to lack this: {item}.", item=name)
                yield Reason(code, text)
                break
        yield from self._compare_vat(documents, rows)

    def _compare_vat(
        self, documents: Sequence[Document], rows: Sequence[TrialRow]
    ) -> Iterator[Reason]:
        if not (self._has_net and self._table.has_vat):
            return
        net_cents = sum(item.sign * item.net_cents for item in documents)
        table_net_cents = sum(row.net_cents for row in rows)
        ours = self._sum_documents(documents) - net_cents
        theirs = sum(row.cents for row in rows) - table_net_cents
        # VAT that only follows another net amount is no reason of its own.
        expected = ours * table_net_cents / net_cents if net_cents else ours
        if min(abs(theirs - expected), abs(theirs - ours)) > _count_rows(documents, rows):
            yield self._contrast("vat", Message("VAT"), ours, theirs)

    def _contrast(self, code: str, item: str | Message, cents: int, table_cents: int) -> Reason:
        here, there = (Money(n * NANO_PER_CENT, self._currency) for n in (cents, table_cents))
        if not cents:
            text = Message("{item} ({amount}) is only in the table.", item=item, amount=there)
        elif not table_cents:
            text = Message("{item} ({amount}) is missing in the table.", item=item, amount=here)
        else:
            text = Message(
                "{item} is {here} here, and {there} in the table.",
                item=item,
                here=here,
                there=there,
            )
        return Reason(code, text)

    def _sum_documents(self, documents: Sequence[Document]) -> int:
        has_vat = self._table.has_vat
        return sum(d.sign * (d.total_cents if has_vat else d.net_cents) for d in documents)

    def _price_line(self, line: Line) -> int:
        """Return a line's amount as `_price_row` does: without VAT if the table tells that."""
        rate_permille = 0 if self._has_net else line.vat.rate_permille
        return round(line.net_cents * (PERMILLE + rate_permille) / PERMILLE)

    def _price_row(self, row: TrialRow) -> int:
        return row.net_cents if self._has_net else row.cents


def _count_rows(documents: Sequence[Document], rows: Sequence[TrialRow]) -> int:
    """Return the tolerance in cents. Other programs round each metering point's row by itself."""
    own = sum(len(item.lines) + len(item.metering_points[1:]) for item in documents)
    return max(own, len(rows))


def _sum_energy(documents: Sequence[Document]) -> int:
    lines = ((item.sign, line) for item in documents for line in item.lines)
    return sum(sign * line.quantity_milli for sign, line in lines if line.unit == "kWh")


def _compare_energy(energy_wh: int, table_wh: int, cents: int, tolerance: int) -> Iterator[Reason]:
    """Yield a difference in energy if it is worth more than the tolerance."""
    if abs((energy_wh - table_wh) * cents) > tolerance * abs(energy_wh) or (table_wh and not cents):
        here, there = Energy(abs(energy_wh)), Energy(abs(table_wh))
        yield Reason(
            "energy", Message("{here} here, and {there} in the table.", here=here, there=there)
        )


def _name_fee(text: str) -> str:
    """Return a fee's text without the metering point, as in "Zählpunktgebühr: AT001"."""
    return re.split("[:,] ", text)[0]
