"""Member page with energy, savings and invoices."""

from __future__ import annotations

from contextlib import suppress
from datetime import date, timedelta
from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get
from litestar.concurrency import sync_to_thread
from litestar.params import FromQuery

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.data.energy import gain_nano, lines_of_day
from gridpact.apps.web.data.grid_co2 import grid_co2
from gridpact.apps.web.day_chart import DayCurve, day_chart
from gridpact.apps.web.layout import page
from gridpact.apps.web.member.invoice_list import paper_list
from gridpact.apps.web.request_context import RequestContext, get_context, only
from gridpact.apps.web.site import Part
from gridpact.community import clock
from gridpact.community.office import INTERVAL_S
from gridpact.core.errors import InputError
from gridpact.core.model import LineKind
from gridpact.core.text.markup import Html, tag
from gridpact.energy.tables.calendar import midnight_s

if TYPE_CHECKING:
    from gridpact.apps.web.data.device_store import Devices
    from gridpact.apps.web.data.snapshot import CommunitySource, Snapshot
    from gridpact.community.membership.types import Person

NANO_PER_CENT = 10_000_000


def member_pages(source: CommunitySource, devices: Devices) -> Part:
    """Create the member pages."""

    @get("/me", guards=[only(Role.MEMBER)])
    async def show_member(
        request: Request[Any, Any, Any], day: FromQuery[date | None] = None
    ) -> Response[Any]:
        """Show a member's own day, money and documents."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        person = snapshot.people.get(context.account.member) if context.account else None
        if person is None:
            return page(context, context.words("member.unknown"), status=404)
        today = _render_today(context, snapshot, devices, person) if day is None else Html()
        await sync_to_thread(lambda: snapshot.dues)  # reads all documents, once for each change
        return _render_page(context, snapshot, person, day, today)

    return Part([show_member])


def _render_page(
    context: RequestContext, snapshot: Snapshot, person: Person, wanted: date | None, today: Html
) -> Response[Any]:
    words, days = context.words, snapshot.energies.days_of(person.id)
    if wanted is not None and wanted not in days:
        text = words("member.no_day", words.writing.day(wanted))
        return page(
            context,
            person.member.name,
            tag("p", text),
            _render_day_links(context, days),
            status=404,
        )
    day = wanted or max(days, default=None)
    return page(
        context,
        person.member.name,
        today,
        _render_energy(context, snapshot, person, day)
        if day
        else tag("p", words("member.no_days")),
        _render_day_links(context, days, day),
        paper_list(words, snapshot, person.id),
        _render_contact(context, snapshot),
    )


def _render_today(
    context: RequestContext, snapshot: Snapshot, devices: Devices, person: Person
) -> Html:
    """Render today's readings from the member's own device; empty if there are none."""
    words, zone = context.words, snapshot.office.settings.zone
    day = clock.today(snapshot.office, context.site.now_s())
    first_s, end_s = (midnight_s(day + timedelta(days=n), zone) for n in (0, 1))
    readings = {reading.start_s: reading for reading in devices.seen(person.id, first_s)}
    if not readings:
        return Html()
    import_wh, export_wh = (
        [
            getattr(readings.get(start_s), register, 0)
            for start_s in range(first_s, end_s, INTERVAL_S)
        ]
        for register in ("import_wh", "export_wh")
    )
    zeros = [0] * len(import_wh)
    return tag(
        "section",
        tag("h2", words("member.today")),
        tag(
            "p",
            words("member.so_far", *map(words.writing.energy, (sum(import_wh), sum(export_wh)))),
        ),
        day_chart(words, DayCurve(import_wh, zeros, export_wh, zeros)),
        id="today",
        data_live=True,
    )


def _render_energy(context: RequestContext, snapshot: Snapshot, person: Person, day: date) -> Html:
    """Render a day's energy bought from and sold to the community, with its chart."""
    words, writing, office = context.words, context.words.writing, snapshot.office
    lines = lines_of_day(office, person.id, day)
    day_curve = snapshot.energies.curve(person.id, day)
    paragraphs = []
    for kind, key in ((LineKind.PURCHASE, "member.taken"), (LineKind.SALE, "member.given")):
        shared_wh = sum(line.energy_wh for line in lines if line.kind == kind)
        if day_curve is not None:
            total_wh = sum(day_curve.taken if kind == LineKind.PURCHASE else day_curve.given)
            if total_wh:
                part = f"{100 * shared_wh // total_wh}"
                paragraphs.append(tag("p", words(key, writing.energy(round(shared_wh, -2)), part)))
    with suppress(InputError):  # Without a VAT rate the gain is unknown; `close` reports that.
        cents = round(gain_nano(lines, office.settings, person.member.vat) / NANO_PER_CENT)
        if cents > 0:
            paragraphs.append(tag("p", words("member.gained", writing.money(cents)), class_="gain"))
    bought_wh = sum(line.energy_wh for line in lines if line.kind == LineKind.PURCHASE)
    return tag(
        "section",
        tag("h2", writing.day(day)),
        *paragraphs,
        day_chart(words, day_curve) if day_curve is not None else Html(),
        grid_co2(words, office.settings, bought_wh),
        tag("p", _table_link(context, day)) if day_curve is not None else Html(),
    )


def _table_link(context: RequestContext, day: date) -> Html:
    text = context.words("energy_table.save", context.words.writing.month(day))
    return tag("a", text, href=f"/me/energy/{day:%Y-%m}.csv")


def _render_day_links(
    context: RequestContext, days: list[date], current: date | None = None
) -> Html:
    """Render links to the previous and the next day."""
    if current is None or len(days) < 2:
        return Html()
    position, links = days.index(current), []
    if position:
        links.append(_day_link(context, days[position - 1], "member.before"))
    if position + 1 < len(days):
        links.append(_day_link(context, days[position + 1], "member.after"))
    return tag("p", *links, class_="others")


def _day_link(context: RequestContext, day: date, key: str) -> Html:
    return tag(
        "a", context.words(key, context.words.writing.day(day, year=False)), href=f"/me?day={day}"
    )


def _render_contact(context: RequestContext, snapshot: Snapshot) -> Html:
    """Render the community's contact and the link to the device page."""
    words, settings = context.words, snapshot.office.settings
    address = settings.sender.email
    link = tag("a", address, href=f"mailto:{address}") if address else settings.name
    return tag(
        "section",
        tag("h2", words("member.questions")),
        tag("p", link),
        tag("p", tag("a", words("device.title"), href="/me/device")),
    )
