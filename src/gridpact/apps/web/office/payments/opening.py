"""The page that enters members' opening balances, and the balances of bank and cash."""

from typing import Any

from litestar import Response, get, post

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context, get_finances
from gridpact.apps.web.office.payments.amount_links import PATH
from gridpact.apps.web.office.payments.other_entries import AMOUNT_LIMIT, read_past_day
from gridpact.community.actions.books.account_balances import SetAccountBalances
from gridpact.community.actions.payments.opening_balances import SetOpeningBalances
from gridpact.community.views.books.labels import ACCOUNTS
from gridpact.community.views.books.money_accounts import list_money_accounts
from gridpact.core.text.translation import Message

TEMPLATE = "office/payments/opening.html"


@get("/payments/opening", sync_to_thread=True)
def show_opening_form(request: WebRequest) -> Response[str]:
    """Show the empty forms."""
    return _render_forms(request, Form(), Form())


@post("/payments/opening", sync_to_thread=True)
def save_opening_balances(request: WebRequest) -> Response[Any]:
    """Preview the members' balances or save those that were previewed, or save an account's."""
    today, form, plan = get_context(request).today, get_form(request), None
    if "account" in form.values:
        return _save_account_balance(request, form)
    text = form.values.get("text", "")
    action = SetOpeningBalances(text, read_past_day(form, "day", today))
    if form.is_valid:
        with form.catch_problems():
            plan = action.plan(get_finances(request).office, today)
            if form.values.get("preview") == plan.digest:
                return redirect(request, PATH, perform(request, action, plan.digest).summary)
    return _render_forms(request, form, Form(), plan)


def _save_account_balance(request: WebRequest, form: Form) -> Response[Any]:
    """Store or remove the balance of a bank account or of the cash."""
    day = read_past_day(form, "on", get_context(request).today)
    amount = None if form.read_flag("remove") else form.read_decimal("amount", 2, required=True)
    if amount is not None and abs(amount) >= AMOUNT_LIMIT:
        form.reject("amount", Message("Write the amount like 1250.00."))
    if form.is_valid:
        balances = {form.values["account"]: None if amount is None else int(amount * 100)}
        with form.catch_problems({"amount": "amount"}):
            outcome = perform(request, SetAccountBalances(balances, day))
            return redirect(request, f"/office/reports?year={day.year}", outcome.summary)
    return _render_forms(request, Form(), form)


def _render_forms(
    request: WebRequest, form: Form, account_form: Form, plan: object = None
) -> Response[str]:
    finances = get_finances(request)
    return render(
        request,
        TEMPLATE,
        status=200 if form.is_valid and account_form.is_valid else 422,
        form=form,
        plan=plan,
        account_form=account_form,
        accounts={
            item.number or item.account.value: item
            for item in list_money_accounts(finances.office, finances.records)
        },
        names=ACCOUNTS,
    )
