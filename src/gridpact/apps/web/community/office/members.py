"""Pages for listing members with their metering points and importing the member table."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.community.office.changes import corrected
from gridpact.apps.web.community.office.components import (
    bullets,
    button,
    reasons,
    told,
    way_back,
)
from gridpact.apps.web.community.office.context import today_of
from gridpact.apps.web.community.office.invitations import PATH, auditors
from gridpact.apps.web.community.office.progress import to_job
from gridpact.apps.web.community.office.uploads import REQUEST_BYTES_MAX, file_form
from gridpact.apps.web.layout import page
from gridpact.apps.web.request_context import visit_of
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
    from gridpact.apps.web.community.office.context import Workplace
    from gridpact.apps.web.words import Words
    from gridpact.community.membership.registration import Update
    from gridpact.community.membership.types import Holding, Person
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey


def member_table_pages(workplace: Workplace) -> list[HTTPRouteHandler]:
    """Create the routes for the member list and the member table import."""
    source, uploads = workplace.source, workplace.uploads

    @get("/members")
    async def show_members(request: Request[Any, Any, Any]) -> Response[Any]:
        """Show the members and the upload form for the member table."""
        visit, copy = visit_of(request), await source.copy()
        words = visit.words
        accounts = {one.member: one for one in visit.site.accounts.everyone()}
        today = today_of(visit, copy)
        rows = (_row(words, one, accounts.get(one.id), today) for one in copy.members)
        return page(
            visit,
            words("office.members.title"),
            tag("ul", *rows, class_="people")
            if copy.members
            else tag("p", words("office.members.none")),
            tag("h2", words("office.members.change")),
            file_form(words("office.members.file"), PATH, words("office.check"), several=False),
            tag("p", words("office.members.note"), class_="note"),
            auditors(visit),
        )

    @post("/members", request_max_body_size=REQUEST_BYTES_MAX)
    async def send_table(request: Request[Any, Any, Any]) -> Redirect:
        """Store an uploaded member table and redirect to its preview."""
        return Redirect(f"{PATH}/table/{await uploads.receive(request)}", status_code=303)

    @get("/members/table/{key:str}")
    async def preview_table(request: Request[Any, Any, Any], key: FromPath[str]) -> Response[Any]:
        """Preview the changes that a member table would make."""
        visit, copy = visit_of(request), await source.copy()
        words, (path, *_) = visit.words, uploads.paths(key)
        found = await sync_to_thread(update_of, copy.office, path)
        changes = found.joined or found.changed or found.tasks
        return page(
            visit,
            words("office.preview"),
            _what(words, found),
            button(words("office.apply"), f"{PATH}/table/{key}") if changes else Html(),
            told(words, "office.remarks", found.remarks),
            way_back(words("office.others"), PATH),
        )

    @post("/members/table/{key:str}")
    async def apply_table(request: Request[Any, Any, Any], key: FromPath[str]) -> Redirect:
        """Read a member table into the ledger."""
        words, (path, *_) = visit_of(request).words, uploads.paths(key)

        def work(office: Office, own: SigningKey, _: Callable[[int, int], None]) -> Html:
            found = update_of(office, path)
            apply_update(office, found, own)
            uploads.remove(key)
            done = (
                tag("p", words("office.applied"))
                if found.joined or found.changed or found.tasks
                else Html()
            )
            return joined(done, _what(words, found))

        workplace.jobs.begin(words("office.members.applying"), PATH, work)
        return to_job()

    return [show_members, send_table, preview_table, apply_table]


def _row(words: Words, person: Person, account: Account | None, today: date) -> Html:
    points = [one for one in person.member.points if one.last_day >= today]
    former = [one for one in person.member.points if one.last_day < today]
    number = words.translator.gettext("Member number {number}", number=person.member.party.id)
    key = "again" if account else "invite"
    return tag(
        "li",
        tag("h2", person.member.name),
        button(words(f"office.invitation.{key}"), f"{PATH}/{person.id}/invitation", quiet=True),
        bullets([number, *(_point(words, one) for one in points)]),
        tag(
            "details",
            tag("summary", words("office.members.former")),
            bullets(_point(words, one) for one in former),
        )
        if former
        else Html(),
    )


def _point(words: Words, one: Holding) -> Html:
    """Render a metering point with its state and its start and end dates."""
    writing, parts = words.writing, [words(f"office.state.{one.state.replace(' ', '_')}")]
    if one.first_day > FIRST_DATE:
        parts.append(words("office.members.from", writing.day(one.first_day)))
    if one.last_day < LAST_DATE:
        parts.append(words("office.members.to", writing.day(one.last_day)))
    return joined(tag("code", one.point), " ", tag("span", ", ".join(parts)))


def _what(words: Words, found: Update) -> Html:
    """Render the changes that a member table makes."""
    if not (found.joined or found.changed):
        if not found.tasks:
            return tag("p", words("office.members.nothing"))
        text = Message(
            "Settles {count} day again.", "Settles {count} days again.", count=found.settled_days
        )
        return joined(tag("p", words.translator.render(text)), corrected(words, found.changes))
    return joined(
        *(
            tag(
                "section",
                tag("h2", words(f"office.members.{key}")),
                reasons(words, map(_line, lines)),
            )
            for key, lines in (("joined", found.joined), ("changed", found.changed))
            if lines
        ),
        corrected(words, found.changes),
    )


def _line(text: str) -> Problem:
    """Split a change description into the member's name and the change."""
    name, _, what = text.partition("; ")
    return Problem(name, what)
