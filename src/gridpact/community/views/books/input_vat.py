"""The VAT on credit notes that the community cannot deduct, and changes to it."""

from collections import Counter, defaultdict
from datetime import date
from fractions import Fraction
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.invoicing.types import Vat, VatTotal
from gridpact.community.views.books.deductible_days import TAXED, DeductibleDays
from gridpact.community.views.books.records import sign_of
from gridpact.community.views.books.reverse_charge import add_owed_vat
from gridpact.core.units import floor_divide

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from gridpact.community.billing.issue_log import MemberDocument
    from gridpact.community.database.period_facts import PeriodFacts
    from gridpact.community.database.write_offs import WriteOffVat
    from gridpact.community.invoicing.types import Document, Line
    from gridpact.community.settings import Settings


class LostDeduction(NamedTuple):
    """A purchase whose VAT becomes a cost on a day; negative if it becomes input VAT again."""

    day: date
    document: Document
    total: VatTotal
    """The amounts. Under reverse charge, they have the VAT that the community owes."""
    is_reclassified: bool
    """False if the voucher itself is booked without a deduction."""


class _Row(NamedTuple):
    """A net amount that was supplied on the days of a credit note's line."""

    period: str
    line: Line
    vat: Vat
    cents: Fraction


class _Purchase(NamedTuple):
    """A voucher's change of the purchases: a credit note, its cancellation or a reduction."""

    day: date
    credit_note: MemberDocument
    totals: list[VatTotal]
    rows: list[_Row]
    sign: int
    """The factor of `totals` and `rows`. A reversal differs only in this, so it rounds alike."""


class Deductions:
    """The deduction of input VAT by the day of supply.

    A voucher is booked with a deduction if any day of its period allows one. The amounts of the
    days for which the opposite holds are then reclassified.
    """

    def __init__(
        self,
        settings: Settings,
        documents: Iterable[MemberDocument],
        reductions: Iterable[WriteOffVat],
        facts: Mapping[str, PeriodFacts],
    ) -> None:
        ordered = sorted(documents, key=lambda item: item.document.issued)
        self._settings, self._reductions = settings, list(reductions)
        self.days = DeductibleDays(settings, ordered, facts)
        self._credit_notes = {
            item.document.number: item for item in ordered if item.document.kind == "self_billed"
        }
        self._by_member: dict[str, list[Document]] = defaultdict(list)
        for _, member, document in self._credit_notes.values():
            self._by_member[member].append(document)

    def is_allowed(self, period: str, day: date) -> bool:
        """Return whether a period's voucher with this date is booked with a deduction."""
        return bool(self.days.select(period, day))

    def list_lost(self) -> Iterator[LostDeduction]:
        """Yield all VAT on credit notes and their reductions that is a cost, and its changes."""
        for purchase in self._list_purchases():
            yield from self._follow(purchase)

    def sum_lost(self) -> int:
        """Return the cents of VAT that are a cost, over all years."""
        return sum(item.total.vat_cents for item in self.list_lost())

    def _list_purchases(self) -> Iterator[_Purchase]:
        for item in self._credit_notes.values():
            document = item.document
            if totals := [total for total in document.vat_totals if total.vat.category in TAXED]:
                rows = self._list_rows(document)
                yield _Purchase(document.issued, item, totals, rows, sign_of(document))
        for day, _, number, total in self._reductions:
            if note := self._credit_notes.get(number):
                # A reduction lowers all rows of the credit note's own period in proportion.
                own = [row for row in self._list_rows(note.document) if row.period == note.period]
                own_cents, sign = sum(row.cents for row in own), 1 if total.net_cents < 0 else -1
                factor = Fraction(abs(total.net_cents)) / own_cents if own_cents else 0
                rows = [row._replace(vat=total.vat, cents=factor * row.cents) for row in own]
                yield _Purchase(day, note, [total.multiply(-sign)], rows, sign)

    def _list_rows(self, document: Document) -> list[_Row]:
        return [
            _Row(self.days.find_period(document, line), line, line.vat, Fraction(line.net_cents))
            for line in document.lines
        ]

    def _follow(self, purchase: _Purchase) -> Iterator[LostDeduction]:
        """Yield a purchase's lost VAT as its voucher is booked, and every reclassification."""
        start, (period, _, document) = purchase.day, purchase.credit_note

        def complete(total: VatTotal, sign: int) -> VatTotal:
            return add_owed_vat(self._settings, document, total).multiply(sign * purchase.sign)

        lost: Counter[VatTotal] = Counter(() if self.is_allowed(period, start) else purchase.totals)
        yield from (LostDeduction(start, document, complete(total, 1), False) for total in lost)
        periods = {period, *(row.period for row in purchase.rows)}
        days = {day for name in periods for day in self.days.list_changes(name) if day > start}
        for day in sorted({start, *days}):
            before, lost = lost, self._count_lost(purchase, day)
            for total in {**before, **lost}:
                change = lost[total] - before[total]
                for _ in range(abs(change)):
                    yield LostDeduction(day, document, complete(total, change // abs(change)), True)

    def _count_lost(self, purchase: _Purchase, known_on: date) -> Counter[VatTotal]:
        """Return the totals that are not deducted. One that counts -1 is excepted from another."""
        is_allowed = self.is_allowed(purchase.credit_note.period, known_on)
        exceptions: dict[tuple[str, Vat], Fraction] = defaultdict(Fraction)
        for row in purchase.rows:
            share = self._compute_share(purchase.credit_note, row, known_on)
            if row.vat.category in TAXED and share != is_allowed:
                exceptions[row.period, row.vat] += row.cents * (1 - share if is_allowed else share)
        lost = Counter(() if is_allowed else purchase.totals)
        for (_, vat), cents in exceptions.items():
            part = VatTotal(vat, round(cents), compute_vat(round(cents), vat.rate_permille))
            lost[part] += 1 if is_allowed else -1
        return lost

    def _compute_share(self, note: MemberDocument, row: _Row, known_on: date) -> Fraction:
        """Return the deductible share of a row: by its energy, or else by its number of days."""
        allowed, billed = self.days.select(row.period, known_on), self.days.list_billed(row.period)
        if len(allowed) in (0, len(billed)):
            return Fraction(bool(allowed))
        first_day, last_day = row.line.first_day or date.min, row.line.last_day or date.max
        days = [day for day in billed if first_day <= day <= last_day] or billed[:1]
        energy_wh = self._read_energy(note, row.line.type) if row.line.is_supply else {}
        weights = {day: energy_wh.get(day, 0) for day in days}
        if not any(weights.values()):
            weights = dict.fromkeys(days, 1)
        return Fraction(sum(weights.get(day, 0) for day in allowed), sum(weights.values()))

    def _read_energy(self, note: MemberDocument, row_type: str) -> dict[date, int]:
        """Return a producer's Wh of a type of row by day, from its credit notes up to this one."""
        energy_wh: dict[date, int] = {}
        for document in self._by_member[note.member]:
            if not document.cancels:
                energy_wh |= {
                    day.day: day.grid_wh if row_type == "grid-energy" else day.community_wh
                    for day in document.days
                }
            # A cancellation must be divided like the document that it cancels.
            if document.number in (note.document.number, note.document.cancels):
                break
        return energy_wh


def compute_vat(net_cents: int, rate_permille: int) -> int:
    """Return the VAT on a net amount, rounded as on a document."""
    return floor_divide(net_cents * rate_permille + 500, 1000)
