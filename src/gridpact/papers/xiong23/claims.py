"""Claims of [XIONG23]: scores, contracts and penalties, and Raft whose votes are scores."""

from collections.abc import Mapping, Sequence
from itertools import pairwise
from statistics import fmean

import numpy as np

from gridpact.core.units import MICRO_PER_CURRENCY, NANO_PER_CURRENCY, PERMILLE
from gridpact.ledger.settlement.score_parts import POINT_MICRO
from gridpact.ledger.settlement.scores import PAPER_RULES, ScoreRules
from gridpact.markets.bilateral.rules import price_band
from gridpact.papers.claims import (
    Control,
    PaperClaim,
    Studies,
    by_construction,
    compare_with_control,
    from_claim,
    from_numbers,
    numbers,
    on_own_design,
    on_stand_in,
    unknown,
)
from gridpact.papers.page import percent
from gridpact.papers.xiong23.consensus.claims import FITTED_VOLUMES, credit_curves
from gridpact.papers.xiong23.consensus.elections import ELECTIONS
from gridpact.papers.xiong23.consensus.figures import certificate_parts
from gridpact.papers.xiong23.consensus.market import BUYERS, SALE_EVERY, SELLERS, simulate_season
from gridpact.papers.xiong23.consensus.rounds import ROUNDS
from gridpact.papers.xiong23.consensus.study import SEED
from gridpact.papers.xiong23.contracts.season import TARIFF
from gridpact.papers.xiong23.contracts.study import is_rising
from gridpact.papers.xiong23.weighted_raft import CommitTimes

CHI_SQUARED_MAX = 58.3
"""Chi-squared critical value at p = 0.001 for 200 elections among 30 equal participants."""
CENT = 0.01
PLAIN_RANGE_MAX_MS = 2
"""Largest range of commit times that count as equal; only signing and disk writes vary."""
BAND_MAX = 10
"""Widest range, in points, of a credit score that counts as settled: twice the periodic decay."""
DRIFT_MAX = 2
"""Largest drift, in points, of a total score that counts as settled."""
SALES = range(SALE_EVERY, ROUNDS + 1, SALE_EVERY)
"""Rounds with a sale of certificates."""
LINKS = "depends on the link delays, which we drew because our copy gives none"
OUR_INPUTS = "untested, because our inputs and our reading of the formulas decide the result"


def get_runs(studies: Studies, key: str = "runs") -> Sequence[CommitTimes]:
    """Return the closed loop's run for each seed, or its run `without_participation`."""
    runs: Sequence[CommitTimes] = numbers(studies, "closed loop", key)
    return runs


NO_PARTICIPATION = Control(
    "no points for participation, with the first seed",
    lambda studies: get_runs(studies, "without_participation"),
)


def _measure_plain_range(studies: Studies) -> float:
    """Return the largest difference between two days' plain rounds in any run, in ms."""
    return max(float(np.ptp(run.plain_ms / run.rounds)) for run in get_runs(studies))


def _chi_squared(won: Mapping[str, int]) -> float:
    """Return the chi-squared statistic of the election wins against a uniform distribution."""
    mean = fmean(won.values())
    return sum((count - mean) ** 2 / mean for count in won.values())


def _get_winners(studies: Studies, kind: str) -> Mapping[str, int]:
    won: Mapping[str, int] = numbers(studies, "elections", f"winners_{kind}")
    return won


def _is_even(won: Mapping[str, int]) -> bool:
    """Return whether every election has a winner, and the wins are uniformly distributed."""
    return sum(won.values()) == ELECTIONS and _chi_squared(won) < CHI_SQUARED_MAX


def _describe_wins(won: Mapping[str, int]) -> str:
    return f"{min(won.values())} to {max(won.values())} wins, chi-squared {_chi_squared(won):.0f}"


def _describe_fine_shares(studies: Studies) -> str:
    least, *_, most = numbers(studies, "contracts", "fine_shares_nano")
    return (
        f"{least / NANO_PER_CURRENCY:.3f} yuan with the least credit, "
        f"{most / NANO_PER_CURRENCY:.3f} with the most"
    )


