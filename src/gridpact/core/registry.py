"""The registry of market designs, each of which has a folder in `gridpact.markets`.

`MARKETS` is the only place that names them all; no code outside a market's folder asks which market
it runs. Markets are loaded on demand, so that `--help` can list them quickly.
`docs/contributing/extending.md` shows how to add one.
"""

from enum import Flag, auto
from importlib import import_module
from typing import Any, NamedTuple

from gridpact.core.plugins import list_plugins
from gridpact.core.user_functions import FUNCTION_PREFIX, MarketTable

__all__ = ["MARKETS", "Listing", "load", "order_books"]


class Feature(Flag):
    """Capabilities that a market design may have or lack, on which scenario settings depend."""

    ORDER_BOOK = auto()
    """Orders for single slots, which can be sealed, settled firmly and quoted adaptively."""
    GATES = auto()
    """Several gates per slot, and a choice of the side that pays the network fee."""
    TIES = auto()
    """A choice of the rationing rule for equal prices."""
    FIXED_TRADES = auto()
    """Trades between two members that the grid operator routes and curtails before delivery."""
    CONTRACTS = auto()
    """Agreed deliveries, whose fulfilment is scored."""
    FORECASTS = auto()
    """Households that trade on their forecasts."""
    QUOTES = auto()
    """Households that name prices by a quoting strategy."""
    PREFERENCES = auto()
    """Pairing of buyers with near or green sellers."""
    HOME_PLANS = auto()
    """Households that plan their own batteries and export."""
    NET_METERS = auto()
    """One meter per member, behind which a plant may or may not have its own register."""
    LOCAL_PRICES = auto()
    """A mean local price per slot, which households learn and plan for."""
    DEFAULTS = auto()
    """Simulated members that break their contracts on purpose."""


class Listing(NamedTuple):
    """Description of a market design and the import paths of its components.

    Import paths have the form `module:name`.
    """

    summary: str
    """One-line description of the clearing rule, for `--help` and reports."""
    source: str
    """Reference that defines the design, as listed in docs/reference/sources.md."""
    ledger: str
    """Ledger rules that every replica runs: a `gridpact.ledger.rules.interfaces.Mechanism`."""
    playing: str
    """Import path of the agents for simulated runs: a
    `gridpact.simulation.runner.market_agents.MarketAgents`."""
    report: str
    """Market-specific part of reports: a `gridpact.simulation.reports.market.MarketReport`."""
    match: str = ""
    """Matching function, if the market has an order book: `(bids, offers, tie) -> Matching`."""
    settings: str = ""
    """Reader of its scenario keys: a `SettingsReader` of `simulation.scenario.market_settings`."""
    scenarios: str = ""
    """Builder of non-TOML scenarios: (source or None for the default, days) -> `Scenario`."""
    history: bool = True
    """Whether members forecast in this market, and so need readings from before a run."""
    gates: int = 1
    """Default number of gates per slot in simulated runs."""
    timed: bool = False
    """Whether matching depends on the arrival order. On a ledger, that order is set by gate and
    then by lottery, because senders could profit from a false timestamp."""
    solver: str = ""
    """Import path of the operator's `gridpact.operations.duty.Duty` that runs the solver."""
    agent: str = ""
    """Import path of the trading agent for members of a real, not simulated, community: a
    `gridpact.operations.agents.contract.MarketAgent`."""
    definition: str = ""
    """Import path of a function that builds a new community's `Market` from its id and slot length;
    empty for an order book."""
    rules: str = ""
    """Import path of a function that applies `community init --rule` to a new community's market:
    `(Market, TableReader) -> Market`."""
    solver_packages: tuple[str, ...] = ()
    """Optional packages that the solver duty imports."""
    members_max: str = ""
    """Import path of a function `Market -> int` that limits the number of a community's trading
    members; empty if there is no limit."""
    lacks: Feature = Feature(0)
    """Features that the market lacks; a scenario gets a warning for settings that need them."""
    leader_solver: str = ""
    """Import path of the duty that replaces `solver` if the consensus engine has the leading
    validator run the solver."""
    leader_program: str = ""
    """Module that runs one validator with the `leader_solver` duty in a simulation, given a seed
    and a folder."""
    matches_many: bool = False
    """Whether `match` takes the orders of many books at once, told apart by `Orders.book`."""


