"""Pages for listing members with their metering points and importing the member table."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.data.uploads import REQUEST_BYTES_MAX
from gridpact.apps.web.layout import page
from gridpact.apps.web.office.components import (
    bullets,
    button,
    file_form,
    reasons,
    render_messages,
    way_back,
)
from gridpact.apps.web.office.context import today_of
from gridpact.apps.web.office.members.invitations import PATH, auditors
from gridpact.apps.web.office.progress import to_job
from gridpact.apps.web.office.readings.changes import render_corrections
from gridpact.apps.web.request_context import get_context
from gridpact.community.membership.registration import apply_update, update_of
from gridpact.core.errors import Problem
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE

if TYPE_CHECKING:
    from collections.abc import Callable
    from datetime import date

    from litestar.handlers import HTTPRouteHandler

    from gridpact.apps.web.accounts import Account
    from gridpact.apps.web.data.community import Community
    from gridpact.apps.web.words import Words
    from gridpact.community.membership.registration import Update
    from gridpact.community.membership.types import Holding, Person
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey


def member_table_pages(community: Community) -> list[HTTPRouteHandler]:
    """Create the routes for the member list and the member table import."""
    source, uploads = community.source, community.uploads

    @get("/members")
    async def show_members(request: Request[Any, Any, Any]) -> Response[Any]:
        """Show the members and the upload form for the member table."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        words = context.words
        accounts = {entry.member: entry for entry in context.site.accounts.everyone()}
        today = today_of(context, snapshot)
        rows = (
            _render_row(words, entry, accounts.get(entry.id), today) for entry in snapshot.members
        )
        return page(
            context,
            words("office.members.title"),
            tag("ul", *rows, class_="people")
            if snapshot.members
            else tag("p", words("office.members.none")),
            tag("h2", words("office.members.change")),
            file_form(words("office.members.file"), PATH, words("office.check"), several=False),
            tag("p", words("office.members.note"), class_="note"),
            auditors(context),
        )

    @post("/members", request_max_body_size=REQUEST_BYTES_MAX)
    async def send_table(request: Request[Any, Any, Any]) -> Redirect:
        """Store an uploaded member table and redirect to its preview."""
        return Redirect(f"{PATH}/table/{await uploads.receive(request)}", status_code=303)

    @get("/members/table/{key:str}")
    async def preview_table(request: Request[Any, Any, Any], key: FromPath[str]) -> Response[Any]:
        """Preview the changes that a member table would make."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        words, (path, *_) = context.words, uploads.paths(key)
        update = await sync_to_thread(update_of, snapshot.office, path)
        changes = update.joined or update.changed or update.tasks
        return page(
            context,
            words("office.preview"),
            _render_update(words, update),
            button(words("office.apply"), f"{PATH}/table/{key}") if changes else Html(),
            render_messages(words, "office.remarks", update.remarks),
            way_back(words("office.others"), PATH),
        )

    @post("/members/table/{key:str}")
    async def apply_table(request: Request[Any, Any, Any], key: FromPath[str]) -> Redirect:
        """Read a member table into the ledger."""
        words, (path, *_) = get_context(request).words, uploads.paths(key)

        def work(office: Office, own: SigningKey, _: Callable[[int, int], None]) -> Html:
            update = update_of(office, path)
            apply_update(office, update, own)
            uploads.remove(key)
            done = (
                tag("p", words("office.applied"))
                if update.joined or update.changed or update.tasks
                else Html()
            )
            return joined(done, _render_update(words, update))

        community.jobs.begin(words("office.members.applying"), PATH, work)
        return to_job()

    return [show_members, send_table, preview_table, apply_table]


def _render_row(words: Words, person: Person, account: Account | None, today: date) -> Html:
    points = [holding for holding in person.member.points if holding.last_day >= today]
    former = [holding for holding in person.member.points if holding.last_day < today]
    number = words.translator.gettext("Member number {number}", number=person.member.party.id)
    key = "again" if account else "invite"
    return tag(
        "li",
        tag("h2", person.member.name),
        button(words(f"office.invitation.{key}"), f"{PATH}/{person.id}/invitation", quiet=True),
        bullets([number, *(_render_point(words, holding) for holding in points)]),
        tag(
            "details",
            tag("summary", words("office.members.former")),
            bullets(_render_point(words, holding) for holding in former),
        )
        if former
        else Html(),
    )


def _render_point(words: Words, holding: Holding) -> Html:
    """Render a metering point with its state and its start and end dates."""
    writing, parts = words.writing, [words(f"office.state.{holding.state.replace(' ', '_')}")]
    if holding.first_day > FIRST_DATE:
        parts.append(words("office.members.from", writing.day(holding.first_day)))
    if holding.last_day < LAST_DATE:
        parts.append(words("office.members.to", writing.day(holding.last_day)))
    return joined(tag("code", holding.point), " ", tag("span", ", ".join(parts)))


def _render_update(words: Words, update: Update) -> Html:
    """Render the changes that a member table makes."""
    if not (update.joined or update.changed):
        if not update.tasks:
            return tag("p", words("office.members.nothing"))
        text = Message(
            "Settles {count} day again.", "Settles {count} days again.", count=update.settled_days
        )
        return joined(
            tag("p", words.translator.render(text)), render_corrections(words, update.changes)
        )
    return joined(
        *(
            tag(
                "section",
                tag("h2", words(f"office.members.{key}")),
                reasons(words, map(_split_change, lines)),
            )
            for key, lines in (("joined", update.joined), ("changed", update.changed))
            if lines
        ),
        render_corrections(words, update.changes),
    )


def _split_change(text: str) -> Problem:
    """Split a change description into the member's name and the change."""
    name, _, what = text.partition("; ")
    return Problem(name, what)
