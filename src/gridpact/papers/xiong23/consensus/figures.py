"""Plots of the consensus study, with their titles and captions."""

from collections.abc import Mapping, Sequence

from gridpact.ledger.settlement.score_parts import POINT_MICRO
from gridpact.papers.plots import Bars, Line, Plot, draw_bars, draw_lines
from gridpact.papers.xiong23.consensus.elections import (
    HARDENED_RANK,
    PAPER_RANDOM,
    PAPER_RANK,
    SweepPoint,
)
from gridpact.papers.xiong23.consensus.market import NAMES, Season, factors_of, scores_of
from gridpact.papers.xiong23.consensus.savings import (
    CRASH_ROUND,
    EPOCH_FAULTS,
    FLEXIBLE,
    NO_PART,
    PAPER,
    CorrelationPoint,
    Crash,
    Mean,
    epoch_kind,
)

SHOWN = (("p01", "a"), ("p11", "b"), ("p17", "c"), ("p27", "d"))
"""Participants of the paper's figures 7 and 10."""
TRADED = (("p01", "a"), ("p03", "b"), ("p16", "c"), ("p25", "d"))
"""Participants of the paper's figure 9."""
COLOURS = "abc"
ROUND = "settlement round"


def certificate_parts(season: Season) -> dict[str, list[float]]:
    """Return the green-certificate component of the score after each round, in points."""
    return {
        name: [board[name].certificates_micro / POINT_MICRO for board in season.boards]
        for name, _ in TRADED
    }


def total_scores(season: Season) -> dict[str, list[float]]:
    """Return the scores after each round, in points, excluding consensus participation."""
    factors = {name: factors_of(name) for name in NAMES}
    scores = [scores_of(board, {}, factors) for board in season.boards]
    return {
        name: [round_scores[name] / POINT_MICRO for round_scores in scores] for name, _ in SHOWN
    }


def credit_plots(
    complying: Sequence[float], defaulting: Sequence[float], season: Season
) -> list[Plot]:
    """Draw our version of figures 8 to 10: credit, certificates, scores without participation."""
    rounds = range(1, len(complying) + 1)
    certificates, scores = certificate_parts(season), total_scores(season)
    return [
        draw_lines(
            "credit",
            "Credit of a complying and a defaulting participant",
            "Credit converges to a saw-tooth: every 30 rounds decay removes 5 %, and the next 30 "
            "rounds restore it. The curves start after the first round, whose default has already "
            f"cut 100 points to {defaulting[0]:.0f}.",
            (ROUND, "credit (points)"),
            [
                Line("always complies, from 0", rounds, complying, "a"),
                Line("30 % short each round, from 100", rounds, defaulting, "b"),
            ],
        ),
        draw_lines(
            "certificates",
            "Share of green certificates",
            "Participants 1 and 3 generate and sell every 20 rounds, and 16 and 25 buy. A sale "
            "lowers the seller's share and raises the buyer's, which is then diluted as more "
            "certificates are issued to others. We omit the first round of participant 1, in "
            "which it holds the only certificate so far and thus has all 100 points.",
            (ROUND, "part (points)"),
            [
                Line(
                    _participant(name),
                    rounds,
                    [part if part < 100 else None for part in certificates[name]],
                    colour,
                )
                for name, colour in TRADED
            ],
        ),
        draw_lines(
            "scores",
            "Total score without consensus participation",
            "Each score levels off and then stays within a band. Participant 17 defaults every "
            "day. The volume and the carbon position of participant 1 are fitted.",
            (ROUND, "score (points)"),
            [Line(_participant(name), rounds, scores[name], colour) for name, colour in SHOWN],
        ),
    ]


def _participant(name: str) -> str:
    return f"participant {int(name[1:])}"


def winners_plot(won: Mapping[str, int], plain: Mapping[str, int]) -> Plot:
    """Plot the elections won by each participant, as in the paper's tables 3 and 4."""
    return draw_bars(
        "elections",
        "Winners of 200 elections",
        "With rank-based timeouts, the heaviest replica of the day always wins. We fitted the "
        "volumes so that participants 1, 2 and 5 take turns at being the heaviest. With random "
        "timeouts, every replica wins some.",
        ("participant", "elections won"),
        [str(int(name[1:])) for name in NAMES],
        [
            Bars("weighted, fitted volumes", [won[name] for name in NAMES], "a"),
            Bars("plain, random timeout", [plain[name] for name in NAMES], "grid"),
        ],
    )