_NO_ORDERS = Feature.ORDER_BOOK | Feature.GATES | Feature.TIES | Feature.LOCAL_PRICES

_BOOK_AGENTS = "gridpact.markets.order_book.simulated.households:OrderBookAgents"
_BOOK_AGENT = "gridpact.markets.order_book.agents.member:AGENT"

_BUILT_IN = {
    "auction": Listing(
        "Two-stage double auction: each pair trades at the midpoint of its quotes",
        "[WANG24] 3.2.2",
        ledger="gridpact.markets.auction.market:AUCTION",
        playing=_BOOK_AGENTS,
        agent=_BOOK_AGENT,
        report="gridpact.markets.auction.report:AuctionReport",
        match="gridpact.markets.auction.matching:match",
        matches_many=True,
    ),
    "uniform": Listing(
        "Uniform price: all trade at the price where supply meets demand",
        "[WANG24] 3.2.1 (3)",
        ledger="gridpact.markets.uniform.market:UNIFORM",
        playing=_BOOK_AGENTS,
        agent=_BOOK_AGENT,
        report="gridpact.markets.uniform.report:UniformReport",
        match="gridpact.ledger.orderbook.uniform_price:match",
        matches_many=True,
    ),
    "pay-as-bid": Listing(
        "Pay as bid: buyers pay the prices they bid",
        "[GSY]",
        ledger="gridpact.markets.pay_as_bid.market:PAY_AS_BID",
        playing=_BOOK_AGENTS,
        agent=_BOOK_AGENT,
        report="gridpact.markets.pay_as_bid.report:PayAsBidReport",
        match="gridpact.markets.pay_as_bid.matching:match",
        matches_many=True,
    ),
    "listing": Listing(
        "Listing: buyers choose from posted offers, one after the other",
        "[WANG24] 3.2.1 (2)",
        ledger="gridpact.markets.listing.market:LISTING",
        playing=_BOOK_AGENTS,
        agent=_BOOK_AGENT,
        report="gridpact.markets.listing.report:ListingReport",
        match="gridpact.markets.listing.matching:match",
        matches_many=True,
        timed=True,
    ),
    "muda": Listing(
        "Truthful double auction: each half of the members trades at the price of the other half",
        "[MUDA]",
        ledger="gridpact.markets.muda.market:MUDA",
        playing=_BOOK_AGENTS,
        agent=_BOOK_AGENT,
        report="gridpact.markets.muda.report:MudaReport",
        match="gridpact.markets.muda.matching:match",
        lacks=Feature.TIES,
    ),
    "continuous": Listing(
        "Continuous double auction: many gates, each pair at the price that was there first",
        "[EPEX]",
        ledger="gridpact.markets.continuous.market:CONTINUOUS",
        playing=_BOOK_AGENTS,
        agent=_BOOK_AGENT,
        report="gridpact.markets.continuous.report:ContinuousReport",
        match="gridpact.markets.continuous.matching:match",
        matches_many=True,
        gates=4,
        timed=True,
        lacks=Feature.TIES,
    ),
    "microgrid": Listing(
        "Bargaining: microgrids optimise storage, turbines and green demand jointly and share "
        "the gain",
        "[AEPS22]",
        ledger="gridpact.markets.microgrid.market:MICROGRID",
        definition="gridpact.markets.microgrid.rules:microgrid_market",
        rules="gridpact.markets.microgrid.io.community:read_community_rules",
        agent="gridpact.markets.microgrid.agents.member:AGENT",
        solver="gridpact.markets.microgrid.agents.solver_duty:propose_clearings",
        leader_solver="gridpact.markets.microgrid.agents.solver_duty:propose_in_turn",
        leader_program="gridpact.markets.microgrid.simulated.validator",
        solver_packages=("clarabel", "piqp", "scipy"),
        members_max="gridpact.markets.microgrid.io.community:compute_members_max",
        playing="gridpact.markets.microgrid.simulated.operators:MicrogridAgents",
        report="gridpact.markets.microgrid.report.page:MicrogridReport",
        settings="gridpact.markets.microgrid.io.settings:MicrogridSettings",
        scenarios="gridpact.markets.microgrid.io.days:microgrid_scenario",
        history=False,
        lacks=~(Feature.CONTRACTS | Feature.FORECASTS),
    ),
    "sharing": Listing(
        "Sharing: an allocation key divides the members' feed-in among their consumption",
        "[EGAT], [ENOGRID]",
        ledger="gridpact.markets.sharing.market:SHARING",
        playing="gridpact.markets.sharing.simulated.households:SharingAgents",
        report="gridpact.markets.sharing.report.page:SharingReport",
        settings="gridpact.markets.sharing.io.settings:SharingSettings",
        history=False,
        lacks=~(
            Feature.HOME_PLANS | Feature.NET_METERS | Feature.PREFERENCES | Feature.LOCAL_PRICES
        ),
    ),
    "bilateral": Listing(
        "Bilateral: two members sign a contract a day ahead, and pay damages if they break it",
        "[XIONG23]",
        ledger="gridpact.markets.bilateral.market:BILATERAL",
        definition="gridpact.markets.bilateral.rules:bilateral_market",
        rules="gridpact.markets.bilateral.io.community:read_community_rules",
        agent="gridpact.markets.bilateral.agents.member:AGENT",
        playing="gridpact.markets.bilateral.simulated.households:BilateralAgents",
        report="gridpact.markets.bilateral.report.page:BilateralReport",
        settings="gridpact.markets.bilateral.io.settings:BilateralSettings",
        lacks=_NO_ORDERS | Feature.PREFERENCES,
    ),
    "requests": Listing(
        "Requests: consumers request energy, and neighbours offer it around a suggested price",
        "[CESDT23]",
        ledger="gridpact.markets.requests.market:REQUESTS",
        definition="gridpact.markets.requests.rules:request_market",
        rules="gridpact.markets.requests.io.community:read_community_rules",
        agent="gridpact.markets.requests.agents.member:AGENT",
        playing="gridpact.markets.requests.simulated.households:RequestAgents",
        report="gridpact.markets.requests.report.page:RequestReport",
        settings="gridpact.markets.requests.io.settings:RequestSettings",
        lacks=Feature.ORDER_BOOK | Feature.QUOTES | Feature.LOCAL_PRICES,
    ),
    "blocks": Listing(
        "Blocks: all slots of a day clear together, and a block order trades in all of its "
        "slots or in none",
        "[EUPHEMIA]",
        ledger="gridpact.markets.blocks.market:BLOCKS",
        definition="gridpact.markets.blocks.terms:block_market",
        rules="gridpact.markets.blocks.io.community:read_community_rules",
        agent="gridpact.markets.blocks.agents.member:AGENT",
        playing="gridpact.markets.blocks.simulated.households:BlockAgents",
        report="gridpact.markets.blocks.report.page:BlockReport",
        settings="gridpact.markets.blocks.io.settings:BlockSettings",
        solver="gridpact.markets.blocks.agents.solver_duty:propose_blocks",
        solver_packages=("highspy",),
        scenarios="gridpact.markets.blocks.io.village:village_scenario",
        lacks=_NO_ORDERS | Feature.FIXED_TRADES | Feature.CONTRACTS | Feature.DEFAULTS,
    ),
}
BUILT_IN_ORDER_BOOKS = tuple(name for name, market in _BUILT_IN.items() if market.match)
"""Names of the markets that match an order book, without those of plugins."""


def _list_plugin(name: str, place: str = "") -> Listing:
    """Build the listing of a plugin's market or, if `place` is empty, of a caller's function."""
    function = name.removeprefix(FUNCTION_PREFIX)
    return Listing(
        f"{place}, a function of another package" if place else f"{function}, a Python function",
        place.partition(".")[0].partition(":")[0] or function,
        ledger=f"gridpact.markets.plugin.market:{name}",
        playing=_BOOK_AGENTS,
        agent=_BOOK_AGENT,
        report="gridpact.markets.plugin.report:AddedReport",
        match=f"gridpact.markets.plugin.matching:{name}",
    )


MARKETS = MarketTable(_BUILT_IN, _list_plugin)
"""Market designs by the name used in genesis files, scenarios and on the command line."""
MARKETS.update(
    {name: _list_plugin(name, path) for name, path in list_plugins("markets", MARKETS).items()}
)


def order_books() -> dict[str, Listing]:
    """Return the markets that match an order book."""
    return {name: market for name, market in MARKETS.items() if market.match}


def load(place: str) -> Any:
    """Import and return the object at an import path of the form `module:name`."""
    module, _, name = place.partition(":")
    return getattr(import_module(module), name)
