"""Claims of [AEPS22] about its consensus protocol, compared with our results."""

from collections.abc import Callable, Mapping, Sequence

from gridpact.lab.simulator.timed.replicas import SECOND_US
from gridpact.papers.aeps22.byzantine.cases import (
    CALLING_FOLLOWER,
    DEAD_FOLLOWER,
    DEAD_LEADER,
    MOVED_MONEY,
    SOLVED_AGAIN,
    Choice,
)
from gridpact.papers.aeps22.byzantine.messages import Block
from gridpact.papers.aeps22.byzantine.rounds import (
    HARDENED,
    LEADER,
    LIMIT_US,
    PAPER,
    PROFILES,
    RIVAL,
    Round,
)
from gridpact.papers.page import SPACE, Claim


def format_ms(took_ms: float) -> str:
    """Format a duration for reading, with a no-break space before the unit.

    >>> format_ms(34.31).split(SPACE), format_ms(5534.1).split(SPACE)
    (['34', 'ms'], ['5.5', 's'])
    """
    if took_ms < 1000:
        return f"{took_ms:.0f}{SPACE}ms"
    return f"{took_ms / 1000:.1f}{SPACE}s"


def describe_latency(result: Round) -> str:
    """Describe how long a round took to commit."""
    if not result.decided:
        return f"no commit within {LIMIT_US // SECOND_US}{SPACE}s"
    return f"committed in {format_ms(result.took_ms)}"


def _list_verdicts(result: Round) -> str:
    return ", ".join(sorted(set(result.verdicts.values())))


def case_claims(
    rounds: Sequence[Round], decided: Mapping[str, int], solved_again: int, choice: Choice
) -> list[Claim]:
    """Compare our results with the paper's cases of a crashed and a cheating delegate (3.3).

    Args:
        decided: for each profile, the number of different results that are committed when the
            leader equivocates.
        solved_again: that number in the profile `paper`, if followers solve again and compare.
    """
    by_case = {(result.what, result.profile): result for result in rounds}

    def ours(case: str) -> str:
        return "; ".join(
            f"{profile}: {describe_latency(by_case[case, profile])}" for profile in PROFILES
        )

    moved = by_case[MOVED_MONEY, PAPER]
    before, after = choice.prices
    return [
        Claim(
            "case 1: one of two followers crashes or refuses to sign a correct result",
            "two of three signatures are enough",
            ours(DEAD_FOLLOWER),
            "none",
        ),
        Claim(
            "case 1, with the follower always requesting a leader change",
            "the others check the request first; our copy does not say how",
            ours(CALLING_FOLLOWER),
            "the check is ours: a majority must request the change",
        ),
        Claim(
            "case 2: the leader lowers its rival's price and raises its own",
            "rejected; the next leader solves again",
            f"rejected ({_list_verdicts(moved)}), {moved.leaders[-1]} solves again; "
            + ours(MOVED_MONEY),
            "our leader falsifies its proposal; the paper's alters the block after verification",
        ),
        Claim(
            "case 2: the leader crashes",
            "the next leader solves again",
            ours(DEAD_LEADER),
            "none; nearly all of the time is spent waiting for the first leader",
        ),
        Claim(
            "no delegate can alter a result",
            "yes",
            f"{LEADER} gets {after[LEADER]:.3f} instead of {before[LEADER]:.3f} USD/kWh in the "
            f"first hour, and {RIVAL} gets {after[RIVAL]:.3f} instead of {before[RIVAL]:.3f}, if "
            "followers accept any optimal plan; the verdict of followers that solve again is: "
            + _list_verdicts(by_case[SOLVED_AGAIN, PAPER]),
            "accepting any optimal plan is our rule, so this is a limit of gridpact; our copy "
            "does not say how followers verify a result",
        ),
        Claim(
            "Byzantine faults that three delegates tolerate",
            "1",
            "results that an equivocating leader gets committed at one height: "
            + ", ".join(f"{profile} {results}" for profile, results in decided.items())
            + f" if followers accept any optimal plan; {PAPER} {solved_again} if they solve again",
            "both checks are our readings, and our copy lacks the paper's proof; a leader that "
            "shows the followers different bids is untested",
        ),
    ]


def cost_claims(blocks: Sequence[Block]) -> list[Claim]:
    """Compare the message count and latency of a block with those of PBFT."""
    by_size = {(block.protocol, block.delegates): block for block in blocks}
    sizes = sorted({block.delegates for block in blocks})
    few, many = sizes[1], sizes[-1]

    def compare(size: int, measure: Callable[[Block], float]) -> str:
        names = (f"SDBFT, {PAPER}", f"SDBFT, {HARDENED}", "PBFT")
        paper, hardened, pbft = (measure(by_size[name, size]) for name in names)
        return f"{size} delegates: paper {paper:,.0f}, hardened {hardened:,.0f}, PBFT {pbft:,.0f}"

    return [
        Claim(
            "messages per block in SDBFT and PBFT",
            "O(K) and O(K\N{SUPERSCRIPT TWO})",
            compare(many, lambda block: block.messages),
            "none: the profile paper sends 3 (n - 1), because we built it so; our hardened "
            "profile sends 4 n (n - 1), twice as many as PBFT",
        ),
        Claim(
            "fewer messages make clearing faster",
            "yes; our copy gives no times",
            "; ".join(
                f"{compare(size, lambda block: block.took_ms)}{SPACE}ms" for size in (few, many)
            ),
            "the profile paper and PBFT both wait for three sequential messages, and our links "
            "have unlimited bandwidth; our hardened profile is slower than both, because it "
            "waits for conflicting results",
        ),
    ]
