"""The fields of income and costs without an invoice, and the page that records a cash entry."""

from decimal import Decimal
from typing import TYPE_CHECKING, Any, NamedTuple

from litestar import Response, get, post

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context, get_finances
from gridpact.apps.web.office.payments.amount_links import PATH
from gridpact.community.actions.books.entries import AddCashEntry
from gridpact.community.views.books.entries import Category, EntryRow
from gridpact.community.views.books.records import charges_vat
from gridpact.community.views.payments.finances import Finances
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from datetime import date

AMOUNT_LIMIT = 10**9
_SIGNS = {"income": 1, "cost": -1}


class CategoryFields(NamedTuple):
    """The options of the category fields."""

    names: list[str]
    """The categories in use."""
    has_vat: bool


@get("/payments/cash", sync_to_thread=True)
def show_cash_form(request: WebRequest) -> Response[str]:
    """Show the form for money that is on no bank statement."""
    return _render_form(request, Form({"kind": "cost", "day": str(get_context(request).today)}))


@post("/payments/cash", sync_to_thread=True)
def add_entry(request: WebRequest) -> Response[Any]:
    """Record income or a cost."""
    context, form = get_context(request), get_form(request)
    kind, cents = form.read_choice("kind", _SIGNS), read_cents(form, "amount")
    day, text = read_past_day(form, "day", context.today), form.read_text("text")
    category = read_category(form)
    if form.is_valid:
        with form.catch_problems():
            action = AddCashEntry(day, _SIGNS[kind] * cents, text, category)
            outcome = perform(request, action, back=f"{PATH}/cash", strict=True)
            path = f"{PATH}/entries"
            undo = f"{path}/{outcome.result}/undo"
            return redirect(request, f"{path}?filter=other", outcome.summary, undo)
    return _render_form(request, form)


def read_cents(form: Form, name: str) -> int:
    """Return a positive amount."""
    amount = form.read_decimal(name, 2, required=True) or 0
    if not 0 < amount < AMOUNT_LIMIT:
        form.reject(name, Message("Enter a positive amount below {limit}.", limit=AMOUNT_LIMIT))
    return int(amount * 100)


def read_past_day(form: Form, name: str, today: date) -> date:
    """Return a date that is not in the future."""
    day = form.read_date(name, required=True) or today
    if day > today:
        form.reject(name, Message("Enter a date up to {day}.", day=today))
    return day


def read_category(form: Form) -> Category:
    """Return the category with its VAT rate."""
    name, rate = form.read_text("category", required=True), form.read_decimal("vat", 1) or 0
    is_neutral = form.read_flag("neutral")
    if not 0 <= rate < 100:
        form.reject("vat", Message("Enter a rate from 0 to 99.9."))
    elif rate and is_neutral:
        form.reject("vat", Message("A neutral entry has no VAT. Leave this field empty."))
    return Category(name, int(rate * 10), is_neutral)


def fill_category(entry: EntryRow | None) -> Form:
    """Return the form with an entry's stored category."""
    if entry is None:
        return Form()
    rate = f"{Decimal(entry.vat_permille) / 10}" if entry.vat_permille else ""
    neutral = "on" if entry.state == "neutral" else ""
    return Form({"category": entry.category, "vat": rate, "neutral": neutral})


def describe_category_fields(finances: Finances) -> CategoryFields:
    """Return the choices of the category's fields."""
    names = {entry.category for entry in finances.other_entries.values()} - {""}
    return CategoryFields(sorted(names), charges_vat(finances.office.settings))


def _render_form(request: WebRequest, form: Form) -> Response[str]:
    fields, status = describe_category_fields(get_finances(request)), 200 if form.is_valid else 422
    template = "office/payments/cash.html"
    return render(request, template, status=status, form=form, category_fields=fields)
