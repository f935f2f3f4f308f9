"""The form for the prices of a member's supplier, which the member and the office both use."""

from datetime import date, timedelta
from typing import TYPE_CHECKING, Any, NamedTuple

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.member.window_fields import (
    fill_windows,
    list_options,
    list_rows,
    read_windows,
)
from gridpact.community.actions.members.supplier_prices import SetSupplierPrices, find_first_day
from gridpact.community.database.supplier_prices import (
    PRICE_KEYS,
    SupplierPrices,
    read_supplier_history,
)
from gridpact.community.tariffs.prices import cents_text
from gridpact.community.trading.own_prices import find_binding_day, is_entry_lost
from gridpact.community.views.contracts.savings import add_vat
from gridpact.community.views.trading.default_quotes import DefaultQuotes
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from litestar import Response

    from gridpact.community.member_types import Person


class PriceRow(NamedTuple):
    """A stored price with its days."""

    first_day: date
    last_day: date | None
    """None for the latest price."""
    prices: SupplierPrices
    is_removable: bool
    """False if it holds only on days that have opened for orders."""


def describe_supplier_form(context: RequestContext, person: Person) -> dict[str, Any]:
    """Return the template's values for the form and for the list of all stored prices."""
    default_day = find_first_day(context.community.read().office, person, None, context.today)
    return {
        "supplier_form": _build_form(context, person),
        "price_rows": {key: _list_prices(context, person, key) for key in PRICE_KEYS},
        "default_day": default_day if default_day > date.min else None,
        "window_rows": {key: list_rows(key) for key in PRICE_KEYS},
        "window_options": list_options(context.translator),
    }


def _find_earliest_day(context: RequestContext, person: Person) -> date:
    """Return the first day whose prices can still change; `date.min` if all can."""
    return find_first_day(context.community.read().office, person, date.min, context.today)


def _list_prices(context: RequestContext, person: Person, key: str) -> list[PriceRow]:
    steps = read_supplier_history(context.folder.path)[person.id].list_steps(key)
    earliest = _find_earliest_day(context, person)
    rows: list[PriceRow] = []
    for day, prices in steps.items():
        last_day = next((other - timedelta(days=1) for other in steps if other > day), None)
        is_own = prices.has_price(is_sale=key == "feed_in")
        is_removable = day >= earliest or (is_own and (last_day or date.max) >= earliest)
        if is_own or rows:  # The community's price before the first own one needs no row.
            rows.append(PriceRow(day, last_day, prices, is_removable))
    return rows


def _build_form(context: RequestContext, person: Person) -> Form:
    """Return the form with the prices in force: today's, or in a market the next day's."""
    office = context.community.read().office
    day = find_first_day(office, person, None, context.today)
    stored = read_supplier_history(office.folder)[person.id].on(
        day if day > date.min else context.today
    )
    form, symbol = Form(), context.translator.decimal_symbol
    for name, price, windows in (
        ("retail", stored.retail_micro_per_kwh, stored.retail_windows),
        ("feed_in", stored.feed_in_micro_per_kwh, stored.feed_in_windows),
    ):
        form.values[name] = "" if price is None else cents_text(price).replace(".", symbol)
        fill_windows(form, name, windows, symbol)
    return form


def list_common_prices(context: RequestContext, day: date) -> dict[str, list[int]]:
    """Return the prices for which an empty field stands: the standing one, and any windows'."""
    office = context.community.read().office
    if office.settings.has_own_prices(day):
        common = office.settings.get_comparison(day)
        return {"retail": [common.retail], "feed_in": [common.feed_in]}
    vat_permille = office.settings.get_vat_permille(day)
    tariffs = office.terms.on(day.isoformat()).list_tariffs()
    return {
        "retail": [add_vat(tariff.retail_micro_per_kwh, vat_permille) for tariff in tariffs],
        "feed_in": [tariff.feed_in_micro_per_kwh for tariff in tariffs],
    }


