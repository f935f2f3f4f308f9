"""gridpact from Python: the papers' mechanisms and whole runs as data frames, proofs and audits.

`import gridpact` offers the same names. Each loads its module when it is first used.
"""

from importlib import import_module
from importlib.util import find_spec
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from gridpact.apps.api.audits import audit
    from gridpact.apps.api.clearing import Clearing, clear_auction
    from gridpact.apps.api.consensus import simulate_consensus, simulate_delegates
    from gridpact.apps.api.markets import clear
    from gridpact.apps.api.microgrids import clear_microgrids, load_microgrids
    from gridpact.apps.api.outsourcing import outsource
    from gridpact.apps.api.results import Manifest, Result
    from gridpact.apps.api.runs import choose_scenario, run
    from gridpact.apps.api.sweep_results import SweepGains
    from gridpact.apps.api.sweeps import sweep, sweep_gains
    from gridpact.apps.api.tracing import CarbonTrace, trace
    from gridpact.apps.api.training.factories import member_env, parallel_env
    from gridpact.apps.api.units import convert_units
    from gridpact.apps.api.verification import ProvedBill, ProvedCarbon, verify_bill, verify_carbon
    from gridpact.markets.order_book.agents.strategies import LastResult, Quote, QuoteContext
    from gridpact.markets.plugin.book import OrderBook

__all__ = [
    "CarbonTrace",
    "Clearing",
    "LastResult",
    "Manifest",
    "OrderBook",
    "ProvedBill",
    "ProvedCarbon",
    "Quote",
    "QuoteContext",
    "Result",
    "SweepGains",
    "audit",
    "choose_scenario",
    "clear",
    "clear_auction",
    "clear_microgrids",
    "convert_units",
    "load_microgrids",
    "member_env",
    "outsource",
    "parallel_env",
    "run",
    "simulate_consensus",
    "simulate_delegates",
    "sweep",
    "sweep_gains",
    "trace",
    "verify_bill",
    "verify_carbon",
]
_MODULES = {
    "CarbonTrace": "apps.api.tracing",
    "Clearing": "apps.api.clearing",
    "LastResult": "markets.order_book.agents.strategies",
    "Manifest": "apps.api.results",
    "OrderBook": "markets.plugin.book",
    "ProvedBill": "apps.api.verification",
    "ProvedCarbon": "apps.api.verification",
    "Quote": "markets.order_book.agents.strategies",
    "QuoteContext": "markets.order_book.agents.strategies",
    "Result": "apps.api.results",
    "SweepGains": "apps.api.sweep_results",
    "audit": "apps.api.audits",
    "choose_scenario": "apps.api.runs",
    "clear": "apps.api.markets",
    "clear_auction": "apps.api.clearing",
    "clear_microgrids": "apps.api.microgrids",
    "convert_units": "apps.api.units",
    "load_microgrids": "apps.api.microgrids",
    "member_env": "apps.api.training.factories",
    "outsource": "apps.api.outsourcing",
    "parallel_env": "apps.api.training.factories",
    "run": "apps.api.runs",
    "simulate_consensus": "apps.api.consensus",
    "simulate_delegates": "apps.api.consensus",
    "sweep": "apps.api.sweeps",
    "sweep_gains": "apps.api.sweeps",
    "trace": "apps.api.tracing",
    "verify_bill": "apps.api.verification",
    "verify_carbon": "apps.api.verification",
}


def __getattr__(name: str) -> object:
    """Load a name from its module when it is first used."""
    if name not in _MODULES:
        if name.isidentifier() and find_spec(f"{__name__}.{name}"):  # as in `api.results.Result`
            return import_module(f"{__name__}.{name}")
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    value: object = getattr(import_module(f"gridpact.{_MODULES[name]}"), name)
    globals()[name] = value
    return value


def __dir__() -> list[str]:
    """List all names of the package, loaded or not."""
    return sorted({*globals(), *__all__})
