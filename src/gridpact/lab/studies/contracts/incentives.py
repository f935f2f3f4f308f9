"""What cheating brings under the paper's rules and under ours."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import msgspec

from gridpact.core.model import LineKind
from gridpact.core.units import NANO_PER_CURRENCY, QUANTITY_MAX, WH_PER_KWH
from gridpact.lab.studies.consensus.market import NAMES as TRADERS
from gridpact.lab.studies.consensus.market import factors_of
from gridpact.lab.studies.contracts.season import TARIFF, Change, agree, play_season
from gridpact.ledger.rules.scoring import NEW_MEMBER
from gridpact.ledger.settlement import Registers
from gridpact.ledger.settlement.score_parts import (
    CONSUMER_FACTORS,
    GENERATOR_FACTORS,
    POINT_MICRO,
    score_micro,
)
from gridpact.markets.bilateral.io.contracts import FileContract
from gridpact.markets.bilateral.io.settlement import Round, Settled
from gridpact.markets.bilateral.rules import DEFAULT_RULES, PAPER_RULES, BilateralRules

CAPPED_KWH = 500
"""What a pair may count for: participants of the study trade about as much in a day."""
CAPPED_RULES = msgspec.structs.replace(DEFAULT_RULES, scored_pair_wh=CAPPED_KWH * WH_PER_KWH)
OUR_RULES = msgspec.structs.replace(DEFAULT_RULES, scored_pair_wh=QUANTITY_MAX)
ENERGY_WH = 10 * WH_PER_KWH
PRICE = 550_000
SPLIT = "p05"
"""One of those with most volume."""
NAMES = 3
WASHED_KWH = 10_000
WASHERS = ("wash-a", "wash-b")


@dataclass(frozen=True, slots=True)
class Cheat:
    """One way to cheat, with what it brings or costs."""

    what: str
    unit: str
    paper: float
    """Under the paper's rules."""
    ours: float
    """Under ours, where pairs count for all that they trade."""
    capped: float
    """Under ours, where they count for `CAPPED_KWH` a day."""


def cheats() -> list[Cheat]:
    """Play all of them."""
    rules = (PAPER_RULES, OUR_RULES, CAPPED_RULES)
    washed = [_washed(each) for each in rules]
    honest = [play_season(each).settled for each in rules]
    return [
        Cheat(
            "two sign 10 kWh and neither keeps it, without credit: together they pay",
            "yuan",
            *(joint_default(each, 0) for each in rules),
        ),
        Cheat(
            "the same with 50 points of credit each",
            "yuan",
            *(joint_default(each, 50) for each in rules),
        ),
        Cheat(
            f"a member trades under {NAMES} names for 200 days: more of others' fines",
            "yuan",
            *(_shares(each, _split) - _shares(each) for each in rules),
        ),
        Cheat(
            f"a member sells itself {WASHED_KWH:,} kWh a day for 200 days: others' fines",
            "yuan",
            *(_sum(each, LineKind.FINE_SHARE) for each in washed),
        ),
        Cheat(
            "the network fees that it pays for that",
            "yuan",
            *(-_sum(each, LineKind.NETWORK_FEE) for each in washed),
        ),
        Cheat("its score then", "points", *(mean_score(each, WASHERS) for each in washed)),
        Cheat("the mean score of all others", "points", *(mean_score(each) for each in washed)),
        Cheat("the same when nobody cheats", "points", *(mean_score(each) for each in honest)),
    ]


def joint_default(rules: BilateralRules, credit: int) -> float:
    """Return what two pay together, in yuan, who sign a contract and do nothing."""
    parts = msgspec.structs.replace(NEW_MEMBER, credit_micro=credit * POINT_MICRO)
    found = Settled(scores={"a": parts, "b": parts})
    day = Round(found, TARIFF, rules)
    day.slot(0, [agree("a", "b", ENERGY_WH, PRICE)], {"a": Registers(0, 0), "b": Registers(0, 0)})
    day.end(1)
    return abs(sum(found.sum_nano(name) for name in "ab")) / NANO_PER_CURRENCY


def _shares(rules: BilateralRules, change: Change = lambda agreed: agreed) -> float:
    """Return what the member gets of others' fines, under all of its names."""
    lines = play_season(rules, change).settled
    names = [name for name in lines.lines if name.startswith(SPLIT)]
    return sum(lines.sum_nano(name, LineKind.FINE_SHARE) for name in names) / NANO_PER_CURRENCY


def _split(agreed: list[FileContract]) -> list[FileContract]:
    """Divide what the member sells among its names."""
    found = []
    for each in agreed:
        if each.seller != SPLIT:
            found.append(each)
            continue
        part_wh = each.energy_wh // NAMES
        parts_wh = [each.energy_wh - (NAMES - 1) * part_wh, *[part_wh] * (NAMES - 1)]
        found += [
            replace(each, seller=f"{SPLIT}-{number}", energy_wh=wh)
            for number, wh in enumerate(parts_wh)
            if wh
        ]
    return found


def _washed(rules: BilateralRules) -> Settled:
    """Play the season with one more member, who trades with itself."""
    more = agree(*WASHERS, WASHED_KWH * WH_PER_KWH, PRICE)
    return play_season(rules, lambda agreed: [*agreed, more]).settled


def _sum(settled: Settled, kind: LineKind) -> float:
    """Return what the member that trades with itself gets, in yuan."""
    return sum(settled.sum_nano(name, kind) for name in WASHERS) / NANO_PER_CURRENCY


def mean_score(settled: Settled, names: Sequence[str] = TRADERS) -> float:
    """Return a mean over participants, in points."""
    factors = {WASHERS[0]: GENERATOR_FACTORS, WASHERS[1]: CONSUMER_FACTORS}
    total = sum(
        score_micro(settled.scores[name], factors.get(name) or factors_of(name)) for name in names
    )
    return total / len(names) / POINT_MICRO
