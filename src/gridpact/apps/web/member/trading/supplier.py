"""The trading page's main control: the prices of the member's own supplier, where they bind."""

from contextlib import suppress
from datetime import date
from itertools import takewhile
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from gridpact.apps.web.framework.request_context import get_context
from gridpact.apps.web.member.access import require_person
from gridpact.apps.web.member.supplier_form import describe_supplier_form, list_common_prices
from gridpact.apps.web.member.trading.supplier_effect import read_effect
from gridpact.community.database.supplier_prices import SupplierPrices, read_supplier_history
from gridpact.community.trading.own_prices import (
    build_record,
    find_binding_terms,
    find_next_day,
    is_entry_lost,
    read_record,
)
from gridpact.community.views.members.prices import list_member_prices
from gridpact.community.views.trading.default_quotes import DefaultQuotes
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message
from gridpact.ledger.rules.own_prices import do_prices_bind

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.apps.web.framework.request_context import RequestContext, WebRequest
    from gridpact.apps.web.member.agent import Agent
    from gridpact.community.database.supplier_prices import SupplierHistory
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.ledger.rules.terms import MarketTerms
    from gridpact.operations.agents.instructions import Instructions

_MARKET_EXCEPTIONS = {
    "bilateral": Message(
        "The fees of contracts, and damages or fines for shortfalls, come on top."
    ),
    "microgrid": Message(
        "This market's side payments and any damages can make a slot worse for you."
    ),
}


def find_supplier_terms(context: RequestContext) -> MarketTerms | None:
    """Return the terms under which a supplier's price binds; None if pages do not offer that."""
    # Only the office knows a member's VAT, and so can convert the price on a supplier's bill.
    if context.folder.community is None or not context.folder.has_market:
        return None
    return find_binding_terms(context.community.read().office.view)


def describe_supplier(request: WebRequest, terms: MarketTerms, agent: Agent) -> dict[str, Any]:
    """Return the template's values for the form, the state of the prices and their effect."""
    context = get_context(request)
    snapshot = context.community.read()
    office = snapshot.office
    person = require_person(context)
    next_day = max(find_next_day(office.view) or date.min, date.fromisoformat(terms.first_day))
    since = None
    is_unsigned = False
    if not agent.has_own_key:
        history = read_supplier_history(office.folder)[person.id]
        has_prices = history.on(next_day) != SupplierPrices()
        is_unsigned = not _is_on_ledger(office, terms, person, history.on(next_day), next_day)
        if has_prices and not is_unsigned:
            since = _find_first_day(office, terms, history, next_day)
    else:
        has_prices = read_record(office.view, person.id).has_prices
    effect = read_effect(context, since or date.min)
    exceptions = list(_list_exceptions(context, person, agent.instructions))
    if agent.has_own_key:
        exceptions.append(
            Message("Orders and contracts that you sign yourself can have any price.")
        )
    if effect.is_allocated:
        text = Message("On days that the grid operator allocates, you share energy at any price.")
        exceptions.append(text)
    common = None
    with suppress(InputError):  # A missing tax rate must not take the whole page away.
        common = list_common_prices(context, next_day)
    return {
        **describe_supplier_form(request, person),
        "common": common,
        "has_prices": has_prices,
        "is_unsigned": is_unsigned,
        "is_lost": is_unsigned and is_entry_lost(office, person),
        "holds_since": since,
        "next_day": next_day,
        "effect": effect,
        "exceptions": exceptions,
        "quote_findings": DefaultQuotes(office).check(person),
    }


def _is_on_ledger(
    office: Office, terms: MarketTerms, person: Person, prices: SupplierPrices, day: date
) -> bool:
    with suppress(InputError, ValueError):  # The office cannot sign such prices either.
        record = build_record(office.settings, terms, person, prices, day)
        return record == replace(read_record(office.view, person.id), serial=0)
    return False


def _find_first_day(
    office: Office, terms: MarketTerms, history: SupplierHistory, day: date
) -> date:
    """Return the day since which the prices of `day` bind. Saving them again does not move it."""
    prices = history.on(day)
    begun = (entry for entry in reversed(history.entries) if entry[0] <= day)
    entries = takewhile(lambda entry: entry[1] == prices, begun)
    earlier = (item for item in reversed(office.terms.terms) if item.first_day <= terms.first_day)
    binding_day = min(item.first_day for item in takewhile(do_prices_bind, earlier))
    return max(min(first for first, _ in entries), date.fromisoformat(binding_day))


def _list_exceptions(
    context: RequestContext, person: Person, instructions: Instructions
) -> Iterator[Message]:
    """Yield the amounts besides the price of energy that can leave this member worse off."""
    snapshot = context.community.read()
    if text := _MARKET_EXCEPTIONS.get(snapshot.office.market.mechanism):
        yield text
    if getattr(instructions, "blocks", ()):  # Only the block market's members have them.
        yield Message(
            "For a block that you have asked for, your price limits the mean of its whole run. "
            "A single slot can be worse."
        )
    buys_certificates = instructions.certificate_premium or instructions.buy_certificates_below
    green_demand = getattr(instructions, "green", ())  # Only a microgrid's member has one.
    if buys_certificates or green_demand:
        yield Message("The premiums that you offer for green energy come on top.")
    if any(line.item.per != "kwh" for line in list_member_prices(snapshot, person, context.today)):
        yield Message("The community's fees come on top.")
