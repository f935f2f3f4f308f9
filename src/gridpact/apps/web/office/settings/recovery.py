"""The page on which the recovery code replaces a lost passphrase, and with it the office's key."""

from asyncio import get_running_loop
from typing import Any

from litestar import Response, get, post
from litestar.concurrency import sync_to_thread

from gridpact.apps.web.credentials.passwords import PASSWORD_LETTERS, PASSWORD_LETTERS_MAX
from gridpact.apps.web.credentials.rate_limit import RateLimitError
from gridpact.apps.web.framework.errors import list_problems
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import (
    RequestContext,
    WebRequest,
    get_context,
)
from gridpact.apps.web.office.access_log import log_change
from gridpact.apps.web.sign_in.auth import (
    HASHING,
    PASSWORD_RULE,
    describe_wait,
    require_account,
    require_fresh_sign_in,
)
from gridpact.community.actions.backups.office_key import decrypt_with_recovery_code, replace_key
from gridpact.community.actions.backups.records import RECOVERY
from gridpact.community.actions.backups.unconfirmed_code import discard_code, find_code, keep_code
from gridpact.community.folder_lock import lock_folder
from gridpact.community.office import KEY
from gridpact.core.errors import GridpactError, InputError
from gridpact.core.text.translation import Message
from gridpact.node.signer.keyfile import SigningKey, unlock

PATH = "/unlock/recover"
_ATTEMPT = "recovery code", ""


@get(PATH, sync_to_thread=True)
def show_recovery(request: WebRequest) -> Response[Any]:
    """Ask for the recovery code and a new passphrase, or show the new code."""
    return _render(request, Form())


@post(PATH)
async def recover_key(request: WebRequest) -> Response[Any]:
    """Replace key, passphrase and recovery code, and go on serving with the new key."""
    context, form = get_context(request), get_form(request)
    code, passphrase = form.read_text("code", required=True), form.values.get("passphrase", "")
    if not PASSWORD_LETTERS <= len(passphrase) <= PASSWORD_LETTERS_MAX:
        form.reject("passphrase", PASSWORD_RULE)
    elif passphrase != form.values.get("passphrase_again"):
        form.reject("passphrase_again", Message("The two entries differ. Enter both again."))
    if form.is_valid and (old := await _open_key(context, form, code)):
        try:
            await sync_to_thread(_replace_key, request, old, passphrase.encode())
        except GridpactError as error:
            form.problems += list_problems(error)
        else:
            return redirect(request, f"/office{PATH}")
    return await sync_to_thread(_render, request, form)


@post(f"{PATH}/done", sync_to_thread=True)
def forget_code(request: WebRequest) -> Response[Any]:
    """Delete the new code, which is written down."""
    if read_new_code(request):
        discard_code(get_context(request).folder.path)
    return redirect(request, "/office")


def read_new_code(request: WebRequest) -> str:
    """Return the recovery code that the user has yet to write down; "" if there is none."""
    context = get_context(request)
    code, jobs = find_code(context.folder.path), context.community.jobs
    is_own = code is not None and code.account == require_account(request).id
    return code.open(jobs.require_key()) if code and is_own and jobs.can_write else ""


async def _open_key(context: RequestContext, form: Form, code: str) -> SigningKey | None:
    """Return the key that a recovery code opens, or record the reason in the form."""
    site, folder = context.site, context.folder.path
    try:
        site.code_limiter.begin(*_ATTEMPT, site.now_s())
        key = await get_running_loop().run_in_executor(
            HASHING, decrypt_with_recovery_code, folder, code
        )
    except RateLimitError as error:
        form.reject("code", describe_wait(error))
    except InputError:
        text = Message("This code does not open the office's key. Only the latest code works.")
        form.reject("code", text)
    else:
        site.code_limiter.succeed(*_ATTEMPT)
        return key
    return None


def _replace_key(request: WebRequest, old: SigningKey, passphrase: bytes) -> None:
    """Replace the key, and keep its recovery code, so that a lost response does not lose it."""
    context = get_context(request)
    community, folder = context.community, context.folder.path
    summary = Message("The office's key and passphrase were replaced with the recovery code.")
    # The server's own lock needs the key, and refuses to finish an interrupted replacement.
    with lock_folder(folder), log_change(context, summary):
        code = replace_key(community.source.open_office(), old, passphrase)
        key = unlock(folder / KEY, passphrase)
        keep_code(folder, code, key, require_account(request).id, f"/office{PATH}")
        community.jobs.unlock(key)


def _render(request: WebRequest, form: Form) -> Response[str]:
    # The page shows the new code. Its form asks too, so that no sign-in interrupts a recovery.
    require_fresh_sign_in(request)
    context = get_context(request)
    return render(
        request,
        "office/settings/recovery.html",
        status=200 if form.is_valid else 422,
        form=form,
        new_code=read_new_code(request),
        has_code=(context.folder.path / RECOVERY).is_file(),
        min_length=PASSWORD_LETTERS,
    )


HANDLERS = [show_recovery, recover_key, forget_code]
