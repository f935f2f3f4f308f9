"""The cases that the study plays: bad delegates, altered results, clearings on ledgers.

Source: [AEPS22], section 3.3, cases 1 and 2. Ours: what else a leader can do.
"""

from __future__ import annotations

from dataclasses import dataclass

from gridpact.core.codec import encode
from gridpact.lab.studies.byzantine.alterations import (
    first_costs,
    gains,
    sale_prices,
    with_chosen_plans,
    with_moved_money,
    with_wasted_surplus,
)
from gridpact.lab.studies.byzantine.clearing import Market, Result
from gridpact.lab.studies.byzantine.ledger import Hour, Sent, cleared_hour, outranking
from gridpact.lab.studies.byzantine.rounds import (
    BUYER,
    LEADER,
    PROFILES,
    RIVAL,
    Case,
    Round,
    play,
)

LedgerRun = tuple[list[str], Hour]
"""Clearings in words, in the order in which a ledger was sent them, and what became of them."""
OUTSIDER = "mg1"
"""The microgrid that is no delegate."""
PERCENT = 10
"""Part of its rival's payments that a lying leader takes."""
HONEST = "nobody fails"
DEAD_FOLLOWER = f"1: {RIVAL} follows and is dead"
SILENT_FOLLOWER = f"1: {RIVAL} follows and signs nothing"
CALLING_FOLLOWER = f"1: {RIVAL} refuses every result and calls for the next leader"
DEAD_LEADER = f"2: {LEADER} leads and is dead"
MOVED_MONEY = f"2: {LEADER} leads, pays {RIVAL} {PERCENT} % less and itself as much more"
CHOSEN_PLANS = f"ours: {LEADER} leads and chooses among plans that cost the same"


def play_rounds(market: Market, right: Result) -> list[Round]:
    """Play one round of each case in both profiles."""
    cases = (
        Case(HONEST),
        Case(DEAD_FOLLOWER, dead=RIVAL),
        Case(SILENT_FOLLOWER, silent=RIVAL),
        Case(CALLING_FOLLOWER, refusing=RIVAL),
        Case(DEAD_LEADER, dead=LEADER),
        Case(MOVED_MONEY, lie=with_moved_money(right, LEADER, RIVAL, PERCENT)),
        Case(CHOSEN_PLANS, lie=with_chosen_plans(market, right, LEADER)),
    )
    return [play(market, profile, case) for case in cases for profile in PROFILES]


@dataclass(frozen=True, slots=True)
class Alteration:
    """A result that a leader has altered."""

    what: str
    changes: dict[str, float]
    """By microgrid, its gain over the day less that by the right result, in currency."""
    judged: str
    """What delegates say that know all bids."""
    decided: dict[str, bool]
    """By profile, whether delegates decide it that know only their own bid."""


def propose_altered(market: Market, right: Result) -> list[Alteration]:
    """Let the first leader propose results that are not the right one."""
    altered = {
        f"pays {RIVAL} {PERCENT} % less, itself as much more": with_moved_money(
            right, LEADER, RIVAL, PERCENT
        ),
        f"claims that {RIVAL} alone would waste its surplus": with_wasted_surplus(
            market, right, RIVAL
        ),
    }
    for name in (OUTSIDER, RIVAL, BUYER):
        altered[f"leaves out the bid of {name}"] = market.solved(name)
    honest, found = gains(right, right), []
    for what, result in altered.items():
        case, data = Case(what, lie=result, bids_with_leader=True), encode(result)
        found.append(
            Alteration(
                what=what,
                changes={name: gain - honest[name] for name, gain in gains(right, result).items()},
                judged=market.judged(data, list(market.bids)),
                decided={
                    profile: play(market, profile, case).decided == data for profile in PROFILES
                },
            )
        )
    return found


@dataclass(frozen=True, slots=True)
class Choice:
    """The first hour by the right result, and by a leader's choice among plans of the same cost."""

    costs: tuple[dict[str, float], dict[str, float]]
    """By microgrid, what it pays after transfers, in currency."""
    prices: tuple[dict[str, float], dict[str, float]]
    """By seller, what it gets for a kWh, in currency."""
    dearer_nano: int
    """What the chosen plans cost more over the day, with trade and without."""


def choose_plans(market: Market, right: Result) -> Choice:
    """Let the first leader choose among plans that cost the same."""
    chosen = with_chosen_plans(market, right, LEADER)
    return Choice(
        costs=(first_costs(market, right), first_costs(market, chosen)),
        prices=(sale_prices(market, right), sale_prices(market, chosen)),
        dearer_nano=_cost_nano(chosen) - _cost_nano(right),
    )


def _cost_nano(result: Result) -> int:
    return sum(result.certificate.cost_nano) + sum(result.certificate.alone_cost_nano)


def clear_on_ledgers(market: Market, right: Result) -> list[LedgerRun]:
    """Send right and altered clearings of the first hour to three ledgers."""
    lacking = market.solved(RIVAL)
    moved = with_moved_money(right, LEADER, RIVAL, PERCENT)
    chosen = outranking(market, with_chosen_plans(market, right, LEADER), right)
    all_four = {"all four": Sent("validator-2", right)}
    left_out = {
        f"all but {RIVAL}, which it names as left out": Sent("validator-1", lacking, (RIVAL,))
    }
    silent = {f"all but {RIVAL}, without saying so": Sent("validator-1", lacking)}
    paid_less = {f"all four, {RIVAL} paid {PERCENT} % less": Sent("validator-1", moved)}
    by_choice = {f"all four, by the plans that {LEADER} chose": Sent("validator-1", chosen)}
    runs = (silent | left_out, all_four | left_out | paid_less, by_choice | all_four)
    return [(list(sent), cleared_hour(market, list(sent.values()))) for sent in runs]
