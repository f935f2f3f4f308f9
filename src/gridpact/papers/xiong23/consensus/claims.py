"""Claims of [XIONG23], compared with our results."""

from gridpact.ledger.settlement.score_parts import POINT_MICRO, ScoreParts
from gridpact.ledger.settlement.scores import (
    PAPER_RULES,
    Delivery,
    ScoreRules,
    after_round,
    after_trades,
)
from gridpact.papers.page import Claim, percent
from gridpact.papers.xiong23.consensus.elections import (
    HARDENED_RANK,
    PAPER_RANDOM,
    PAPER_RANK,
    SweepPoint,
)
from gridpact.papers.xiong23.consensus.savings import (
    EPOCH_FAULTS,
    FLEXIBLE,
    NO_PART,
    PAPER,
    CorrelationPoint,
    Mean,
    epoch_kind,
)

NOT_GIVEN = "not given"
PAIRS = 15
DECAY = 0.951229
"""Factor exp(-0.05) by which credit decays every 30 rounds."""
PAPER_WON = {"p01": 146, "p02": 24, "p05": 30}
"""Wins in 200 weighted elections; no other participant wins. Source: [XIONG23], section 5.2.1."""
FITTED_VOLUMES = (
    "not comparable: our copy lacks the volumes and carbon balances, and we fitted ours so that "
    "these three win"
)
FITTED_DELAYS = "not comparable: our copy gives no link delays, and we fitted ours to this figure"


def credit_curves(
    rounds: int, shortfall_permille: int = 300, rules: ScoreRules = PAPER_RULES
) -> tuple[list[float], list[float]]:
    """Return the credit after each round, in points, of a complying and a defaulting participant.

    The first starts at 0 and the second at 100. Fifteen pairs trade equal volumes, so each share is
    1/15.

    Source: [XIONG23], section 5.3.1, figure 8.
    """
    board = {
        f"{side}{pair:02}": ScoreParts(0, 0, 0, 0, 0, 0, 0)
        for side in "bs"
        for pair in range(PAIRS)
    }
    board["s01"] = ScoreParts(100 * POINT_MICRO, 0, 0, 0, 0, 0, 0)
    deals = [
        Delivery(
            f"s{pair:02}",
            f"b{pair:02}",
            1000,
            1000 - shortfall_permille if pair == 1 else 1000,
            1000,
        )
        for pair in range(PAIRS)
    ]
    complying, defaulting = [], []
    for k in range(1, rounds + 1):
        traded = after_trades(board, deals, {}, rules)
        board = after_round(traded, round_number=k, leader="", acknowledged=(), rules=rules)
        complying.append(traded["s00"].credit_micro / POINT_MICRO)
        defaulting.append(board["s01"].credit_micro / POINT_MICRO)
    return complying, defaulting


def score_claims() -> list[Claim]:
    """List key values of our credit score curves; our copy of the paper lacks their figures."""
    complying, defaulting = credit_curves(900)
    mild = credit_curves(60, 100)[1]
    after_first = complying[29] * DECAY
    below = next(k for k, points in enumerate(defaulting, 1) if points < 1)
    mild_below = next(k for k, points in enumerate(mild, 1) if points < 1)
    rows = [
        ("credit after 10 rounds, starting from 0", f"{complying[9]:.1f}"),
        ("credit before and after the first decay", f"{complying[29]:.1f}, {after_first:.1f}"),
        ("credit after 200 rounds", f"{complying[199]:.1f}"),
        (
            "upper and lower end of the credit's limit cycle",
            f"{complying[899]:.2f}, {complying[899] * DECAY:.2f}",
        ),
        ("credit after 10 rounds with a shortfall of 30 %", f"{defaulting[9]:.1f}"),
        ("time until credit is below 1, with a shortfall of 30 %", f"{below} rounds"),
        ("time until credit is below 1, with a shortfall of 10 %", f"{mild_below} rounds"),
    ]
    return [
        Claim(name, "not in our copy", ours, "computed from our reading of the paper's formulas")
        for name, ours in rows
    ]


def election_claims(won: dict[str, int], plain: dict[str, int]) -> list[Claim]:
    """Report the winners of 200 weighted and 200 plain Raft elections."""
    others = sum(won.values()) - sum(won[name] for name in PAPER_WON)
    counts = sorted(plain.values())
    return [
        Claim(
            "weighted Raft: elections won by participants 1 / 2 / 5",
            " / ".join(map(str, PAPER_WON.values())),
            " / ".join(str(won[name]) for name in PAPER_WON) + f" (fitted); others won {others}",
            FITTED_VOLUMES,
        ),
        Claim(
            "plain Raft: elections won by each of 30 participants",
            "about equal",
            f"{counts[0]} to {counts[-1]}, mean {sum(counts) / len(counts):.1f}",
            "200 uniform draws among 30 give a mean of 6.7 and a standard deviation of 2.5",
        ),
    ]


