"""The tab for the mail server, with its password and a test message."""

from dataclasses import replace
from datetime import datetime
from typing import Any

from litestar import Response, get, post

from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.settings.community_fields import ADDRESS, MAIL
from gridpact.apps.web.office.settings.editing import (
    PATH,
    begin_saving,
    check_changes,
    fill_form,
    render_tab,
)
from gridpact.apps.web.office.settings.fields import Group, Timeline, read_changes
from gridpact.community.demo_guard import require_real
from gridpact.community.invoicing import Party
from gridpact.community.mail.server import send_text
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message

GROUP = Group(
    Message("E-mail account"),
    MAIL,
    Message(
        "It sends invoices, reminders and invitations. Your e-mail provider has these details."
    ),
)


@get("/settings/mail", sync_to_thread=True)
def show_mail(request: WebRequest) -> Response[Any]:
    """Show the mail settings."""
    return _render(request, Form())


@post("/settings/mail", sync_to_thread=True)
def save_mail(request: WebRequest) -> Response[Any]:
    """Save the mail settings, and the password if one was entered."""
    context, form = get_context(request), get_form(request)
    require_real(context.folder.path)
    settings, password = context.community.read().office.settings, form.values.get("password", "")
    form.read_text("password", max_length=1000)
    changes = read_changes(MAIL, form, settings, Timeline())
    is_other_account = not changes.keys().isdisjoint({("mail", "server"), ("mail", "user")})
    if is_other_account and form.values.get("user", "").strip() and not password:
        form.reject("password", Message("Enter the password of this account."))
    if (new := check_changes(request, form, changes)) is None:
        return _render(request, form)
    return begin_saving(request, new, f"{PATH}/mail", password)


@post("/settings/mail/test", sync_to_thread=True)
def send_test_mail(request: WebRequest) -> Response[Any]:
    """Send a message with the stored settings."""
    context, form = get_context(request), get_form(request)
    require_real(context.folder.path)
    office, translator = context.community.read().office, context.translator
    address = replace(ADDRESS, required=True).read(form, "recipient")
    if form.is_valid:
        subject = translator.gettext("Test message from {name}", name=office.settings.name)
        text = translator.gettext("Your e-mail settings work.")
        now = datetime.fromtimestamp(context.site.now_s(), office.settings.zone)
        recipient, password = Party(id="", name="", email=address), context.community.mail_password
        try:
            send_text(office, recipient, subject, text, password, now)
        except InputError as error:
            # The remedy after the semicolon names options of the command line.
            reason = str(error).partition("; ")[0]
            message = Message("Sending failed: {reason}. Check the settings above.", reason=reason)
            form.reject("recipient", message)
        else:
            message = Message("The mail server accepted a message to {address}.", address=address)
            return redirect(request, f"{PATH}/mail", message)
    return _render(request, form)


def _render(request: WebRequest, form: Form) -> Response[Any]:
    context = get_context(request)
    form.values = fill_form(context, [GROUP]).values | form.values
    has_password = bool(context.community.mail_password)
    return render_tab(request, "mail", form, group=GROUP, has_password=has_password)
