"""The page on which the office gives the passphrase to a server that started without it."""

from asyncio import get_running_loop
from typing import Any

from litestar import Response, get, post
from litestar.concurrency import sync_to_thread

from gridpact.apps.web.credentials.rate_limit import RateLimitError
from gridpact.apps.web.data.community import Community
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.sign_in.auth import HASHING, describe_wait
from gridpact.community.actions.backups.office_key import unseal_duty_key
from gridpact.community.office import KEY
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message
from gridpact.node.signer.keyfile import unlock

_ATTEMPTS = "Passphrase"
"""Name under which attempts are counted. Sign-in names are in lower case, so none can match it."""


@get("/unlock", sync_to_thread=True)
def show_unlock(request: WebRequest) -> Response[Any]:
    """Ask for the passphrase."""
    if get_context(request).community.jobs.can_write:
        return redirect(request, "/office")
    return _render(request, Form())


@post("/unlock")
async def unlock_server(request: WebRequest) -> Response[Any]:
    """Open the office's key, and keep it in memory until the server stops."""
    context, form = get_context(request), get_form(request)
    site, passphrase = context.site, form.values.get("passphrase", "")
    try:
        site.password_limiter.begin(_ATTEMPTS, "", site.now_s())
        await get_running_loop().run_in_executor(HASHING, _unlock, context.community, passphrase)
    except RateLimitError as error:
        form.reject("passphrase", describe_wait(error))
    except InputError:
        form.reject("passphrase", Message("This passphrase does not open the office's key."))
    else:
        site.password_limiter.succeed(_ATTEMPTS, "")
        return redirect(request, "/office", Message("The server is unlocked."))
    return await sync_to_thread(_render, request, form)


def _unlock(community: Community, passphrase: str) -> None:
    folder = community.source.folder
    key = unlock(folder / KEY, passphrase.encode())
    unseal_duty_key(folder, key)
    community.jobs.unlock(key)


def _render(request: WebRequest, form: Form) -> Response[Any]:
    status = 200 if form.is_valid else 422
    return render(request, "office/settings/unlock.html", status=status, form=form)
