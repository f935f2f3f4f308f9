"""The page of [SUN23]: its experiments, headline results, figures and tables."""

from gridpact.papers.claims import Studies, numbers
from gridpact.papers.outline import Exhibit, Experiment, Paper, find_part
from gridpact.papers.page import Claim, percent
from gridpact.papers.plots import Line, Plot, draw_lines
from gridpact.papers.sun23.chains.study import count_messages
from gridpact.papers.sun23.claims import CLAIMS, count_on_child_chains, count_on_one_chain
from gridpact.papers.sun23.job import run_job
from gridpact.papers.sun23.tracing.attacks import COLLUSION, HONEST, NO_OFFSET
from gridpact.papers.sun23.tracing.study import run_with_seeds


def list_headlines(studies: Studies) -> list[Claim]:
    """Return the main results."""
    errors = numbers(studies, "tracing", "errors")
    caught = [
        not passed.double
        for checks in numbers(studies, "tracing", "checks")
        for kind, passed in checks.items()
        if kind not in (HONEST, NO_OFFSET, COLLUSION)
    ]
    emitted, loads, losses = (
        numbers(studies, "tracing", f"{name}_t_per_h") for name in ("emitted", "loads", "losses")
    )
    shared = count_on_one_chain(studies)
    most = max(shared)
    return [
        Claim(
            "Relative error of a result from masked data",
            "0, as the text implies",
            f"{min(errors):.0e} to {max(errors):.0e} over {len(errors)} seeds",
            "The masks are invertible, so only rounding errors remain.",
        ),
        Claim(
            "Wrong answers that the double check catches",
            "all",
            f"{sum(caught)} of {len(caught)}, over {len(errors)} seeds",
            "We chose four kinds of wrong answers. Two providers that knew the secret masks could "
            "still agree on a wrong one.",
        ),
        Claim(
            "Penalty of a provider that cheats",
            "it pays the third provider",
            numbers(studies, "job", "penalties") or "none",
            "We built the arbitration from section 4.3, and chose the fee.",
        ),
        Claim(
            "Emitted carbon that reaches loads and losses",
            "all",
            f"{percent((loads + losses) / emitted)} of {emitted:.1f} t/h",
            "Proportional sharing conserves carbon at every bus.",
        ),
        Claim(
            f"Messages per validator and slot with {most} child chains",
            "fewer than on one chain",
            f"{count_on_child_chains(studies)[most]:,.0f} instead of {shared[most]:,.0f}",
            "The paper gives no numbers. These follow from the sizes that we chose for the chains.",
        ),
    ]


def list_exhibits(studies: Studies) -> list[Exhibit]:
    """Return the counterparts of the paper's figures and tables."""
    tracing = studies["tracing"]
    return [
        Exhibit("Figure 2", find_part(studies["job"], "path")),
        Exhibit("Table 1, units", find_part(tracing, "Real and virtual data of the units")),
        Exhibit("Table 1, loads", find_part(tracing, "Carbon allocated to loads and losses")),
        Exhibit("Section 4.3", find_part(tracing, "Wrong answers of two providers")),
        Exhibit("Section 3.1, chains", _draw_messages(studies)),
        Exhibit(
            "Section 3.1, UDP",
            find_part(studies["chains"], "Collecting parameters"),
            is_folded=True,
        ),
    ]


def _draw_messages(studies: Studies) -> Plot:
    layouts = {
        ("one shared chain", "b"): count_on_one_chain(studies),
        ("parent and child chains", "a"): count_on_child_chains(studies),
    }
    return draw_lines(
        "messages",
        "Load on a validator",
        "The paper argues for child chains without measuring them. Here a community stands for a "
        "substation. On one shared chain, a validator's load grows with their number. With "
        "child chains it stays level, even for a validator that also serves the parent chain.",
        ("communities", "messages per validator and slot"),
        [
            Line(name, list(messages), list(messages.values()), colour, marks=True)
            for (name, colour), messages in layouts.items()
        ],
    )


PAPER = Paper(
    key="SUN23",
    title="Carbon traced from masked data",
    citation="H. Sun, T. Li, C. Yang, Y. Zhang, J. Song, Z. Lei, G. Gong, Y. Liu: Research on "
    "carbon flow traceability system for distribution network based on blockchain and "
    "power flow calculation. Frontiers in Energy Research 11, 2023.",
    summary="Carbon follows the power flow from each generator to the loads, and substations "
    "record the data for tracing it on child chains that are anchored in a parent chain (the "
    "paper's slave and master chains). Two cloud providers calculate from masked data, and if "
    "their answers differ, a third shows which one cheated.",
    experiments={
        "job": Experiment(run_job),
        "tracing": Experiment(run_with_seeds, seeds=20),
        "chains": Experiment(count_messages),
    },
    headlines=list_headlines,
    exhibits=list_exhibits,
    best="Figure 2",
    claims=CLAIMS,
    data={
        "four-node system": (
            "the case of Wang et al., Science Technology and Engineering 22(12), 2022, which "
            "may differ from the paper's; solved with PYPOWER"
        ),
        "masks": "secret and random in the job of figure 2, and drawn from seeds elsewhere",
        "the job": "each chain is a ledger in this process, without a network of validators",
        "chains": "1 to 64 communities with 100 orders each; message delay 10 ms",
    },
    readings={
        "Our copy describes a mask as a matrix and a random vector, but lacks the formulas.": (
            "we use three kinds of matrices, and an offset for each source. Our masks need the "
            "offset: without it, two lazy providers can return the same wrong answer"
        ),
        "An answer is accepted if two providers agree on it.": (
            "we also check an answer against the equations, which needs only one provider"
        ),
        "Outsourcing is meant to relieve nodes with little computing power.": (
            "we trace by a sweep through the buses, which takes less time than masking and "
            "checking. That says nothing about the paper's calculation"
        ),
        "Our copy outlines both consensus protocols, but lacks the formulas of section 3.2.": (
            "each protocol's PROTOCOL.md specifies our version"
        ),
    },
)
