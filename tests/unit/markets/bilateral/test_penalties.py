"""Hand-computed damages, fines and fine shares; see [XIONG23], (32)-(34)."""

from fractions import Fraction
from itertools import pairwise
from random import Random

import msgspec
import pytest
from tests.support.bilateral_harness import (
    PAPER,
    PRICE,
    DealBench,
    deal,
    genesis_of_deals,
    terms_of,
)
from tests.support.ledger_harness import LENGTH_S, SLOT, UNIT

from gridpact.core.model import LineKind
from gridpact.ledger.scores.scoring import NEW_MEMBER
from gridpact.ledger.settlement import Registers
from gridpact.markets.bilateral.io.contracts import FileContract
from gridpact.markets.bilateral.io.settlement import FileSettlement, Round
from gridpact.markets.bilateral.penalties import PairFine, fine_nano, share_pooled, share_singly
from gridpact.markets.bilateral.rules import (
    DEFAULT_RULES,
    PAPER_PENALTIES,
    PENALTIES,
    BilateralRules,
    market_problems,
)
from gridpact.node import SimulatedKeys

MEMBERS = ("ann", "bea", "cem", "sol")
PAIRS = (("sol", "bea"), ("ann", "cem"))
KEPT = {"sol": 10_000, "bea": -10_000, "ann": 10_000, "cem": -10_000}
LITERAL = msgspec.structs.replace(DEFAULT_RULES, penalties=PAPER_PENALTIES)


def two_days(second: dict[str, int], rules: BilateralRules = DEFAULT_RULES) -> DealBench:
    """Fulfil two 10 kWh contracts on the first day, then apply the given readings."""
    bench = DealBench(*MEMBERS, rules=rules)
    for number, metered_wh in enumerate((KEPT, KEPT | second)):
        start_s = SLOT + number * LENGTH_S
        if number:
            prices = msgspec.structs.replace(PAPER, billing_day="2023-11-15")
            bench.open(first_s=start_s, prices=prices)
        for seller, buyer in PAIRS:
            bench.accept(deal(bench, seller, terms_of(seller, buyer, 10_000), first_s=start_s))
        bench.settle(metered_wh, first_s=start_s)
    return bench


def amounts_by_member(bench: DealBench, kind: LineKind) -> dict[str, int]:
    return {name: nano for name in MEMBERS if (nano := bench.sum_nano(name, kind))}


def credit(bench: DealBench) -> dict[str, int]:
    scores = {name: bench.score(name) for name in MEMBERS}
    return {
        name: score.credit_micro // 10**6 for name, score in scores.items() if score is not None
    }


def test_a_fine_grows_with_the_credit_lost_and_goes_to_compliant_members() -> None:
    bench = two_days({"sol": 7_000})
    assert credit(bench) == {"ann": 75, "bea": 75, "cem": 75, "sol": 35}
    # 3 kWh at .75 - .55 - .04, and 15 points: 15 % of that.
    assert amounts_by_member(bench, LineKind.DAMAGES) == {"sol": -480_000_000, "bea": 480_000_000}
    assert amounts_by_member(bench, LineKind.FINE) == {"sol": -72_000_000}
    assert amounts_by_member(bench, LineKind.FINE_SHARE) == {"ann": 36_000_000, "cem": 36_000_000}


def test_a_defaulting_buyer_pays_the_sellers_loss_against_the_feed_in_tariff() -> None:
    bench = two_days({"bea": -4_000})
    assert amounts_by_member(bench, LineKind.DAMAGES) == {"bea": -900_000_000, "sol": 900_000_000}
    assert bench.sum_nano("sol") == 2 * 5_500_000_000


def test_a_joint_default_pays_both_losses_to_other_members() -> None:
    bench = two_days({"sol": 5_000, "bea": -6_000})
    assert amounts_by_member(bench, LineKind.DAMAGES) == {}
    # Sol: 5 kWh at .16, 25 points; Bea: 4 kWh at .15, 20 points.
    assert amounts_by_member(bench, LineKind.FINE) == {"sol": -1_000_000_000, "bea": -720_000_000}
    assert amounts_by_member(bench, LineKind.FINE_SHARE) == {"ann": 860_000_000, "cem": 860_000_000}


def test_our_reading_of_the_paper_takes_one_unit_a_point_and_no_loss_of_a_joint_default() -> None:
    bench = two_days({"sol": 5_000, "bea": -6_000}, LITERAL)
    assert amounts_by_member(bench, LineKind.DAMAGES) == {}
    assert amounts_by_member(bench, LineKind.FINE) == {"sol": -25 * UNIT, "bea": -20 * UNIT}
    assert amounts_by_member(bench, LineKind.FINE_SHARE) == {
        "ann": 45 * UNIT // 2,
        "cem": 45 * UNIT // 2,
    }


