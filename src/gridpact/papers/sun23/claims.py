"""Claims of [SUN23]: carbon traced from masked data, on parent and child chains."""

from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

from gridpact.papers.claims import (
    Control,
    PaperClaim,
    Studies,
    by_construction,
    compare_with_control,
    from_claim,
    from_numbers,
    not_simulated,
    numbers,
    on_own_design,
    on_stand_in,
    unknown,
)
from gridpact.papers.sun23.chains.accuracy import describe_standing
from gridpact.papers.sun23.chains.study import NOT_CLAIMED, OWN_VALIDATORS
from gridpact.papers.sun23.tracing.attacks import COLLUSION, HONEST, NO_OFFSET

DIFFERENCE_MAX = 1e-9
"""Largest relative difference between a result from masked data and the true one."""
RESIDUAL_MAX = 1e-6
"""Largest fraction of the emitted carbon that may be missing; the case's flow is rounded."""
GROWTH_MIN = 2
"""Factor from which a validator's work counts as growing with the number of communities."""
OUR_MASKS = "untested, because the masks are our reconstruction"
OUR_CHAINS = "untested, because the chains' sizes and workload are ours"

Messages = dict[int, float]
"""Messages per validator and slot, by number of communities."""


class _Load(NamedTuple):
    """Messages per validator and slot, with separate chains and with a shared one."""

    communities: int
    separate: float
    shared: float


def count_on_one_chain(studies: Studies) -> Messages:
    """Return the messages of a validator if all communities share one chain."""
    return {
        slot["communities"]: slot["one"]["messages"] / max(OWN_VALIDATORS, slot["communities"])
        for slot in numbers(studies, "chains", "rounds")
    }


def count_on_child_chains(studies: Studies) -> Messages:
    """Return the messages of the busiest validator: one that also serves the parent chain."""
    return {
        slot["communities"]: (slot["own"]["messages"] + slot["master"]["messages"]) / OWN_VALIDATORS
        for slot in numbers(studies, "chains", "rounds")
    }


def _compare_layouts(studies: Studies, choose: Callable[[Iterable[int]], int]) -> _Load:
    """Return the load in both layouts, for one of the simulated numbers of communities."""
    shared = count_on_one_chain(studies)
    communities = choose(shared)
    return _Load(communities, count_on_child_chains(studies)[communities], shared[communities])


def _describe_load(load: _Load) -> str:
    noun = "community" if load.communities == 1 else "communities"
    return (
        f"with {load.communities} {noun}, {load.separate:,.0f} messages per validator that serves "
        f"both levels, and {load.shared:,.0f} on a shared chain"
    )


def _grows(messages: Messages) -> bool:
    return messages[max(messages)] >= GROWTH_MIN * messages[min(messages)]


def _describe_messages(messages: Messages) -> str:
    few, many = min(messages), max(messages)
    return (
        f"{messages[few]:,.0f} messages per validator with {few} community, {messages[many]:,.0f} "
        f"with {many}"
    )


def _compute_unaccounted_share(studies: Studies) -> float:
    """Return the fraction of the emitted carbon that arrives at neither loads nor losses."""
    arrived = sum(numbers(studies, "tracing", key) for key in ("loads_t_per_h", "losses_t_per_h"))
    return float(abs(1 - arrived / numbers(studies, "tracing", "emitted_t_per_h")))


def _list_judgements(studies: Studies, excluded: tuple[str, ...]) -> list[bool]:
    """Return for each kind of answer whether comparing two providers judges it correctly."""
    attack_checks = numbers(studies, "tracing", "told")
    return [
        attack_checks[kind].double == (kind == HONEST)
        for kind in attack_checks
        if kind not in excluded
    ]


def _udp(studies: Studies) -> tuple[Any, Any, Any]:
    """Return the collection results for UDP, TLS, and UDP over a lossy link."""
    datagrams, _, tls, lossy, *_ = numbers(studies, "chains", "collected")
    return datagrams, tls, lossy


