"""The form for the prices of a member's supplier, which the member and the office both use."""

from __future__ import annotations

from contextlib import suppress
from datetime import date
from typing import TYPE_CHECKING, Any

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.confirmation import ask_about_warnings
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.community.actions.members.supplier_prices import (
    SetSupplierPrices,
    find_first_day,
    parse_windows,
)
from gridpact.community.database.supplier_prices import (
    PRICE_KEYS,
    SupplierPrices,
    read_supplier_history,
)
from gridpact.community.tariffs.own_windows import format_own_windows
from gridpact.community.tariffs.prices import cents_text
from gridpact.community.trading.own_prices import find_binding_day, format_supplier_prices
from gridpact.community.views.contracts.savings import add_vat
from gridpact.community.views.trading.default_quotes import DefaultQuotes
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from litestar import Response

    from gridpact.community.member_types import Person


def build_supplier_form(context: RequestContext, person: Person) -> Form:
    """Return the form with a member's newest prices; windows have fields of their own."""
    office = context.community.read().office
    entries = read_supplier_history(office.folder)[person.id].entries
    first_day, stored = entries[-1] if entries else (date.min, SupplierPrices())
    form = Form()
    for name, price, windows in (
        ("retail", stored.retail_micro_per_kwh, stored.retail_windows),
        ("feed_in", stored.feed_in_micro_per_kwh, stored.feed_in_windows),
    ):
        form.values[name] = "" if price is None else cents_text(price)
        form.values[f"{name}_windows"] = format_own_windows(windows)
    symbol = context.translator.decimal_symbol
    values = {name: text.replace(".", symbol) for name, text in form.values.items()}
    # With its day, saving the newest prices again leaves the earlier ones as they are.
    if first_day > find_first_day(office, person, date.min, context.today):
        values["first_day"] = first_day.isoformat()
    return Form(values)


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


def save_supplier_form(request: WebRequest, person: Person, form: Form) -> Message | None:
    """Store the submitted prices and return the confirmation; None if the form has errors."""
    try:
        action = _read_action(get_context(request), person, form)
        return perform(request, action).summary if action else None
    except InputError as error:
        fields = {name: name for name in PRICE_KEYS}
        for name in PRICE_KEYS:
            windows = f"{name}_windows"
            fields[windows] = windows if form.values.get(windows, "").strip() else name
        form.add_problems(error, fields)
    if form.problems and get_context(request).member:  # They may name files on the server.
        form.problems = [Message("This cannot be saved now. Try again later.")]
    return None


def _read_action(context: RequestContext, person: Person, form: Form) -> SetSupplierPrices | None:
    """Return the action for the changed prices; None if the form has errors."""
    texts = {name: _read_price_text(form, name) for name in PRICE_KEYS}
    shown = build_supplier_form(context, person)
    # The form comes filled in, so a field that is left alone must not rewrite its price's history.
    changed = {name: text for name, text in texts.items() if text != _read_price_text(shown, name)}
    retail, feed_in = map((changed or texts).get, PRICE_KEYS)
    first_day = form.read_date("first_day")
    if not form.is_valid:
        return None
    return SetSupplierPrices.from_texts(person.id, retail, feed_in, first_day)


def _ask_first(request: WebRequest, person: Person, form: Form) -> Response[str] | None:
    """Return the page with the action's question, if it has one that is not answered."""
    context = get_context(request)
    with suppress(InputError):  # Saving shows it beside its field.
        action = _read_action(context, person, form)
        if action and action.plan(context.community.read().office, context.today).questions:
            return ask_about_warnings(request, action, request.url.path)
    return None


def _read_price_text(form: Form, name: str) -> str:
    """Return a price with its windows, in the notation of the action."""
    if ":" not in form.values.get(name, ""):  # Windows may also follow in the price's own field.
        form.read_decimal(name, 4)
    field = f"{name}_windows"
    windows = form.read_text(field, max_length=1000)
    try:
        parse_windows(windows, name)
    except InputError as error:
        form.add_problems(error, {field: field})
    return "; ".join(filter(None, (form.read_text(name), windows)))


def handle_supplier_form(request: WebRequest, person: Person, back: str) -> Response[Any]:
    """Show the stored prices, or save the submitted ones and return to `back`."""
    context, form = get_context(request), get_form(request)
    if request.method != "POST":
        form = build_supplier_form(context, person)
    elif question := _ask_first(request, person, form):
        return question
    elif confirmation := save_supplier_form(request, person, form):
        # A toast is easy to miss, so the form stays open with its warning.
        has_warning = DefaultQuotes(context.community.read().office).check(person)
        return redirect(request, request.url.path if has_warning else back, confirmation)
    office = context.community.read().office
    entries = read_supplier_history(office.folder)[person.id].entries
    binding_day = find_binding_day(office, person)
    if binding_day and entries:  # The form shows the newest prices.
        binding_day = max(binding_day, entries[-1][0])
    return render(
        request,
        "member/supplier.html",
        status=200 if form.is_valid else 422,
        form=form,
        person=person,
        action=request.url.path,
        back=back,
        findings=DefaultQuotes(office).check(person),
        binding_day=binding_day,
        keeps_past=find_first_day(office, person, None, context.today) > date.min,
        entries=[
            (day if day > date.min else None, format_supplier_prices(prices))
            for day, prices in reversed(entries)
        ],
        common=list_common_prices(context, context.today),
    )
