"""Simulated cases: faulty delegates, tampered results, and clearings on a ledger.

Source: [AEPS22], section 3.3, cases 1 and 2. Ours: further manipulations by the leader.
"""

from dataclasses import dataclass

from gridpact.core.codec import encode
from gridpact.papers.aeps22.byzantine.alterations import (
    first_costs,
    gains,
    sale_prices,
    with_chosen_plans,
    with_moved_money,
    with_wasted_surplus,
)
from gridpact.papers.aeps22.byzantine.clearing import Market, Result
from gridpact.papers.aeps22.byzantine.ledger import Hour, Submission, clear_hour, grind_proof
from gridpact.papers.aeps22.byzantine.rounds import (
    BUYER,
    LEADER,
    PROFILES,
    RIVAL,
    Case,
    Round,
    simulate_round,
)

LedgerRun = tuple[list[str], Hour]
"""A label for each clearing submitted to one ledger, in order, and the hour's outcome there."""
OUTSIDER = "mg1"
"""The microgrid that is not a delegate."""
PERCENT = 10
"""Percentage of its rival's payments that a Byzantine leader takes."""
HONEST = "no faults"
DEAD_FOLLOWER = f"1: follower {RIVAL} has crashed"
SILENT_FOLLOWER = f"1: follower {RIVAL} signs nothing"
CALLING_FOLLOWER = f"1: follower {RIVAL} rejects every result and requests a leader change"
DEAD_LEADER = f"2: leader {LEADER} has crashed"
MOVED_MONEY = f"2: leader {LEADER} diverts {PERCENT} % of {RIVAL}'s payments to itself"
CHOSEN_PLANS = f"ours: leader {LEADER} chooses among plans of equal cost"
SOLVED_AGAIN = f"{CHOSEN_PLANS}, but followers solve again and compare"


def simulate_rounds(market: Market, correct: Result) -> list[Round]:
    """Simulate one round of each case in both profiles."""
    chosen = with_chosen_plans(market, correct, LEADER)
    cases = (
        Case(HONEST),
        Case(DEAD_FOLLOWER, dead=RIVAL),
        Case(SILENT_FOLLOWER, silent=RIVAL),
        Case(CALLING_FOLLOWER, refusing=RIVAL),
        Case(DEAD_LEADER, dead=LEADER),
        Case(MOVED_MONEY, forged=with_moved_money(correct, LEADER, RIVAL, PERCENT)),
        Case(CHOSEN_PLANS, forged=chosen),
        Case(SOLVED_AGAIN, forged=chosen, solves_again=True),
    )
    return [simulate_round(market, profile, case) for case in cases for profile in PROFILES]


def simulate_controls(market: Market, correct: Result) -> list[Round]:
    """Simulate the paper's cases, each without the condition or mechanism that it relies on."""
    moved = with_moved_money(correct, LEADER, RIVAL, PERCENT)
    cases = (
        Case(DEAD_FOLLOWER, dead=RIVAL, silent=BUYER),
        Case(DEAD_LEADER, dead=LEADER, no_timeouts=True),
        Case(MOVED_MONEY, forged=moved, unverified=True),
    )
    return [simulate_round(market, profile, case) for case in cases for profile in PROFILES]


@dataclass(frozen=True, slots=True)
class Alteration:
    """A result that a leader has tampered with, and its effect."""

    what: str
    changes: dict[str, float]
    """Change of each microgrid's daily gain against the correct result, in currency."""
    judged: str
    """Verdict of delegates that know all bids."""
    decided: dict[str, bool]
    """Whether delegates that know only their own bid commit the result, by profile."""


def propose_altered(market: Market, correct: Result) -> list[Alteration]:
    """Let the first leader propose tampered clearings; return the effect and verdict of each."""
    altered = {
        f"diverts {PERCENT} % of {RIVAL}'s payments to itself": with_moved_money(
            correct, LEADER, RIVAL, PERCENT
        ),
        f"claims that {RIVAL} would curtail its surplus without trade": with_wasted_surplus(
            market, correct, RIVAL
        ),
    }
    for name in (OUTSIDER, RIVAL, BUYER):
        altered[f"omits the bid of {name}"] = market.solve(name)
    honest, alterations = gains(correct, correct), []
    for description, result in altered.items():
        case, data = Case(description, forged=result, bids_with_leader=True), encode(result)
        alterations.append(
            Alteration(
                what=description,
                changes={
                    name: gain - honest[name] for name, gain in gains(correct, result).items()
                },
                judged=market.validate(data, list(market.bids)),
                decided={
                    profile: simulate_round(market, profile, case).decided == data
                    for profile in PROFILES
                },
            )
        )
    return alterations


@dataclass(frozen=True, slots=True)
class Choice:
    """The first hour under the correct result and under the leader's choice of equal-cost plans."""

    costs: tuple[dict[str, float], dict[str, float]]
    """Each microgrid's cost after transfers, in currency."""
    prices: tuple[dict[str, float], dict[str, float]]
    """Each seller's income per kWh, in currency."""
    dearer_nano: int
    """Extra daily cost of the chosen plans, summed over the cases with and without trade."""


def choose_plans(market: Market, correct: Result) -> Choice:
    """Compare the correct clearing with the equal-cost plans that favour the first leader."""
    chosen = with_chosen_plans(market, correct, LEADER)
    return Choice(
        costs=(first_costs(market, correct), first_costs(market, chosen)),
        prices=(sale_prices(market, correct), sale_prices(market, chosen)),
        dearer_nano=_cost_nano(chosen) - _cost_nano(correct),
    )


def _cost_nano(result: Result) -> int:
    return sum(result.certificate.cost_nano) + sum(result.certificate.alone_cost_nano)


def clear_on_ledgers(market: Market, correct: Result) -> list[LedgerRun]:
    """Submit correct and tampered clearings of the first hour to three ledgers."""
    incomplete = market.solve(RIVAL)
    moved = with_moved_money(correct, LEADER, RIVAL, PERCENT)
    chosen = grind_proof(market, with_chosen_plans(market, correct, LEADER), correct)
    all_four = {"all four": Submission("validator-2", correct)}
    left_out = {
        f"all but {RIVAL}, which it declares as excluded": Submission(
            "validator-1", incomplete, (RIVAL,)
        )
    }
    silent = {
        f"all but {RIVAL}, without declaring the exclusion": Submission("validator-1", incomplete)
    }
    paid_less = {f"all four, with {RIVAL} paid {PERCENT} % less": Submission("validator-1", moved)}
    by_choice = {f"all four, with the plans that {LEADER} chose": Submission("validator-1", chosen)}
    runs = (silent | left_out, all_four | left_out | paid_less, by_choice | all_four)
    return [(list(sent), clear_hour(market, list(sent.values()))) for sent in runs]
