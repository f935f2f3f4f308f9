"""Compare a community's invoice or credit note with the ledger proof embedded in it."""

import re
from decimal import Decimal
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.billing.bill_items import classify_line, get_day, get_energy_wh
from gridpact.community.billing.provenance import rate_days
from gridpact.community.invoicing.references import parse_issuer
from gridpact.community.views.proofs.invoice_data import (
    CANCELLATIONS,
    CHARGES,
    INVOICES,
    InvoiceData,
    name_part,
    read_invoice_data,
)
from gridpact.community.views.proofs.quantities import Measure, ProvedLine, find_excess_quantities
from gridpact.community.views.proofs.readings import ProvedReadings
from gridpact.community.views.proofs.sums import CENT, require_sums
from gridpact.core.text.amounts import kwh_text
from gridpact.ledger.billing.lines import is_transfer
from gridpact.ledger.kernel.key_parts import parse_bill_key, parse_namespace
from gridpact.ledger.kernel.proofs import ProofError
from gridpact.ledger.oversight.types import Provenance
from gridpact.ledger.supply.bills import parse_seller

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from gridpact.ledger.app.proof_values import Statement


class Comparison(NamedTuple):
    """The result of comparing a document with its proof."""

    texts: list[str]
    """The breakdown as lines of English text."""
    is_complete: bool
    """Whether the proof covers all energy and market charges; later corrections are outside it."""
    readings: ProvedReadings = ProvedReadings({})
    energy_wh: int = 0
    """The period's energy between members, as the ledger has it."""


class _Proved(NamedTuple):
    """The lines of the proved bills that belong on a document."""

    parts: dict[str, Decimal]
    energy_wh: int
    lines: list[ProvedLine]
    transfer: Decimal
    """The part of the energy's amount that is a bargain's transfer, and no sale."""


class _Excess(NamedTuple):
    """The document's amounts and quantities less the ledger's, beyond any rounding."""

    parts: dict[str, Decimal]
    quantities: dict[Measure, Decimal]


def compare_with_proof(
    xml: bytes,
    statement: Statement,
    ledger_currency: str = "",
    sources: Sequence[Statement] = (),
    *,
    is_ledger_known: bool = True,
) -> Comparison:
    """Break down a document's total and state which part of it the ledger has, and who vouches.

    Args:
        xml: the invoice XML embedded in the PDF.
        statement: the proved bill.
        ledger_currency: empty if the proof does not include the genesis file.
        sources: proved bills of a former period length that hold days of the document, and proved
            provenance entries.
        is_ledger_known: False if only a check code identifies the ledger.

    Raises:
        ProofError: energy or market charges differ from the bill, its numbers do not add up, or
            it claims more about its readings than the provenance entries show.
    """
    if parse_namespace(statement.key) != "bill":
        raise ProofError(f"the proof is of {statement.key!r}, not of a bill")
    data = read_invoice_data(xml, ledger_currency)
    member, bill_name = parse_bill_key(statement.key)
    seller = parse_seller(bill_name)
    period = bill_name.partition(".")[0] if seller else bill_name
    if data.first_day != _format_first_day(period):
        raise ProofError(f"{data.number} begins on {data.first_day}, but its proof is for {period}")

    entries = {item.key: item.value for item in sources if isinstance(item.value, Provenance)}
    bills = {bill.key: bill for bill in (*sources, statement) if bill.key not in entries}
    _require_own_bills(data.number, member, list(bills))
    proved = _sum_bills(data, bills.values())
    excess = _find_excess(data, proved)
    if not data.earlier_number:
        _require_equal(data, proved, excess)
    require_sums(data)
    days = [(item.bill, item.day) for item in proved.lines]
    readings = ProvedReadings(rate_days(days, entries, bill_name))
    for note in data.readings_notes:
        readings.check_note(note, data.number, is_replacement=bool(data.earlier_number))

    source = f" from {seller}" if seller else ""
    texts = [
        *_describe_document(data),
        f"the ledger has these amounts, for its member {member} in {period}{source}:",
        _describe_proved(proved),
        *_describe_transfer(proved),
        *_describe_excess(data, proved, excess),
        *readings.describe(is_ledger_known=is_ledger_known),
    ]
    is_complete = not excess.parts and not excess.quantities
    if is_complete:
        texts.append("any later correction appears on a later document")
    return Comparison(texts, is_complete, readings, proved.energy_wh)


def _require_own_bills(number: str, member: str, keys: Sequence[str]) -> None:
    if any(not key.startswith(f"bill/{member}/") for key in keys):
        raise ProofError(f"{number} contains the proof of another member's bill")
    if any(parse_seller(key) != parse_issuer(number) for key in keys):
        raise ProofError(f"{number} contains the proof of another seller's bill")


