"""Pages for importing meter files, with a preview before confirmation."""

from __future__ import annotations

from datetime import date, timedelta
from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.params import FromPath, FromQuery
from litestar.response import Redirect

from gridpact.apps.web.community.office.changes import corrected
from gridpact.apps.web.community.office.components import (
    bullets,
    button,
    counted,
    named,
    reasons,
    told,
    way_back,
)
from gridpact.apps.web.community.office.context import today_of
from gridpact.apps.web.community.office.progress import to_job
from gridpact.apps.web.community.office.uploads import REQUEST_BYTES_MAX, file_form
from gridpact.apps.web.layout import page
from gridpact.apps.web.request_context import visit_of
from gridpact.community.readings.gaps import days_with_readings, spans_of
from gridpact.community.readings.importer import import_of, keep_findings, require_past
from gridpact.community.readings.settlement import settling
from gridpact.core.text.markup import Html, joined, tag
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from litestar.handlers import HTTPRouteHandler

    from gridpact.apps.web.community.office.context import Workplace
    from gridpact.apps.web.community.source import Copy
    from gridpact.apps.web.request_context import Visit
    from gridpact.apps.web.words import Words
    from gridpact.community.office import Office
    from gridpact.community.readings.importer import Import
    from gridpact.node.signer.keyfile import SigningKey

PATH = "/office/readings"


def reading_pages(workplace: Workplace) -> list[HTTPRouteHandler]:
    """Create the routes for importing meter files."""
    source, uploads = workplace.source, workplace.uploads

    @get("/readings")
    async def show_readings(request: Request[Any, Any, Any]) -> Response[Any]:
        """Show the missing readings and the upload form."""
        visit, copy = visit_of(request), await source.copy()
        words = visit.words
        return page(
            visit,
            words("office.readings.title"),
            bullets(await sync_to_thread(lambda: list(missing(visit, copy)))),
            file_form(words("office.readings.files"), PATH, words("office.check")),
            tag("p", words("office.readings.note"), class_="note"),
        )

    @post("/readings", request_max_body_size=REQUEST_BYTES_MAX)
    async def send_readings(request: Request[Any, Any, Any]) -> Redirect:
        """Store uploaded meter files and redirect to their preview."""
        return Redirect(f"{PATH}/{await uploads.receive(request)}", status_code=303)

    @get("/readings/{key:str}")
    async def preview_readings(
        request: Request[Any, Any, Any],
        key: FromPath[str],
        estimates: FromQuery[bool] = False,
    ) -> Response[Any]:
        """Preview the effect of an import."""
        visit, copy = visit_of(request), await source.copy()
        paths = uploads.paths(key)
        found = await sync_to_thread(import_of, copy.office, paths, {}, estimates=estimates)
        require_past(found, today_of(visit, copy), paths)
        what = _what(visit.words, found, copy)
        return _preview(visit, found, what, f"{PATH}/{key}", estimates=estimates)

    @post("/readings/{key:str}")
    async def import_readings(
        request: Request[Any, Any, Any],
        key: FromPath[str],
        estimates: FromQuery[bool] = False,
    ) -> Redirect:
        """Import files."""
        words, paths = visit_of(request).words, uploads.paths(key)
        copy = await source.copy()

        def work(office: Office, own: SigningKey, tell: Callable[[int, int], None]) -> Html:
            found = import_of(office, paths, {}, estimates=estimates)
            office.write(found.tasks, own, tell)
            keep_findings(office, found)
            uploads.remove(key)
            done = tag("p", words("office.applied")) if found.tasks else Html()
            return joined(done, _what(words, found, copy))

        workplace.jobs.begin(words("office.readings.importing"), PATH, work)
        return to_job()

    return [show_readings, send_readings, preview_readings, import_readings]


def missing(visit: Visit, copy: Copy) -> Iterator[str]:
    """Describe the days up to yesterday that cannot be settled for lack of readings."""
    words, office = visit.words, copy.office
    known, yesterday = days_with_readings(office), today_of(visit, copy) - timedelta(days=1)
    if not known:
        yield words("office.readings.none")
        return
    waiting = settling(office, copy.members, days_between(known[0], yesterday), {}).waiting
    yield from lacking(words, waiting, copy, yesterday)


def lacking(
    words: Words, waiting: Mapping[date, list[str]], copy: Copy, until: date | None = None
) -> Iterator[str]:
    """Yield a sentence for each range of days that lacks readings.

    Args:
        until: a range that ends on this day is described as missing since its first day.
    """
    members = sum(bool(one.member.holdings) for one in copy.members)
    for first, last, names in spans_of(waiting):
        key = "since" if last == until else "lacks"
        days = words.writing.day(first) if last == until else words.writing.period(first, last)
        if len(names) == members:
            yield words(f"office.readings.{key}_all", days)
        else:
            yield words(f"office.readings.{key}", days, named(words, names))


def _preview(
    visit: Visit, found: Import, what: Html, address: str, *, estimates: bool
) -> Response[Any]:
    words = visit.words
    query = "?estimates=true" if estimates else ""
    does = button(words("office.apply"), f"{address}{query}") if found.tasks else Html()
    other = Html()
    if found.gaps or (found.waiting and not estimates):
        other = tag(
            "p", tag("a", words("office.readings.estimate"), href=f"{address}?estimates=true")
        )
    return page(
        visit,
        words("office.preview"),
        what,
        does,
        other,
        told(words, "office.remarks", found.doubts),
        tag(
            "details",
            tag("summary", words("office.readings.about")),
            reasons(words, found.about_files),
        )
        if found.about_files
        else Html(),
        way_back(words("office.others"), PATH),
    )


def _what(words: Words, found: Import, copy: Copy) -> Html:
    """Render a summary of an import."""
    gaps = [
        words("office.readings.gaps", words.writing.period(first, last), named(words, names))
        for first, last, names in spans_of(found.gaps)
    ]
    quality = list(map(words.translator.render, found.quality))
    if not found.tasks:
        lacks = lacking(words, found.waiting, copy)
        nothing = tag("p", words("office.readings.nothing"))
        return joined(nothing, bullets([*gaps, *quality, *lacks]))
    texts = gaps
    if found.days:
        span = words.writing.period(found.days[0], found.days[-1])
        texts.append(words("office.readings.new", counted(words, "days", len(found.days)), span))
    for first, last, names in spans_of(found.estimated):
        whose = words("office.readings.all") if first in found.silent else named(words, names)
        texts.append(words("office.readings.estimated", words.writing.period(first, last), whose))
    texts += quality
    if found.settled:
        texts.append(counted(words, "readings.settled", len(found.settled)))
    texts += lacking(words, found.waiting, copy)
    return joined(bullets(texts), corrected(words, found.changes))
