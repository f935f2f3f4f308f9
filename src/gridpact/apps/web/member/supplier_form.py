"""The form for a member's own comparison prices, which the member and the office both use."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.community.actions.members.supplier_prices import SetSupplierPrices
from gridpact.community.tariffs.prices import cents_text
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message
from gridpact.core.units import MICRO_PER_CENT

if TYPE_CHECKING:
    from litestar import Response

    from gridpact.community.member_types import Person

_FIELDS = ("retail", "feed_in")


def handle_supplier_form(request: WebRequest, person: Person, back: str) -> Response[Any]:
    """Show the stored prices, or save the submitted ones and return to `back`."""
    context, form = get_context(request), get_form(request)
    snapshot = context.community.read()
    if request.method == "POST":
        cents = [form.read_decimal(name, 4) for name in _FIELDS]
        prices = (None if price is None else int(price * MICRO_PER_CENT) for price in cents)
        if form.is_valid:
            try:
                outcome = perform(request, SetSupplierPrices(person.id, *prices))
                return redirect(request, back, outcome.summary)
            except InputError as error:
                form.add_problems(error, {name: name for name in _FIELDS})
                if form.problems and context.member:  # They may name files on the server.
                    form.problems = [Message("This cannot be saved now. Try again later.")]
    else:
        stored = zip(_FIELDS, snapshot.money.supplier_prices[person.id], strict=True)
        form = Form({name: cents_text(price) for name, price in stored if price is not None})
    return render(
        request,
        "member/supplier.html",
        status=200 if form.is_valid else 422,
        form=form,
        person=person,
        action=request.url.path,
        back=back,
        common=snapshot.office.settings.get_comparison(context.today),
    )
