"""The page that replaces or suspends a member's key, and issues or revokes its meter's key."""

from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from litestar import Response, get, post
from litestar.params import FromPath

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.addresses import is_local
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import download, redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.members.lookup import PATH, find_member
from gridpact.community.actions.trading.member_devices import (
    CompleteMemberKey,
    IssueMeterKey,
    ReplaceMemberKey,
    ResumeMemberKey,
    RevokeMeterKey,
    SuspendMemberKey,
)
from gridpact.community.members.keys import (
    is_key_pending,
    is_key_suspended,
    needs_key_approval,
    parse_public_key,
    read_ledger_key,
)
from gridpact.core.text.translation import Message
from gridpact.ledger.accounts.member_keys import KEY_DELAY_DAYS

_DEVICE_FILE = "device.toml"


@get("/members/{member_id:str}/keys", sync_to_thread=True)
def show_keys(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Show the holder of a member's key, with the forms that replace keys."""
    return _render_keys(request, member_id, Form())


@post("/members/{member_id:str}/keys", sync_to_thread=True)
def replace_key(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Give a member its own key, or a new one that the office holds."""
    form, public_key, (_, person) = get_form(request), None, find_member(request, member_id)
    if form.read_choice("holder", ("office", "member")) == "member":
        public_key = parse_public_key(form.read_text("public_key", required=True))
        if public_key is None:
            form.reject("public_key", Message("Enter the 64 hexadecimal digits of a public key."))
    if not form.is_valid:
        return _render_keys(request, member_id, form)
    outcome = perform(request, ReplaceMemberKey(person, public_key))
    return redirect(request, f"{PATH}/{member_id}/keys", outcome.summary)


@post("/members/{member_id:str}/keys/complete", sync_to_thread=True)
def complete_key(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Put an announced key in force, if its delay has passed or a validator has approved it."""
    outcome = perform(request, CompleteMemberKey(find_member(request, member_id)[1]))
    return redirect(request, f"{PATH}/{member_id}/keys", outcome.summary)


@post("/members/{member_id:str}/keys/suspend", sync_to_thread=True)
def suspend_key(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Stop the member's key at once."""
    outcome = perform(request, SuspendMemberKey(find_member(request, member_id)[1]))
    return redirect(request, f"{PATH}/{member_id}/keys", outcome.summary)


@post("/members/{member_id:str}/keys/resume", sync_to_thread=True)
def resume_key(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Let the member's suspended key sign again."""
    outcome = perform(request, ResumeMemberKey(find_member(request, member_id)[1]))
    return redirect(request, f"{PATH}/{member_id}/keys", outcome.summary)


@post("/members/{member_id:str}/meter-key", sync_to_thread=True)
def issue_meter_key(request: WebRequest, member_id: FromPath[str]) -> Response[bytes]:
    """Give the member's meter a new key, and send the only copy as a device file."""
    context, (_, person) = get_context(request), find_member(request, member_id)
    with TemporaryDirectory() as folder:
        path = Path(folder, _DEVICE_FILE)
        perform(request, IssueMeterKey(person, context.address, path))
        return download(path.read_bytes(), _DEVICE_FILE, "application/toml")


@post("/members/{member_id:str}/meter-key/revoke", sync_to_thread=True)
def revoke_meter_key(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Stop the member's device from reporting."""
    outcome = perform(request, RevokeMeterKey(find_member(request, member_id)[1]))
    return redirect(request, f"{PATH}/{member_id}/keys", outcome.summary)


def _render_keys(request: WebRequest, member_id: str, form: Form) -> Response[str]:
    snapshot, person = find_member(request, member_id)
    return render(
        request,
        "office/members/keys.html",
        status=200 if form.is_valid else 422,
        person=person,
        form=form,
        has_meter=get_context(request).folder.has_market and bool(person.member.holdings),
        is_local=is_local(get_context(request).address),
        is_pending=is_key_pending(snapshot.office, person),
        is_suspended=is_key_suspended(snapshot.office, person),
        needs_approval=needs_key_approval(snapshot.office, person),
        ledger_key=read_ledger_key(snapshot.office, person),
        delay_days=KEY_DELAY_DAYS,
    )


HANDLERS = [
    show_keys,
    replace_key,
    complete_key,
    suspend_key,
    resume_key,
    issue_meter_key,
    revoke_meter_key,
]
