"""Pages for importing meter files, with a preview before confirmation."""

from __future__ import annotations

from datetime import date, timedelta
from operator import attrgetter
from typing import TYPE_CHECKING, Any, NamedTuple
from urllib.parse import urlencode

from litestar import Request, Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.params import FromPath, FromQuery
from litestar.response import Redirect

from gridpact.apps.web.data.uploads import REQUEST_BYTES_MAX
from gridpact.apps.web.layout import page
from gridpact.apps.web.office.components import (
    bullets,
    button,
    button_link,
    file_form,
    format_count,
    format_names,
    reasons,
    render_messages,
    table,
    way_back,
)
from gridpact.apps.web.office.context import today_of
from gridpact.apps.web.office.progress import to_job
from gridpact.apps.web.office.readings.changes import render_corrections
from gridpact.apps.web.office.readings.inbox import render_formats, render_held_files
from gridpact.apps.web.reasons import reason
from gridpact.apps.web.request_context import get_context
from gridpact.community.readings.gaps import days_with_readings, spans_of
from gridpact.community.readings.importer import import_of, keep_findings, require_past
from gridpact.community.readings.settlement import settling
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.translation import Energy
from gridpact.core.units import WH_PER_KWH
from gridpact.energy.metering.types import AmbiguousFormatError
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping
    from pathlib import Path

    from litestar.handlers import HTTPRouteHandler

    from gridpact.apps.web.data.community import Community
    from gridpact.apps.web.data.snapshot import Snapshot
    from gridpact.apps.web.request_context import RequestContext
    from gridpact.apps.web.words import Words
    from gridpact.community.office import Office
    from gridpact.community.readings.amounts import Comparison
    from gridpact.community.readings.importer import Import
    from gridpact.node.signer.keyfile import SigningKey

PATH = "/office/readings"


class _Target(NamedTuple):
    """An upload and the user's decisions about it, which its URLs carry."""

    path: str
    estimates: bool
    choices: list[int]
    """The index of the chosen interpretation, for each question about the files' format."""

    @property
    def url(self) -> str:
        """The address of the preview and of the import."""
        query = [("estimates", "true")] if self.estimates else []
        query += [("choice", str(index)) for index in self.choices]
        return f"{self.path}?{urlencode(query)}" if query else self.path


def reading_pages(community: Community) -> list[HTTPRouteHandler]:
    """Create the routes for importing meter files."""
    source, uploads = community.source, community.uploads

    @get("/readings")
    async def show_readings(request: Request[Any, Any, Any]) -> Response[Any]:
        """Show the missing readings and the upload form."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        words = context.words
        return page(
            context,
            words("office.readings.title"),
            bullets(await sync_to_thread(lambda: list(missing(context, snapshot)))),
            await sync_to_thread(render_held_files, words, source.folder),
            file_form(words("office.readings.files"), PATH, words("office.check")),
            tag("p", words("office.readings.note"), class_="note"),
            await sync_to_thread(render_formats, words, source.folder),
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
        choice: FromQuery[list[int] | None] = None,
    ) -> Response[Any]:
        """Preview the effect of an import."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        paths = uploads.paths(key)
        target = _Target(f"{PATH}/{key}", estimates, choice or [])
        try:
            plan = await sync_to_thread(_plan_import, snapshot.office, paths, target)
        except AmbiguousFormatError as error:
            return _ask_format(context, error, target)
        require_past(plan, today_of(context, snapshot), paths)
        summary = _render_import(context.words, plan, snapshot)
        return _render_preview(context, plan, summary, target)

    @post("/readings/{key:str}")
    async def import_readings(
        request: Request[Any, Any, Any],
        key: FromPath[str],
        estimates: FromQuery[bool] = False,
        choice: FromQuery[list[int] | None] = None,
    ) -> Redirect:
        """Import files."""
        words, paths = get_context(request).words, uploads.paths(key)
        snapshot = await sync_to_thread(source.read)

        def work(office: Office, own: SigningKey, tell: Callable[[int, int], None]) -> Html:
            plan = _plan_import(office, paths, _Target(f"{PATH}/{key}", estimates, choice or []))
            office.write(plan.tasks, own, tell)
            keep_findings(office, plan)
            uploads.remove(key)
            done = tag("p", words("office.applied")) if plan.tasks else Html()
            return joined(done, _render_import(words, plan, snapshot))

        community.jobs.begin(words("office.readings.importing"), PATH, work)
        return to_job()

    return [show_readings, send_readings, preview_readings, import_readings]


def missing(context: RequestContext, snapshot: Snapshot) -> Iterator[str]:
    """Describe the days up to yesterday that cannot be settled for lack of readings."""
    words, office = context.words, snapshot.office
    days, yesterday = days_with_readings(office), today_of(context, snapshot) - timedelta(days=1)
    if not days:
        yield words("office.readings.none")
        return
    waiting = settling(office, snapshot.members, days_between(days[0], yesterday), {}).waiting
    yield from lacking(words, waiting, snapshot, yesterday)


def lacking(
    words: Words, waiting: Mapping[date, list[str]], snapshot: Snapshot, until: date | None = None
) -> Iterator[str]:
    """Yield a sentence for each range of days that lacks readings.

    Args:
        until: a range that ends on this day is described as missing since its first day.
    """
    members = sum(bool(person.member.holdings) for person in snapshot.members)
    for first, last, names in spans_of(waiting):
        key = "since" if last == until else "lacks"
        days = words.writing.day(first) if last == until else words.writing.period(first, last)
        if len(names) == members:
            yield words(f"office.readings.{key}_all", days)
        else:
            yield words(f"office.readings.{key}", days, format_names(words, names))


