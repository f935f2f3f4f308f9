"""The tab for a trading community's market terms, which are stored on its ledger."""

from __future__ import annotations

from collections.abc import Callable
from datetime import date
from typing import Any, NamedTuple

from litestar import Response, get, post
from litestar.exceptions import NotFoundException

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.forms import Form, get_form
from gridpact.apps.web.office.progress import to_job
from gridpact.apps.web.office.settings.controls import Day
from gridpact.apps.web.office.settings.editing import PATH, VERSION, begin_job, render_tab
from gridpact.apps.web.office.settings.fields import SINCE, Group, list_fields
from gridpact.apps.web.office.settings.market_fields import (
    TIMETABLE,
    build_band_group,
    read_terms,
    reject_terms,
)
from gridpact.apps.web.office.settings.steps import StepRow, format_value
from gridpact.apps.web.request_context import WebRequest, get_context
from gridpact.community.governance.terms_change import TermsChange, needs_approval
from gridpact.community.office import Office
from gridpact.community.settings_file import CONFLICT
from gridpact.community.trading.terms import format_terms, warn_of_low_prices
from gridpact.community.trading.terms_update import find_first_unopened_day
from gridpact.core.codec import sha256
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Translator, select_browser_variant
from gridpact.node.signer.keyfile import SigningKey


class _Change(NamedTuple):
    """Submitted terms, with the version of the terms from which the form was filled."""

    values: dict[str, str]
    first_day: date | None
    version: str

    def read(self, office: Office) -> TermsChange:
        if self.version != _get_version(office):
            raise InputError([Problem("", CONFLICT)])
        shown = format_terms(office.terms.terms[-1])
        changes = {key: text for key, text in self.values.items() if text != shown[key]}
        return TermsChange(changes, self.first_day)

    def propose(self, office: Office, _key: SigningKey, _: Callable[[int, int], None]) -> JobResult:
        if not (change := self.read(office)).values:
            return JobResult(Message("Nothing was changed."))
        text = Message(
            "The validators must now approve proposal {number} on the Network page.",
            number=change.propose(office).number,
        )
        return JobResult(text)

    def write(self, office: Office, key: SigningKey, _: Callable[[int, int], None]) -> JobResult:
        if not (change := self.read(office)).values:
            return JobResult(Message("Nothing was changed."))
        warnings: list[Message | str] = [*map(select_browser_variant, change.write(office, key))]
        latest = office.terms.terms[-1]
        warnings += warn_of_low_prices(latest)
        if self.first_day and self.first_day < (planned := date.fromisoformat(latest.first_day)):
            text = Message("Changes that were planned for {day} still apply.", day=planned)
            warnings.append(text)
        return JobResult(Message("The terms are saved."), warnings)


@get("/settings/market", sync_to_thread=True)
def show_terms(request: WebRequest) -> Response[Any]:
    """Show the latest terms and their history."""
    office, translator = _open_office(request), get_context(request).translator
    terms = format_terms(office.terms.terms[-1])
    values = {key: text.replace(".", translator.decimal_symbol) for key, text in terms.items()}
    return _render(request, Form(values | {VERSION: _get_version(office)}))


@post("/settings/market", sync_to_thread=True)
def save_terms(request: WebRequest) -> Response[Any]:
    """Change the terms from a day on which nobody has traded yet."""
    office, form = _open_office(request), get_form(request)
    values, earliest = read_terms(_build_groups(office), form), find_first_unopened_day(office)
    change = _Change(values, Day().read(form, SINCE), form.values.get(VERSION, ""))
    if (change.first_day or earliest) < earliest:
        form.reject(SINCE, Message("Choose {day} or a later day.", day=earliest))
    needs_proposal = needs_approval(office)
    if needs_proposal and change.first_day is None:
        form.reject(SINCE, Message("Choose a day that leaves the validators time to approve."))
    if form.is_valid:
        try:
            change.read(office).revise(office)
            begin_job(request, f"{PATH}/market", change.propose if needs_proposal else change.write)
            return to_job()
        except InputError as error:
            reject_terms(form, error)
    return _render(request, form)


def _open_office(request: WebRequest) -> Office:
    office = get_context(request).community.read().office
    if not office.is_trading:
        raise NotFoundException
    return office


def _get_version(office: Office) -> str:
    return sha256(repr(office.terms).encode()).hex()


def _build_groups(office: Office) -> list[Group]:
    return [build_band_group(office.settings.general_profile), TIMETABLE]


def _list_changes(office: Office, translator: Translator) -> list[StepRow]:
    """Return the values of each term that has ever changed."""
    history = {
        date.fromisoformat(item.first_day): format_terms(item) for item in office.terms.terms
    }
    rows = []
    for field in list_fields(_build_groups(office)):
        own: list[StepRow] = []
        for day, values in history.items():
            text = format_value(field, values.get(field.name, ""), translator)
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
        needs_proposal=needs_approval(office),
        earliest=find_first_unopened_day(office),
        first_day=date.fromisoformat(office.terms.terms[0].first_day),
        steps=_list_changes(office, get_context(request).translator),
    )
