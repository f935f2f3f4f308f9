"""The form for the prices of a member's supplier, which the member and the office both use.

The form holds the prices of one day, which its hidden field `shown` names. That is the latest
stored entry, or the one whose Edit link was followed.
"""

from dataclasses import replace
from datetime import date, timedelta
from typing import TYPE_CHECKING, Any, NamedTuple
from urllib.parse import urlencode

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form, build_form, get_form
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


def describe_supplier_form(request: WebRequest, person: Person) -> dict[str, Any]:
    """Return the template's values for the form and for the list of all stored prices."""
    context = get_context(request)
    form = build_form(request.query_params.multi_items())
    if "shown" not in form.values:  # Otherwise the link back from a question has the typed values.
        form = _open_form(context, person, _read_hidden_day(form, "edit"))
    default_day = find_first_day(context.community.read().office, person, None, context.today)
    return {
        "supplier_form": form,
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


def _find_shown_day(context: RequestContext, person: Person) -> date:
    """Return the first day of the latest prices, but no day that is past or has opened."""
    entries = read_supplier_history(context.folder.path)[person.id].entries
    return max(context.today, _find_earliest_day(context, person), *(day for day, _ in entries))


def _open_form(context: RequestContext, person: Person, edited: date | None = None) -> Form:
    """Return the form with the entry that is edited, or else with the latest prices."""
    earliest = _find_earliest_day(context, person)
    day = max(edited, earliest) if edited else _find_shown_day(context, person)
    form = _fill_form(context, person, day)
    if day == edited:  # An entry that has applied to trades stays, and a new one follows it.
        form.values["edit"] = day.isoformat()
    if day > (date.min if day == edited else max(earliest, context.today)):
        form.values["first_day"] = day.isoformat()
    return form


def _fill_form(context: RequestContext, person: Person, day: date) -> Form:
    """Return a form with the prices of a day."""
    stored = read_supplier_history(context.folder.path)[person.id].on(day)
    form, symbol = Form({"shown": day.isoformat()}), context.translator.decimal_symbol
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
        typed = {name: texts for name, texts in form.selections.items() if any(texts)}
        way_back = f"{request.url.path}?{urlencode(typed, doseq=True)}#supplier"
        summary = perform(request, action, back=way_back).summary
    except InputError as error:
        if "remove" in form.values:  # The page must not come back with empty prices.
            shown = _open_form(context, person)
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
    office = context.community.read().office
    typed = _read_price_texts(form)
    earliest = _find_earliest_day(context, person)
    first_day = form.read_date("first_day")
    if first_day and first_day < earliest:
        text = Message(
            "Days that have opened for orders keep their prices. Enter {day} or a later day.",
            day=earliest,
        )
        form.reject("first_day", text)
    if not form.is_valid:
        return None
    edited = _read_hidden_day(form, "edit")
    first_day = first_day or (edited and date.min)
    day = find_first_day(office, person, first_day, context.today)
    history = read_supplier_history(office.folder)[person.id]
    shown_day = _read_hidden_day(form, "shown") or _find_shown_day(context, person)
    shown = _read_price_texts(_fill_form(context, person, shown_day))
    # Without any day, a field that is left alone must not rewrite its price's history.
    has_day = first_day or day > date.min
    stored = _read_price_texts(_fill_form(context, person, day)) if has_day else shown
    former_day = edited
    if first_day and typed == shown:  # Only the day was corrected.
        former_day = max(
            (first for first, _ in history.entries if first <= shown_day), default=None
        )
    if former_day and (former_day == day or former_day < earliest):
        former_day = None
    moved = [key for key in PRICE_KEYS if former_day in history.list_steps(key)]
    changed = {key: typed[key] for key in PRICE_KEYS if typed[key] != stored[key] or key in moved}
    for key in (key for key in changed if stored[key] not in (shown[key], typed[key])):
        is_left_alone = typed[key] == shown[key] and key not in moved
        if is_left_alone or day in history.list_steps(key):
            text = Message(
                "This day has other prices than the form showed. Save again to replace them, or "
                "press Edit beside them under Stored prices."
            )
            form.reject("first_day", text)
            form.values |= {"shown": day.isoformat(), "edit": ""}
            return None
    if not changed and is_entry_lost(office, person):
        changed = typed
    if not changed:
        return None
    action = SetSupplierPrices.from_texts(
        person.id, changed.get("retail"), changed.get("feed_in"), first_day
    )
    return replace(action, moved_from=former_day) if moved else action


def _read_hidden_day(form: Form, name: str) -> date | None:
    """Return a day that the page itself has put into the form; it can be `date.min`."""
    try:
        return date.fromisoformat(form.values.get(name, ""))
    except ValueError:
        return None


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


def _read_price_texts(form: Form) -> dict[str, str]:
    """Return each price with its windows, in the notation of the action."""
    texts = {}
    for key in PRICE_KEYS:
        price, windows = form.read_decimal(key, 4), read_windows(form, key)
        texts[key] = "; ".join(windows if price is None else (str(price), *windows))
    return texts


def handle_supplier_form(request: WebRequest, person: Person, back: str) -> Response[Any]:
    """Show the stored prices, or save the submitted ones and return to `back`."""
    context, form = get_context(request), get_form(request)
    # After a removal, the list shows what is left.
    target = request.url.path if "remove" in form.values else back
    if request.method == "POST" and (response := submit_supplier_form(request, person, target)):
        return response
    office = context.community.read().office
    values = describe_supplier_form(request, person)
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
