"""The page of [AEPS22]: its experiments, headline results, figures and tables."""

from gridpact.papers.aeps22.byzantine import study as byzantine
from gridpact.papers.aeps22.claims import CLAIMS
from gridpact.papers.aeps22.microgrids import study as microgrids
from gridpact.papers.claims import NOT_IN_COPY, Studies
from gridpact.papers.outline import Exhibit, Experiment, Paper, find_part
from gridpact.papers.page import Claim


def list_headlines(studies: Studies) -> list[Claim]:
    """Return the main results."""
    stated = [claim for claim in CLAIMS if claim.theirs != NOT_IN_COPY][:3]
    findings = [(claim, claim.answer(studies)) for claim in stated]
    return [Claim(claim.claim, claim.theirs, found.ours, found.gap) for claim, found in findings]


def list_exhibits(studies: Studies) -> list[Exhibit]:
    """Return the counterparts of the paper's figures and tables."""
    return [
        Exhibit("Figure 3", find_part(studies["microgrids"], "positions")),
        Exhibit("Figure 3, daily totals", find_part(studies["microgrids"], "volumes")),
        Exhibit("Figure 4 and table 2", find_part(studies["microgrids"], "costs")),
        Exhibit("Table 3", find_part(studies["microgrids"], "penalties")),
        Exhibit("Figures 5b and 5c", find_part(studies["byzantine"], "round")),
        Exhibit("Section 2.2", find_part(studies["byzantine"], "messages")),
    ]


PAPER = Paper(
    key="AEPS22",
    title="Microgrids that bargain",
    citation="Wang Dong, Li Da, Feng Jingli, Jia Qiangang, Ping Jian, Yan Zheng: trusted "
    "autonomous electricity trading between microgrids that considers green attributes "
    "(in Chinese). Automation of Electric Power Systems 46(23), 2022.",
    summary="Four microgrids plan jointly, share the savings equally, and reach consensus on the "
    "result among themselves.",
    experiments={
        "microgrids": Experiment(microgrids.run_study, microgrids.SEEDS),
        "byzantine": Experiment(byzantine.run_study),
    },
    headlines=list_headlines,
    exhibits=list_exhibits,
    best="Figure 4 and table 2",
    claims=CLAIMS,
    data={
        "loads, generation, devices, prices": (
            "a stand-in day that ships with the package: microgrids/aeps22.json"
        ),
        "forecast errors": (
            "5 % for the next hour, plus an independent 0.9 % for each further hour; ten seeds"
        ),
        "messages": "10 ms each, in a simulated network",
    },
    readings={
        "As we reconstruct (18), an hour's price follows from a logarithm that is undefined if "
        "storage makes that hour's surplus negative.": (
            "we use the closed form, in which all microgrids share the loss equally"
        ),
        "Our copy lacks (19), and does not show whether a buyer pays for undelivered energy for "
        "which it is compensated.": ("the buyer pays for the contracted energy and is compensated"),
        "Our copy does not say how followers verify a result.": (
            "they accept any plan with a proof of optimality, so a leader can get two results "
            "signed; the study also has followers that solve again and compare bytes"
        ),
        "Our copy names the five steps of SDBFT, but lacks their description and appendix A.": (
            "the profile `paper` follows the examples of section 3.3; its check of a request for "
            "a new leader is that a majority must make the same request"
        ),
    },
)
