"""A member's bill as documents: an invoice for energy taken, a credit note for energy given."""

from __future__ import annotations

import dataclasses
from collections import defaultdict
from datetime import UTC, date, datetime, timedelta
from typing import TYPE_CHECKING

from gridpact.community.invoicing.types import Day, Document, Party
from gridpact.community.invoicing.validation import check_document
from gridpact.community.invoicing.vat import vat_of
from gridpact.community.ledger_days import energy_of, member_day
from gridpact.community.office import SETTINGS
from gridpact.community.periods.billing import (
    ENERGY_LINES,
    Kind,
    Prices,
    Row,
    Writer,
    fee_rows,
    note_estimates,
)
from gridpact.community.tariffs.prices import micro_per_kwh
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import BillLine, LineKind
from gridpact.core.text.translation import Translator
from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.membership.types import Person
    from gridpact.community.office import Office

KINDS: dict[LineKind, Kind] = {LineKind.PURCHASE: "invoice", LineKind.SALE: "self_billed"}


def documents_of(
    office: Office, person: Person, period: str, lines: Sequence[BillLine], today: date
) -> list[Document]:
    """Write a member's documents of a period, without numbers.

    Args:
        lines: of its bill on the ledger.
    Raises:
        InputError: something is missing that law or the bank wants.
    """
    settings, member = office.settings, person.member
    first_day, last_day = settings.days_of(period)
    translator = Translator(settings.language, settings.country)
    prices = settings.prices
    writer = Writer(
        community=community_of(office),
        prices=Prices(
            retail=micro_per_kwh(prices.retail),
            feed_in=micro_per_kwh(prices.feed_in),
            network_fee=micro_per_kwh(prices.network_fee),
        ),
        translator=translator,
        first_day=first_day,
        last_day=last_day,
        issued=today,
        due=today + timedelta(days=settings.due_days),
    )
    fee_micro = round(prices.fee_per_month * MICRO_PER_CURRENCY)
    found = []
    for kind, name in KINDS.items():
        rows = _rows(lines, kind, translator, first_day, last_day)
        notes = list(settings.notes)
        if any(row.first_day != first_day for row in rows):
            reason = translator.gettext(
                "Correction: readings or prices of that day were changed later."
            )
            notes.insert(0, reason)
        if name == "invoice":
            rows += fee_rows(member, fee_micro, first_day, last_day, translator)
        if not rows:
            continue
        status = settings.vat if name == "invoice" else member.vat
        vat = vat_of(settings.country, status, settings.language)
        days, estimated = _days(office, person, kind, first_day, last_day)
        if estimated:
            notes.insert(0, translator.render(note_estimates(estimated, len(days))))
        document = writer.write(member, name, rows, days, vat, notes)
        _check(document, member.name)
        found.append(document)
    return found


def _check(document: Document, member: str) -> None:
    """Check a document before it gets a number; name the setting or cell that is wrong."""
    try:
        check_document(dataclasses.replace(document, number=member, reference=member))
    except InputError as error:
        own = f"document {member}, {'seller' if document.kind == 'invoice' else 'buyer'}."
        places = (one.where.replace(own, f"{SETTINGS}, [sender] ") for one in error.problems)
        problems = zip(places, (one.message_source for one in error.problems), strict=True)
        raise InputError([Problem(*one) for one in problems]) from error


def _rows(
    lines: Sequence[BillLine], kind: LineKind, translator: Translator, first: date, last: date
) -> list[Row]:
    """Add up lines of the same price; what changed of an earlier day gets a row of its own."""
    sums: dict[tuple[date, date, int], int] = defaultdict(int)
    for line in lines:
        if line.kind == kind:
            day = datetime.fromtimestamp(line.slot_start_s, UTC).date()
            span = (first, last) if first <= day <= last else (day, day)
            sign = -1 if line.correction < 0 else 1
            sums[*span, line.price_sum_micro_per_kwh // 2] += sign * line.energy_wh
    what = translator.render(ENERGY_LINES[KINDS[kind]])
    correction = translator.gettext("Correction: {description}", description=what)
    return [
        Row(what if since == first else correction, wh, price, since, until)
        for (since, until, price), wh in sorted(sums.items(), reverse=True)
        if wh
    ]


def _days(
    office: Office, person: Person, kind: LineKind, first: date, last: date
) -> tuple[list[Day], int]:
    """Return the energy of each day, and on how many some of it is no reading."""
    found, estimated, taken = [], 0, kind == LineKind.PURCHASE
    for day in days_between(first, last):
        held = member_day(office, person.id, day)
        if held is None:  # also where the day has ended
            continue
        shared = sum(one.allocated_wh if taken else one.sold_wh for one in held.points)
        whole = sum(one.taken_wh if taken else one.given_wh for one in held.points)
        found.append(Day(day, shared, whole - shared))
        seen = energy_of(office, person.id, day)
        estimated += seen is not None and any(
            one.estimated and (one.taken_wh if taken else one.given_wh) for one in seen.points
        )
    return found, estimated


def community_of(office: Office) -> Party:
    """Return the community as documents and payments name it."""
    sender = office.settings.sender
    fields = {name: getattr(sender, name) for name in sender.__struct_fields__}
    fields["iban"] = "".join(sender.iban.split())  # as people write it in fours
    return Party(id="1", name=office.settings.name, country=office.settings.country, **fields)
