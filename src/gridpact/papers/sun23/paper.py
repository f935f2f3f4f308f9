"""The page of [SUN23]: its experiments, headline results, figures and tables."""

from gridpact.papers.claims import NOT_IN_COPY, Studies
from gridpact.papers.outline import Exhibit, Experiment, Paper, find_part
from gridpact.papers.page import Claim
from gridpact.papers.sun23.chains import study as chains
from gridpact.papers.sun23.claims import CLAIMS
from gridpact.papers.sun23.tracing import study as tracing


def list_headlines(studies: Studies) -> list[Claim]:
    """Return the main results."""
    stated = [claim for claim in CLAIMS if claim.theirs != NOT_IN_COPY][:3]
    findings = [(claim, claim.answer(studies)) for claim in stated]
    return [Claim(claim.claim, claim.theirs, found.ours, found.gap) for claim, found in findings]


def list_exhibits(studies: Studies) -> list[Exhibit]:
    """Return the counterparts of the paper's figures and tables."""
    return [
        Exhibit(
            "In place of table 1, units",
            find_part(studies["tracing"], "Real and virtual data of the units"),
        ),
        Exhibit(
            "In place of table 1, loads and losses",
            find_part(studies["tracing"], "Carbon allocated to loads and losses"),
        ),
        Exhibit("Section 4.3", find_part(studies["tracing"], "Wrong answers of two providers")),
        Exhibit("Section 3.1", find_part(studies["chains"], "orders")),
    ]


PAPER = Paper(
    key="SUN23",
    title="Carbon traced from masked data",
    citation="H. Sun, T. Li, C. Yang, Y. Zhang, J. Song, Z. Lei, G. Gong, Y. Liu: Research on "
    "carbon flow traceability system for distribution network based on blockchain and "
    "power flow calculation. Frontiers in Energy Research 11, 2023.",
    summary="Two providers trace carbon from masked data, and their answers are compared. Low-"
    "voltage substations keep chains that are anchored in a parent chain. In our study, "
    "communities stand in for them.",
    experiments={
        "tracing": Experiment(tracing.run_study),
        "chains": Experiment(chains.run_study),
    },
    headlines=list_headlines,
    exhibits=list_exhibits,
    best="Section 3.1",
    claims=CLAIMS,
    data={
        "four-node system": (
            "the case of Wang et al., Science Technology and Engineering 22(12), 2022, which "
            "may differ from the paper's; solved with PYPOWER"
        ),
        "masks": "drawn with a fixed seed in this study, and at random otherwise",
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
