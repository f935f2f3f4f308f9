"""The public market page and its list of trades."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from datetime import date, timedelta
from typing import Any

from litestar import Litestar, Response, get
from litestar.concurrency import sync_to_thread
from litestar.exceptions import HTTPException, NotFoundException
from litestar.params import FromQuery

from gridpact.apps.web.data.folder import MarketFolder
from gridpact.apps.web.data.validators import label_validator
from gridpact.apps.web.demo.homes import suggest_homes
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.market.band import describe_band
from gridpact.apps.web.market.community import read_cards, save_consent
from gridpact.apps.web.market.page import compose_page
from gridpact.apps.web.market.reader import MarketReader
from gridpact.apps.web.market.turn import read_turn
from gridpact.apps.web.public.invoice_check import name_partner
from gridpact.core.errors import GridpactError
from gridpact.node.rpc.messages import PeerStatus

RECORDING_S = 20
"""Real seconds between two recordings. The demo's day is final two real minutes after its end."""


@get("/")
async def show_market(request: WebRequest) -> Response[Any]:
    """Show the market now or its last day, and the community's own cards."""
    folder = get_context(request).folder
    peers = None
    if folder.node and folder.paper and "turn" in folder.paper.cards:
        peers = await folder.node.engine.read_peers()
    return await sync_to_thread(_render_market, request, peers)


def _render_market(request: WebRequest, peers: PeerStatus | None) -> Response[Any]:
    reader: MarketReader = request.app.state.market_reader
    context = get_context(request)
    folder, state = context.folder, reader.read(context.now)
    page, band = compose_page(state, context), describe_band(state, context)
    # The page's own refresh replaces only the market, and the demo's guests come to see that.
    is_wanted = "x-refresh" not in request.headers and (context.account or not folder.is_demo)
    community = read_cards(context) if folder.community is not None and is_wanted else None
    return render(
        request,
        "market/index.html",
        state=state,
        page=page,
        band=band,
        suggested=suggest_homes(folder),
        turn=read_turn(folder, peers) if "turn" in page.cards else None,
        community=community,
        is_partner=is_wanted and name_partner(folder) is not None,
        label_validator=label_validator,
    )


@get("/market/trades", sync_to_thread=True)
def list_trades(
    request: WebRequest, slot: FromQuery[int] = 0, day: FromQuery[date | None] = None
) -> Response[Any]:
    """List a day's traded slots, and in a demo the single trades of one of them."""
    reader: MarketReader = request.app.state.market_reader
    state = reader.read(get_context(request).now)
    if (current := state.day) is None:
        if slot or day:
            raise NotFoundException
        return render(request, "market/trades.html", day=None, slots=[], trades=None)
    if 0 < slot < current.span_s[0]:
        day = current.localize(slot).date()
    shown = reader.read_day(current, day or current.day)
    slots = {s.start_s: s for s in shown.contracted if s.energy_wh} if shown else {}
    if shown is None or (slot and slot not in slots):
        raise NotFoundException
    trades = state.trades
    if slot or shown is not current:
        trades = reader.read_trades(slots[slot or max(slots)]) if slots else None
    return render(
        request,
        "market/trades.html",
        day=shown,
        slots=sorted([*slots.values(), *shown.lapsed], reverse=True),
        trades=trades,
        earlier=reader.read_day(current, shown.day - timedelta(days=1)),
        later=None if shown is current else shown.day + timedelta(days=1),
    )


@asynccontextmanager
async def _record_trades(app: Litestar) -> AsyncIterator[None]:
    """Record a demo's trades while the server runs, even if nobody watches."""

    async def repeat() -> None:
        while True:
            await asyncio.sleep(RECORDING_S)
            # Pages report a ledger that cannot be read, or a simulation that has not started.
            with suppress(GridpactError, HTTPException):
                await asyncio.to_thread(app.state.market_reader.record_trades)

    task = asyncio.create_task(repeat())
    try:
        yield
    finally:
        task.cancel()


def build_market_parts(folder: MarketFolder) -> list[Part]:
    """Return the routes of the market page, which share one reader."""
    running = _record_trades if folder.is_demo else None
    pages = Part([show_market, list_trades], running, {"market_reader": MarketReader(folder)})
    return [pages] if folder.community is None else [pages, Part([save_consent])]
