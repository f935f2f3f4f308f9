"""gridpact: a local electricity market on a blockchain.

What is listed here loads when it is first used, so that `import gridpact` is instant and needs
nothing but the base dependencies. `docs/how-to/python.md` shows how to use it.
"""

from typing import TYPE_CHECKING

from gridpact.core.lazy_exports import export_lazily
from gridpact.core.version import __version__

if TYPE_CHECKING:
    from gridpact.apps.api import (
        CarbonTrace,
        Clearing,
        ConsensusComparison,
        LastResult,
        Manifest,
        OrderBook,
        PaperResult,
        ProvedBill,
        ProvedCarbon,
        Quote,
        QuoteContext,
        Result,
        Standing,
        SweepGains,
        audit,
        clear,
        clear_auction,
        clear_microgrids,
        compare_consensus,
        convert_units,
        load_microgrids,
        member_env,
        outsource,
        paper,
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
else:
    __getattr__, __dir__ = export_lazily(__name__)

__all__ = [
    "CarbonTrace",
    "Clearing",
    "Community",
    "ConsensusComparison",
    "LastResult",
    "Manifest",
    "MemberClient",
    "OrderBook",
    "PaperResult",
    "ProvedBill",
    "ProvedCarbon",
    "Quote",
    "QuoteContext",
    "Result",
    "Standing",
    "SweepGains",
    "__version__",
    "audit",
    "clear",
    "clear_auction",
    "clear_microgrids",
    "compare_consensus",
    "convert_units",
    "load_microgrids",
    "member_env",
    "outsource",
    "paper",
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
