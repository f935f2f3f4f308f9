"""The order in which validators take turns to run a slot's solver, if the engine's leader runs it.

Source: [AEPS22], section 2.2: the lead passes to the next delegate after each round of the market,
and when the leader proposes a wrong result or none. Ours: rounds are numbered by their slots, not
by the engine's blocks, so every node derives the same order from the ledger alone.
"""

from pathlib import Path

from gridpact.consensus.engines import ENGINES
from gridpact.core.model import Phase
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.timetable import DayPlan
from gridpact.ledger.scores.elections import get_weights
from gridpact.node.engine.identity import COMETBFT
from gridpact.node.membership.settings import NODE, read_settings
from gridpact.operations.duty import Context
from gridpact.operations.view import LedgerView


def has_solving_leader(folder: Path) -> bool:
    """Return whether a node's folder belongs to an engine whose leader runs the solver."""
    is_replica = (folder / NODE).is_file() and not (folder / COMETBFT).is_dir()
    return is_replica and ENGINES[read_settings(folder).engine].leader_solves


def distrusts_results(context: Context) -> bool:
    """Return whether a stored solver result may be another validator's, and poor on purpose.

    The ledger keeps the best valid result, but cannot tell whether a better one exists.
    """
    view = context.view
    return not context.plans and len(get_seats(view.genesis, view).active) > 1


def list_leaders(view: LedgerView, market: Market, start_s: int) -> list[str]:
    """Return the voting validators in the order in which they lead a slot."""
    names = sorted(get_weights(view.genesis, view)[1])
    first = start_s // market.slot_length_s % len(names)
    return names[first:] + names[:first]


def compute_turn_s(view: LedgerView, plan: DayPlan, start_s: int, party: str) -> int | None:
    """Return the time from which a party solves a closed slot, or None if it has no vote.

    The validators have equal parts of the clearing window, so the last one is still in time.
    """
    leaders = list_leaders(view, plan.market, start_s)
    if party not in leaders:
        return None
    closed_s = max(plan.compute_gate_s(start_s), plan.day.get_moved_s(Phase.CLOSED))
    window_s = plan.compute_due_s(Phase.CLEARED, start_s) - closed_s
    return closed_s + window_s * leaders.index(party) // len(leaders)
