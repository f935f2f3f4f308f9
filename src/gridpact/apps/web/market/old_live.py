"""Home page of a live market: its current state and a choice of households."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get

from gridpact.apps.web.day_chart import DayCurve, day_chart
from gridpact.apps.web.layout import form, page
from gridpact.apps.web.market.old_day_chart import curve_by_clock
from gridpact.apps.web.request_context import get_context
from gridpact.apps.web.site import Part
from gridpact.core.text.formatting import MICRO_PER_CENT, round_fraction
from gridpact.core.text.markup import Html, tag

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.apps.web.data.simulation import SimulationSource
    from gridpact.apps.web.words import Words
    from gridpact.core.model import Member
    from gridpact.simulation.live import MarketNow, SlotNow

HOMES_SHOWN = 6


def market_pages(source: SimulationSource) -> Part:
    """Create the public pages."""

    @get("/")
    async def show_market(request: Request[Any, Any, Any]) -> Response[Any]:
        """Show the market now."""
        context, market = get_context(request), source.market
        words, now = context.words, market.now()
        return page(
            context,
            words("market.title"),
            tag("p", words("market.what", len(market.members))),
            _render_current_slot(source, words, now),
            _render_households(words, source.scenario.members),
        )

    return Part([show_market])


def _render_current_slot(source: SimulationSource, words: Words, now: MarketNow) -> Html:
    """Render the market's clock, current slot and chart of shared energy."""
    writing, paragraphs = words.writing, []
    if now.problem:
        paragraphs.append(tag("p", words("market.stopped", now.problem), class_="problem"))
    if now.slot is not None:
        key = "market.slot" if now.slot.price_micro_per_kwh is not None else "market.quiet"
        times = (source.clock_text(time_s) for time_s in (now.slot.start_s, now.slot.end_s))
        sides = len(now.sellers), len(now.buyers)
        paragraphs.append(tag("p", words(key, *times, *sides, _format_price(words, now.slot))))
    shared = writing.energy(round(now.shared_wh, -2))
    return tag(
        "section",
        clock(source, words, now),
        tag("p", words("market.speed", 3600 // now.speed)) if now.speed > 1 else Html(),
        *paragraphs,
        tag("p", words("market.shared", shared), class_="gain"),
        day_chart(words, _shared_curve(source, now)),
        id="now",
        data_live=True,
    )


def clock(source: SimulationSource, words: Words, now: MarketNow) -> Html:
    """Render the market time, or a notice while the market catches up to its start time."""
    if now.time_s < source.begins_s and not now.problem:
        return tag("p", words("market.morning", source.clock_text(source.begins_s)), role="status")
    return tag("p", source.clock_text(now.time_s), class_="clock")


def _shared_curve(source: SimulationSource, now: MarketNow) -> DayCurve:
    """Return the shared energy in each slot of the day, with zero for future slots."""
    shared = ((slot.start_s, slot.shared_wh or 0) for slot in now.slots)
    slots = ((start_s, (shared_wh, shared_wh, 0, 0)) for start_s, shared_wh in shared)
    return curve_by_clock(source.zone, source.scenario.slot_length_s, slots)


def _format_price(words: Words, slot: SlotNow) -> str:
    """Write a price in cents per kWh."""
    return cents_text(words, slot.price_micro_per_kwh or 0)


def cents_text(words: Words, price_micro_per_kwh: int) -> str:
    """Format a price in cents per kWh, with one decimal.

    >>> from gridpact.apps.web.words import Words
    >>> cents_text(Words("en", "AT"), 123_456)
    '12.3'
    """
    return words.translator.format_number(round_fraction(price_micro_per_kwh, MICRO_PER_CENT, 1))


def _render_households(words: Words, members: Sequence[Member]) -> Html:
    """Render buttons for a sample of households with and without PV."""
    parts = []
    for title, homes in (
        ("market.with_roof", [member for member in members if member.pv_column]),
        ("market.without_roof", [member for member in members if not member.pv_column]),
    ):
        step = max(1, len(homes) // HOMES_SHOWN)
        names = (member.participant_id for member in homes[::step][:HOMES_SHOWN])
        buttons = (form(f"/homes/{name}", name) for name in names)
        parts += [tag("h3", words(title)), tag("div", *buttons, class_="homes")] * bool(homes)
    return tag("section", tag("h2", words("market.join")), tag("p", words("market.pick")), *parts)
