"""The forms with which a member requests a change or gives notice."""

from typing import Any

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.member.access import require_person
from gridpact.apps.web.office.members.labels import describe_value
from gridpact.apps.web.public.applications import digest_mandate, read_consent
from gridpact.apps.web.self_service.details import PATH, try_action
from gridpact.apps.web.sign_in.auth import require_fresh_sign_in
from gridpact.community.actions.members.change_requests import RequestChange
from gridpact.community.actions.members.registration.admission import compose_mandate
from gridpact.community.ledger_days import find_first_correctable_day
from gridpact.community.members.change_requests import SENSITIVE_KINDS, Kind
from gridpact.community.members.requested_values import KEYS, read_values
from gridpact.energy.tables.calendar import FIRST_DATE


@get(f"{PATH}/{{name:str}}", sync_to_thread=True)
def show_request_form(request: WebRequest, name: FromPath[str]) -> Response[Any]:
    """Show a form with the member's present values."""
    kind, context = _admit(request, name), get_context(request)
    member = require_person(context).member
    form = Form(read_values(member, kind))
    # The BIC starts empty, because it would be wrong for an account at another bank.
    form.values |= {
        "iban": str(describe_value("iban", member.party.iban, "")),
        "bic": "",
        "payment": "debit" if member.mandate else "transfer",
    }
    return _render_form(request, kind, form)


@post(f"{PATH}/{{name:str}}", sync_to_thread=True)
def send_request(request: WebRequest, name: FromPath[str]) -> Response[Any]:
    """Send the request to the office."""
    kind, context, form = _admit(request, name), get_context(request), get_form(request)
    fields = {key: form.read_text(key) for key in KEYS[kind]}
    consent = read_consent(form, _compose_mandate(context)) if kind == "bank" else ""
    action = RequestChange(require_person(context).id, kind, fields, consent)
    return try_action(request, action, form) or _render_form(request, kind, form)


def _admit(request: WebRequest, name: str) -> Kind:
    """Return the kind of request that a path names, if the member may make it now."""
    kind = next((kind for kind in KEYS if kind == name), None)
    if kind is None:
        raise NotFoundException
    if kind in SENSITIVE_KINDS:
        require_fresh_sign_in(request)
    return kind


def _compose_mandate(context: RequestContext) -> str:
    return compose_mandate(context.community.read().office.settings, context.translator)


def _render_form(request: WebRequest, kind: Kind, form: Form) -> Response[str]:
    context = get_context(request)
    mandate = _compose_mandate(context)
    correctable = find_first_correctable_day(context.community.read().office)
    return render(
        request,
        "self_service/request.html",
        status=200 if form.is_valid else 422,
        kind=kind,
        form=form,
        member=require_person(context).member,
        first_correctable_day=correctable if correctable > FIRST_DATE else None,
        mandate=mandate,
        wording=digest_mandate(mandate),
    )
