"""The public market page and its list of trades."""

from __future__ import annotations

from typing import Any

from litestar import Response, get
from litestar.concurrency import sync_to_thread
from litestar.exceptions import NotFoundException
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
from gridpact.node.rpc.messages import PeerStatus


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
def list_trades(request: WebRequest, slot: FromQuery[int] = 0) -> Response[Any]:
    """List the day's traded slots, and in a demo the single trades of one of them."""
    reader: MarketReader = request.app.state.market_reader
    state = reader.read(get_context(request).now)
    slots = {s.start_s: s for s in state.day.contracted if s.energy_wh} if state.day else {}
    if slot and slot not in slots:
        raise NotFoundException
    trades = reader.read_trades(slots[slot]) if slot else state.trades
    rows = list(reversed(slots.values()))
    return render(request, "market/trades.html", day=state.day, slots=rows, trades=trades)


def build_market_parts(folder: MarketFolder) -> list[Part]:
    """Return the routes of the market page, which share one reader."""
    pages = Part([show_market, list_trades], state={"market_reader": MarketReader(folder)})
    return [pages] if folder.community is None else [pages, Part([save_consent])]