def saving_claims(savings: dict[str, dict[str, Mean]]) -> list[Claim]:
    """Report the commit time that weights save, by range of round-trip times."""

    def format_saving(bounds: str, kind: str) -> str:
        estimate = savings[bounds][kind]
        return f"{percent(estimate.mean)} \u00b1 {100 * estimate.error:.1f}"

    near, wide, equal = "U(16.5, 43.5) ms", "U(10, 50) ms", "equal 30 ms"
    claims = [
        Claim(
            "time saved if all delays are equal",
            NOT_GIVEN,
            format_saving(equal, PAPER),
            "any saving comes from differences between the links",
        ),
        Claim(
            "total time saved after 200 rounds",
            "about 9 %",
            f"{format_saving(near, PAPER)} with the fitted round trips {near}",
            FITTED_DELAYS,
        ),
        Claim(
            f"time saved with round trips {wide}",
            NOT_GIVEN,
            format_saving(wide, PAPER),
            "the saving grows with the spread of the delays",
        ),
        Claim(
            "time saved by an unweighted commit quorum of 13 out of 30",
            NOT_GIVEN,
            f"{format_saving(near, FLEXIBLE)} with the fitted delays, "
            f"{format_saving(wide, FLEXIBLE)} with the wide range",
            "with uniform delays, waiting for 3 fewer replies out of 30 saves 9.0 % and 13.3 %",
        ),
        Claim(
            "time saved without the participation score",
            NOT_GIVEN,
            f"{format_saving(near, NO_PART)} with the fitted delays, "
            f"{format_saving(wide, NO_PART)} with the wide range",
            "the participation score causes most of the saving, as section 5.2.2 says",
        ),
    ]
    claims += [
        Claim(
            f"ours: time saved with bounded weights ({epoch_kind(faulty)})",
            NOT_GIVEN,
            f"{format_saving(near, epoch_kind(faulty))} with the fitted delays, "
            f"{format_saving(wide, epoch_kind(faulty))} with the wide range",
            "bounding the weights reduces the saving",
        )
        for faulty in EPOCH_FAULTS
    ]
    return claims


def failure_claims(far: CorrelationPoint, crash: dict[str, Mean]) -> list[Claim]:
    """Report the cases in which voting weights slow commits: distant or crashed heavy members."""
    spans = [f"{percent(estimate.mean)} in the {span}" for span, estimate in crash.items()]
    return [
        Claim(
            "time saved if the heaviest members are farthest away, without the participation score",
            NOT_GIVEN,
            f"{percent(far.without_part.mean)} \u00b1 {100 * far.without_part.error:.1f}",
            "depends on the spread of the scores, which our copy does not give",
        ),
        Claim(
            "time saved after the 8 heaviest followers crash",
            NOT_GIVEN,
            "; ".join(spans),
            "slower at first, until the live members have gained weight",
        ),
    ]


def timeout_claims(lan: SweepPoint, wan: SweepPoint) -> list[Claim]:
    """Compare the rank-based election timeout on a LAN and on a WAN."""

    def format_elected(kind: str) -> str:
        return f"{wan.elected[kind]} of {wan.seeds}"

    return [
        Claim(
            "LAN: median election time with rank-based and with random timeouts",
            NOT_GIVEN,
            f"{lan.median_ms[PAPER_RANK]:.0f} ms, {lan.median_ms[PAPER_RANDOM]:.0f} ms",
            f"{lan.members} members, 1 ms one way; with more members, the shortest random timeout "
            "is shorter",
        ),
        Claim(
            "WAN, 40 to 100 ms one way: successful elections with the paper's rank-based timeout",
            NOT_GIVEN,
            f"{format_elected(PAPER_RANK)} within 10 s",
            "in our reading, a candidate waits for votes no longer than this timeout; "
            f"{wan.members} members; with 5 to 9 members, some samples have links fast enough to "
            "elect a leader",
        ),
        Claim(
            "WAN: successful elections with the hardened timeout",
            NOT_GIVEN,
            f"{format_elected(HARDENED_RANK)}, median {wan.median_ms[HARDENED_RANK] / 1000:.1f} s",
            "none"
            if wan.elected[HARDENED_RANK] == wan.seeds
            else "some elections without a leader",
        ),
    ]
