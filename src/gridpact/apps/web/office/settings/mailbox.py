"""The tab for the mailbox from which readings and bank statements are fetched."""

import re
from dataclasses import replace
from typing import Any

from litestar import Response, get, post

from gridpact.apps.web.framework.actions import start
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.settings.community_fields import HOST
from gridpact.apps.web.office.settings.controls import IdList, Number, Text, TextList
from gridpact.apps.web.office.settings.editing import (
    PATH,
    begin_saving,
    check_changes,
    fill_form,
    render_tab,
)
from gridpact.apps.web.office.settings.fields import Field, Group, Timeline, read_changes
from gridpact.community.actions.mail.mailbox import FetchMail
from gridpact.community.demo_guard import require_real
from gridpact.community.mail.mailbox.state import check_mailbox, describe_ignored, read_state
from gridpact.community.mail.password import has_mail_password
from gridpact.community.settings import SENDER_PATTERN
from gridpact.core.text.translation import Message

FIELDS = (
    Field(
        "mailbox.server",
        Message("Mail server (IMAP)"),
        replace(HOST, error=Message("Enter a name such as imap.example.org.")),
        Message("Leave it empty to fetch nothing."),
    ),
    Field("mailbox.port", Message("Port"), Number(1, 65_535), Message("Usually 993, with TLS.")),
    Field(
        "mailbox.senders",
        Message("Accepted senders"),
        TextList(),
        Message(
            "One address on each line, or a whole domain such as @example.org. Addresses can be "
            "forged, so use a mailbox that only the grid operator knows."
        ),
    ),
    Field(
        "mailbox.statement_senders",
        Message("Senders of bank statements"),
        TextList(),
        Message(
            "Their statements are booked without review. A forged one can mark invoices as paid "
            "and trigger payouts. If you enter your bank under accepted senders instead, each "
            "statement waits for you."
        ),
    ),
    Field("mailbox.user", Message("User name"), Text(), Message("Often the e-mail address.")),
    Field(
        "mailbox.folder",
        Message("Folder in the mailbox"),
        Text(required=True),
        Message("INBOX is the folder for new e-mail."),
    ),
)
GROUP = Group(
    Message("Mailbox for readings and bank statements"),
    FIELDS,
    Message(
        "Attachments are fetched into the inbox every five minutes. The e-mails stay in the "
        "mailbox."
    ),
)
_ID = Text(normalize=str.upper)
_VERSION = Message("EDA changes the version from time to time.")
EDA = Group(
    Message("EDA processes (Austria)"),
    (
        Field(
            "eda.participant_id",
            Message("Market participant ID"),
            _ID,
            Message("Such as RC100123. Leave it empty if you do not use EDA by e-mail."),
        ),
        Field(
            "eda.community_id",
            Message("Community ID"),
            IdList(),
            Message("If you have several, enter one on each line."),
        ),
        Field(
            "eda.operator_id",
            Message("Grid operator's ID"),
            _ID,
            Message("If empty, the first eight characters of the metering point."),
        ),
        Field(
            "eda.smtp_port",
            Message("Port for sending"),
            Number(1, 65_535),
            Message("Usually 587 or 465."),
        ),
        Field("eda.register_process", Message("Process for registrations"), _ID, _VERSION),
        Field("eda.data_process", Message("Process for missing readings"), _ID, _VERSION),
        Field("eda.revoke_process", Message("Process for revocations"), _ID, _VERSION),
        Field("eda.list_process", Message("Process for the participation list"), _ID, _VERSION),
        Field("eda.factor_process", Message("Process for participation factors"), _ID, _VERSION),
    ),
    Message(
        "Requests are sent from the account above. No real grid operator has answered one yet."
    ),
)


@get("/settings/mailbox", sync_to_thread=True)
def show_mailbox(request: WebRequest) -> Response[Any]:
    """Show the mailbox's settings and the result of the latest fetch."""
    return _render(request, Form())


@post("/settings/mailbox", sync_to_thread=True)
def save_mailbox(request: WebRequest) -> Response[Any]:
    """Save the mailbox's settings, and the password if one was entered."""
    context, form = get_context(request), get_form(request)
    require_real(context.folder.path)
    settings, password = context.community.read().office.settings, form.values.get("password", "")
    form.read_text("password", max_length=1000)
    changes = read_changes((*FIELDS, *EDA.fields), form, settings, Timeline())
    senders = []
    for key in ("senders", "statement_senders"):
        listed = changes.get(("mailbox", key), getattr(settings.mailbox, key))
        if wrong := [sender for sender in listed if not re.match(SENDER_PATTERN, sender)]:
            form.reject(key, Message("{text} is not an e-mail address.", text=wrong[0]))
        senders += listed
    if form.values.get("server", "").strip():
        if not senders:
            form.reject("senders", Message("Enter at least one sender."))
        if not form.values.get("user", "").strip():
            form.reject("user", Message("Enter the user name of this account."))
        if not password and not changes.keys().isdisjoint(
            {("mailbox", "server"), ("mailbox", "user")}
        ):
            form.reject("password", Message("Enter the password of this account."))
    if (new := check_changes(request, form, changes)) is None:
        return _render(request, form)
    return begin_saving(request, new, f"{PATH}/mailbox", mailbox_password=password)


@post("/settings/mailbox/fetch", sync_to_thread=True)
def fetch_now(request: WebRequest) -> Response[Any]:
    """Fetch with the stored settings."""
    require_real(get_context(request).folder.path)
    return start(request, FetchMail(), f"{PATH}/mailbox")


def _render(request: WebRequest, form: Form) -> Response[Any]:
    context = get_context(request)
    form.values = fill_form(context, [GROUP, EDA]).values | form.values
    folder, mailbox = context.folder.path, context.community.read().office.settings.mailbox
    state = read_state(folder, mailbox)
    notes = describe_ignored(state.ignored, len(state.unlisted))
    return render_tab(
        request,
        "mailbox",
        form,
        group=GROUP,
        eda=EDA,
        has_password=has_mail_password(folder, mailbox),
        fetched=state.fetched,
        findings=[*check_mailbox(folder, mailbox), *notes],
    )
