"""Claims of [AEPS22] about its consensus protocol, compared with our results."""

from collections.abc import Mapping, Sequence

from gridpact.lab.simulator.timed.replicas import SECOND_US
from gridpact.papers.aeps22.byzantine.cases import (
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
    """Compare our results with the paper's claims about a Byzantine delegate (2.2 and 3.3).

    Args:
        decided: for each profile, the number of different results that are committed when the
            leader equivocates.
        solved_again: that number in the profile `paper`, if followers solve again and compare.
    """
    by_case = {(result.what, result.profile): result for result in rounds}

    before, after = choice.prices
    return [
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
    """Compare the latency of a block with that of PBFT."""
    by_size = {(block.protocol, block.delegates): block for block in blocks}
    sizes = sorted({block.delegates for block in blocks})
    few, many = sizes[1], sizes[-1]
    names = (SDBFT, f"SDBFT, {HARDENED}", "PBFT")

    def compare(size: int) -> str:
        times = (f"{by_size[name, size].took_ms:,.0f}{SPACE}ms ({name})" for name in names)
        return f"{size} delegates: {', '.join(times)}"

    return [
        Claim(
            "fewer messages make clearing faster",
            "yes; our copy gives no times",
            f"{compare(few)}; {compare(many)}",
            "our reading of SDBFT and PBFT both wait for three sequential messages, and our links "
            "have unlimited bandwidth; our hardened profile is slower than both, because it waits "
            "for conflicting results",
        ),
    ]
