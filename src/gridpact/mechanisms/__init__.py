"""Markets, a folder each: who trades how much with whom, and at what price.

`MARKETS` is the one place that names them all; nothing outside a market's folder asks which one it
is. Importing this room loads none, so that `--help` can list them. `docs/extending.md` shows how to
add one.
"""

from __future__ import annotations

from importlib import import_module
from typing import Any, NamedTuple

from gridpact.plugins import added

__all__ = ["MARKETS", "Listing", "load", "order_books"]


class Listing(NamedTuple):
    """What there is to say of a market before it is loaded, and where it has what others need.

    Places are `module:name`.
    """

    summary: str
    """By what rule it clears: one line for `--help` and for reports."""
    source: str
    """What defines it, as docs/sources.md lists it."""
    ledger: str
    """Its rules for every replica: a `gridpact.contracts.call.Mechanism`."""
    playing: str
    """Its members in simulated runs: a `gridpact.day.players.Players`."""
    report: str
    """Its part of reports: a `gridpact.reports.market.MarketReport`."""
    match: str = ""
    """Where it matches an order book: `(bids, offers, tie) -> Matching`."""
    settings: str = ""
    """Its keys of scenario files: a `gridpact.inputs.market_settings.SettingsReader`."""
    scenarios: str = ""
    """Its scenarios that are no TOML: (source or None for the usual one, days) -> `Scenario`."""
    history: bool = True
    """Whether its members forecast from the days before a run."""
    gates: int = 1
    """Of a slot in simulated runs, unless a scenario says otherwise."""
    timed: bool = False
    """Whether what members trade depends on when their orders came. On a ledger their gates say
    that, then a lot: a time is its sender's word, and a false one would pay."""


_BOOK_PLAYERS = "gridpact.mechanisms.order_book.playing.players:OrderBookPlayers"

MARKETS = {
    "auction": Listing(
        "Two-stage double auction: each pair trades at the midpoint of its quotes",
        "[WANG24] 3.2.2",
        ledger="gridpact.mechanisms.auction.market:AUCTION",
        playing=_BOOK_PLAYERS,
        report="gridpact.mechanisms.auction.report:AuctionReport",
        match="gridpact.mechanisms.auction.matching:match",
    ),
    "uniform": Listing(
        "Uniform price: all trade at the price where supply meets demand",
        "[WANG24] 3.2.1 (3)",
        ledger="gridpact.mechanisms.uniform.market:UNIFORM",
        playing=_BOOK_PLAYERS,
        report="gridpact.mechanisms.uniform.report:UniformReport",
        match="gridpact.mechanisms.order_book.uniform_price:match",
    ),
    "pay-as-bid": Listing(
        "Pay as bid: buyers pay the prices they bid",
        "[GSY]",
        ledger="gridpact.mechanisms.pay_as_bid.market:PAY_AS_BID",
        playing=_BOOK_PLAYERS,
        report="gridpact.mechanisms.pay_as_bid.report:PayAsBidReport",
        match="gridpact.mechanisms.pay_as_bid.matching:match",
    ),
    "listing": Listing(
        "Listing: buyers choose from posted offers, one after the other",
        "[WANG24] 3.2.1 (2)",
        ledger="gridpact.mechanisms.listing.market:LISTING",
        playing=_BOOK_PLAYERS,
        report="gridpact.mechanisms.listing.report:ListingReport",
        match="gridpact.mechanisms.listing.matching:match",
        timed=True,
    ),
    "muda": Listing(
        "Truthful double auction: each half of the members trades at the price of the other half",
        "[MUDA]",
        ledger="gridpact.mechanisms.muda.market:MUDA",
        playing=_BOOK_PLAYERS,
        report="gridpact.mechanisms.muda.report:MudaReport",
        match="gridpact.mechanisms.muda.matching:match",
    ),
    "continuous": Listing(
        "Continuous double auction: many gates, each pair at the price that was there first",
        "[EPEX]",
        ledger="gridpact.mechanisms.continuous.market:CONTINUOUS",
        playing=_BOOK_PLAYERS,
        report="gridpact.mechanisms.continuous.report:ContinuousReport",
        match="gridpact.mechanisms.continuous.matching:match",
        gates=4,
        timed=True,
    ),
    "microgrid": Listing(
        "Bargaining: microgrids share what storage, turbines and green demand gain together",
        "[AEPS22]",
        ledger="gridpact.mechanisms.microgrid.market:MICROGRID",
        playing="gridpact.mechanisms.microgrid.playing.players:MicrogridPlayers",
        report="gridpact.mechanisms.microgrid.report.page:MicrogridReport",
        settings="gridpact.mechanisms.microgrid.files.settings:MicrogridSettings",
        scenarios="gridpact.mechanisms.microgrid.files.days:microgrid_scenario",
        history=False,
    ),
    "sharing": Listing(
        "Sharing: what members feed in is allocated to what members take, by a key",
        "[EGAT], [ENOGRID]",
        ledger="gridpact.mechanisms.sharing.market:SHARING",
        playing="gridpact.mechanisms.sharing.playing.players:SharingPlayers",
        report="gridpact.mechanisms.sharing.report.page:SharingReport",
        settings="gridpact.mechanisms.sharing.files.settings:SharingSettings",
        history=False,
    ),
    "bilateral": Listing(
        "Bilateral: two members sign a contract a day ahead, and who does not keep it pays",
        "[XIONG23]",
        ledger="gridpact.mechanisms.bilateral.market:BILATERAL",
        playing="gridpact.mechanisms.bilateral.playing.players:BilateralPlayers",
        report="gridpact.mechanisms.bilateral.report.page:BilateralReport",
        settings="gridpact.mechanisms.bilateral.files.settings:BilateralSettings",
    ),
    "requests": Listing(
        "Requests: consumers request energy, and neighbours offer it around a suggested price",
        "[CESDT23]",
        ledger="gridpact.mechanisms.requests.market:REQUESTS",
        playing="gridpact.mechanisms.requests.playing.players:RequestPlayers",
        report="gridpact.mechanisms.requests.report.page:RequestReport",
        settings="gridpact.mechanisms.requests.files.settings:RequestSettings",
    ),
    "blocks": Listing(
        "Blocks: all slots of a day clear together, and an order may want several or none",
        "[EUPHEMIA]",
        ledger="gridpact.mechanisms.blocks.market:BLOCKS",
        playing="gridpact.mechanisms.blocks.playing.players:BlockPlayers",
        report="gridpact.mechanisms.blocks.report.page:BlockReport",
        settings="gridpact.mechanisms.blocks.files.settings:BlockSettings",
        scenarios="gridpact.mechanisms.blocks.files.village:village_scenario",
    ),
}
"""By name, as genesis files, scenarios and the command line have it."""
MARKETS |= {
    name: Listing(
        f"{place}, a function of another package",
        place.partition(".")[0].partition(":")[0],
        ledger=f"gridpact.mechanisms.added.market:{name}",
        playing=_BOOK_PLAYERS,
        report="gridpact.mechanisms.added.report:AddedReport",
        match=f"gridpact.mechanisms.added.matching:{name}",
    )
    for name, place in added("markets", MARKETS).items()
}


def order_books() -> dict[str, Listing]:
    """Return the markets that match an order book."""
    return {name: market for name, market in MARKETS.items() if market.match}


def load(place: str) -> Any:
    """Import what a `module:name` names."""
    module, _, name = place.partition(":")
    return getattr(import_module(module), name)
