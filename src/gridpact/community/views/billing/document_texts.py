"""An issued document's rows and notes in another language than the one in which it was written.

A document stores finished sentences, and the ledger has its hash, so it cannot be given message
ids. Its sentences are therefore recognized by their wording. Text that is not recognized is the
office's own, and stays as it is.
"""

import re
from calendar import monthrange
from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import date
from decimal import Decimal
from itertools import combinations
from typing import TYPE_CHECKING

from gridpact.community.billing import drafts as billing
from gridpact.community.billing.comparison_note import VAT_IN_COMPARISON
from gridpact.community.billing.market_notes import SIDE_PAYMENT_NOTE
from gridpact.community.billing.market_rows import ROW_TEXTS
from gridpact.community.billing.office_rows import UNTAXED
from gridpact.community.contracts.seller_invoices import CORRECTED, GIFT, MIXED_PAYMENT
from gridpact.community.invoicing.labels import EARLIER_SIDE_PAYMENT_ROW
from gridpact.community.invoicing.tax_rules import choose_text
from gridpact.community.invoicing.wording import compile_wording, fill_wording
from gridpact.core.text.formatting import MINUS
from gridpact.core.text.translation import DayRange, Energy, Message, Money, Translator
from gridpact.core.units import MICRO_PER_CENT, MICRO_PER_CURRENCY, NANO_PER_CURRENCY, WH_PER_KWH

if TYPE_CHECKING:
    from gridpact.community.invoicing.tax_profile import TaxProfile
    from gridpact.community.invoicing.types import Document, Line

