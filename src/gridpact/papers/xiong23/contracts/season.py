"""Two hundred days of contracts between 30 participants, settled under the ledger's rules."""

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass

import numpy as np

from gridpact.core.model import BillLine, SlotTariff
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.scores.scoring import NEW_MEMBER
from gridpact.ledger.settlement import Registers
from gridpact.ledger.settlement.score_parts import POINT_MICRO
from gridpact.markets.bilateral.io.contracts import FileContract
from gridpact.markets.bilateral.io.settlement import FileSettlement, Round
from gridpact.markets.bilateral.rules import BilateralRules
from gridpact.papers.xiong23.consensus.market import (
    DEFAULT_PERMILLE,
    DEFAULTERS,
    deals_of_day,
    mean_volumes_kwh,
)

ROUNDS = 200
DEFAULT_EVERY = 2
"""Days from one default to the next; our copy of the paper does not say how often."""
TARIFF = SlotTariff(750_000, 400_000, 40_000, "study", "")
"""Retail 0.75, feed-in 0.40 and network fee 0.04 yuan/kWh. Source: [XIONG23], section 5.1."""
PRICES = (450_000, 660_000)
"""Bounds of the random contract prices; our copy lacks the paper's tables 1 and 2."""


Change = Callable[[list[FileContract]], list[FileContract]]
"""Transforms a day's contracts, to model a cheating strategy."""


@dataclass(frozen=True, slots=True)
class Season:
    """Results of all days."""

    settled: FileSettlement
    credit: list[dict[str, float]]
    """Each participant's credit after each day, in points."""
    last_day: dict[str, list[BillLine]]
    """Bill lines of the last day, by participant."""
    agreed: list[FileContract]
    """Contracts of the last day."""


def simulate_season(
    rules: BilateralRules, change: Change = lambda agreed: agreed, rounds: int = ROUNDS
) -> Season:
    """Simulate daily trading; every second day, 17 and 29 consume only 70 % of their purchases."""
    rng = np.random.default_rng([0, 51])
    means = mean_volumes_kwh(rng)
    settled = FileSettlement()
    credit: list[dict[str, float]] = []
    before: dict[str, int] = {}
    agreed: list[FileContract] = []
    for number in range(1, rounds + 1):
        agreed = change(
            [
                agree(deal.seller, deal.buyer, deal.contracted_wh, int(rng.integers(*PRICES)))
                for deal in deals_of_day(rng, means)
            ]
        )
        for contract in agreed:
            for name in (contract.seller, contract.buyer):
                settled.scores.setdefault(name, NEW_MEMBER)
        before = {name: len(lines) for name, lines in settled.lines.items()}
        day = Round(settled, TARIFF, rules)
        metered = _read_meters(agreed, number)
        day.slot(number * SECONDS_PER_DAY, agreed, metered)
        day.end(number, number * SECONDS_PER_DAY, metered)
        credit.append(
            {name: parts.credit_micro / POINT_MICRO for name, parts in settled.scores.items()}
        )
    last_day = {name: lines[before.get(name, 0) :] for name, lines in settled.lines.items()}
    return Season(settled, credit, last_day, agreed)


def agree(seller: str, buyer: str, energy_wh: int, price_micro_per_kwh: int) -> FileContract:
    """Return a contract without a date or a source file."""
    return FileContract(0, 0, seller, buyer, energy_wh, price_micro_per_kwh, 0)


def _read_meters(agreed: Sequence[FileContract], number: int) -> dict[str, Registers]:
    """Return each participant's meter registers for a day."""
    sold_wh: dict[str, int] = defaultdict(int)
    bought_wh: dict[str, int] = defaultdict(int)
    for contract in agreed:
        sold_wh[contract.seller] += contract.energy_wh
        bought_wh[contract.buyer] += contract.energy_wh
    for name in DEFAULTERS if number % DEFAULT_EVERY == 0 else ():
        bought_wh[name] = bought_wh[name] * DEFAULT_PERMILLE // 1000
    return {name: Registers(sold_wh[name], bought_wh[name]) for name in {*sold_wh, *bought_wh}}
