"""Overview of all papers: runs the other studies and evaluates every claim against them."""

from collections import Counter
from collections.abc import Callable, Sequence
from concurrent.futures import as_completed
from dataclasses import replace

from gridpact.core.errors import InvariantError
from gridpact.core.text.markup import tag
from gridpact.node.runtime.workers import worker_pool
from gridpact.papers.aeps22.byzantine.study import run_study as byzantine
from gridpact.papers.aeps22.claims import AEPS22
from gridpact.papers.aeps22.microgrids.study import run_study as microgrids
from gridpact.papers.cesdt23.claims import CESDT23
from gridpact.papers.cesdt23.community.study import run_study as community
from gridpact.papers.claims import (
    JUDGED_HEAD,
    MEANINGS,
    EvaluatedClaim,
    Paper,
    Studies,
    Verdict,
)
from gridpact.papers.page import PAGE, Claims, Pairs, Progress, Study, Table
from gridpact.papers.plots import Plot
from gridpact.papers.sun23.chains.study import run_study as chains
from gridpact.papers.sun23.claims import SUN23
from gridpact.papers.sun23.tracing.study import run_study as tracing
from gridpact.papers.wang24.auction.study import run_study as auction
from gridpact.papers.wang24.claims import WANG24
from gridpact.papers.wang24.delegates.study import run_study as delegates
from gridpact.papers.xiong23.claims import XIONG23
from gridpact.papers.xiong23.consensus.study import run_study as consensus
from gridpact.papers.xiong23.contracts.study import run_study as contracts

PAPERS = (XIONG23, WANG24, SUN23, CESDT23, AEPS22)
STUDIES: dict[str, Callable[[], Study]] = {
    "consensus": consensus,
    "community": community,
    "microgrids": microgrids,
    "byzantine": byzantine,
    "auction": auction,
    "chains": chains,
    "contracts": contracts,
    "delegates": delegates,
    "tracing": tracing,
}
"""The studies, longest first, so that no long one starts last and delays the end."""
PROCESSES = 2
LEAD = (
    "The claims of the five papers on which gridpact builds, including each of their tables and "
    "plots, compared with our results. All our numbers come from a fresh run of the studies. "
    "Figures that illustrate a method are omitted, as are numbers that a paper quotes from "
    "others. Our copies of the papers lack all tables and figures, and many formulas."
)


def run_study(progress: Progress = lambda *_: None) -> Study:
    """Run all studies, two at a time, and compare them with the papers."""
    with worker_pool(PROCESSES) as pool:
        running = {pool.submit(run): name for name, run in STUDIES.items()}
        for number, done in enumerate(as_completed(running), 1):
            done.result()
            progress(number, len(running))
        return study_of({name: future.result() for future, name in running.items()})


def study_of(studies: Studies) -> Study:
    """Build the overview from the studies' results."""
    judged = {paper.key: paper.evaluate(studies) for paper in PAPERS}
    every = [
        replace(claim, name=f"{key} {claim.name}")
        for key, claims in judged.items()
        for claim in claims
    ]
    return Study(
        "papers",
        "The claims of five papers, tested",
        LEAD,
        [
            _count_table(judged),
            Pairs("Meaning of the verdicts", MEANINGS),
            *_list_control_tables(every),
            Claims(every, JUDGED_HEAD, "Every claim"),
        ],
        {
            "counts": {key: _counts(claims) for key, claims in judged.items()},
            "claims": every,
        },
        pages={paper.key.lower(): _page(paper, judged[paper.key], studies) for paper in PAPERS},
    )


def _counts(claims: Sequence[EvaluatedClaim]) -> dict[str, int]:
    """Count claims by verdict."""
    counted = Counter(claim.verdict for claim in claims)
    return {verdict.value: counted[verdict] for verdict in Verdict}


def _count_table(judged: dict[str, list[EvaluatedClaim]]) -> Table:
    """Tabulate the number of each paper's claims by verdict."""
    every = [claim for claims in judged.values() for claim in claims]
    columns = [*judged.values(), every]
    rows = [
        (verdict.value, *(str(_counts(claims)[verdict]) for claims in columns))
        for verdict in Verdict
    ]
    rows.append(("all", *(str(len(claims)) for claims in columns)))
    links = (tag("a", key, href=f"{key.lower()}/{PAGE}") for key in judged)
    return Table("Claims by verdict", ("verdict", *links, "all"), rows)


def _list_control_tables(claims: Sequence[EvaluatedClaim]) -> list[Table]:
    """Tabulate the reproduced claims with their controls, if there are any."""
    rows = [
        (claim.name, claim.ours, claim.control, claim.control_result)
        for claim in claims
        if claim.verdict is Verdict.REPRODUCED
    ]
    head = ("claim", "ours", "control", "result of the control")
    return [Table("Reproduced claims and their controls", head, rows)] if rows else []


def _page(paper: Paper, claims: Sequence[EvaluatedClaim], studies: Studies) -> Study:
    """Build the page of a paper, with plots and tables that mirror the paper's own."""
    return Study(
        paper.key.lower(),
        paper.title,
        paper.lead,
        [
            Claims(claims, JUDGED_HEAD),
            Pairs("Open points of the paper, gaps in our copy, and our readings", paper.readings),
            Pairs("Data and seeds", paper.data),
            *(_part(studies[study], name, place) for place, study, name in paper.shown),
        ],
        {"claims": claims},
    )


def _part(study: Study, name: str, place: str) -> Table | Plot:
    """Return a study's table or plot, titled with the location of its counterpart in the paper."""
    for part in study.parts:
        if isinstance(part, Table) and part.title == name:
            return replace(part, title=f"{place}: {part.title}")
        if isinstance(part, Plot) and part.figure.name == name:
            return replace(part, title=f"{place}: {part.title}")
    raise InvariantError(f"the study {study.name} has no table and no plot {name!r}")