def test_the_pledge_for_point_fines_is_escrowed_once_per_round() -> None:
    bench = DealBench(*MEMBERS, rules=LITERAL, slots=2)
    for number in range(2):
        bench.accept(deal(bench, "sol", terms_of("sol", "bea", 10_000, number=number)))
    bench.settle({})
    assert bench.account("sol")[1] == 100 * UNIT + 2 * 1_600_000_000
    bench.settle({}, first_s=SLOT + LENGTH_S)
    assert bench.account("sol")[1] == 0


def test_where_nobody_with_credit_is_left_the_fund_gets_the_fine() -> None:
    bench = DealBench()
    bench.accept(deal(bench, "sol", terms_of("sol", "bea", 10_000)))
    bench.settle({"bea": -10_000})
    assert bench.system("fund") == 160_000_000
    assert bench.sum_nano("bea", LineKind.DAMAGES) == 1_600_000_000


def test_a_member_without_credit_pays_the_minimum_fine() -> None:
    assert fine_nano(PENALTIES, 1_001, 0) == 101
    assert fine_nano(PAPER_PENALTIES, 1_001, 0) == 0
    assert fine_nano(PENALTIES, 10**9, 100_000_000) == 10**9


@pytest.mark.parametrize("missing_wh", [499, 501])
def test_a_shortfall_within_the_tolerance_costs_damages_and_no_fine(missing_wh: int) -> None:
    keys = SimulatedKeys(7)
    market = genesis_of_deals(keys).markets[0]
    assert market.scores is not None
    scores = msgspec.structs.replace(market.scores, tolerance_permille=50)
    bench = DealBench(*MEMBERS, scores=scores)
    bench.accept(deal(bench, "sol", terms_of("sol", "bea", 10_000)))
    bench.settle(KEPT | {"sol": 10_000 - missing_wh})
    assert amounts_by_member(bench, LineKind.DAMAGES)["bea"] == missing_wh * 160_000
    excused = missing_wh <= 500
    assert (LineKind.FINE in {line.kind for line in bench.lines["sol"]}) is not excused
    assert credit(bench)["sol"] == (100 if excused else 0)


@pytest.mark.parametrize("seed", range(20))
def test_pooled_fines_are_within_a_nano_of_the_exact_shares(seed: int) -> None:
    rng = Random(seed)
    names = [f"m{number}" for number in range(8)]
    compliant = names[: rng.randrange(7)]
    credit_micro = {name: rng.choice([0, 1, rng.randrange(10**8)]) for name in compliant}
    fines = [PairFine(rng.randrange(10 ** rng.randrange(16)), rng.sample(names, 2)) for _ in names]
    exact = dict.fromkeys(compliant, Fraction())
    for amount_nano, parties in fines:
        eligible = {n: micro for n, micro in credit_micro.items() if micro and n not in parties}
        for name, micro in eligible.items():
            exact[name] += Fraction(amount_nano * micro, sum(eligible.values()))
    pooled = share_pooled(fines, credit_micro)
    assert sum(pooled.values()) == sum(share_singly(fines, credit_micro).values())
    assert all(abs(pooled[name] - exact[name]) < 1 for name in compliant)


def test_pooling_reads_credit_in_proportion_to_fines_plus_members() -> None:
    reads = []

    class Credit(dict[str, int]):
        def __getitem__(self, name: str) -> int:
            reads.append(name)
            return super().__getitem__(name)

    credit_micro = Credit({f"m{number}": 10**6 for number in range(300)})
    shares = share_pooled([PairFine(299, ("sol", name)) for name in credit_micro], credit_micro)
    assert set(shares.values()) == {299}
    assert len(reads) <= 2 * (300 + 300)


def test_a_greater_shortfall_never_costs_less() -> None:
    """The whole of damages and fine, for a seller with 60 points of credit."""
    paid_nano = []
    for missing_wh in range(0, 1_001, 50):
        parts = msgspec.structs.replace(NEW_MEMBER, credit_micro=60_000_000)
        result = FileSettlement(scores={"sol": parts, "bea": parts})
        day = Round(result, PAPER, DEFAULT_RULES)
        contract = FileContract(0, 0, "sol", "bea", 1_000, PRICE, 0)
        metered = {"sol": Registers(1_000 - missing_wh, 0), "bea": Registers(0, 1_000)}
        day.slot(0, [contract], metered)
        day.end(1, 0, metered)
        paid_nano.append(-result.sum_nano("sol", LineKind.DAMAGES, LineKind.FINE))
    assert paid_nano[0] == 0
    assert all(less < more for less, more in pairwise(paid_nano))


def test_a_genesis_file_without_scores_is_refused() -> None:
    market = msgspec.structs.replace(genesis_of_deals(SimulatedKeys(7)).markets[0], scores=None)
    assert market_problems(market) == [
        "market lv1: penalties depend on scores; add the scores register"
    ]
