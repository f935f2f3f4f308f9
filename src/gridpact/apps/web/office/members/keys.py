"""The page that replaces a member's signing key, and issues or revokes its meter's key."""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from litestar import Response, get, post
from litestar.params import FromPath

from gridpact.apps.web.addresses import is_local
from gridpact.apps.web.forms import Form, get_form
from gridpact.apps.web.office.members.lookup import PATH, find_member
from gridpact.apps.web.rendering import download, redirect, render
from gridpact.apps.web.request_context import WebRequest, get_context
from gridpact.community.membership.directory import read_people
from gridpact.community.membership.keys import (
    is_key_pending,
    key_changes,
    parse_public_key,
    replace_member_key,
)
from gridpact.community.office import Office
from gridpact.community.trading.meters import issue_device_key, revoke_device_key
from gridpact.core.text.translation import Message
from gridpact.ledger.days.member_keys import KEY_DELAY_DAYS
from gridpact.node.signer.keyfile import SigningKey

_DEVICE_FILE = "device.toml"
_REPLACED = Message("The ledger has the member's new key.")
_PENDING = Message("The new key is announced, but not in force yet.")


@get("/members/{member_id:str}/keys", sync_to_thread=True)
def show_keys(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Show who holds a member's key, with the forms that replace keys."""
    return _render_keys(request, member_id, Form())


@post("/members/{member_id:str}/keys", sync_to_thread=True)
def replace_key(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Give a member its own key, or a new one that the office holds."""
    form, public_key = get_form(request), None
    find_member(request, member_id)
    if form.read_choice("holder", ("office", "member")) == "member":
        public_key = parse_public_key(form.read_text("public_key", required=True))
        if public_key is None:
            form.reject("public_key", Message("Enter the 64 hexadecimal digits of a public key."))
    if not form.is_valid:
        return _render_keys(request, member_id, form)
    is_pending = get_context(request).community.jobs.run_now(
        lambda office, key: is_key_pending(
            office, replace_member_key(office, member_id, public_key, key)
        )
    )
    return redirect(request, f"{PATH}/{member_id}/keys", _PENDING if is_pending else _REPLACED)


@post("/members/{member_id:str}/keys/complete", sync_to_thread=True)
def complete_key(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Put an announced key in force, if its delay has passed or a validator has approved it."""
    find_member(request, member_id)

    def work(office: Office, key: SigningKey) -> Message:
        people = [person for person in read_people(office.folder) if person.id == member_id]
        office.finish(key)
        office.write(key_changes(office, people), key)
        return _PENDING if is_key_pending(office, people[0]) else _REPLACED

    result = get_context(request).community.jobs.run_now(work)
    return redirect(request, f"{PATH}/{member_id}/keys", result)


@post("/members/{member_id:str}/meter-key", sync_to_thread=True)
def issue_meter_key(request: WebRequest, member_id: FromPath[str]) -> Response[bytes]:
    """Give the member's meter a new key, and send the only copy as a device file."""
    context, (_, person) = get_context(request), find_member(request, member_id)

    def work(office: Office, key: SigningKey) -> bytes:
        office.require_trading()
        office.finish(key)
        with TemporaryDirectory() as folder:
            path = Path(folder, _DEVICE_FILE)
            issue_device_key(office, person, context.address, path, key)
            return path.read_bytes()

    return download(context.community.jobs.run_now(work), _DEVICE_FILE, "application/toml")


@post("/members/{member_id:str}/meter-key/revoke", sync_to_thread=True)
def revoke_meter_key(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Stop the member's device from reporting."""
    _, person = find_member(request, member_id)

    def work(office: Office, key: SigningKey) -> None:
        office.require_trading()
        office.finish(key)
        revoke_device_key(office, person, key)

    get_context(request).community.jobs.run_now(work)
    text = Message("The device can no longer report readings.")
    return redirect(request, f"{PATH}/{member_id}/keys", text)


def _render_keys(request: WebRequest, member_id: str, form: Form) -> Response[str]:
    snapshot, person = find_member(request, member_id)
    return render(
        request,
        "office/members/keys.html",
        status=200 if form.is_valid else 422,
        person=person,
        form=form,
        has_meter=snapshot.office.is_trading and bool(person.member.holdings),
        is_local=is_local(get_context(request).address),
        is_pending=is_key_pending(snapshot.office, person),
        delay_days=KEY_DELAY_DAYS,
    )


HANDLERS = [show_keys, replace_key, complete_key, issue_meter_key, revoke_meter_key]
