"""A member's invoice for its consumption and its credit note for its feed-in."""

import dataclasses
from collections.abc import Callable, Mapping, Sequence
from datetime import date
from functools import cache, partial

from msgspec import UNSET

from gridpact.community.billing.bill_items import get_purpose
from gridpact.community.billing.compared_energy import ComparedEnergy
from gridpact.community.billing.comparisons import list_compared_energy
from gridpact.community.billing.daily_energy import read_days
from gridpact.community.billing.documents import KINDS, check_draft, make_writer, party_of
from gridpact.community.billing.facts import BillingFacts
from gridpact.community.billing.market_rows import sum_market_rows
from gridpact.community.billing.office_rows import OfficeRows
from gridpact.community.billing.series import Series
from gridpact.community.database.identity_salts import read_salts
from gridpact.community.invoicing.types import ComparedPart, Document, Vat
from gridpact.community.member_types import Person
from gridpact.community.members.identity_hashes import derive_opening
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import Office
from gridpact.community.tariffs.prices import Comparison
from gridpact.community.views.summary.member_prices import MemberPrices
from gridpact.community.views.summary.stated_days import StatedDay, sum_stated_days
from gridpact.core.model import BillLine
from gridpact.core.text.translation import Message
from gridpact.core.units import money_nano

NOT_A_SUPPLY = Message("No VAT: contractual penalties and damages are not payment for a supply.")
VAT_ALREADY_CORRECTED = Message(
    "Another document has already corrected the VAT of this period, and stays valid. "
    "The correction rows here offset it, so that the VAT counts only once."
)


def documents_of(
    office: Office,
    person: Person,
    period: str,
    lines: Sequence[BillLine],
    today: date,
    office_rows: OfficeRows | None = None,
    cancelled: Sequence[Document] = (),
    prices: MemberPrices | None = None,
) -> list[Document]:
    """Write a member's documents of a period, without numbers.

    Args:
        lines: the lines of its bill on the ledger.
        office_rows: the source of fees and VAT, which several documents can share.
        cancelled: for a replacement, its predecessors, the oldest first.
        prices: the source of suppliers' prices, which several documents can share.
    Raises:
        InputError: a detail that the law or the bank requires is missing.
    """
    if person.member.is_own:  # Nobody supplies itself, so there is neither income nor VAT.
        return []
    settings, profile, mode = office.settings, office.settings.tax, get_mode(office)
    member = dataclasses.replace(person.member, party=party_of(person))
    first_day, last_day = settings.days_of(period)
    writer = make_writer(office, period, today)
    translator = writer.translator
    if office_rows is None:
        facts = mode.read_facts()
        facts.people[person.id] = person
        office_rows = OfficeRows(facts)
    period_days = office_rows.facts.list_days(period)
    prices = prices or MemberPrices(office)
    documents = []
    for line_kind, kind in KINDS.items():
        series = Series(person.id, kind)
        get_vat = cache(partial(office_rows.facts.get_vat, series))
        own_lines = [line for line in lines if get_purpose(line) == kind]
        rows = mode.sum_rows(member, own_lines, kind, period, period_days, translator, get_vat)
        notes = list(settings.notes)
        if any(not first_day <= (row.first_day or first_day) <= last_day for row in rows):
            notes.insert(0, translator.render(mode.correction_note))
        rows += office_rows.list_rows(series, period)
        # Only a replacement has corrections of its own period.
        own = (row.adjustment for row in rows if row.adjustment and row.adjustment.period == period)
        if any(adjustment.kind == "vat" for adjustment in own):
            notes.insert(0, translator.render(VAT_ALREADY_CORRECTED))
        if not rows:
            continue
        days, messages = read_days(office, person, line_kind, period_days, own_lines, cancelled)
        notes[:0] = map(translator.render, mode.list_notes(person.id, kind, rows, days, messages))
        common = list_compared_energy(settings, own_lines, member.vat_timeline, get_vat)
        stated = _read_stated_days(office_rows.facts, prices, series)
        common += _list_shifted_days(office, prices, series, stated, common, get_vat)
        compared = _apply_entered_prices(prices, series, stated, common)
        document = writer.write(member, kind, rows, days, compared, notes)
        if compared != common:
            document = _record_entered_prices(office, person, document, compared, common)
        documents.append(document)
    penalties = [line for line in lines if get_purpose(line) == "penalties"]
    no_vat = Vat("O", 0, translator.render(NOT_A_SUPPLY))
    calendar = settings.calendar
    rows = sum_market_rows(penalties, "penalties", period, calendar, translator, lambda _: no_vat)
    if rows:
        documents.append(writer.write(member, "invoice", rows, (), (), settings.notes))
    for document in documents:
        check_draft(document, profile)
    # A replacement is written without the others.
    return documents if cancelled else add_other_savings(documents)


