"""Turn a member's bill into an invoice for its consumption and a credit note for its feed-in."""

from __future__ import annotations

import dataclasses
from collections import defaultdict
from datetime import date, timedelta
from functools import cache, partial
from itertools import groupby
from typing import TYPE_CHECKING

from stdnum import bic

from gridpact.community.bill_items import classify_line, get_day, get_energy_wh, get_purpose
from gridpact.community.invoicing.types import Day, Document, Party, Vat
from gridpact.community.invoicing.validation import check_document
from gridpact.community.ledger_days import energy_of, member_day
from gridpact.community.membership.fields import LABELS
from gridpact.community.office import MARKET, SETTINGS
from gridpact.community.periods.billing import (
    ENERGY_LINES,
    MEMBERSHIP_FEE,
    ComparedEnergy,
    Kind,
    Row,
    Writer,
    fee_rows,
    note_estimates,
)
from gridpact.community.periods.market_days import get_first_day
from gridpact.community.periods.market_notes import note_market
from gridpact.community.periods.market_rows import sum_market_rows
from gridpact.community.readings.quality import note_marks
from gridpact.community.tariffs.fees import charge_fees, charge_whole_months
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import BillLine, LineKind
from gridpact.core.text.translation import Message, Translator
from gridpact.energy.tables.calendar import days_between
from gridpact.ledger.days.trading import TradedDay, traded_key
from gridpact.markets.sharing.days.pricing import get_window_name

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing.tax_profile import TaxProfile
    from gridpact.community.membership.types import Person
    from gridpact.community.office import Office

KINDS: dict[LineKind, Kind] = {LineKind.PURCHASE: "invoice", LineKind.SALE: "self_billed"}
DAY_CHANGED = Message("Correction: readings or prices of that day were changed later.")
MARKET_CHANGED = Message(
    "Correction: a member's readings or participation on those days changed later, "
    "which can affect every member's share."
)
ORGANISER_FEE = Message("Organiser's fee")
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
    settings, profile = office.settings, office.settings.tax
    member = dataclasses.replace(person.member, party=party_of(person))
    first_day, last_day = settings.days_of(period)
    writer = make_writer(office, period, today)
    translator = writer.translator
    period_days = list(days_between(max(first_day, get_first_day(office)), last_day))
    labels = {name: price.label for name, price in settings.time_of_day.items()}
    documents = []
    for line_kind, kind in KINDS.items():
        status = settings.vat if kind == "invoice" else member.vat
        get_vat = cache(partial(profile.get_vat, status, language=settings.language))
        own_lines = [line for line in lines if get_purpose(line) == kind]
        if office.is_trading:
            rows = sum_market_rows(own_lines, kind, period, settings.calendar, translator, get_vat)
        else:
            rows = _sum_energy(own_lines, kind, translator, period_days, get_vat, labels)
        notes = list(settings.notes)
        if any(not first_day <= (row.first_day or first_day) <= last_day for row in rows):
            notes.insert(0, translator.render(MARKET_CHANGED if office.is_trading else DAY_CHANGED))
        if kind == "invoice":
            text = translator.render(ORGANISER_FEE if settings.has_contracts else MEMBERSHIP_FEE)
            charges = [
                *charge_whole_months(member, settings.prices.fee_per_month, text, period_days),
                *charge_fees(member, settings.fees, period_days, billed_fees),
            ]
            rows += fee_rows(charges, (first_day, last_day), get_vat)
        if not rows:
            continue
        days, messages = read_days(office, person, line_kind, period_days)
        if office.is_trading:
            messages[:0] = note_market(office, person.id, kind, rows, days)
        if not settings.has_contracts:  # The organiser bills no energy.
            notes[:0] = map(translator.render, messages)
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


def make_writer(office: Office, period: str, today: date) -> Writer:
    """Return the writer of a period's documents that are issued on a day."""
    settings = office.settings
    first_day, last_day = settings.days_of(period)
    return Writer(
        community=community_of(office),
        translator=Translator(settings.language, settings.country, settings.currency),
        first_day=first_day,
        last_day=last_day,
        issued=today,
        due=today + timedelta(days=settings.due_days),
        sepa=settings.tax.sepa,
        is_rehearsal=office.is_rehearsal,
    )


def list_billed_fees(bills: Mapping[str, Sequence[ClosedBill]]) -> dict[str, set[str]]:
    """Return the keys of the one-off fees on each member's invoices that are not cancelled."""
    documents = [
        (bill.member, document)
        for period_bills in bills.values()
        for bill in period_bills
        for document in bill.documents
    ]
    cancelled = {document.cancels for _, document in documents}
    billed: dict[str, set[str]] = defaultdict(set)
    for member, document in documents:
        if not document.cancels and document.number not in cancelled:
            billed[member].update(line.one_off_fee for line in document.lines if line.one_off_fee)
    return billed