def _get_losses(studies: Studies) -> tuple[float, float]:
    """Return a seller's largest loss from a buyer's default in yuan, after and before damages."""
    return (
        numbers(studies, "contracts", "missing"),
        numbers(studies, "contracts", "missing_without_damages"),
    )


def _accepted_prices() -> tuple[float, float]:
    """Return the most that a buyer can pay, with the fee, and the least that a seller can get."""
    band = price_band(TARIFF)
    highest = band[-1] + TARIFF.network_fee_micro_per_kwh
    return highest / MICRO_PER_CURRENCY, band[0] / MICRO_PER_CURRENCY


def _find_dips(credit: Sequence[float]) -> list[int]:
    """Return the rounds after which credit falls."""
    return [k for k, (before, after) in enumerate(pairwise(credit), 1) if after < before]


def _rises_with_dips(credit: Sequence[float]) -> bool:
    """Return whether a credit score ends above 95 and falls only in rounds with periodic decay."""
    dips = _find_dips(credit)
    at_decays = all(k % PAPER_RULES.decay_every == 0 for k in dips)
    return credit[-1] > 95 and bool(dips) and at_decays


def _credit(studies: Studies, name: str) -> list[float]:
    credit: list[float] = numbers(studies, "contracts", "credit", name)
    return credit


