"""Password reset by e-mail.

The response never depends on whether an account exists: the account is looked up, and the message
sent, only after the response has left.
"""

from asyncio import get_running_loop
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

from litestar import Response, Router, get, post
from litestar.background_tasks import BackgroundTask
from litestar.concurrency import sync_to_thread

from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials.accounts import Account, Role, fold_name
from gridpact.apps.web.credentials.rate_limit import RateLimitError
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.sign_in.auth import describe_wait
from gridpact.community.invoicing import Party
from gridpact.community.mail.server import address_of, send_text
from gridpact.community.views.snapshot import Snapshot
from gridpact.core.errors import GridpactError
from gridpact.core.log import get_logger

PATH = "/password"
_MAILING = ThreadPoolExecutor(1, "password-reset")
"""Thread that sends the e-mails, so that a slow mail server does not block pages."""
_log = get_logger(__name__)


@get(PATH, sync_to_thread=True)
def show_reset(request: WebRequest) -> Response[str]:
    """Ask for the account whose password is forgotten."""
    return _render_page(request, Form())


@post(PATH)
async def request_reset(request: WebRequest) -> Response[str]:
    """Send a link that sets a new password, if the name belongs to an account."""
    context, form = get_context(request), get_form(request)
    name = fold_name(form.read_text("name", required=True))
    if not form.is_valid or not await sync_to_thread(_can_send, request):
        return await sync_to_thread(_render_page, request, form, 422)
    try:
        client = request.client.host if request.client else ""
        context.site.reset_limiter.begin(name, client, context.site.now_s())
    except RateLimitError as error:
        form.reject("name", describe_wait(error))
        return await sync_to_thread(_render_page, request, form, 429)
    response = render(request, "access/password_sent.html")

    async def send_later() -> None:
        address = request.app.state.address
        await get_running_loop().run_in_executor(_MAILING, _send_links, context, address, name)

    response.background = BackgroundTask(send_later)
    return response


def _can_send(request: WebRequest) -> bool:
    """Return whether there is a mail server, and a configured address for the link.

    The request's Host header is no substitute, because the sender of the request chooses it.
    """
    folder = get_context(request).folder
    if folder.community is None or folder.is_demo or not request.app.state.address:
        return False
    settings = folder.community.read().office.settings
    return bool(settings.mail.server and (settings.mail.sender or settings.sender.email))


def _send_links(context: RequestContext, address: str, name: str) -> None:
    """Send a link for each account that has this sign-in name or e-mail address."""
    site, snapshot = context.site, context.community.read()
    for account in site.accounts.list_all():
        recipient = _find_recipient(snapshot, account)
        if recipient and name in {fold_name(account.name), fold_name(address_of(recipient))}:
            subject = context.translator.gettext("{community}: new password", community=site.name)
            text = _compose_text(context, account, recipient, address)
            now, password = (
                datetime.fromtimestamp(site.now_s(), UTC),
                context.community.mail_password,
            )
            try:
                send_text(snapshot.office, recipient, subject, text, password, now)
            except GridpactError as error:
                _log.error("cannot send a password reset", reason=str(error))


def _compose_text(context: RequestContext, account: Account, recipient: Party, address: str) -> str:
    site = context.site
    if not passwords.can_reset(site.accounts, account):
        return context.translator.gettext(
            "Hello {name},\n\nthe sign-in name {account} needs a second factor and has none yet, "
            "so its password cannot be reset by e-mail. Ask somebody in the office for a new "
            "invitation.\n\n{community}\n",
            name=recipient.name,
            account=account.name,
            community=site.name,
        )
    return context.translator.gettext(
        "Hello {name},\n\nopen this link within an hour to choose a new password for the "
        "sign-in name {account}:\n\n{link}\n\nIf you did not ask for it, ignore this "
        "message. Your password stays as it is.\n\n{community}\n",
        name=recipient.name,
        account=account.name,
        link=f"{address}/invitation/{passwords.begin_reset(site.accounts, account, site.now_s())}",
        community=site.name,
    )


def _find_recipient(snapshot: Snapshot, account: Account) -> Party | None:
    """Return the holder of an account if they have an e-mail address."""
    # Any office user can edit the member table, so it never decides where a colleague's link goes.
    party = Party(id="", name=account.name, email=account.name)
    if account.role is Role.MEMBER:
        # The member table has the current address; the sign-in name may be a former one.
        person = snapshot.people.get(account.member)
        if person is None or person.is_forgotten:
            return None
        party = person.member.party
    return party if address_of(party) else None


def _render_page(request: WebRequest, form: Form, status: int = 200) -> Response[str]:
    community = get_context(request).folder.community
    return render(
        request,
        "access/password.html",
        status=status,
        form=form,
        can_send=_can_send(request),
        contact=community.read().office.settings.sender.email if community else "",
    )


# Without a router, Litestar wraps a threaded handler twice if another handler shares its path.
PASSWORD_RESET = Part([Router("/", route_handlers=[show_reset, request_reset])])