def saving_plot(savings: Mapping[str, Mapping[str, Mean]]) -> Plot:
    """Plot the time saved by each weighting scheme and by the counted quorum."""
    kinds = [PAPER, FLEXIBLE, *(epoch_kind(faulty) for faulty in EPOCH_FAULTS), NO_PART]
    series = [(bounds, by_kind) for bounds, by_kind in savings.items() if bounds.startswith("U")]
    return draw_bars(
        "savings",
        "Time saved over 200 rounds, by quorum rule",
        "We fitted the narrow range of delays so that raw scores save about 9 %; with the wide "
        "range they save 14 %. An unweighted commit quorum of 13 out of 30 saves "
        "nearly as much, and needs 18 votes for an election. Weights that are bounded to tolerate "
        "9 or 13 crashes save less. Error bars show the standard error over seeds.",
        ("", "% of plain Raft's time"),
        ["scores", "13 replies", "epochs, f = 9", "epochs, f = 13", "no participation"],
        [
            Bars(
                f"round trips {bounds}",
                [100 * by_kind[kind].mean for kind in kinds],
                colour,
                [100 * by_kind[kind].error for kind in kinds],
            )
            for (bounds, by_kind), colour in zip(series, COLOURS, strict=False)
        ],
    )


def correlation_plot(points: Sequence[CorrelationPoint]) -> Plot:
    """Plot the time saved against the correlation of weight and delay."""
    xs = [point.correlation for point in points]
    with_part = [100 * point.with_part.mean for point in points]
    without = [100 * point.without_part.mean for point in points]
    return draw_lines(
        "correlation",
        "Weights save time if heavy members are near, and cost time otherwise",
        "Heavy members are near on the left and far away on the right. A good trader need not "
        "have a fast link. The participation score follows the link delays, and that causes the "
        "saving. With our fixed delays, it measures the distance to the leader.",
        ("rank correlation of score and delay", "% of time saved"),
        [
            Line("scores", xs, with_part, "a", marks=True),
            Line("scores without participation", xs, without, "b", marks=True),
        ],
    )


def crash_plot(result: Crash) -> Plot:
    """Plot the commit time of each round before and after the heaviest followers crash."""
    rounds = range(1, len(result.plain_us) + 1)
    return draw_lines(
        "crash",
        f"The 8 heaviest followers crash in round {CRASH_ROUND}",
        "Crashed members keep their weight, so the quorum needs more of the others. Weighted "
        "rounds are slower than plain ones until the live followers have gained weight.",
        (ROUND, "ms"),
        [
            Line(name, rounds, [us / 1000 for us in times_us], colour, dashed, steps=True)
            for name, times_us, colour, dashed in (
                ("weighted", result.weighted_us, "a", False),
                ("plain", result.plain_us, "grid", False),
                ("13 replies", result.flexible_us, "b", True),
            )
        ],
    )


def timeout_plot(points: Sequence[SweepPoint]) -> Plot:
    """Plot the median time to elect a leader against the link delay."""
    xs = [(point.one_way_ms[0] + point.one_way_ms[1]) / 2 for point in points]
    kinds = ((PAPER_RANK, "b"), (PAPER_RANDOM, "grid"), (HARDENED_RANK, "a"))
    failed = [x for x, point in zip(xs, points, strict=True) if not point.elected[PAPER_RANK]]
    nobody = f" From {failed[0]:g} ms upwards, no leader is elected." if failed else ""
    return draw_lines(
        "timeouts",
        f"How long {points[0].members} replicas take to elect a leader",
        "The paper's timeouts elect a leader if votes return within the shortest timeout, 105 "
        "ms, which allows about 50 ms one way. The paper does not say how long a candidate waits. "
        "In our reading it uses the same timeout, so on slower links it gives up before "
        f"its votes arrive.{nobody} Rank timeouts scaled to the delay elect a leader on every "
        "network. They wait ten round trips before suspecting a leader, so they are slow on slow "
        "links.",
        ("one-way delay (ms)", "ms"),
        [
            Line(kind, xs, [point.median_ms[kind] for point in points], colour, marks=True)
            for kind, colour in kinds
        ],
        log_y=True,
    )
