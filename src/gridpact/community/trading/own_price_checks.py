"""Findings on the prices of members' own suppliers: which will bind, and which did not."""

from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.database.supplier_prices import (
    SupplierPrices,
    read_supplier_history,
)
from gridpact.community.findings import Finding, Level
from gridpact.community.members.directory import read_people
from gridpact.community.office import MARKET
from gridpact.community.trading.own_prices import (
    build_record,
    find_binding_terms,
    format_supplier_prices,
    is_entry_lost,
    read_record,
)
from gridpact.core.text.formatting import get_price_unit
from gridpact.core.text.translation import Message
from gridpact.ledger.days.trading import DayPrices, day_prices_key
from gridpact.ledger.rules.own_prices import OwnPriceDay, do_prices_bind, own_price_day_key

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.ledger.rules.terms import MarketTerms


def list_binding_prices(office: Office, terms: MarketTerms) -> Iterator[Finding]:
    """Name the stored prices that start to bind with new terms."""
    if not do_prices_bind(terms):
        return
    histories = read_supplier_history(office.folder)
    for person in read_people(office.folder):
        prices = histories[person.id].on(date.fromisoformat(terms.first_day))
        if person.sealed_key and prices != SupplierPrices():
            texts = format_supplier_prices(prices)
            text = Message(
                "From {day} on, the supplier's prices of {name} hold for trades, in {unit}: "
                "retail {retail}, feed-in {feed_in}.",
                day=date.fromisoformat(terms.first_day),
                name=person.member.name,
                unit=get_price_unit(office.settings.currency),
                retail=texts["retail"] or Message("as in the market terms"),
                feed_in=texts["feed_in"] or Message("as in the market terms"),
            )
            yield Finding("supplier_prices_bind", Level.NOTE, text)


def check_self_signed_prices(office: Office) -> Iterator[Finding]:
    """Name the members whose records cannot follow a change of VAT, since they hold their keys."""
    names = [
        person.member.name
        for person in read_people(office.folder)
        if not person.sealed_key and read_record(office.view, person.id).has_prices
    ]
    if names and find_binding_terms(office.view):
        text = Message(
            "These members hold their own keys, and have signed their suppliers' prices without "
            "the former VAT: {names}. Ask them to enter the prices again when the new VAT applies.",
            names=", ".join(names),
        )
        yield Finding("supplier_prices_outdated", Level.WARNING, text)


def check_lost_prices(office: Office) -> Iterator[Finding]:
    """Name the members whose latest prices the ledger has, but a restored database lacks."""
    names = [
        person.member.name
        for person in read_people(office.folder)
        if person.sealed_key and is_entry_lost(office, person)
    ]
    if names and find_binding_terms(office.view):
        text = Message(
            "The restored data lacks the latest supplier's prices of {names}. These prices still "
            "hold for trades, but some comparisons lack them, and they cannot follow a change of "
            "VAT. Ask these members to enter them again.",
            names=", ".join(names),
        )
        yield Finding("supplier_prices_lost", Level.WARNING, text)


def check_bound_prices(office: Office, days: Iterable[date]) -> Iterator[Finding]:
    """Name the members that traded with worse prices than they had entered.

    This happens if VAT changes for days that have opened, or if days open without the agents.
    """
    histories = read_supplier_history(office.folder)
    traded = {
        day: prices
        for day in days
        # Days from before a move were traded under the terms of another ledger.
        if histories and day.isoformat() >= office.terms.terms[0].first_day
        if do_prices_bind(office.terms.on(day.isoformat()))
        if (prices := office.value(day_prices_key(MARKET, day.isoformat()), DayPrices))
    }
    for person in read_people(office.folder):
        worse = [
            day
            for day, prices in traded.items()
            if person.sealed_key and person.id in histories
            if _is_worse(office, person, histories[person.id].on(day), prices)
        ]
        if worse:
            text = Message(
                "{name} may have done worse than with its own supplier on days from {first} to "
                "{last}, because the ledger did not have the entered prices or had them for "
                "another VAT rate. Trades cannot be undone, but a manual row can credit the "
                "difference.",
                name=person.member.name,
                first=worse[0],
                last=worse[-1],
            )
            yield Finding("supplier_prices_missed", Level.WARNING, text)


def _is_worse(office: Office, person: Person, entered: SupplierPrices, day: DayPrices) -> bool:
    terms = office.terms.on(day.day)
    record = build_record(office.settings, terms, person, entered, date.fromisoformat(day.day))
    key = own_price_day_key(person.id, MARKET, day.day)
    signed = office.value(key, OwnPriceDay) or OwnPriceDay([])
    for slot in day.slots:
        tariff = terms.build_slot_tariff(day.day, slot.start_s)
        bound = signed.apply(tariff, slot.start_s)
        wanted = record.build_run(slot.start_s).apply(tariff)
        if (
            bound.retail_micro_per_kwh > wanted.retail_micro_per_kwh
            or bound.feed_in_micro_per_kwh < wanted.feed_in_micro_per_kwh
        ):
            return True
    return False