def _swing(credit: Sequence[float]) -> float:
    """Return the range of a credit score in the second half of the season, in points."""
    late = credit[len(credit) // 2 :]
    return max(late) - min(late)


def _is_low_and_unsteady(studies: Studies) -> bool:
    defaulting, complying = _credit(studies, "p17"), _credit(studies, "p11")
    return max(defaulting[100:]) < min(complying[100:]) and _swing(defaulting) > _swing(complying)


def _grows_slower(studies: Studies) -> bool:
    """Return whether credit grows less in each third of the season, and ends within a band."""
    for name in ("p01", "p11", "p27"):
        credit = _credit(studies, name)
        third = len(credit) // 3
        gained = [
            later - earlier for earlier, later in pairwise([0.0, *credit[third - 1 :: third]])
        ]
        if gained != sorted(gained, reverse=True) or _swing(credit) > BAND_MAX:
            return False
    return True


def _count_moves(parts: Mapping[str, Sequence[float]]) -> int:
    """Count the sales that lower the sellers' certificate scores and raise a buyer's."""
    return sum(
        all(parts[name][k - 1] < parts[name][k - 2] for name in SELLERS)
        and any(parts[name][k - 1] > parts[name][k - 2] for name in BUYERS)
        for k in SALES
    )


def _count_rising(studies: Studies) -> int:
    """Count the total scores whose mean in the season's second half is clearly above the start."""
    totals = numbers(studies, "elections", "scores").values()
    return sum(fmean(scores[len(scores) // 2 :]) > scores[0] + DRIFT_MAX for scores in totals)


def _drift(studies: Studies) -> float:
    """Return the largest drift of a mean total score in the second half of the season."""
    moved = []
    for scores in numbers(studies, "elections", "scores").values():
        quarter = len(scores) // 4
        third, last = scores[2 * quarter : 3 * quarter], scores[3 * quarter :]
        moved.append(abs(fmean(last) - fmean(third)))
    return max(moved)


CLAIMS = (
    PaperClaim(
        "3.2, (4) and (5)",
        "units sell only within their active and reactive power limits",
        "yes",
        by_construction(
            "the limits are constraints of the model, which the ledger enforces",
            compare_with_control(
                lambda studies: numbers(studies, "contracts", "limit_errors", "ours"),
                lambda errors: errors == 0,
                lambda errors: (
                    f"{errors} sales at or beyond a limit are wrongly accepted or rejected"
                ),
                Control(
                    "units registered without limits",
                    lambda studies: numbers(studies, "contracts", "limit_errors", "control"),
                ),
            ),
        ),
    ),
    PaperClaim(
        "5.1, tables 1 and 2",
        "energy, price, income and credit of each of 30 participants",
        "not in our copy",
        unknown("our copy lacks both tables", "our own table, from random data"),
    ),
    PaperClaim(
        "5.1, tables 1 and 2",
        "participants that pay penalties",
        "17 and 29",
        by_construction(
            "we let these two default, as the paper does",
            from_claim("contracts", "participants that pay penalties"),
        ),
    ),
    PaperClaim(
        "5.1",
        "members with more credit get a larger share of the fines",
        "yes",
        by_construction(
            "equation (34) shares the fines in proportion to credit",
            from_numbers(
                _describe_fine_shares,
                lambda studies: is_rising(numbers(studies, "contracts", "fine_shares_nano")),
            ),
        ),
    ),
    PaperClaim(
        "5.1",
        "the counterparty of a defaulting member is fully compensated",
        "yes",
        by_construction(
            "if only one party defaults, damages are defined as the loss; only buyers default here",
            from_numbers(
                lambda studies: "{:.2f} yuan remain of a loss of {:.2f}".format(
                    *_get_losses(studies)
                ),
                lambda studies: abs(_get_losses(studies)[0]) < CENT < _get_losses(studies)[1],
            ),
        ),
    ),
    PaperClaim(
        "5.1",
        "buyers pay less than 0.75, sellers get more than 0.40 yuan/kWh",
        "yes",
        unknown(
            "the paper reports negotiated prices; the rule that rejects all others is ours",
            "at most {:.6f}, at least {:.6f}".format(*_accepted_prices()),
        ),
    ),
    PaperClaim(
        "5.2.1, table 3",
        "plain Raft elects each of 30 participants about equally often",
        "yes",
        on_stand_in(
            compare_with_control(
                lambda studies: _get_winners(studies, "plain"),
                _is_even,
                _describe_wins,
                Control(
                    "scores are the weights", lambda studies: _get_winners(studies, "weighted")
                ),
                chosen="holds on the local network that we chose, but not on every slower one "
                f"with unequal links; chi-squared may be up to {CHI_SQUARED_MAX}",
            ),
            OUR_INPUTS,
        ),
    ),
    PaperClaim(
        "5.2.1, table 4",
        "wins of participants 1, 2 and 5 in 200 weighted elections",
        "146, 24, 30",
        on_own_design(
            FITTED_VOLUMES,
            from_claim("elections", "weighted Raft: elections won by participants 1 / 2 / 5"),
        ),
    ),
    PaperClaim(
        "5.2.2, figures 1 to 3",
        "rounds of plain Raft all take equally long",
        "yes",
        by_construction(
            "links have fixed delays, so the leader always waits for the same replies",
            from_numbers(
                lambda studies: f"they differ by at most {_measure_plain_range(studies):.1f} ms",
                lambda studies: _measure_plain_range(studies) < PLAIN_RANGE_MAX_MS,
            ),
        ),
    ),
    PaperClaim(
        "5.2.2, figures 1 to 3",
        "rounds of weighted Raft get shorter",
        "yes, with three leaders",
        on_stand_in(
            compare_with_control(
                get_runs,
                lambda runs: all(
                    first > last for first, last in (r.first_and_last_ms for r in runs)
                ),
                lambda runs: "; ".join(
                    "{:.1f} to {:.1f} ms".format(*run.first_and_last_ms) for run in runs
                ),
                NO_PARTICIPATION,
                chosen=f"means of the first and the last quarter of the days; {LINKS}",
            ),
            OUR_INPUTS,
        ),
    ),
    PaperClaim(
        "5.2.3, figures 4 to 6",
        "the time that weighted Raft saves grows with the rounds",
        "yes, with three leaders",
        on_stand_in(
            compare_with_control(
                get_runs,
                lambda runs: all(
                    max(0, run.measure_saving(run.quarter_days)) < run.measure_saving()
                    for run in runs
                ),
                lambda runs: "; ".join(
                    f"{percent(run.measure_saving(run.quarter_days))} to "
                    f"{percent(run.measure_saving())}"
                    for run in runs
                ),
                NO_PARTICIPATION,
                chosen=f"after a quarter of the days and after all; {LINKS}",
            ),
            OUR_INPUTS,
        ),
    ),
    PaperClaim(
        "5.2.3, tables 5 to 7",
        "total time by number of rounds, for three leaders",
        "not in our copy",
        unknown(
            "our copy lacks these tables, and gives no link delays",
            "our own table, from the closed loop",
        ),
    ),
    PaperClaim(
        "5.2.3",
        "time that weighted Raft saves in 200 rounds",
        "about 9 %",
        on_stand_in(
            compare_with_control(
                get_runs,
                lambda runs: all(run.measure_saving() > 0 for run in runs),
                lambda runs: "; ".join(percent(run.measure_saving()) for run in runs),
                NO_PARTICIPATION,
                chosen=f"the test asks only for a saving, because the amount {LINKS}",
            ),
            OUR_INPUTS,
        ),
    ),
    PaperClaim(
        "5.3.1, figure 7",
        "credit of participants 1, 11 and 27 grows more and more slowly and stays within a band",
        "yes",
        on_stand_in(
            from_claim(
                "contracts", "credit of participants 1, 11 and 27 after 200 days", _grows_slower
            ),
            OUR_INPUTS,
        ),
    ),
    PaperClaim(
        "5.3.1, figure 7",
        "credit of participant 17, which defaults often, is low and fluctuates more",
        "yes",
        on_stand_in(
            from_claim(
                "contracts",
                "credit of participant 17 after 200 days",
                _is_low_and_unsteady,
                gap="depends on how often it defaults; we chose every second day",
            ),
            OUR_INPUTS,
        ),
    ),
    PaperClaim(
        "5.3.1, figure 8",
        "credit of a member that always complies rises from 0, with a dip at each decay",
        "a curve that our copy lacks",
        by_construction(
            "the curve plots equations (14), (15) and (24), with a limit of 100 points where our "
            "copy reads 0",
            compare_with_control(
                lambda studies: numbers(studies, "elections", "credit", "complying"),
                _rises_with_dips,
                lambda credit: (
                    f"{credit[-1]:.1f} after {len(credit)} rounds, with "
                    f"{len(_find_dips(credit))} dips"
                ),
                Control(
                    "scores do not decay",
                    lambda _: credit_curves(ROUNDS, rules=ScoreRules(decay_micro=POINT_MICRO))[0],
                ),
            ),
        ),
    ),
    PaperClaim(
        "5.3.1, figure 8",
        "credit of a member that always defaults falls from 100 to 0",
        "a curve that our copy lacks",
        by_construction(
            "equations (16) and (17) multiply credit by the delivered share, here 70 %",
            compare_with_control(
                lambda studies: numbers(studies, "elections", "credit", "defaulting"),
                lambda credit: credit[-1] < 1,
                lambda credit: (
                    f"{credit[9]:.1f} after 10, {credit[-1]:.1f} after {len(credit)} rounds"
                ),
                Control(
                    "no shortfall counts as a default",
                    lambda _: credit_curves(ROUNDS, rules=ScoreRules(tolerance_permille=PERMILLE))[
                        1
                    ],
                ),
            ),
        ),
    ),
    PaperClaim(
        "5.3.2, figure 9",
        "selling green certificates lowers a member's weight, and buying them raises it",
        "yes",
        by_construction(
            "equation (20) scores the share of certificates held, and we script the sales; the "
            "test reads only this part of the weight",
            compare_with_control(
                lambda studies: _count_moves(numbers(studies, "elections", "certificates")),
                lambda moves: moves == len(SALES),
                lambda moves: f"on {moves} of {len(SALES)} days with a sale",
                Control(
                    "no certificate changes hands",
                    lambda _: _count_moves(certificate_parts(simulate_season(SEED, ROUNDS, ()))),
                ),
            ),
        ),
    ),
    PaperClaim(
        "5.3.3, figure 10",
        "total weights rise to a level and stay in a band",
        "yes",
        on_stand_in(
            from_numbers(
                lambda studies: (
                    "the means of rounds 101 to 150 and 151 to 200 differ by at most "
                    f"{_drift(studies):.1f} points; "
                    f"{_count_rising(studies)} of 4 weights have risen"
                ),
                lambda studies: _drift(studies) < DRIFT_MAX and _count_rising(studies) >= 3,
                "follows from our volumes, which are drawn around constant means; our totals omit "
                "participation, and the test exempts participant 17, which defaults every day here",
            ),
            OUR_INPUTS,
        ),
    ),
    PaperClaim(
        "6",
        "weights make companies generate and use more renewable energy",
        "yes",
        unknown(
            "our copy has no model of investment or purchase decisions, so we cannot test this"
        ),
    ),
)
