"""A member's invoice for its consumption and its credit note for its feed-in."""

from __future__ import annotations

import dataclasses
from collections.abc import Collection, Sequence
from datetime import date
from functools import cache, partial

from gridpact.community.bill_items import get_purpose
from gridpact.community.invoicing.types import Document, Vat
from gridpact.community.member_types import Person
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import Office
from gridpact.community.periods.billing import ComparedEnergy, fee_rows
from gridpact.community.periods.documents import (
    KINDS,
    check_draft,
    make_writer,
    party_of,
    read_days,
    sum_days,
)
from gridpact.community.periods.market_rows import sum_market_rows
from gridpact.community.tariffs.fees import charge_fees, charge_whole_months
from gridpact.core.model import BillLine
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import days_between

NOT_A_SUPPLY = Message("No VAT: contractual penalties and damages are not payment for a supply.")


def documents_of(
    office: Office,
    person: Person,
    period: str,
    lines: Sequence[BillLine],
    today: date,
    billed_fees: Collection[str] = (),
) -> list[Document]:
    """Write a member's documents of a period, without numbers.

    Args:
        lines: the lines of its bill on the ledger.
        billed_fees: its one-off fees that are on valid invoices already; see `list_billed_fees`.
    Raises:
        InputError: a detail that the law or the bank requires is missing.
    """
    settings, profile, mode = office.settings, office.settings.tax, get_mode(office)
    member = dataclasses.replace(person.member, party=party_of(person))
    first_day, last_day = settings.days_of(period)
    writer = make_writer(office, period, today)
    translator = writer.translator
    period_days = list(days_between(max(first_day, mode.get_first_day()), last_day))
    documents = []
    for line_kind, kind in KINDS.items():
        statuses = (settings.vat, member.vat) if kind == "invoice" else (member.vat, settings.vat)
        get_vat = cache(partial(profile.get_vat, *statuses, language=settings.language))
        own_lines = [line for line in lines if get_purpose(line) == kind]
        rows = mode.sum_rows(own_lines, kind, period, period_days, translator, get_vat)
        notes = list(settings.notes)
        if any(not first_day <= (row.first_day or first_day) <= last_day for row in rows):
            notes.insert(0, translator.render(mode.correction_note))
        if kind == "invoice":
            text = translator.render(mode.fee_label)
            charges = [
                *charge_whole_months(member, settings.prices.fee_per_month, text, period_days),
                *charge_fees(member, settings.fees, period_days, billed_fees),
            ]
            rows += fee_rows(charges, (first_day, last_day), get_vat)
        if not rows:
            continue
        days, messages = read_days(office, person, line_kind, period_days)
        notes[:0] = map(translator.render, mode.list_notes(person.id, kind, rows, days, messages))
        compared = [
            ComparedEnergy(day, energy_wh, settings.get_comparison(day), get_vat(day))
            for day, energy_wh in sum_days(own_lines).items()
            if energy_wh
        ]
        documents.append(writer.write(member, kind, rows, days, compared, notes))
    penalties = [line for line in lines if get_purpose(line) == "penalties"]
    no_vat = Vat("O", 0, translator.render(NOT_A_SUPPLY))
    calendar = settings.calendar
    rows = sum_market_rows(penalties, "penalties", period, calendar, translator, lambda _: no_vat)
    if rows:
        documents.append(writer.write(member, "invoice", rows, (), (), settings.notes))
    for document in documents:
        check_draft(document, profile)
    return documents