CLAIMS = (
    PaperClaim(
        "4.3, table 1",
        "loads and lines of the four-node system, real and virtual results",
        "not in our copy",
        unknown("our copy mentions only two thermal units", "the system of Wang et al."),
    ),
    PaperClaim(
        "4.3, table 1",
        "results from masked (virtual) data equal the true results",
        "implied, after unmasking; our copy lacks the table",
        by_construction(
            "our three kinds of masks are invertible, so the test measures only rounding errors",
            compare_with_control(
                lambda studies: max(numbers(studies, "tracing", "apart").values()),
                lambda apart: apart < DIFFERENCE_MAX,
                lambda apart: f"relative difference {apart:.0e}",
                Control(
                    "results are unmasked with another mask",
                    lambda studies: min(
                        numbers(studies, "tracing", "apart_with_other_mask").values()
                    ),
                ),
            ),
        ),
    ),
    PaperClaim(
        "4.1 and 4.2",
        "all emitted carbon is allocated to loads and losses",
        "yes",
        by_construction(
            "proportional sharing conserves carbon at every bus",
            from_numbers(
                lambda studies: (
                    f"{_compute_unaccounted_share(studies):.0e} of it is unaccounted for"
                ),
                lambda studies: _compute_unaccounted_share(studies) < RESIDUAL_MAX,
            ),
        ),
    ),
    PaperClaim(
        "4.3",
        "comparing the answers of two providers ensures correct results",
        "yes",
        on_stand_in(
            compare_with_control(
                lambda studies: _list_judgements(studies, excluded=(NO_OFFSET, COLLUSION)),
                all,
                lambda right: f"{sum(right)} of {len(right)} kinds of answers are judged correctly",
                Control(
                    "masks lack the random vector",
                    lambda studies: _list_judgements(studies, excluded=(COLLUSION,)),
                ),
                chosen="we chose the wrong answers, and read the random vector as an offset of "
                "full rank. If it has rank one and the matrix is sparse, two cheating providers "
                "can agree. So can providers that know the masks, which the paper keeps secret",
            ),
            OUR_MASKS,
        ),
    ),
    PaperClaim(
        "4.1.2",
        "masks hide the data from the provider",
        "yes",
        on_stand_in(
            compare_with_control(
                lambda studies: numbers(studies, "tracing", "degrees_shown", "dense"),
                lambda is_shown: not is_shown,
                lambda is_shown: (
                    f"the numbers of neighbours are {'shown' if is_shown else 'hidden'}"
                ),
                Control(
                    "the matrix of the mask is diagonal",
                    lambda studies: numbers(studies, "tracing", "degrees_shown", "diagonal"),
                ),
                chosen="we read the paper's random matrix as dense, and test only this leak; no "
                "real-valued mask is as strong as encryption",
            ),
            OUR_MASKS,
        ),
    ),
    PaperClaim(
        "4",
        "outsourcing relieves nodes with little computing power",
        "yes",
        unknown(
            "our copy lacks the calculation that is outsourced. Our masks cost more than our own "
            "tracing",
            "a separate benchmark of outsourcing",
        ),
    ),
    PaperClaim(
        "3.1",
        "on a shared chain, a node's load grows with the number of nodes",
        "yes, for PBFT (3.2)",
        on_stand_in(
            compare_with_control(
                count_on_one_chain,
                _grows,
                _describe_messages,
                Control("each community has its own chain", count_on_child_chains),
                chosen="follows from our set-up: PBFT with one validator per community; the paper "
                "gives no numbers",
            ),
            OUR_CHAINS,
        ),
    ),
    PaperClaim(
        "3.1",
        "slave chains reduce the pressure on consensus nodes",
        "yes",
        on_stand_in(
            compare_with_control(
                lambda studies: _compare_layouts(studies, max),
                lambda load: load.separate < load.shared,
                _describe_load,
                Control(
                    "there is only one community, so no work can be divided",
                    lambda studies: _compare_layouts(studies, min),
                ),
                chosen="follows from our set-up: standard PBFT, four validators per slave or "
                "parent chain, one per community on the shared chain, and no trade between chains",
            ),
            OUR_CHAINS,
        ),
    ),
    PaperClaim(
        "3.1",
        "on slave chains, a node's load stays constant",
        NOT_CLAIMED,
        on_own_design(
            "the paper claims only less pressure; the constant load follows from our set-up of "
            "four validators per chain, and no trade between chains",
            compare_with_control(
                count_on_child_chains,
                lambda messages: not _grows(messages),
                _describe_messages,
                Control("all communities share one chain", count_on_one_chain),
            ),
        ),
    ),
    PaperClaim(
        "3.1",
        "altering a block requires altering almost all data of the network",
        "yes, for a block of the parent chain, if the whole network stores it",
        not_simulated("it is an argument about anchors, and no study measures it"),
    ),
    PaperClaim(
        "3.1",
        "UDP suits data collection better than TCP, with a header of 8 bytes instead of 20",
        "yes, for sending information to multiple nodes",
        on_stand_in(
            from_numbers(
                lambda studies: "{:.0f} instead of {:.0f} ms per reading".format(
                    *(result.median_ms for result in _udp(studies)[:2])
                ),
                lambda studies: _udp(studies)[0].median_ms < _udp(studies)[1].median_ms,
                "we add a TLS handshake to TCP; our datagrams are not encrypted, and can be lost",
            ),
            "untested, because the links and the use of TLS are ours",
        ),
    ),
    PaperClaim(
        "3.2",
        "slave chains: reserve nodes reduce the load of PBFT",
        NOT_CLAIMED,
        on_own_design(
            "the paper's reserve lets nodes change without a restart; the committee's size, and "
            "thus the saving, is ours",
            from_claim("chains", "slave chains: reserve nodes reduce the load of PBFT"),
        ),
    ),
    PaperClaim(
        "3.2",
        "parent chain: a block is produced within a second",
        "about a second, for DPoS in general",
        on_own_design(
            "our copy only outlines EA-DPoS, so its rules are ours, as is the link delay of 10 ms",
            from_claim("chains", "parent chain: DPoS produces a block within a second"),
        ),
    ),
    PaperClaim(
        "3.2",
        "parent chain: a node with inaccurate carbon results is ranked lower",
        "yes, in the choice of supervisors",
        on_own_design(
            "our copy lacks formula (1) and the definition of accuracy, so both are ours, as is "
            "the loss of a seat",
            compare_with_control(
                lambda studies: numbers(studies, "chains", "standings")[0],
                lambda standing: not standing.is_elected,
                describe_standing,
                Control(
                    "its results are as accurate as the others'",
                    lambda studies: numbers(studies, "chains", "standings")[1],
                ),
            ),
        ),
    ),
    PaperClaim(
        "3.2",
        "re-electing the agents prevents a concentration of power",
        "to some extent",
        unknown("the paper simulates no election, and our lottery stands in for its mining"),
    ),
)