def _sum_bills(data: InvoiceData, bills: Iterable[Statement]) -> _Proved:
    parts = dict.fromkeys(("energy", CHARGES, "corrections"), Decimal(0))
    energy_wh = 0
    transfer_nano = 0
    lines = []
    purpose = data.purpose
    sign = -1 if data.type_code in INVOICES else 1
    # After a change of the period length, a bill can also hold days of other documents.
    row_days = (row.first_day for row in data.rows)
    last_month = max(data.last_day or "999912", data.first_day, *row_days)[:6]
    for bill in bills:
        name = parse_bill_key(bill.key).name
        has_corrections = _format_first_day(name) >= data.first_day
        for line in bill.lines:
            target = classify_line(line)
            if target is None or target[0] != purpose:
                continue
            day = f"{get_day(line):%Y%m%d}"
            part = name_part(target[1], is_early=day < data.first_day)
            if day[:6] <= last_month and (has_corrections or day >= data.first_day):
                lines.append(ProvedLine(name, get_day(line), part, target[1], line))
                parts[part] += Decimal(sign * line.amount_nano).scaleb(-9)
                energy_wh += get_energy_wh(line) if part == "energy" else 0
                if part == "energy" and is_transfer(line):
                    transfer_nano += line.amount_nano
    return _Proved(parts, energy_wh, lines, Decimal(transfer_nano).scaleb(-9))


def _find_excess(data: InvoiceData, proved: _Proved) -> _Excess:
    # Each row is rounded to cents. The ledger sets a limit, so that empty rows gain nothing.
    tolerance = min(len(data.rows), len(proved.lines) + 1) * CENT
    differences = {part: data.parts[part] - amount for part, amount in proved.parts.items()}
    parts = {part: amount for part, amount in differences.items() if abs(amount) >= tolerance}
    return _Excess(parts, find_excess_quantities(data.rows, proved.lines))


def _require_equal(data: InvoiceData, proved: _Proved, excess: _Excess) -> None:
    for part, subject in (("energy", "the energy"), (CHARGES, f"the sum of {CHARGES}")):
        if part in excess.parts:
            raise ProofError(
                f"{subject} on {data.number} is {data.parts[part]:.2f} {data.currency}, "
                f"but the ledger has {proved.parts[part]:.2f} {data.currency}"
            )
    for (part, item, unit), quantity in excess.quantities.items():
        if part != "corrections":
            raise ProofError(
                f"a quantity on {data.number} is not the ledger's: "
                f"{item} differs by {quantity:.3f} {unit}"
            )


def _describe_document(data: InvoiceData) -> Iterator[str]:
    verb = "takes back" if data.type_code in CANCELLATIONS else "replaces"
    relation = f", which {verb} {data.earlier_number}" if data.earlier_number else ""
    yield f"{data.number} of {data.member_name}{relation}:"
    sums = " + ".join(f"{part} {amount}" for part, amount in data.parts.items() if amount)
    yield f"  {sums or 0} = {data.total} {data.currency} in the PDF's data".replace("+ -", "- ")


def _describe_proved(proved: _Proved) -> str:
    energy = f" for {kwh_text(proved.energy_wh, 3)} kWh" if proved.energy_wh else ""
    sums = " + ".join(
        f"{part} {amount:.2f}{energy if part == 'energy' else ''}"
        for part, amount in proved.parts.items()
        if amount or (energy and part == "energy")
    )
    return f"  {sums or 'no energy'}".replace("+ -", "- ")


def _describe_transfer(proved: _Proved) -> Iterator[str]:
    if proved.transfer:
        yield f"  {proved.transfer:.2f} of that energy's amount is a side payment from the bargain"


def _describe_excess(data: InvoiceData, proved: _Proved, excess: _Excess) -> Iterator[str]:
    where = "not in this proof, as it was corrected later"
    if not data.earlier_number:
        # A replacement takes over the corrections that would have been on the next document.
        where = (
            "not in this proof; this is correct only if this or an earlier document "
            "replaces a cancelled one"
        )
    for part, amount in excess.parts.items():
        yield f"  {where}: {part} {amount if data.earlier_number else -amount:.2f}"
    for (_, item, unit), quantity in excess.quantities.items():
        yield f"  {where}: {item} {quantity if data.earlier_number else -quantity:.3f} {unit}"
    equal = proved.parts.keys() - excess.parts
    if any(data.parts[part] != round(proved.parts[part], 2) for part in equal):
        yield "  the cents differ because the document rounds each row separately"


def _format_first_day(period: str) -> str:
    """Return the first day of a billing period as documents write it.

    >>> _format_first_day("2026-11"), _format_first_day("2026-q4"), _format_first_day("2026")
    ('20261101', '20261001', '20260101')
    """
    match = re.fullmatch(r"(\d{4})(?:-(q?)(\d\d?))?(?:\.from-\w+)?", period, re.ASCII)
    if match is None:
        return ""
    number = int(match[3] or 1)
    return f"{match[1]}{3 * number - 2 if match[2] else number:02}01"
