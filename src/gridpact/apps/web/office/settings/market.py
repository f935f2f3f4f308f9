"""The tab for a trading community's market terms, which are stored on its ledger."""

from datetime import date
from functools import partial
from typing import Any

from litestar import Response, get, post
from litestar.exceptions import NotFoundException

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.framework.actions import start
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.settings.controls import Day
from gridpact.apps.web.office.settings.editing import PATH, VERSION, render_tab
from gridpact.apps.web.office.settings.fields import SINCE, Group, list_fields
from gridpact.apps.web.office.settings.market_fields import (
    CARBON,
    QUOTES,
    SUPPLIER_PRICES,
    TIME_OF_DAY,
    TIMETABLE,
    build_band_group,
    read_terms,
    reject_terms,
)
from gridpact.apps.web.office.settings.steps import StepRow, format_value
from gridpact.apps.web.office.settings.window_fields import (
    build_window_groups,
    read_windows,
    show_windows,
)
from gridpact.community.actions.settings.settings_file import CONFLICT
from gridpact.community.actions.trading.terms import ChangeTerms, needs_approval
from gridpact.community.actions.types import ActionOutcome, Plan
from gridpact.community.governance.summaries import ProposalSummary
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import Office
from gridpact.community.tariffs.window_notation import NO_WINDOWS
from gridpact.community.trading.terms import format_terms, has_order_book
from gridpact.community.trading.terms_update import find_first_unopened_day
from gridpact.core.codec import sha256
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message, Translator
from gridpact.ledger.rules.terms import MarketTerms


@get("/settings/market", sync_to_thread=True)
def show_terms(request: WebRequest) -> Response[Any]:
    """Show the latest terms and their history."""
    office, translator = _open_office(request), get_context(request).translator
    terms = format_terms(office.terms.terms[-1], office.market)
    values = {key: text.replace(".", translator.decimal_symbol) for key, text in terms.items()}
    values |= show_windows(office.terms.terms[-1].windows, translator)
    return _render(request, Form(values | {VERSION: _get_version(office)}))


@post("/settings/market", sync_to_thread=True)
def save_terms(request: WebRequest) -> Response[Any]:
    """Change the terms from a day on which nobody has traded yet."""
    office, form = _open_office(request), get_form(request)
    shown = format_terms(office.terms.terms[-1], office.market)
    for key in shown.keys() & {"quotes", "carbon", "supplier_prices"}:  # Earlier forms lack them.
        form.values.setdefault(key, shown[key])
    values, earliest = read_terms(_build_groups(office), form), find_first_unopened_day(office)
    count = len(office.terms.terms[-1].windows)
    if windows := read_windows(_build_windows(request, office), form, count):
        values[TIME_OF_DAY.name] = windows
    changes = {key: text for key, text in values.items() if text != shown[key]}
    change = ChangeTerms(changes, Day().read(form, SINCE))
    if (change.first_day or earliest) < earliest:
        form.reject(SINCE, Message("Choose {day} or a later day.", day=earliest))
    needs_proposal = needs_approval(office)
    if needs_proposal and change.first_day is None:
        form.reject(SINCE, Message("Choose a day that leaves the validators time to approve."))
    if form.is_valid:
        try:
            if form.values.get(VERSION, "") != _get_version(office):
                form.problems.append(CONFLICT)
            elif not changes:
                return redirect(request, f"{PATH}/market", Message("Nothing was changed."))
            else:
                plan = change.plan(office, get_context(request).today)
                back = f"{PATH}/market"
                return start(request, change, back, plan.digest, partial(_present, plan))
        except InputError as error:
            reject_terms(form, error)
    return _render(request, form)


def _present(
    plan: Plan[list[MarketTerms]], outcome: ActionOutcome[ProposalSummary | None]
) -> JobResult:
    warnings = []
    if plan.preview[1:]:
        day = date.fromisoformat(plan.preview[-1].first_day)
        warnings.append(Message("Changes that were planned for {day} still apply.", day=day))
    summary = outcome.summary if outcome.result else Message("The market terms are saved.")
    return JobResult(summary, warnings, findings=plan.findings)


def _open_office(request: WebRequest) -> Office:
    office = get_context(request).community.read().office
    if "terms" not in get_mode(office).setting_keys:
        raise NotFoundException
    return office


def _get_version(office: Office) -> str:
    return sha256(repr(office.terms).encode()).hex()


def _build_groups(office: Office) -> list[Group]:
    quotes = [QUOTES] if has_order_book(office.market) else []
    carbon = [CARBON] if office.market.carbon else []
    band = build_band_group(office.settings.general_profile)
    return [band, SUPPLIER_PRICES, *quotes, *carbon, TIMETABLE]


def _build_windows(request: WebRequest, office: Office) -> list[Group]:
    count, profile = len(office.terms.terms[-1].windows), office.settings.general_profile
    return build_window_groups(count, profile, get_context(request).translator)


def _list_changes(office: Office, translator: Translator) -> list[StepRow]:
    """Return the values of each term that has ever changed."""
    history = {
        date.fromisoformat(item.first_day): format_terms(item, office.market)
        for item in office.terms.terms
    }
    rows = []
    for field in (*list_fields(_build_groups(office)), TIME_OF_DAY):
        own: list[StepRow] = []
        for day, values in history.items():
            text = format_value(field, values.get(field.name, ""), translator)
            if text == NO_WINDOWS:
                text = Message("One price all day")
            if not own or own[-1].text != text:
                own.append(StepRow(field, day, text, is_removable=False))
        rows += own if len(own) > 1 else []
    return rows


def _render(request: WebRequest, form: Form) -> Response[Any]:
    office = _open_office(request)
    return render_tab(
        request,
        "market",
        form,
        groups=_build_groups(office),
        windows=_build_windows(request, office),
        window_count=len(office.terms.terms[-1].windows),
        needs_proposal=needs_approval(office),
        earliest=find_first_unopened_day(office),
        first_day=date.fromisoformat(office.terms.terms[0].first_day),
        steps=_list_changes(office, get_context(request).translator),
    )
