"""Pages that create invitation links for members and auditors."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any

import msgspec
from litestar import Request, Response, post
from litestar.concurrency import sync_to_thread
from litestar.exceptions import NotFoundException
from litestar.params import FromPath, URLEncodedBody

from gridpact.apps.web.accounts import INVITED_S, Role
from gridpact.apps.web.addresses import is_local
from gridpact.apps.web.data.jobs import PageError
from gridpact.apps.web.invitations import invite
from gridpact.apps.web.layout import field, form, page
from gridpact.apps.web.office.components import button, button_link
from gridpact.apps.web.office.context import now_of
from gridpact.apps.web.request_context import get_context
from gridpact.apps.web.words import Words, language_for
from gridpact.community.periods.mail import address_of, send_text
from gridpact.core.text.markup import Html, tag
from gridpact.core.units import SECONDS_PER_DAY

if TYPE_CHECKING:
    from litestar.handlers import HTTPRouteHandler

    from gridpact.apps.web.data.community import Community
    from gridpact.apps.web.data.snapshot import Snapshot
    from gridpact.apps.web.request_context import RequestContext
    from gridpact.community.membership.types import Person

PATH = "/office/members"
NAME_LETTERS_MAX = 200
"""Same limit as in the sign-in form."""


class Auditor(msgspec.Struct, forbid_unknown_fields=True):
    """Form for inviting an auditor."""

    name: Annotated[str, msgspec.Meta(max_length=NAME_LETTERS_MAX)]


def invitation_pages(community: Community) -> list[HTTPRouteHandler]:
    """Create the invitation routes."""
    source = community.source

    @post("/members/{number:str}/invitation")
    async def invite_member(
        request: Request[Any, Any, Any], number: FromPath[str]
    ) -> Response[Any]:
        """Create a member's invitation link and show it once."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        person = _find_member(snapshot, number)
        name, link = _create_invitation(context, snapshot, person.id, Role.MEMBER)
        return _render_page(
            context, person.member.name, name, link, _render_mail_offer(context, snapshot, person)
        )

    @post("/members/{number:str}/letter")
    async def invite_by_mail(
        request: Request[Any, Any, Any], number: FromPath[str]
    ) -> Response[Any]:
        """Send a member an invitation link by e-mail."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        if is_local(context.address):
            raise PageError("office.invitation.local")
        words, person = context.words, _find_member(snapshot, number)
        own = Words(language_for(snapshot.office.settings.language, "en"), words.country)
        sender, days = snapshot.office.settings.name, INVITED_S // SECONDS_PER_DAY
        name, link = _create_invitation(context, snapshot, person.id, Role.MEMBER)
        text = own("office.invitation.letter", person.member.name, link, days, name, sender)
        await sync_to_thread(
            send_text,
            snapshot.office,
            person.member.party,
            own("office.invitation.subject", sender),
            text,
            community.mail_password,
            now_of(context, snapshot),
        )
        sent = words("office.invitation.sent", address_of(person.member.party))
        title = words("office.invitation.title", person.member.name)
        return page(context, title, tag("p", sent), button_link(words("office.back"), PATH))

    @post("/auditors")
    async def invite_auditor(
        request: Request[Any, Any, Any], data: URLEncodedBody[Auditor]
    ) -> Response[Any]:
        """Create an auditor's invitation link and show it once."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        name, link = _create_invitation(context, snapshot, data.name, Role.AUDITOR)
        return _render_page(context, name, name, link)

    return [invite_member, invite_by_mail, invite_auditor]


def auditors(context: RequestContext) -> Html:
    """Render the list of auditors and a form for an invitation or password reset."""
    words, everyone = context.words, context.site.accounts.everyone()
    names = [account.name for account in everyone if account.role is Role.AUDITOR]
    return tag(
        "section",
        tag("h2", words("office.auditors.title")),
        tag("p", words("office.auditors.what")),
        tag("p", words("office.auditors.known", ", ".join(names))) if names else Html(),
        form(
            "/office/auditors",
            words("office.auditors.invite"),
            field(words("sign_in.name"), "name", required=True, maxlength=f"{NAME_LETTERS_MAX}"),
        ),
    )


def _find_member(snapshot: Snapshot, number: str) -> Person:
    person = next((candidate for candidate in snapshot.members if candidate.id == number), None)
    if person is None:
        raise NotFoundException
    return person


def _create_invitation(
    context: RequestContext, snapshot: Snapshot, name: str, role: Role
) -> tuple[str, str]:
    """Invite a person; return the name for signing in, and the link."""
    account_name, path = invite(
        context.site.accounts, snapshot.members, name, role, context.site.now_s()
    )
    return account_name, f"{context.address}{path}"


def _render_page(
    context: RequestContext, person: str, name: str, link: str, *more: Html
) -> Response[Any]:
    words = context.words
    return page(
        context,
        words("office.invitation.title", person),
        tag("p", words("office.invitation.local"), class_="problem")
        if is_local(context.address)
        else Html(),
        tag("p", words("office.invitation.copy", person, INVITED_S // SECONDS_PER_DAY)),
        tag("p", tag("code", link), class_="copy"),
        tag("p", words("office.invitation.name", name)),
        *more,
        button_link(words("office.back"), PATH),
    )


def _render_mail_offer(context: RequestContext, snapshot: Snapshot, person: Person) -> Html:
    has_mail = snapshot.office.settings.mail.server and address_of(person.member.party)
    if is_local(context.address) or not has_mail:
        return Html()
    return button(context.words("office.invitation.mail"), f"{PATH}/{person.id}/letter")
