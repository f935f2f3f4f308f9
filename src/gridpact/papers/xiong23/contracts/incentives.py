"""Payoffs of cheating under our reading of the paper's rules and under our own rules."""

from collections.abc import Sequence
from dataclasses import dataclass

import msgspec

from gridpact.core.model import LineKind
from gridpact.core.units import NANO_PER_CURRENCY, QUANTITY_MAX, WH_PER_KWH
from gridpact.ledger.scores.scoring import NEW_MEMBER
from gridpact.ledger.settlement import Registers
from gridpact.ledger.settlement.score_parts import (
    CONSUMER_FACTORS,
    GENERATOR_FACTORS,
    POINT_MICRO,
    score_micro,
)
from gridpact.markets.bilateral.io.contracts import FileContract
from gridpact.markets.bilateral.io.settlement import FileSettlement, Round
from gridpact.markets.bilateral.rules import DEFAULT_RULES, PAPER_RULES, BilateralRules
from gridpact.papers.xiong23.consensus.market import NAMES as TRADERS
from gridpact.papers.xiong23.consensus.market import factors_of
from gridpact.papers.xiong23.contracts.season import TARIFF, Change, agree, simulate_season

CAPPED_KWH = 500
"""Cap on the scored daily volume of a pair; it is about a participant's usual daily volume."""
CAPPED_RULES = msgspec.structs.replace(DEFAULT_RULES, scored_pair_wh=CAPPED_KWH * WH_PER_KWH)
OUR_RULES = msgspec.structs.replace(DEFAULT_RULES, scored_pair_wh=QUANTITY_MAX)
ENERGY_WH = 10 * WH_PER_KWH
PRICE = 550_000
SPLIT = "p05"
"""The member that trades under several identities; it has one of the largest volumes."""
NAMES = 3
WASHED_KWH = 10_000
WASHERS = ("wash-a", "wash-b")


@dataclass(frozen=True, slots=True)
class Cheat:
    """A cheating strategy and its payoff or cost under each set of rules."""

    what: str
    unit: str
    paper: float
    """Result under our reading of the paper, in which a lost point costs one yuan."""
    ours: float
    """Result under our rules, with a pair's whole volume counting towards its score."""
    capped: float
    """Result under our rules, with a pair's scored volume capped at `CAPPED_KWH` a day."""


def cheats() -> list[Cheat]:
    """Simulate every cheating strategy."""
    rules = (PAPER_RULES, OUR_RULES, CAPPED_RULES)
    washed = [_simulate_wash_trading(variant) for variant in rules]
    honest = [simulate_season(variant).settled for variant in rules]
    return [
        Cheat(
            "joint cost if both parties default on 10 kWh, with no credit",
            "yuan",
            *(joint_default(variant, 0) for variant in rules),
        ),
        Cheat(
            "joint cost if both default, with 50 points of credit each",
            "yuan",
            *(joint_default(variant, 50) for variant in rules),
        ),
        Cheat(
            f"extra share of fines from trading under {NAMES} identities for 200 days",
            "yuan",
            *(_shares(variant, _split) - _shares(variant) for variant in rules),
        ),
        Cheat(
            f"share of fines from wash-trading {WASHED_KWH:,} kWh a day for 200 days",
            "yuan",
            *(_sum(variant, LineKind.FINE_SHARE) for variant in washed),
        ),
        Cheat(
            "network fees of that wash trading",
            "yuan",
            *(-_sum(variant, LineKind.NETWORK_FEE) for variant in washed),
        ),
        Cheat(
            "score of the wash trader",
            "points",
            *(mean_score(variant, WASHERS) for variant in washed),
        ),
        Cheat(
            "mean score of the other members",
            "points",
            *(mean_score(variant) for variant in washed),
        ),
        Cheat(
            "mean score without a wash trader",
            "points",
            *(mean_score(variant) for variant in honest),
        ),
    ]


def joint_default(rules: BilateralRules, credit: int) -> float:
    """Return the joint cost, in yuan, of two members that sign a contract and both default."""
    parts = msgspec.structs.replace(NEW_MEMBER, credit_micro=credit * POINT_MICRO)
    settled = FileSettlement(scores={"a": parts, "b": parts})
    day = Round(settled, TARIFF, rules)
    metered = dict.fromkeys("ab", Registers(0, 0))
    day.slot(0, [agree("a", "b", ENERGY_WH, PRICE)], metered)
    day.end(1, 0, metered)
    return abs(sum(settled.sum_nano(name) for name in "ab")) / NANO_PER_CURRENCY


def _shares(rules: BilateralRules, change: Change = lambda agreed: agreed) -> float:
    """Return the yuan that member `SPLIT` gets from others' fines, over all its identities."""
    lines = simulate_season(rules, change).settled
    names = [name for name in lines.lines if name.startswith(SPLIT)]
    return sum(lines.sum_nano(name, LineKind.FINE_SHARE) for name in names) / NANO_PER_CURRENCY


def _split(agreed: list[FileContract]) -> list[FileContract]:
    """Split the sales of member `SPLIT` among several identities (a Sybil attack)."""
    contracts = []
    for contract in agreed:
        if contract.seller != SPLIT:
            contracts.append(contract)
            continue
        part_wh = contract.energy_wh // NAMES
        parts_wh = [contract.energy_wh - (NAMES - 1) * part_wh, *[part_wh] * (NAMES - 1)]
        contracts += [
            msgspec.structs.replace(contract, seller=f"{SPLIT}-{number}", energy_wh=wh)
            for number, wh in enumerate(parts_wh)
            if wh
        ]
    return contracts


def _simulate_wash_trading(rules: BilateralRules) -> FileSettlement:
    """Simulate the season with an additional member that wash-trades with itself."""
    more = agree(*WASHERS, WASHED_KWH * WH_PER_KWH, PRICE)
    return simulate_season(rules, lambda agreed: [*agreed, more]).settled


def _sum(settled: FileSettlement, kind: LineKind) -> float:
    """Return the wash trader's total of one kind of bill line, in yuan."""
    return sum(settled.sum_nano(name, kind) for name in WASHERS) / NANO_PER_CURRENCY


def mean_score(settled: FileSettlement, names: Sequence[str] = TRADERS) -> float:
    """Return the mean score of the given participants, in points."""
    factors = {WASHERS[0]: GENERATOR_FACTORS, WASHERS[1]: CONSUMER_FACTORS}
    total = sum(
        score_micro(settled.scores[name], factors.get(name) or factors_of(name)) for name in names
    )
    return total / len(names) / POINT_MICRO
