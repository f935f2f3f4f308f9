"""The office's page for the terms of carbon allowances, with all members' figures."""

from typing import Any

from litestar import Response, get, post
from litestar.exceptions import NotFoundException

from gridpact.apps.web.framework.actions import start
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.settings.editing import PATH, VERSION
from gridpact.community.actions.settings.settings_file import CONFLICT
from gridpact.community.actions.trading.allowances import ChangeAllowances
from gridpact.community.actions.trading.terms import needs_approval
from gridpact.community.governance.allowance_terms import (
    describe_allowance_terms,
    format_allowance_terms,
    get_latest_terms,
)
from gridpact.community.office import Office
from gridpact.community.views.trading.allowances import read_position, summarize_scheme
from gridpact.core.text.translation import Message

PAGE = f"{PATH}/allowances"


@get("/settings/allowances", sync_to_thread=True)
def show_allowance_terms(request: WebRequest) -> Response[Any]:
    """Show the terms that were decided last, and the members' figures."""
    shown, translator = _read_terms(_open_office(request)), get_context(request).translator
    values = {key: text.replace(".", translator.decimal_symbol) for key, text in shown.items()}
    return _render(request, Form(values | {VERSION: " ".join(shown.values())}))


@post("/settings/allowances", sync_to_thread=True)
def save_allowance_terms(request: WebRequest) -> Response[Any]:
    """Start, change or end the scheme."""
    office, form = _open_office(request), get_form(request)
    shown = _read_terms(office)
    values = {key: form.read_text(key).replace(",", ".") for key in shown}
    changes = {key: text for key, text in values.items() if text != shown[key]}
    if form.values.get(VERSION) != " ".join(shown.values()):
        form.problems.append(CONFLICT)
    elif form.is_valid and not changes:
        return redirect(request, PAGE, Message("Nothing was changed."))
    elif values["cycle"] != "off" and values["per_day"] == values["per_kwh"] == "0":
        form.reject("per_day", Message("Enter an allocation per day, per kWh, or both."))
    if form.is_valid:
        change = ChangeAllowances(changes)
        with form.catch_problems({key: key for key in shown}):
            return start(
                request, change, PAGE, change.plan(office, get_context(request).today).digest
            )
    return _render(request, form)


def _open_office(request: WebRequest) -> Office:
    office = get_context(request).community.read().office
    if office.market.carbon is None:
        raise NotFoundException
    return office


def _read_terms(office: Office) -> dict[str, str]:
    return format_allowance_terms(get_latest_terms(office.view))


def _render(request: WebRequest, form: Form) -> Response[Any]:
    context, office = get_context(request), _open_office(request)
    people = context.community.read().people.values()
    with context.folder.read_ledger() as view:
        scheme = summarize_scheme(view)
        tables = [
            (
                cycle,
                [(p, position) for p in people if (position := read_position(view, cycle, p.id))],
            )
            for cycle in (scheme.cycles[:2] if scheme else ())
        ]
    return render(
        request,
        "office/settings/allowances.html",
        status=200 if form.is_valid else 422,
        form=form,
        scheme=scheme,
        tables=tables,
        describe_terms=describe_allowance_terms,
        needs_proposal=needs_approval(office),
    )
