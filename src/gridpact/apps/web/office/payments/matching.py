"""Pages that assign unmatched bank entries."""

from typing import TYPE_CHECKING, Any

from litestar import Response, get, post
from litestar.params import FromPath

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.framework.actions import finish, perform
from gridpact.apps.web.framework.forms import get_form
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_finances
from gridpact.apps.web.office.payments.amount_links import PATH
from gridpact.apps.web.office.payments.entries import render_entry
from gridpact.apps.web.office.payments.listing import build_listing, spell_amount
from gridpact.apps.web.office.payments.suggestions import suggest
from gridpact.community.actions.payments.bank import (
    BookPayments,
)
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Mapping


IGNORE, DUPLICATE = "-", "="
"""Form values that mark a bank entry as paying no invoice, or as a duplicate."""
UNMATCHED = f"{PATH}/unmatched"


@get("/payments/unmatched", sync_to_thread=True)
def show_unmatched(request: WebRequest) -> Response[str]:
    """List the unmatched entries with their suggestions."""
    finances = get_finances(request)
    listing = build_listing(
        request,
        finances.unmatched,
        lambda entry: (entry.label, entry.row.text, spell_amount(entry.row.cents)),
    )
    return render(
        request,
        "office/payments/unmatched.html",
        finances=finances,
        listing=listing,
        questions=suggest(finances, listing.rows),
        total_cents=sum(entry.row.cents for entry in listing.matches),
    )


@post("/payments/entries/{label:str}/assign", sync_to_thread=True)
def assign_entry(request: WebRequest, label: FromPath[str]) -> Response[Any]:
    """Book an unmatched entry on invoices or a batch, or mark it as a duplicate."""
    form = get_form(request)
    target = ",".join(form.selections.get("target", ()))
    try:
        if not target:
            raise InputError([Problem("", Message("Select at least one invoice."))])
        # The command would move a booked entry, but this form was shown for an unmatched one.
        action = BookPayments(**_sort_decisions({label: target}), only_unmatched=True)
        outcome = perform(request, action, back=UNMATCHED, strict=True)
    except InputError as error:
        form.add_problems(error)
        return render_entry(request, label, form)
    message = Message("Entry {entry} was matched.", entry=label)
    if target == DUPLICATE:
        message = Message("Entry {entry} was marked as a duplicate.", entry=label)
    path = UNMATCHED if get_finances(request).unmatched else PATH
    result = JobResult(message, undo=f"{PATH}/entries/{label}/undo", findings=outcome.findings)
    return finish(request, action.title, path, result)


def _sort_decisions(targets: Mapping[str, str]) -> dict[str, Any]:
    """Group bank entries into the fields of `BookPayments`: ignored, duplicates and paid."""
    return {
        "ignored": [label for label, target in targets.items() if target == IGNORE],
        "duplicates": [label for label, target in targets.items() if target == DUPLICATE],
        "paid": {label: to for label, to in targets.items() if to not in {IGNORE, DUPLICATE}},
    }