def _plan_import(office: Office, paths: list[Path], target: _Target) -> Import:
    """Plan an import, answering the reader's questions with the user's choices.

    URLs carry indices instead of settings, because a setting can name any file on the server.
    """
    settings: dict[str, str] = {}
    choices = iter(target.choices)
    while True:
        try:
            return import_of(office, paths, settings, estimates=target.estimates)
        except AmbiguousFormatError as error:
            index = next(choices, -1)
            if not 0 <= index < len(error.interpretations):
                raise
            settings.update(error.interpretations[index].settings)


def _ask_format(
    context: RequestContext, error: AmbiguousFormatError, target: _Target
) -> Response[Any]:
    """Render the interpretations of an ambiguous file, each with its totals."""
    words, translator = context.words, context.words.translator
    rows = []
    for index, option in enumerate(error.interpretations):
        totals = translator.gettext(
            "Consumption {consumption}, feed-in {feed_in}",
            consumption=Energy(option.import_wh),
            feed_in=Energy(option.export_wh),
        )
        text = tag("div", tag("h2", totals), tag("p", reason(words, option.description)))
        chosen = target._replace(choices=[*target.choices, index])
        rows.append(tag("li", text, button_link(translator.gettext("Choose"), chosen.url)))
    explanation = translator.gettext(
        "{file} can be read in more than one way. Your choice will apply to later files of this "
        "format too.",
        file=error.problems[0].where,
    )
    return page(
        context,
        translator.gettext("Which totals are right?"),
        tag("p", explanation),
        tag("ul", *rows, class_="people"),
        way_back(words("office.others"), PATH),
    )


def _render_amounts(words: Words, comparison: Comparison) -> Html:
    """Render each member's energy beside the usual amount, with the outliers first."""
    if not comparison.amounts:
        return Html()
    translator = words.translator
    title, usual = translator.gettext("Energy per member in kWh"), translator.gettext("Usual")
    amounts = sorted(comparison.amounts, key=lambda amount: not amount.outlier)

    def format_kwh(energy_wh: int | None) -> str:
        if energy_wh is None:
            return "\N{EN DASH}"
        return translator.format_fraction(energy_wh, WH_PER_KWH, 1)

    # Each direction has a table of its own, because five columns do not fit a phone.
    tables = []
    for direction, select in (
        (translator.gettext("Consumption"), attrgetter("consumption_wh", "usual_consumption_wh")),
        (translator.gettext("Feed-in"), attrgetter("feed_in_wh", "usual_feed_in_wh")),
    ):
        rows = [
            [
                tag("strong", f"{amount.member} (!)") if amount.outlier else amount.member,
                *map(format_kwh, select(amount)),
            ]
            for amount in amounts
            if any(select(amount))
        ]
        if rows:
            tables.append(table(direction, (translator.gettext("Member"), direction, usual), rows))
    note = tag("p", translator.render(comparison.note), class_="note") if comparison.note else ""
    return tag("section", tag("h2", title), *tables, note)


def _render_preview(
    context: RequestContext, plan: Import, summary: Html, target: _Target
) -> Response[Any]:
    words = context.words
    outliers = reasons(words, plan.comparison.outliers)
    apply_button = button(words("office.apply"), target.url) if plan.tasks else Html()
    other = Html()
    if plan.gaps or (plan.waiting and not target.estimates):
        address = target._replace(estimates=True).url
        other = tag("p", tag("a", words("office.readings.estimate"), href=address))
    return page(
        context,
        words("office.preview"),
        summary,
        tag("div", outliers, class_="problem", role="alert") if outliers else Html(),
        render_messages(words, "office.remarks", [*plan.doubts, *plan.gross_values]),
        _render_amounts(words, plan.comparison),
        apply_button,
        other,
        tag(
            "details",
            tag("summary", words("office.readings.about")),
            reasons(words, plan.about_files),
        )
        if plan.about_files
        else Html(),
        way_back(words("office.others"), PATH),
    )


def _render_import(words: Words, plan: Import, snapshot: Snapshot) -> Html:
    """Render a summary of an import."""
    gaps = [
        words("office.readings.gaps", words.writing.period(first, last), format_names(words, names))
        for first, last, names in spans_of(plan.gaps)
    ]
    quality = list(map(words.translator.render, plan.quality))
    if not plan.tasks:
        lacks = lacking(words, plan.waiting, snapshot)
        nothing = tag("p", words("office.readings.nothing"))
        return joined(nothing, bullets([*gaps, *quality, *lacks]))
    texts = gaps
    if plan.days:
        span = words.writing.period(plan.days[0], plan.days[-1])
        texts.append(
            words("office.readings.new", format_count(words, "days", len(plan.days)), span)
        )
    for first, last, names in spans_of(plan.estimated):
        whose = words("office.readings.all") if first in plan.silent else format_names(words, names)
        texts.append(words("office.readings.estimated", words.writing.period(first, last), whose))
    texts += quality
    if plan.settled:
        texts.append(format_count(words, "readings.settled", len(plan.settled)))
    texts += lacking(words, plan.waiting, snapshot)
    return joined(bullets(texts), render_corrections(words, plan.changes))
