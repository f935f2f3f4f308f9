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
from gridpact.papers.aeps22.byzantine.messages import SDBFT, Block
from gridpact.papers.aeps22.byzantine.rounds import (
    HARDENED,
    LEADER,
    LIMIT_US,
    PAPER,
    RIVAL,
    Round,
)
from gridpact.papers.page import SPACE, Claim

LABELS = {PAPER: SDBFT, HARDENED: "our hardened profile"}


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
            f"{label}: {describe_latency(by_case[case, profile])}"
            for profile, label in LABELS.items()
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
            f"{LEADER.upper()} gets {after[LEADER]:.3f} instead of {before[LEADER]:.3f} USD/kWh "
            f"in the first hour, and {RIVAL.upper()} gets {after[RIVAL]:.3f} instead of "
            f"{before[RIVAL]:.3f}, if followers accept any optimal plan; the verdict of followers "
            "that solve again is: " + _list_verdicts(by_case[SOLVED_AGAIN, PAPER]),
            "accepting any optimal plan is our rule, so this is a limit of gridpact; our copy "
            "does not say how followers verify a result",
        ),
        Claim(
            "Byzantine faults that three delegates tolerate",
            "1",
            "results that an equivocating leader gets committed at one height: "
            + " and ".join(f"{count} in {LABELS[profile]}" for profile, count in decided.items())
            + f", if followers accept any optimal plan; {solved_again} in {SDBFT} if they solve "
            "again",
            "both checks are our readings, and our copy lacks the paper's proof; a leader that "
            "shows the followers different bids is untested",
        ),
    ]


def cost_claims(blocks: Sequence[Block]) -> list[Claim]:
    """Compare the message count and latency of a block with those of PBFT."""
    by_size = {(block.protocol, block.delegates): block for block in blocks}
    sizes = sorted({block.delegates for block in blocks})
    few, many = sizes[1], sizes[-1]

    def compare(size: int, measure: Callable[[Block], float], unit: str = "") -> str:
        names = (SDBFT, f"SDBFT, {HARDENED}", "PBFT")
        amounts = (f"{measure(by_size[name, size]):,.0f}{unit} ({name})" for name in names)
        return f"{size} delegates: {', '.join(amounts)}"

    return [
        Claim(
            "messages per block in SDBFT and PBFT",
            "O(K) and O(K\N{SUPERSCRIPT TWO})",
            compare(many, lambda block: block.messages),
            "none: our reading of SDBFT sends 3 (n - 1), because we built it so; our hardened "
            "profile sends 4 n (n - 1), twice as many as PBFT",
        ),
        Claim(
            "fewer messages make clearing faster",
            "yes; our copy gives no times",
            "; ".join(
                compare(size, lambda block: block.took_ms, f"{SPACE}ms") for size in (few, many)
            ),
            "our reading of SDBFT and PBFT both wait for three sequential messages, and our links "
            "have unlimited bandwidth; our hardened profile is slower than both, because it waits "
            "for conflicting results",
        ),
    ]
