"""The tax profile's notes on drafts, and its findings that a person can confirm."""

from dataclasses import replace
from datetime import date
from typing import TYPE_CHECKING

from stdnum.util import get_cc_module

from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.invoicing.tax_rules import choose_text
from gridpact.community.invoicing.validation import list_missing_details
from gridpact.community.members.fields import LABELS
from gridpact.core.text.translation import Message, Money, join_messages
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.invoicing.types import Document
    from gridpact.community.settings import Settings


def add_tax_notes(document: Document, settings: Settings) -> Document:
    """Return a draft with the notes of the VAT rules that its lines have."""
    rules = settings.tax.find_rules({line.vat for line in document.lines})
    notes = dict.fromkeys(choose_text(rule.note, document.language) for _, rule in rules)
    return replace(document, notes=(*filter(None, notes), *document.notes))


def check_taxes(documents: Sequence[Document], settings: Settings) -> list[Finding]:
    """Return the doubtful VAT statuses and the missing details of drafts, each once."""
    doubts = dict.fromkeys(text for item in documents for text in _list_doubts(item, settings))
    gaps = dict.fromkeys(text for item in documents for text in _list_gaps(item, settings))
    numbers = dict.fromkeys(filter(None, (_check_vat_id(item, settings) for item in documents)))
    return [
        *list_findings("vat_id_invalid", Level.CONFIRM, numbers),
        *list_findings("vat_status_doubtful", Level.CONFIRM, doubts),
        *list_findings("tax_details_missing", Level.CONFIRM, gaps),
    ]


def _check_vat_id(document: Document, settings: Settings) -> Message | None:
    """Find a number that does not show the seller's entry in the VAT register."""
    seller, is_taxed = document.seller, any(line.vat.rate_permille for line in document.lines)
    example = settings.local_rules.vat_id_example
    if not (example and is_taxed and seller.vat_id and seller.country == settings.country):
        return None
    checker = get_cc_module(seller.country, "vat")
    if checker is None or checker.is_valid(seller.vat_id):
        return None
    return Message(
        "{name} charges VAT, but {number} is not a valid VAT number. Check its digits, and write "
        "it as in {example}.",
        name=seller.name,
        number=repr(seller.vat_id),
        example=example,
    )


def _list_doubts(document: Document, settings: Settings) -> Iterator[Message]:
    # A correction of earlier days keeps their VAT, so another status would not change it.
    lines = (line for line in document.lines if (line.last_day or date.max) >= document.first_day)
    for status, rule in settings.tax.find_rules({line.vat for line in lines}):
        if rule.caution:
            english, translated = (
                Message(
                    "{name} has the VAT status {status}. {caution}",
                    name=document.seller.name,
                    status=status,
                    caution=choose_text(rule.caution, language),
                )
                for language in ("en", settings.language)
            )
            yield english.in_browser(translated)


def _list_gaps(document: Document, settings: Settings) -> Iterator[Message]:
    for requirement, role, missing in list_missing_details(document, settings.tax):
        name, law = getattr(document, role).name, requirement.law or Message("the tax profile")
        labels = (LABELS.get(field.replace("post_code", "postcode"), field) for field in missing)
        fields = join_messages(", ", *labels)
        if requirement.above:
            yield Message(
                "Missing for {name}: {fields}. A document above {amount} needs this under {law}, "
                "so enter it before you issue the documents.",
                name=name,
                fields=fields,
                amount=Money(round(100 * requirement.above) * NANO_PER_CENT, document.currency),
                law=law,
            )
        else:
            yield Message(
                "Missing for {name}: {fields}. A document needs this under {law}, so enter it "
                "before you issue the documents.",
                name=name,
                fields=fields,
                law=law,
            )
