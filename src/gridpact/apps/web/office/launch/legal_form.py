"""The form for the legal notice, the privacy page and the terms on joining."""

from typing import Any

import msgspec
from litestar import Response, get, post

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.launch.tasks import PATH
from gridpact.apps.web.office.settings.community_fields import ADDRESS
from gridpact.community.actions.settings.launch import SaveLegalDetails
from gridpact.community.views.launch import LegalDetails, read_legal_details
from gridpact.core.text.translation import Message

LINE_MAX, TEXT_MAX, TERMS_MAX = 300, 10_000, 60_000


@get("/launch/legal", sync_to_thread=True)
def show_legal_form(request: WebRequest) -> Response[Any]:
    """Show the stored details."""
    details = read_legal_details(get_context(request).folder.path)
    return _render(request, Form(msgspec.structs.asdict(details)))


@post("/launch/legal", sync_to_thread=True)
def save_legal_form(request: WebRequest) -> Response[Any]:
    """Store the details, which are public at once."""
    form = get_form(request)
    lines = ("representatives", "register", "phone", "hosting")
    texts = ("validators", "notice_text", "privacy_text", "terms_summary")
    details = LegalDetails(
        email=ADDRESS.read(form, "email"),
        terms=form.read_text("terms", max_length=TERMS_MAX, multiline=True),
        **{name: form.read_text(name, max_length=LINE_MAX) for name in lines},
        **{name: form.read_text(name, max_length=TEXT_MAX, multiline=True) for name in texts},
    )
    if details.terms_summary and not details.terms:
        form.reject("terms", Message("Enter the terms too, or remove their summary."))
    if form.is_valid:
        with form.catch_problems():
            return redirect(request, PATH, perform(request, SaveLegalDetails(details)).summary)
    return _render(request, form)


def _render(request: WebRequest, form: Form) -> Response[Any]:
    sender = get_context(request).community.read().office.settings.sender
    status = 200 if form.is_valid else 422
    return render(request, "office/launch/legal.html", status=status, form=form, sender=sender)


HANDLERS = [show_legal_form, save_legal_form]
