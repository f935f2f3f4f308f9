"""The steps by which the five papers' parts form one loop, each with its result in a run."""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.registry import MARKETS
from gridpact.core.text.amounts import counted, energy_text, fixed, percent_text
from gridpact.ledger.settlement.score_parts import POINT_MICRO
from gridpact.simulation.reports.consensus import (
    compare_protocols,
    cost_text,
    list_banned,
    list_defaults,
    name_protocol,
)
from gridpact.simulation.reports.physics import carbon_totals, mass_text
from gridpact.simulation.reports.totals import totals_of

if TYPE_CHECKING:
    from gridpact.core.model import RunResult
    from gridpact.core.model.consensus_rounds import ConsensusRun

AUTHORS = {
    "AEPS22": "Wang et al. 2022",
    "CESDT23": "Wang et al. 2023",
    "SUN23": "Sun et al. 2023",
    "WANG24": "Wang et al. 2024",
    "XIONG23": "Xiong et al. 2023",
}
"""The papers that have a page in the manual, by citation key."""
PAPER_MARKETS = {
    "auction": "WANG24's auction",
    "bilateral": "XIONG23's contracts with fines",
    "requests": "CESDT23's requests",
    "microgrid": "AEPS22's bargaining",
}


class Step(NamedTuple):
    """One step of the loop. `value` and `rest` form one phrase."""

    section: str
    """Citation key of the paper in whose section the report explains the step."""
    source: str
    """Citation key of the paper whose part took the step; empty if another part did."""
    title: str
    value: str
    rest: str


def get_joint_loop(result: RunResult) -> ConsensusRun | None:
    """Return the consensus of a run that joins the papers' parts; None for any other run.

    Scores must choose its voters. One of the other parts may be missing, so that a reader who
    switches it off still finds its section.
    """
    run = result.consensus
    if run is None or not run.score:
        return None
    has_batteries = any(slot.stored_wh for slot in result.slots)
    parts = (has_batteries, result.carbon is not None, run.elects)
    return run if parts.count(False) <= 1 else None


def list_steps(result: RunResult, run: ConsensusRun) -> list[Step]:
    """Return the steps of the loop, from the homes' plans to the commit of their orders."""
    totals, market = totals_of(result), result.scenario.mechanism
    share = percent_text(totals.delivered_wh, totals.load_wh)
    traded = energy_text(totals.delivered_wh), f"traded or shared, {share} of consumption"
    market_key = MARKETS[market].source[1:].partition("]")[0] if market in PAPER_MARKETS else ""
    own, *others = compare_protocols(run)
    against = "".join(f"; {name_protocol(row.protocol)}: {cost_text(row)}" for row in others)
    commit = cost_text(own), f"with {name_protocol(run.protocol)}{against}"
    score_key = run.score.upper() if run.score.upper() in AUTHORS else ""
    protocol_key = {"sdbft": "AEPS22", "score-dpos": "WANG24", "weighted-raft": "XIONG23"}
    return [
        Step("CESDT23", "CESDT23", "Homes plan batteries", *_summarize_batteries(result)),
        Step("WANG24", market_key, "Neighbours trade", *traded),
        Step("SUN23", "SUN23", "Carbon is traced", *_summarize_carbon(result)),
        Step("XIONG23", score_key, "Conduct earns a score", *_summarize_scores(result, run)),
        Step("WANG24", "WANG24", "Scores elect delegates", *_summarize_seats(run)),
        Step("AEPS22", protocol_key.get(run.protocol, ""), "They commit the orders", *commit),
    ]


def sum_batteries_wh(result: RunResult) -> tuple[int, int]:
    """Return the energy that was charged into all batteries, and that was discharged."""
    if homes := result.homes:
        return sum(home.charged_wh for home in homes), sum(home.discharged_wh for home in homes)
    # A market that plans the batteries itself reports only their net flow in each slot.
    flows_wh = [slot.stored_wh for slot in result.slots]
    return sum(wh for wh in flows_wh if wh > 0), -sum(wh for wh in flows_wh if wh < 0)


def _summarize_batteries(result: RunResult) -> tuple[str, str]:
    _, discharged_wh = sum_batteries_wh(result)
    if not discharged_wh:
        return "No battery", "supplied energy in this run"
    return energy_text(discharged_wh), "supplied by the homes' batteries"


def _summarize_carbon(result: RunResult) -> tuple[str, str]:
    if (totals := carbon_totals(result)) is None:
        return "No carbon total", "is known for this run"
    rest = "of CO2 traced to the members"
    if result.spot_check:
        caught = sum(row.is_blacklisted for row in result.spot_check.providers)
        rest += f"; {counted(caught, 'provider')} blacklisted"
    return mass_text(totals.load_ug), rest


def _summarize_scores(result: RunResult, run: ConsensusRun) -> tuple[str, str]:
    scores_micro = run.next_election.scores_micro.values() or [0]
    low, high = (fixed(pick(scores_micro), POINT_MICRO, 0) for pick in (min, max))
    defaulters = counted(len(list_defaults(result)), "member")
    return f"{low} to {high} points", f"as final scores; {defaulters} defaulted"


def _summarize_seats(run: ConsensusRun) -> tuple[str, str]:
    if not run.elects:
        return "No election", "took place, so that all candidates vote"
    last = run.next_election
    banned = counted(len(list_banned(run)), "failed leader")
    return f"{len(last.weights)} of {len(last.standings)}", f"members get a seat; {banned} banned"
