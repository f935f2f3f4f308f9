"""The form for the prices of a member's supplier, which the member and the office both use."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.community.actions.members.supplier_prices import SetSupplierPrices
from gridpact.community.database.supplier_prices import read_supplier_prices
from gridpact.community.trading.own_prices import find_binding_day, format_supplier_prices
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from litestar import Response

    from gridpact.community.member_types import Person

_FIELDS = ("retail", "feed_in")


def handle_supplier_form(request: WebRequest, person: Person, back: str) -> Response[Any]:
    """Show the stored prices, or save the submitted ones and return to `back`."""
    context, form = get_context(request), get_form(request)
    office = context.community.read().office
    if request.method == "POST":
        texts = [form.values.get(name, "") for name in _FIELDS]
        try:
            outcome = perform(request, SetSupplierPrices.from_texts(person.id, *texts))
            return redirect(request, back, outcome.summary)
        except InputError as error:
            form.add_problems(error, {name: name for name in _FIELDS})
            if form.problems and context.member:  # They may name files on the server.
                form.problems = [Message("This cannot be saved now. Try again later.")]
    else:
        form = Form(format_supplier_prices(read_supplier_prices(office.folder)[person.id]))
    return render(
        request,
        "member/supplier.html",
        status=200 if form.is_valid else 422,
        form=form,
        person=person,
        action=request.url.path,
        back=back,
        binding_day=find_binding_day(office, person),
        common=office.settings.get_comparison(context.today),
    )
