"""A document that is translated for display reads as if it had been issued in that language."""

import ast
from dataclasses import replace
from datetime import date
from decimal import Decimal
from pathlib import Path

import pytest
from tests.unit.community.invoicing.test_switzerland import INVOICE

from gridpact.community.billing import (
    carbon_note,
    carbon_sources,
    comparison_note,
    market_notes,
    market_rows,
    office_rows,
    shared_rows,
)
from gridpact.community.billing import drafts as billing
from gridpact.community.billing.carbon_sources import GridSources
from gridpact.community.invoicing.tax_profile import PROFILES, read_profile
from gridpact.community.invoicing.types import Adjustment, Vat
from gridpact.community.views.billing import document_texts
from gridpact.community.views.billing.document_texts import translate_document
from gridpact.core.text.translation import DayRange, Energy, Message, Money, Translator

PROFILE = read_profile(PROFILES / "at.toml")


def write_document(language, country, currency):
    """Return a document with each way in which texts are put together."""
    translator = Translator(language, country, currency)
    say, price = translator.gettext, translator.format_cents_per_kwh
    shared = translator.render(billing.ENERGY_LINES["invoice"])
    days = translator.format_period(date(2026, 12, 20), date(2027, 1, 1))
    old = Message(
        "Correction of {period}: {item} (old amount)",
        period=DayRange(date(2027, 1, 1), date(2027, 1, 31)),
        item=Message("Network fee"),
    )
    rows = (
        f"{shared}, Mittag, {days}, AT0030001, 1234",
        say("Correction: {description}", description=f"{shared}, Mittag"),
        say("Correction: {description}", description="Zählermiete, 1,5"),
        say("{item}: difference to the printed price", item=old),
        say("Energy under contract {id}", id="m1.2"),
    )
    compared = say(
        "Compared with {price}, which the grid pays for energy fed in.", price=price(81250)
    )
    notes = (
        say("From {day}: {note}", day=date(2027, 1, 5), note=compared)
        + f" {translator.render(comparison_note.VAT_IN_COMPARISON['self_billed'])}",
        say(
            "Not paid here, for comparison only: {energy} fed into the grid, about {amount}. "
            "Your own buyer pays for this energy.",
            energy=Energy(1_234_567),
            amount=Money(-1_234_500_000_000, currency),
        ),
        say(
            "CO2 of your consumption: {location} kg location-based, {market} kg market-based.",
            location=Decimal("1234.5"),
            market=Decimal(0),
        ),
        say(
            "On {replaced} days within {days}, the grid operator's readings replace those of your "
            "meter reader.",
            replaced=3,
            days=DayRange(date(2026, 12, 20), date(2027, 1, 1)),
        ),
        *map(translator.render, GridSources(["No interval lacks a value."], 2976, 1).describe()),
        say(
            "Compared with {price} from a supplier, with all charges.",
            price=say("a mean of {price}", price=price(304_200)),
        ),
        say(
            "CO2 of your consumption: {mass} kg estimated, {market} kg market-based.",
            mass=Decimal("1234.5"),
            market=Message("about {number}", number=Decimal("0.6")),
        )
        + " "
        + say(
            "Green certificates retired: {energy} of {total}.",
            energy=Energy(1500),
            total=Energy(1_234_567),
        ),
        say("CO2 of your energy from the grid: {mass} kg estimated.", mass=Decimal("1234.5")),
        "Ab Mai: neue Preise, 1,5 ct weniger",
    )
    reason = PROFILE.get_vat("small_business", "private", date(2027, 1, 1), language).reason
    vat = Vat("E", 0, f"{reason} {translator.render(office_rows.UNTAXED)}")
    lines = [replace(INVOICE.lines[0], what=what, vat=vat) for what in rows]
    manual = replace(lines[0], what="Mitgliedsbeitrag", adjustment=Adjustment("manual", "1", ""))
    return replace(
        INVOICE,
        language=language,
        seller=replace(INVOICE.seller, country=country),
        non_sepa_currency=currency,
        lines=(*lines, manual),
        notes=notes,
    )


@pytest.mark.parametrize("region", [("AT", "EUR"), ("CH", "CHF"), ("CZ", "CZK")])
@pytest.mark.parametrize(("source", "target"), [("de", "en"), ("en", "de")])
def test_a_translation_equals_the_document_in_that_language(region, source, target):
    translated = translate_document(write_document(source, *region), target, PROFILE)
    assert translated == write_document(target, *region)


def list_wordings(module):
    calls = ast.walk(ast.parse(Path(module.__file__).read_text("utf-8")))
    return {
        node.args[0].value
        for node in calls
        if isinstance(node, ast.Call) and ast.unparse(node.func).endswith(("Message", "gettext"))
    }


def test_every_wording_of_rows_and_notes_is_known():

    modules = (billing, carbon_note, carbon_sources, comparison_note, market_notes)
    modules += (market_rows, office_rows, shared_rows)
    known = (*document_texts._ROWS, *document_texts._SENTENCES, *document_texts._NOTES)
    known += document_texts._QUALIFIED_VALUES
    unknown = set().union(*map(list_wordings, modules)) - {message.text for message in known}
    assert unknown == {"Without VAT."}  # only a preview has it
