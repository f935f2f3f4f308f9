"""gridpact: a local electricity market on a blockchain.

What is listed here loads when it is first used, so that `import gridpact` is instant and needs
nothing but the base dependencies. `docs/how-to/python.md` shows how to use it.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING

from gridpact.compat.finder import install_finder
from gridpact.core.version import __version__

if TYPE_CHECKING:
    from gridpact.apps.api import (
        CarbonTrace,
        Clearing,
        LastResult,
        Manifest,
        OrderBook,
        ProvedBill,
        ProvedCarbon,
        Quote,
        QuoteContext,
        Result,
        SweepGains,
        audit,
        clear,
        clear_auction,
        clear_microgrids,
        convert_units,
        load_microgrids,
        member_env,
        outsource,
        parallel_env,
        run,
        simulate_consensus,
        simulate_delegates,
        sweep,
        sweep_gains,
        trace,
        verify_bill,
        verify_carbon,
    )
    from gridpact.apps.api.community import Community
    from gridpact.apps.client.member import MemberClient

__all__ = [
    "CarbonTrace",
    "Clearing",
    "Community",
    "LastResult",
    "Manifest",
    "MemberClient",
    "OrderBook",
    "ProvedBill",
    "ProvedCarbon",
    "Quote",
    "QuoteContext",
    "Result",
    "SweepGains",
    "__version__",
    "audit",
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

# These need other optional packages than the rest; the client runs on a meter computer.
_OWN_MODULES = {
    "Community": "gridpact.apps.api.community",
    "MemberClient": "gridpact.apps.client.member",
}

install_finder()


def __getattr__(name: str) -> object:
    """Load the Python interface when one of its names is first used."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    package = _OWN_MODULES.get(name, "gridpact.apps.api")
    value: object = getattr(import_module(package), name)
    globals()[name] = value
    return value


def __dir__() -> list[str]:
    """List all names of the package, loaded or not."""
    return sorted({*globals(), *__all__})
