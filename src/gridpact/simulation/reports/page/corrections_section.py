"""Section of the HTML report on bills that were corrected after they were issued."""

from collections.abc import Mapping

from gridpact.core.model import BillLine, CreditResult, LineKind, RunResult
from gridpact.core.text.amounts import (
    kwh_text,
    money_digits,
    money_text,
)
from gridpact.core.text.formatting import ENGLISH, round_fraction
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.times import start_text, zone_of
from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.simulation.reports.export.bill_columns import CREDIT_NOTES
from gridpact.simulation.reports.market import market_report
from gridpact.simulation.reports.names import labels_of, member_name
from gridpact.simulation.reports.page.elements import (
    Heading,
    Section,
    rest_note,
    saved_table,
    wide_table,
)
from gridpact.simulation.reports.physics import credits_sentence

NOTES_SHOWN = 100
OPENED_MAX = 5
"""Maximum number of credit notes whose lines can be expanded on the page."""
LINES_SHOWN = 40

KIND_TEXTS = {
    LineKind.GRID_IMPORT: "from the grid",
    LineKind.GRID_EXPORT: "to the grid",
    LineKind.UNDELIVERABLE: "not delivered",
}
"""Labels for the line kinds whose enum names would be unclear."""


def corrections_section(result: RunResult) -> Section | None:
    """Show old total, change and new total of each corrected bill; None without any."""
    if not result.credits:
        return None
    headings, rows = corrected_bills(result, labels_of(result))
    has_premiums = result.certificates is not None and result.certificates.premiums_nano
    premiums = ", or premiums for certificates were paid" if has_premiums else ""
    body = joined(
        tag(
            "p",
            f"{credits_sentence(result.credits)}: {market_report(result).corrected}{premiums}. The "
            "original bills are unchanged, and a credit note records each correction.",
        ),
        wide_table("Credit notes", headings, rows[:NOTES_SHOWN]),
        rest_note(NOTES_SHOWN, len(result.credits)),
        saved_table(result, CREDIT_NOTES),
        *(_lines(credit, result) for credit in result.credits[:OPENED_MAX] if credit.lines),
        rest_note(OPENED_MAX, len(result.credits), "tables/bill_lines.parquet has all lines"),
    )
    return Section("corrections", "Corrections", body)


def corrected_bills(
    result: RunResult, labels: Mapping[str, str]
) -> tuple[list[Heading], list[tuple[str, ...]]]:
    """Return a row for each credit note: the original total, the change and the new total."""
    totals = [(credit.note.billed_nano, credit.note.change.total_nano) for credit in result.credits]
    digits = money_digits(nano for pair in totals for nano in pair)
    rows: list[tuple[str, ...]] = [
        (
            member_name(credit.participant_id, labels),
            credit.day,
            money_text(billed_nano, digits),
            money_text(change_nano, digits, signed=True),
            money_text(billed_nano + change_nano, digits),
        )
        for credit, (billed_nano, change_nano) in zip(result.credits, totals, strict=True)
    ]
    amounts = ("Bill as issued", "Change", "New total")
    headings = [Heading("Member", holds="words"), Heading("Day", holds="time")]
    return headings + [Heading(name, result.scenario.currency) for name in amounts], rows


def _lines(credit: CreditResult, result: RunResult) -> Html:
    """Render the lines of a credit note, collapsed."""
    currency = result.scenario.currency
    headings = (
        Heading("Slot", holds="time"),
        Heading("Line", holds="words"),
        Heading("Reference", holds="words"),
        Heading("Energy", "kWh"),
        Heading("Price", f"{currency}/kWh"),
        Heading("Amount", currency),
    )
    zone = zone_of(result.scenario.time_zone)
    rows = (
        (
            start_text(line.slot_start_s, zone),
            line_text(line),
            line.reference,
            kwh_text(line.energy_wh, 3),
            _price(line),
            money_text(line.amount_nano, 4, signed=True),
        )
        for line in credit.lines[:LINES_SHOWN]
    )
    label = f"Lines of {credit.participant_id}, {credit.day}"
    return tag(
        "details",
        tag("summary", label),
        wide_table(label, headings, rows),
        rest_note(LINES_SHOWN, len(credit.lines), "tables/bill_lines.parquet has all lines"),
    )


def line_text(line: BillLine) -> str:
    """Describe a bill line's kind, and whether it reverses or replaces an earlier line."""
    name = KIND_TEXTS.get(line.kind, line.kind.name.lower().replace("_", " "))
    if line.correction == 0:
        return name
    return f"{name}, reversed" if line.correction < 0 else f"{name}, corrected"


def _price(line: BillLine) -> str:
    """Format a line's price per kWh; empty for line kinds that have no price.

    >>> _price(BillLine(0, LineKind.SALE, 0, "", 1, 640_001, 0))
    '0.3200005'
    """
    if line.kind in (LineKind.UNDELIVERABLE, LineKind.LOST_DEPOSIT, LineKind.TRANSFER):
        return ""
    # Half of a whole number of micro-units has at most seven decimals, so this is exact.
    price = round_fraction(line.price_sum_micro_per_kwh, 2 * MICRO_PER_CURRENCY, 7)
    return ENGLISH.format_number(price, 2)
