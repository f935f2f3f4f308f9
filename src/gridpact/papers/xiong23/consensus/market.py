"""A seeded market of 30 participants over 200 rounds, reduced to the inputs of the scores.

The set-up follows [XIONG23], section 5: 15 generators and 15 consumers trade once a day,
participants 17 and 29 default, 1 and 3 sell green certificates, 16 and 25 buy them, and 1, 2 and 5
"have more transactions and fewer defaults". Volumes, positions and probabilities are ours, because
our copy of the paper lacks its tables.
"""

from dataclasses import dataclass

import msgspec
import numpy as np

from gridpact.core.units import WH_PER_KWH
from gridpact.ledger.settlement.score_parts import (
    CONSUMER_FACTORS,
    GENERATOR_FACTORS,
    Factors,
    ScoreParts,
    first_parts,
    score_micro,
)
from gridpact.ledger.settlement.scores import (
    CarbonPosition,
    Delivery,
    after_certificates,
    after_cycle,
    after_round,
    after_trades,
)

SIDE = 15
NAMES = tuple(f"p{number:02}" for number in range(1, 2 * SIDE + 1))
GENERATORS, CONSUMERS = NAMES[:SIDE], NAMES[SIDE:]
RENEWABLE = GENERATORS[:10]
STRONG_KWH = {"p01": 1000, "p02": 880, "p05": 890}
"""Mean daily volume of the participants that the paper names; the others draw from `WEAK_KWH`.

The values are fitted: participant 1 is the heaviest on most days, as in the paper's section 5.2.1.
"""
STRONG_LEFT = {"p01": 100, "p02": 96, "p05": 97}
"""Unused carbon allowances of participants 1, 2 and 5 in the last cycle, in tonnes."""
WEAK_KWH = (250, 700)
DAILY = (850, 1150)
"""Bounds of a day's volume, in thousandths of its mean."""
DEFAULTERS = ("p17", "p29")
DEFAULT_PERMILLE = 700
"""Share of their purchases that the defaulters consume."""
SLIP_PERMILLE = {True: 5, False: 20}
"""Daily probability that another participant falls short, keyed by whether it is a strong one."""
FAULT_PERMILLE = 10
"""Daily probability that a generator's line fails."""
SELLERS, BUYERS = ("p01", "p03"), ("p16", "p25")
SALE_EVERY = 20
"""Interval, in rounds, at which the sellers transfer half their certificates to the next buyer."""


@dataclass(frozen=True, slots=True)
class Season:
    """Scores of all rounds, excluding the component that depends on the network."""

    seed: int
    boards: list[dict[str, ScoreParts]]
    """Score components by round and participant, before decay; `participation_micro` is 0."""


def factors_of(name: str) -> Factors:
    """Return the weighting factors of a participant's score, which depend on its market role."""
    return GENERATOR_FACTORS if name in GENERATORS else CONSUMER_FACTORS


def scores_of(
    board: dict[str, ScoreParts], participation_micro: dict[str, int], factors: dict[str, Factors]
) -> dict[str, int]:
    """Return the scores in millionths of a point, including the given participation component."""
    return {
        name: score_micro(
            msgspec.structs.replace(parts, participation_micro=participation_micro.get(name, 0)),
            factors[name],
        )
        for name, parts in board.items()
    }


def simulate_season(seed: int, rounds: int, sellers: tuple[str, ...] = SELLERS) -> Season:
    """Simulate daily settlement rounds, in which `sellers` sell green certificates."""
    rng = np.random.default_rng([seed, 1])
    means = mean_volumes_kwh(rng)
    board = after_cycle({name: first_parts(has_quota=True) for name in NAMES}, _positions(rng))
    generated_wh = dict.fromkeys(RENEWABLE, 0)
    moved = dict.fromkeys(NAMES, 0)
    boards = []
    for k in range(1, rounds + 1):
        deals = deals_of_day(rng, means)
        faults = {name: 1 for name in GENERATORS if rng.integers(1000) < FAULT_PERMILLE}
        board = after_trades(board, deals, faults)
        for deal in deals:
            if deal.seller in generated_wh:
                generated_wh[deal.seller] += deal.given_wh
        issued = {name: generated_wh.get(name, 0) // (1000 * WH_PER_KWH) for name in NAMES}
        if k % SALE_EVERY == 0:
            buyer = BUYERS[k // SALE_EVERY % len(BUYERS)]
            for seller in sellers:
                sold = (issued[seller] + moved[seller]) // 2
                moved[seller] -= sold
                moved[buyer] += sold
        board = after_certificates(board, {name: issued[name] + moved[name] for name in NAMES})
        boards.append(board)
        board = after_round(board, round_number=k, leader="", acknowledged=())
    return Season(seed, boards)


def mean_volumes_kwh(rng: np.random.Generator) -> dict[str, int]:
    """Draw each participant's mean daily volume."""
    return {name: STRONG_KWH.get(name, int(rng.integers(*WEAK_KWH))) for name in NAMES}


def _positions(rng: np.random.Generator) -> dict[str, CarbonPosition]:
    """Draw carbon positions: renewable generators have spare allowances, the others a deficit."""
    positions = {}
    for name in NAMES:
        low, high = (-20, 70) if name in CONSUMERS else (20, 60) if name in RENEWABLE else (-100, 0)
        left = STRONG_LEFT.get(name, int(rng.integers(low, high)))
        positions[name] = CarbonPosition(quota=200 + left, bought=0, sold=0, emitted=200)
    return positions


def deals_of_day(rng: np.random.Generator, means: dict[str, int]) -> list[Delivery]:
    """Draw a day's volumes and match sellers with buyers greedily, in order."""
    wh = {name: means[name] * int(rng.integers(*DAILY)) for name in NAMES}
    supply = sum(wh[name] for name in GENERATORS)
    demand = sum(wh[name] for name in CONSUMERS)
    left = {name: wh[name] * supply // demand for name in CONSUMERS}
    left[CONSUMERS[-1]] += supply - sum(left.values())
    fulfilled = {name: _fulfilled_permille(rng, name) for name in NAMES}
    buyers = iter(CONSUMERS)
    buyer = next(buyers)
    deals = []
    for seller in GENERATORS:
        offered = wh[seller]
        while offered:
            while not left[buyer]:
                buyer = next(buyers)
            energy_wh = min(offered, left[buyer])
            offered -= energy_wh
            left[buyer] -= energy_wh
            exported, imported = (energy_wh * fulfilled[name] // 1000 for name in (seller, buyer))
            deals.append(Delivery(seller, buyer, energy_wh, exported, imported))
    return deals


def _fulfilled_permille(rng: np.random.Generator, name: str) -> int:
    """Draw the share of its contract that a participant fulfils on one day."""
    if name in DEFAULTERS:
        return DEFAULT_PERMILLE
    slips = rng.integers(1000) < SLIP_PERMILLE[name in STRONG_KWH]
    return int(rng.integers(700, 950)) if slips else 1000