def check_draft(document: Document, profile: TaxProfile) -> None:
    """Check a document before it gets a number; name the setting or cell that is wrong."""
    member = document.member.name
    try:
        check_document(dataclasses.replace(document, number=member, reference=member), profile)
    except InputError as error:
        problems = [
            Problem(_locate(problem.where, document), problem.message_source)
            for problem in error.problems
        ]
        raise InputError(problems) from error


def _locate(where: str, document: Document) -> str | Message:
    """Name the setting or the member's field that a field of a document comes from."""
    field = where.removeprefix(f"document {document.member.name}, ")
    role, _, key = field.partition(".")
    if role not in {"seller", "buyer", "organiser"}:
        return where
    label = LABELS.get(key.replace("post_code", "postcode"), key)
    party = getattr(document, role)
    if party is document.community:
        return Message("{file}, [sender] {key}", file=SETTINGS, key=key).in_browser(
            Message("Settings, {field}", field=label)
        )
    return Message("document {name}, {field}", name=party.name, field=field).in_browser(
        Message("Member {name}, {field}", name=party.name, field=label)
    )


def sum_days(lines: Sequence[BillLine]) -> dict[date, int]:
    """Return the energy that lines bill for each day, in Wh."""
    sums: dict[date, int] = defaultdict(int)
    for line in lines:
        if classify_line(line) == (get_purpose(line), "energy"):
            sums[get_day(line)] += get_energy_wh(line)
    return sums


def _sum_energy(
    lines: Sequence[BillLine],
    kind: Kind,
    translator: Translator,
    period_days: Sequence[date],
    get_vat: Callable[[date], Vat],
    labels: Mapping[str, str],
) -> list[Row]:
    """Add up lines of the same price and VAT; each corrected day of another period gets a row.

    Args:
        labels: the names of the prices by time of day, by their keys.
    """
    if not lines:  # A member that sells nothing needs no VAT rule.
        return []
    spans: dict[date, tuple[date, date]] = {}
    for _, group in groupby(period_days, get_vat):
        days = list(group)
        spans |= dict.fromkeys(days, (days[0], days[-1]))
    sums: dict[tuple[date, date, int, str], int] = defaultdict(int)
    for line in lines:
        day = get_day(line)
        price_micro = line.price_sum_micro_per_kwh // 2
        sums[*spans.get(day, (day, day)), price_micro, get_window_name(line)] += get_energy_wh(line)
    rows = []
    for (first, last, price_micro, window), energy_wh in sorted(sums.items(), reverse=True):
        text = translator.render(ENERGY_LINES[kind])
        if window:
            text += f", {labels.get(window, window)}"
        if first not in spans:
            text = translator.gettext("Correction: {description}", description=text)
        if energy_wh:
            rows.append(Row(text, energy_wh, price_micro, first, last, vat=get_vat(first)))
    return rows


def read_days(
    office: Office, person: Person, kind: LineKind, period_days: Sequence[date]
) -> tuple[list[Day], list[Message]]:
    """Return the energy of each day, and notes on the readings that were not measured."""
    days, taken = [], kind == LineKind.PURCHASE
    estimated = substitute = provisional = 0
    for day in period_days:
        settled = member_day(office, person.id, day)
        if settled is None:  # This includes days that have ended.
            continue
        shared = sum(point.allocated_wh if taken else point.sold_wh for point in settled.points)
        total = sum(point.taken_wh if taken else point.given_wh for point in settled.points)
        days.append(Day(day, shared, total - shared))
        readings = energy_of(office, person.id, day)
        billed = {point.point for point in settled.points}
        points = [
            point
            for point in (readings.points if readings else ())
            if point.point in billed and (point.taken_wh if taken else point.given_wh)
        ]
        # A market estimates the slots of a silent meter itself, until daily readings replace them.
        traded = (
            None if readings else office.value(traded_key(person.id, MARKET, str(day)), TradedDay)
        )
        estimated += any(part.estimated for part in (traded.slots if traded else points))
        substitute += any(point.substitute for point in points)
        provisional += any(point.provisional for point in points)
    notes = [note_estimates(estimated, len(days))] if estimated else []
    return days, [*notes, *note_marks(substitute, provisional, len(days))]


def party_of(person: Person) -> Party:
    """Return a member's name, address, tax and bank details for its documents."""
    return dataclasses.replace(person.member.party, bic=bic.compact(person.member.party.bic))


def community_of(office: Office) -> Party:
    """Return the community's name, address, tax and bank details for documents and payments."""
    sender = office.settings.sender
    fields = {name: getattr(sender, name) for name in sender.__struct_fields__}
    fields["iban"] = "".join(sender.iban.split())  # people write it in groups of four
    fields["bic"] = bic.compact(sender.bic)
    return Party(id="1", name=office.settings.name, country=office.settings.country, **fields)