_VALUE, _TEXT, _NAME = "value", "text", "name"
"""Kinds of parameter: a number, amount or days; any text, which may be known; a user's name."""
_ROWS = (
    *billing.ENERGY_LINES.values(),
    billing.MEMBERSHIP_FEE,
    Message("Organiser's fee"),
    *ROW_TEXTS,
    EARLIER_SIDE_PAYMENT_ROW,
    Message("Correction of VAT: net amount as invoiced"),
    Message("Correction of VAT: net amount with the right VAT"),
    Message("Correction: energy, difference to the invoiced amount"),
    # A wording that can contain another one comes before it.
    Message("{item}: difference to the printed price", item=_TEXT),
    Message("Correction of {period}: {item} (old amount)", period=_VALUE, item=_TEXT),
    Message("Correction of {period}: {item} (new amount)", period=_VALUE, item=_TEXT),
    Message("Correction: {description}", description=_TEXT),
    Message("{item}, from your orders", item=_TEXT),
    Message("{item}, shared after metering", item=_TEXT),
    Message("Energy under contract {id}", id=_TEXT),
    Message("Energy as a gift under contract {id}", id=_TEXT),
)
_SENTENCES = (
    *VAT_IN_COMPARISON.values(),
    *(billing.SHARED_ROUNDING, CORRECTED, GIFT, MIXED_PAYMENT, UNTAXED),
    SIDE_PAYMENT_NOTE,
    Message("No VAT: contractual penalties and damages are not payment for a supply."),
    Message("Correction: readings or prices of those days were changed later."),
    # Documents of the first layout have a row for each day, and these two notes.
    Message("Correction: readings or prices of that day were changed later."),
    Message("Correction: readings or contracts of that day were added or changed later."),
    Message(
        "Correction: a member's readings or participation on those days changed later, "
        "which can affect every member's share."
    ),
    Message("Energy prices are means, weighted by the energy of each interval."),
    # The rest is only on documents that are already issued.
    Message(
        "The transfer is your share of the joint gain at times when you sold nothing in the "
        "bargain. At other times, your share is in the price."
    ),
    Message(
        "Savings differ even if the bargain's gains are equal, because a saving compares metered "
        "energy with the supplier's prices, and a gain compares the joint plan with your best plan "
        "alone."
    ),
    Message("These figures use the readings that were known when each day became final."),
    Message("Later corrections and purchases of certificates can change what is retired."),
    Message("CO2 was traced with the readings known when each day became final."),
    Message("The CO2 figures include the corrected readings."),
    Message("The CO2 figures include an estimate for the corrected readings."),
    Message("The grid's carbon intensity is the market's fixed factor."),
    Message("No interval lacks a value."),
    Message("The market-based figure does not use the series."),
)
_QUALIFIED_VALUES = (
    Message("a mean of {price}", price=_VALUE),
    Message("about {number}", number=_VALUE),
)
_NOTES = (
    Message("Compared with {price}, which the grid pays for energy fed in.", price=_VALUE),
    Message(
        "Compared with {price} from your own supplier, "
        "of which {network_fee} for the grid are due here too.",
        price=_VALUE,
        network_fee=_VALUE,
    ),
    Message(
        "Compared with {price} from a supplier, "
        "of which {network_fee} for the grid are due here too.",
        price=_VALUE,
        network_fee=_VALUE,
    ),
    Message("Compared with {price} from a supplier, with all charges.", price=_VALUE),
    Message("Metering point of the plant: {points}", points=_TEXT),
    Message(
        "On {estimated} of {total} days readings are missing or estimated.",
        estimated=_VALUE,
        total=_VALUE,
    ),
    Message(
        "On {days} of {total} days the readings include the grid operator's substitute values.",
        days=_VALUE,
        total=_VALUE,
    ),
    Message(
        "On {days} of {total} days the readings include the grid operator's provisional "
        "values. A later invoice or credit note corrects any difference.",
        days=_VALUE,
        total=_VALUE,
    ),
    Message(
        "For {days}, the grid operator's readings replace those of your meter reader.", days=_VALUE
    ),
    Message(
        "On {replaced} days within {days}, the grid operator's readings replace those of your "
        "meter reader.",
        replaced=_VALUE,
        days=_VALUE,
    ),
    Message("CO2 of your energy from the grid: {mass} kg estimated.", mass=_VALUE),
    Message("CO2 of your consumption: {mass} kg traced.", mass=_VALUE),
    Message("CO2 of your consumption: {mass} kg estimated.", mass=_VALUE),
    Message(
        "CO2 of your consumption: {mass} kg traced, {market} kg market-based.",
        mass=_VALUE,
        market=_VALUE,
    ),
    Message(
        "CO2 of your consumption: {mass} kg estimated, {market} kg market-based.",
        mass=_VALUE,
        market=_VALUE,
    ),
    Message("Green certificates retired: {energy} of {total}.", energy=_VALUE, total=_VALUE),
    # The rest is only on documents that are already issued.
    Message("From {day}: {note}", day=_VALUE, note=_TEXT),
    Message("For {energy}: {note}", energy=_VALUE, note=_TEXT),
    Message(
        "Not charged here, for comparison only: {energy} from the grid, about {amount}. "
        "Your own supplier bills this energy.",
        energy=_VALUE,
        amount=_VALUE,
    ),
    Message(
        "Not paid here, for comparison only: {energy} fed into the grid, about {amount}. "
        "Your own buyer pays for this energy.",
        energy=_VALUE,
        amount=_VALUE,
    ),
    Message("Your own supplier bills {energy} from the grid.", energy=_VALUE),
    Message("Your own buyer pays for {energy} fed into the grid.", energy=_VALUE),
    Message(
        "Green certificates retired for you: {energy} of {total} consumed.",
        energy=_VALUE,
        total=_VALUE,
    ),
    Message(
        "CO2 of your consumption: {location} kg location-based, {market} kg market-based.",
        location=_VALUE,
        market=_VALUE,
    ),
    Message(
        "The location-based figure covers {traced} of {total} days.", traced=_VALUE, total=_VALUE
    ),
    Message("The grid's carbon intensity is from the series “{names}”.", names=_NAME),
    Message(
        "Values are missing for {missing} of {total} intervals, which use the market's fixed "
        "factor.",
        missing=_VALUE,
        total=_VALUE,
    ),
)


def translate_document(document: Document, language: str, profile: TaxProfile) -> Document:
    """Return a document for display in a language. No amount changes, but its hash does."""
    if document.language == language:
        return document
    texts = _DocumentTexts(document, language, profile)
    lines = tuple(map(texts.translate_line, document.lines))
    notes = tuple(map(texts.translate_note, document.notes))
    return replace(document, language=language, lines=lines, notes=notes)


