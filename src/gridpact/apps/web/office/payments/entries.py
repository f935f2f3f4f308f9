"""Pages that list the entries, show one, and undo its booking."""

from collections.abc import Callable, Iterator
from typing import Any

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.addresses import own_path
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_finances
from gridpact.apps.web.office.payments.amount_links import PATH
from gridpact.apps.web.office.payments.entry_rows import (
    ListedEntry,
    describe_cash_entry,
    describe_entry,
    list_all_entries,
)
from gridpact.apps.web.office.payments.listing import build_listing, spell_amount
from gridpact.apps.web.office.payments.other_entries import (
    describe_category_fields,
    fill_category,
    read_category,
)
from gridpact.apps.web.office.payments.suggestions import search_items, suggest
from gridpact.community.actions.books.entries import CategorizeEntry, ReverseEntry
from gridpact.community.actions.payments.bank import (
    UndoBookings,
)
from gridpact.community.actions.payments.returns import EnterReturnReason
from gridpact.core.text.translation import Message

_FILTERS: dict[str, tuple[Message, Callable[[ListedEntry], bool]]] = {
    "unmatched": (Message("Unmatched"), lambda entry: entry.group == "unmatched"),
    "members": (Message("Members"), lambda entry: entry.group == "members"),
    "other": (Message("Other income and costs"), lambda entry: entry.group == "other"),
    "excluded": (Message("Not in the books"), lambda entry: entry.group == "excluded"),
}
_STOPS_DEBITS = Message("No more debits until the member has a new mandate or IBAN.")
_RETURN_REASONS = (
    ("AM04", Message("Insufficient funds"), Message("The amount is debited up to twice more.")),
    ("MS03", Message("The bank gives no reason"), Message("The amount is debited once more.")),
    (
        "MD06",
        Message("The member objected to this debit"),
        Message("The amount is not debited again, but later invoices are."),
    ),
    ("AC04", Message("The account is closed"), _STOPS_DEBITS),
    ("AC06", Message("The account is blocked for direct debits"), _STOPS_DEBITS),
    ("MD01", Message("There is no valid mandate"), _STOPS_DEBITS),
)


@get("/payments/entries", sync_to_thread=True)
def show_entries(request: WebRequest) -> Response[str]:
    """List the entries."""
    finances = get_finances(request)
    listing = build_listing(request, list_all_entries(finances), _list_texts, _FILTERS)
    return render(
        request,
        "office/payments/entries.html",
        finances=finances,
        listing=listing,
        total_cents=sum(entry.cents for entry in listing.matches if entry.group != "excluded"),
    )


@get("/payments/entries/{label:str}", sync_to_thread=True)
def show_entry(request: WebRequest, label: FromPath[str]) -> Response[str]:
    """Show an entry with its booking, or with the ways to assign it."""
    return render_entry(request, label)


@post("/payments/entries/{label:str}/undo", sync_to_thread=True)
def undo_entry(request: WebRequest, label: FromPath[str]) -> Response[Any]:
    """Reverse an entry's booking."""
    back = own_path(get_form(request).values.get("back", PATH))
    if label.startswith("C"):
        return redirect(request, back, perform(request, ReverseEntry(label)).summary)
    outcome = perform(request, UndoBookings([label]))
    if any(entry.is_from_bank for entry in outcome.result):
        message = Message("Entry {entry} was undone, and is unmatched now.", entry=label)
        return redirect(request, f"{PATH}/entries/{label}", message)
    return redirect(request, back, outcome.summary)


@post("/payments/entries/{label:str}/category", sync_to_thread=True)
def save_category(request: WebRequest, label: FromPath[str]) -> Response[Any]:
    """Book an entry as other income or costs, or change its category."""
    form, finances = get_form(request), get_finances(request)
    category = read_category(form)
    is_unmatched = any(entry.label == label for entry in finances.unmatched)
    if form.is_valid:
        with form.catch_problems():
            action = CategorizeEntry(label, category)
            message = perform(request, action, back=f"{PATH}/entries/{label}", strict=True).summary
            if is_unmatched:
                return redirect(
                    request, f"{PATH}/unmatched", message, f"{PATH}/entries/{label}/undo"
                )
            return redirect(request, f"{PATH}/entries?filter=other", message)
    return render_entry(request, label, form)


@post("/payments/entries/{label:str}/reason", sync_to_thread=True)
def save_return_reason(request: WebRequest, label: FromPath[str]) -> Response[Any]:
    """Enter the reason of a returned direct debit."""
    form = get_form(request)
    if reason := form.values.get("reason"):
        message = perform(request, EnterReturnReason(label, reason)).summary
        return redirect(request, f"{PATH}/files", message)
    form.reject("reason", Message("Choose one of the options."))
    return render_entry(request, label, form)


def render_entry(request: WebRequest, label: str, form: Form | None = None) -> Response[str]:
    """Render an entry's page, with a rejected form if there is one."""
    finances = get_finances(request)
    stored, other = finances.books.find_entry(label), finances.other_entries.get(label)
    if stored:
        entry = describe_entry(finances, stored)
    elif other:
        entry = describe_cash_entry(other)
    else:
        raise NotFoundException
    query = (form.values if form else request.query_params).get("q", "").strip()
    suggestions = suggest(finances, [stored]) if stored else []
    unclear = finances.unclear_returns.get(stored.label) if stored and entry.cents < 0 else None
    items, more = search_items(finances, stored.row, query) if stored and suggestions else ([], 0)
    return render(
        request,
        "office/payments/entry.html",
        status=422 if form else 200,
        entry=entry,
        row=stored.row if stored else None,
        charge_cents=entry.cents - sum(cents for _, cents in entry.parts),
        question=suggestions[0] if suggestions else None,
        query=query,
        items=items,
        more_count=more,
        takes_category=bool(other and other.state not in {"reversed", "possible_duplicate"}),
        form=form or fill_category(other),
        reason_form=unclear and (form or Form({"reason": unclear.answer})),
        reasons=_RETURN_REASONS,
        category_fields=describe_category_fields(finances),
    )


def _list_texts(entry: ListedEntry) -> Iterator[str]:
    yield from (
        entry.voucher,
        str(entry.day),
        entry.text,
        entry.category,
        spell_amount(entry.cents),
    )
    for subject, _ in entry.parts:
        yield from (str(subject.number), subject.reference, subject.name)
