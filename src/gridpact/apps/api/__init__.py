"""gridpact from Python: the papers' mechanisms and whole runs as data frames, proofs and audits.

`import gridpact` offers the same names. Each loads its module when it is first used.
"""

from typing import TYPE_CHECKING

from gridpact.core.lazy_exports import export_lazily

if TYPE_CHECKING:
    from gridpact.apps.api.audits import audit
    from gridpact.apps.api.clearing import Clearing, clear_auction
    from gridpact.apps.api.consensus import simulate_consensus, simulate_delegates
    from gridpact.apps.api.consensus_variants import compare_consensus
    from gridpact.apps.api.markets import clear
    from gridpact.apps.api.microgrids import clear_microgrids, load_microgrids
    from gridpact.apps.api.outsourcing import outsource
    from gridpact.apps.api.papers import PaperResult, paper
    from gridpact.apps.api.results import Manifest, Result
    from gridpact.apps.api.runs import choose_scenario, run
    from gridpact.apps.api.sweep_results import SweepGains
    from gridpact.apps.api.sweeps import sweep, sweep_gains
    from gridpact.apps.api.tracing import CarbonTrace, trace
    from gridpact.apps.api.training.factories import member_env, parallel_env
    from gridpact.apps.api.units import convert_units
    from gridpact.apps.api.verification import ProvedBill, ProvedCarbon, verify_bill, verify_carbon
    from gridpact.core.model.consensus_policy import Standing
    from gridpact.markets.order_book.simulated.strategies import LastResult, Quote, QuoteContext
    from gridpact.markets.plugin.book import OrderBook
    from gridpact.papers.loop_comparison import ConsensusComparison
else:
    __getattr__, __dir__ = export_lazily(__name__)

__all__ = [
    "CarbonTrace",
    "Clearing",
    "ConsensusComparison",
    "LastResult",
    "Manifest",
    "OrderBook",
    "PaperResult",
    "ProvedBill",
    "ProvedCarbon",
    "Quote",
    "QuoteContext",
    "Result",
    "Standing",
    "SweepGains",
    "audit",
    "choose_scenario",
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
