"""The rows of a document that no ledger line backs: fees, manual rows and corrections of VAT.

A correction is the difference between the rows that a period's facts give and those on valid
documents. It therefore needs no record of its own, and returns if its document is cancelled.
"""

from functools import cache, partial
from typing import TYPE_CHECKING

from msgspec import UNSET

from gridpact.community.billing.drafts import Row, fee_rows
from gridpact.community.billing.fees import (
    list_charges,
    list_fee_differences,
    subtract_fees,
)
from gridpact.community.billing.vat_corrections import VatCorrections
from gridpact.community.invoicing.types import Adjustment, Vat
from gridpact.core.text.translation import Message, Translator
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterator
    from datetime import date

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.billing.series import BilledLine, Series

UNTAXED = Message("No VAT on rows that are not payment for a supply.")


class OfficeRows:
    """Lists the office's own rows for the next document of any series."""

    def __init__(self, facts: BillingFacts) -> None:
        self.facts, self._settings = facts, facts.office.settings
        self._translator = Translator(self._settings.language, self._settings.country)
        self._untaxed = Vat("O", 0, self._translator.render(UNTAXED))
        self._unfinished = facts.list_unfinished()
        self._list_days = cache(facts.list_days)
        self._vat = VatCorrections(facts)

    def list_rows(self, series: Series, period: str) -> list[Row]:
        """Return the rows for a series' document of a period, which may be a replacement."""
        has_fees = series.kind == "invoice" and not series.issuer
        rows = (
            *(self._list_own_fees(series, period) if has_fees else ()),
            *self.list_adjustments(series, period),
            *self._repeat_recovered(series, period),
        )
        return [row._replace(vat=self._untaxed) if row.is_untaxed_fee else row for row in rows]

    def list_adjustments(self, series: Series, period: str = "") -> list[Row]:
        """Return the corrections and manual rows for a period's document, or for any later one."""
        facts, rows = self.facts, []

        def is_due(name: str) -> bool:
            if period and self._settings.days_of(name) > self._settings.days_of(period):
                return False
            # A replacement bills the whole period, so no other document may bill a part of it.
            return name == period or (series, name) not in facts.unreplaced

        if series.kind == "invoice" and not series.issuer:
            # The corrections on a cancelled invoice return, even if their periods are final by now.
            returned = (
                item.line.adjustment.period
                for item in facts.get_lines(period).get(series, ())
                if item.line.adjustment and item.line.is_fee
            )
            for name in filter(is_due, sorted({*self._unfinished, *returned} - {period})):
                rows += self.correct_fees(series, name)
        for name, recorded in sorted((facts.stored | facts.changed).items()):
            if series.parties[0] in recorded.corrected_sellers and is_due(name):
                rows += self._correct_vat(series, name)
        for row in facts.manual_rows:
            if (row.member, row.kind, "") == series and (not row.period or is_due(row.period)):
                span = self._settings.days_of(row.period) if row.period else (None, None)
                span = row.days or span
                day = span[1] or (self._list_days(period)[-1] if period else None)
                vat = facts.get_vat(series, day) if row.has_vat and day else self._untaxed
                is_energy = True if row.days else UNSET
                adjustment = Adjustment(
                    "manual", str(row.id), row.period, not row.has_vat, is_energy
                )
                rows.append(_build_lump_sum(row.text, row.cents, span, vat, adjustment))
        return rows

    def correct_fees(self, series: Series, period: str) -> list[Row]:
        """Return the difference between a closed period's fees and those invoiced for it."""
        recorded, member = self.facts.get(period), series.member
        if member in recorded.accepted:
            return []
        rows = list_fee_differences(
            *(self.facts.get_billed_member(member, period), recorded.fees, self._list_days(period)),
            self._vat.split_fees(series, period, self.facts.select_fees(member, period)),
            partial(self.facts.get_vat, series),
            since=self.facts.find_first_due_day(period),
            billed_elsewhere=self.facts.list_billed_elsewhere(member, period),
        )
        return self._label(rows, period)

    def _list_own_fees(self, series: Series, period: str) -> list[Row]:
        facts, member, days = self.facts, series.member, self._list_days(period)
        get_vat = cache(partial(facts.get_vat, series))
        if member in facts.get(period).accepted:
            cancelled = self._list_cancelled(series, period)
            fees = facts.select_fees(member, period, is_valid=False)
            latest = [item for item in fees if item in cancelled]
            rows = subtract_fees([], self._vat.split_fees(series, period, latest), get_vat)
            return [row._replace(quantity_milli=-row.quantity_milli) for row in rows]
        # Only a replacement has these: corrections of its fees on later invoices.
        corrections = list(facts.select_fees(member, period))
        billed = facts.list_billed_elsewhere(member, period)
        since = facts.find_first_due_day(period)
        charges = list_charges(
            facts.get_billed_member(member, period), facts.get(period).fees, days, billed, since
        )
        # A fee that is billed late may have fallen due while another program billed.
        charges = [c for c in charges if c.day >= since or self._settings.bills_day(c.day)]
        reversals = subtract_fees([], self._vat.split_fees(series, period, corrections), get_vat)
        return [
            *fee_rows(charges, self._settings.days_of(period), get_vat),
            *self._label(reversals, period),
        ]

    def _list_cancelled(self, series: Series, period: str) -> list[BilledLine]:
        """Return the lines of a period's latest document, if that is cancelled."""
        own = self.facts.get_lines(period).get(series, [])
        return [item for item in own if item.document is own[-1].document and not item.is_valid]

    def _repeat_recovered(self, series: Series, period: str) -> Iterator[Row]:
        """Yield a cancelled document's corrections whose facts were lost in a restore."""
        for line, first_day, last_day, *_ in self._list_cancelled(series, period):
            if not (mark := line.adjustment) or mark.kind == "manual":
                continue
            recorded, vat = self.facts.get(mark.period), line.vat
            is_corrected = series.parties[0] in recorded.corrected_sellers
            if mark.kind == "vat":
                is_lost = not is_corrected
            else:  # `_list_own_fees` repeats those of the document's own period.
                is_lost = series.member in recorded.accepted and mark.period != period
                vat = self.facts.get_vat(series, first_day) if is_corrected else vat
            if is_lost:
                yield Row(
                    *(line.what, line.quantity_milli, line.price_micro, first_day, last_day),
                    *(line.unit, vat, line.one_off_fee),
                    adjustment=mark,
                    is_untaxed_fee=line.is_untaxed_fee,
                )

    def _label(self, rows: list[Row], period: str) -> list[Row]:
        return [
            row._replace(
                what=self._translator.gettext("Correction: {description}", description=row.what),
                adjustment=Adjustment("fee", row.what, period),
            )
            for row in rows
        ]

    def _correct_vat(self, series: Series, period: str) -> Iterator[Row]:
        """Take back the net amounts that have the wrong VAT, and bill them with the right one."""
        for item in self._vat.list_mistaxed(series, period):
            span, translator = (item.first_day, item.last_day), self._translator
            adjustment = Adjustment("vat", "supply" if item.is_supply else "other", period)
            old_text = translator.gettext("Correction of VAT: net amount as invoiced")
            new_text = translator.gettext("Correction of VAT: net amount with the right VAT")
            yield _build_lump_sum(old_text, -item.cents, span, item.invoiced, adjustment)
            yield _build_lump_sum(new_text, item.cents, span, item.due, adjustment)


def _build_lump_sum(
    text: str, cents: int, span: tuple[date | None, date | None], vat: Vat, adjustment: Adjustment
) -> Row:
    # The row has neither kWh nor an item, since checkers would look for it on the ledger.
    price_micro = abs(cents) * NANO_PER_CENT // 1000
    count_milli = 1000 if cents > 0 else -1000
    return Row(text, count_milli, price_micro, *span, "piece", vat, adjustment=adjustment)