def submit_supplier_form(request: WebRequest, person: Person, back: str) -> Response[Any] | None:
    """Save or remove prices and return to `back`, or ask first; None if the form has errors."""
    context, form = get_context(request), get_form(request)
    try:
        action = _read_action(context, person, form)
        if not form.is_valid:
            return None
        if action is None:
            return redirect(request, back, Message("Nothing was changed."))
        summary = perform(request, action, back=request.url.path).summary
    except InputError as error:
        if "remove" in form.values:  # The page must not come back with empty prices.
            shown = _build_form(context, person)
            form.values, form.selections = shown.values, shown.selections
        names = (*PRICE_KEYS, *(f"{key}_windows" for key in PRICE_KEYS), "first_day")
        form.add_problems(error, {name: name for name in names})
        if form.problems and context.member:  # They may name files on the server.
            form.problems = [Message("This cannot be saved now. Try again later.")]
        return None
    # A toast is easy to miss, so the form stays open with its warning.
    has_warning = DefaultQuotes(context.community.read().office).check(person)
    return redirect(request, f"{request.url.path}#supplier" if has_warning else back, summary)


def _read_action(context: RequestContext, person: Person, form: Form) -> SetSupplierPrices | None:
    """Return the action that a form asks for; None if it has errors or changes nothing."""
    if "remove" in form.values:
        return _read_removal(context, person, form)
    texts = {name: _read_price_text(form, name) for name in PRICE_KEYS}
    first_day = form.read_date("first_day")
    if first_day and first_day < (earliest := _find_earliest_day(context, person)):
        text = Message(
            "Days that have opened for orders keep their prices. Enter {day} or a later day.",
            day=earliest,
        )
        form.reject("first_day", text)
    shown = _build_form(context, person)
    # The form comes filled in, so a field that is left alone must not rewrite its price's history.
    changed = {name: text for name, text in texts.items() if text != _read_price_text(shown, name)}
    if not changed and first_day:
        changed = {name: text for name, text in texts.items() if text}
    elif not changed and is_entry_lost(context.community.read().office, person):
        changed = texts
    if not (changed and form.is_valid):
        return None
    return SetSupplierPrices.from_texts(
        person.id, changed.get("retail"), changed.get("feed_in"), first_day
    )


def _read_removal(context: RequestContext, person: Person, form: Form) -> SetSupplierPrices | None:
    """Return the action that removes a row of the list; None if that row is gone."""
    key, _, day = form.values["remove"].partition(" ")
    earliest = _find_earliest_day(context, person)
    for row in _list_prices(context, person, key) if key in PRICE_KEYS else ():
        if row.is_removable and row.first_day.isoformat() == day:
            if row.first_day < earliest:  # It has applied to trades, so it can only end.
                return SetSupplierPrices(person.id, first_day=earliest, reset=(key,))
            return SetSupplierPrices(person.id, first_day=row.first_day, deleted=(key,))
    return None


def _read_price_text(form: Form, name: str) -> str:
    """Return a price with its windows, in the notation of the action."""
    price = form.read_decimal(name, 4)
    windows = read_windows(form, name)
    return "; ".join(windows if price is None else (str(price), *windows))


def handle_supplier_form(request: WebRequest, person: Person, back: str) -> Response[Any]:
    """Show the stored prices, or save the submitted ones and return to `back`."""
    context, form = get_context(request), get_form(request)
    # After a removal, the list shows what is left.
    target = request.url.path if "remove" in form.values else back
    if request.method == "POST" and (response := submit_supplier_form(request, person, target)):
        return response
    office = context.community.read().office
    values = describe_supplier_form(context, person)
    if not form.is_valid:
        values["supplier_form"] = form
    return render(
        request,
        "member/supplier.html",
        status=200 if form.is_valid else 422,
        person=person,
        back=back,
        findings=DefaultQuotes(office).check(person),
        binding_day=find_binding_day(office, person),
        common=list_common_prices(context, context.today),
        **values,
    )