def _read_stated_days(
    facts: BillingFacts, prices: MemberPrices, series: Series
) -> dict[date, StatedDay]:
    """Return the earlier documents' days whose worth only new readings can have changed."""
    is_sale = series.kind == "self_billed"
    entries = prices.histories[series.member].entries
    if not any(own.get_windows(is_sale=is_sale) for _, own in entries):
        return {}
    valid = (item.document for item in facts.lines.get(series, ()) if item.is_valid)
    documents = {document.number: document for document in valid}
    # Once the member has entered other prices for a day, pages compare all its documents anew.
    return {
        day: stated
        for day, stated in sum_stated_days(documents.values(), is_sale=is_sale).items()
        if (tariff := prices.name_tariff(series.member, day, is_sale=is_sale))
        and stated.tariffs <= {tariff}
    }


def _list_shifted_days(
    office: Office,
    prices: MemberPrices,
    series: Series,
    stated: Mapping[date, StatedDay],
    billed: Sequence[ComparedEnergy],
    get_vat: Callable[[date], Vat],
) -> list[ComparedEnergy]:
    """Return empty parts for days whose energy has moved to other hours, which bills nothing."""
    is_sale, parts = series.kind == "self_billed", []
    for day in sorted(stated.keys() & set(office.open_days()) - {part.day for part in billed}):
        totals = prices.energy.list_days(series.member, day, day).get(day)
        present_wh = (totals.sold_wh if is_sale else totals.bought_wh) if totals else 0
        # Another sum waits for the document that bills the difference.
        if stated[day].tariffs and present_wh == stated[day].energy_wh:
            common = office.settings.get_comparison(day)
            own = prices.apply(series.member, day, common, is_sale=is_sale)
            if _revalue(stated[day], own, is_sale=is_sale):
                parts.append(ComparedEnergy(day, 0, common, get_vat(day)))
    return parts


def _apply_entered_prices(
    prices: MemberPrices,
    series: Series,
    stated: Mapping[date, StatedDay],
    common: Sequence[ComparedEnergy],
) -> list[ComparedEnergy]:
    """Return the energy at the member's prices, as its pages compare it."""
    member, is_sale = series.member, series.kind == "self_billed"
    pending, compared = dict(stated), []
    for part in common:
        if part.source == "own" or not prices.has_entered(member, part.day, is_sale=is_sale):
            compared.append(part)
            continue
        own = prices.apply(member, part.day, part.prices, is_sale=is_sale)
        tariff = prices.name_tariff(member, part.day, is_sale=is_sale)
        # A market's day can have several parts, of which the first states the change.
        revalued_nano = _revalue(pending.pop(part.day, StatedDay()), own, is_sale=is_sale)
        compared.append(part._replace(prices=own, tariff=tariff, revalued_nano=revalued_nano))
    return compared


def _revalue(stated: StatedDay, prices: Comparison, *, is_sale: bool) -> int:
    """Return the worth of billed energy at a day's present mean, less the worth already stated."""
    price_micro = prices.feed_in if is_sale else prices.retail
    return money_nano(price_micro, stated.energy_wh) - stated.worth_nano


def _record_entered_prices(
    office: Office,
    person: Person,
    document: Document,
    compared: Sequence[ComparedEnergy],
    common: Sequence[ComparedEnergy],
) -> Document:
    """Store each day with both prices, so that pages can follow when the member changes its own."""
    parts = tuple(
        ComparedPart(
            first_day=part.day,
            last_day=part.day,
            energy_wh=part.energy_wh,
            net_nano=part.net_nano,
            rate_permille=part.vat.rate_permille,
            prices_micro_per_kwh=part.prices[:],
            is_own=part.source == "own",
            community_micro_per_kwh=other.prices[:] if other.prices != part.prices else UNSET,
            tariff=part.tariff or UNSET,
            revalued_nano=part.revalued_nano or UNSET,
        )
        for part, other in zip(compared, common, strict=True)
    )
    # Partners have the document's hash, and may know everything else that it covers.
    salt = read_salts(office.folder).get(person.id)
    blinding = derive_opening(salt, "supplier", str(document.first_day)).hex() if salt else UNSET
    return dataclasses.replace(document, compared_parts=parts, blinding=blinding)


def add_other_savings(documents: list[Document]) -> list[Document]:
    """Let each document that states a saving also state that of the whole period."""
    savings = [cents for document in documents if (cents := document.saved_cents) is not None]
    if len(savings) < len(documents):
        return documents
    return [
        dataclasses.replace(document, other_saved_cents=sum(savings) - cents)
        if document.elsewhere_cents is not None and cents != sum(savings)
        else document
        for document, cents in zip(documents, savings, strict=True)
    ]
