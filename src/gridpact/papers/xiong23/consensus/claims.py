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
from gridpact.papers.xiong23.consensus.market import DEFAULT_PERMILLE
from gridpact.papers.xiong23.consensus.savings import (
    CorrelationPoint,
    Mean,
)

NOT_GIVEN = "not given"
PAIRS = 15
PAPER_WON = {"p01": 146, "p02": 24, "p05": 30}
"""Wins in 200 weighted elections; no other participant wins. Source: [XIONG23], section 5.2.1."""
FITTED_VOLUMES = (
    "not comparable: our copy lacks the volumes and carbon balances, and we fitted ours so that "
    "these three win"
)


def credit_curves(rounds: int, rules: ScoreRules = PAPER_RULES) -> tuple[list[float], list[float]]:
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
        Delivery(f"s{pair:02}", f"b{pair:02}", 1000, DEFAULT_PERMILLE if pair == 1 else 1000, 1000)
        for pair in range(PAIRS)
    ]
    complying, defaulting = [], []
    for k in range(1, rounds + 1):
        traded = after_trades(board, deals, {}, rules)
        board = after_round(traded, round_number=k, leader="", acknowledged=(), rules=rules)
        complying.append(traded["s00"].credit_micro / POINT_MICRO)
        defaulting.append(board["s01"].credit_micro / POINT_MICRO)
    return complying, defaulting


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