class _DocumentTexts:
    """Translates the texts of one document."""

    def __init__(self, document: Document, language: str, profile: TaxProfile) -> None:
        region = document.community.country, document.currency
        self._source = Translator(document.language, *region)
        self._target = Translator(language, *region)
        self._sentences = {self._source.render(m): self._target.render(m) for m in _SENTENCES}
        for status in profile.vat.values():
            for rule in (status, *status.buyers.values()):
                for texts in filter(None, (rule.wording, rule.note)):
                    self._sentences[choose_text(texts, document.language)] = choose_text(
                        texts, language
                    )
        self._sentences.pop("", None)

    def translate_line(self, line: Line) -> Line:
        is_own_text = line.type == "manual" and not line.is_supply  # Ended days are a supply.
        what = line.what if is_own_text else self._translate_row(line.what)
        vat = replace(line.vat, reason=self.translate_note(line.vat.reason))
        return replace(line, what=what, vat=vat)

    def translate_note(self, text: str) -> str:
        # Reasons for charging no VAT are joined with spaces, and so is the note on comparing VAT.
        for sentence in sorted(self._sentences, key=len, reverse=True):
            if text == sentence or text.endswith(f" {sentence}"):
                head = text.removesuffix(sentence).removesuffix(" ")
                return f"{self.translate_note(head)} {self._sentences[sentence]}".lstrip()
        if whole := self._match(text, _NOTES, self.translate_note):
            return whole
        # The note on carbon may go on with a sentence on certificates.
        first, _, second = text.partition(". ")
        both = [self._match(part, _NOTES, self.translate_note) for part in (f"{first}.", second)]
        return " ".join(filter(None, both)) if all(both) else text

    def _translate_row(self, text: str) -> str:
        if whole := self._match(text, _ROWS, self._translate_row):
            return whole
        # A row of shared energy may go on with a time of day, its days and its metering points.
        first, *others = text.split(", ")
        if others and (known := self._match(first, _ROWS, self._translate_row)):
            return ", ".join([known, *(self._convert(part) or part for part in others)])
        return text

    def _match(
        self, text: str, messages: tuple[Message, ...], translate: Callable[[str], str]
    ) -> str | None:
        """Translate a text that has the wording of one of the messages."""
        converters: dict[str, Callable[[str], str | None]]
        converters = {_VALUE: self._convert, _TEXT: translate, _NAME: str}
        for message in messages:
            if match := compile_wording(message, self._source).fullmatch(text):
                values = {
                    name: converters[str(kind)](match[name]) or ""
                    for name, kind in message.parameters.items()
                }
                if all(values.values()):
                    return fill_wording(message, values, self._target)
        return None

    def _convert(self, text: str) -> str | None:
        """Format a value anew. A reading counts only if it gives exactly the original text."""
        source, target = self._source, self._target
        if qualified := self._match(text, _QUALIFIED_VALUES, str):
            return qualified
        candidates: list[Decimal | Energy | Money] = []
        if re.search("[0-9]", text) and len(text) < 30:
            whole, _, decimals = (
                re.sub("[^0-9]", "", part) for part in text.partition(source.decimal_symbol)
            )
            number = Decimal(f"{'-' if MINUS in text else ''}{whole or 0}.{decimals}")
            for factor in (MICRO_PER_CENT, MICRO_PER_CURRENCY):
                if source.format_cents_per_kwh(price := int(number * factor)) == text:
                    return target.format_cents_per_kwh(price)
            amount = Money(int(number * NANO_PER_CURRENCY), source.currency)
            candidates = [number, Energy(int(number * WH_PER_KWH)), amount]
        values = (*candidates, *_list_day_ranges(text, source))
        return next(
            (target.render(value) for value in values if source.render(value) == text), None
        )


def _list_day_ranges(text: str, translator: Translator) -> Iterator[DayRange]:
    """Yield the months, days and ranges of days that a text could name."""
    numbers = sorted({int(number) for number in re.findall(r"\b[0-9]{1,2}\b", text)} - {0})
    days = []
    for year in sorted(map(int, set(re.findall(r"\b2[0-9]{3}\b", text)))):
        for month in range(1, 13):
            length = monthrange(year, month)[1]
            yield DayRange(date(year, month, 1), date(year, month, length))
            days += [date(year, month, number) for number in numbers if number <= length]
    days = [day for day in days if translator.format_date(day, year=False) in text]
    yield from (DayRange(day, day) for day in days)
    yield from (DayRange(*pair) for pair in combinations(days, 2))
