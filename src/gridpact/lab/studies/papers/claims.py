"""Claims of a paper, each answered by a study's result or by the reason why there is none.

An answer is a function that reads the studies' results and gives a verdict on the claim. None of
our results is hard-coded here.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from gridpact.lab.studies.page import Claim, Study, percent, points

Studies = Mapping[str, Study]
"""Results of the studies, by name."""


class Verdict(StrEnum):
    """How well a claim is reproduced; `MEANINGS` explains each value on the page."""

    REPRODUCED = "reproduced"
    SHAPE = "shape only"
    NOT = "not reproduced"
    UNKNOWN = "cannot be known"
    UNTRIED = "not tried"


MEANINGS: dict[str, str] = {
    Verdict.REPRODUCED: "It holds here. Where the paper prints a number, ours is within the "
    "tolerance that is stated.",
    Verdict.SHAPE: "It goes the same way. The amounts differ, or depend on data that the paper "
    "does not print and we had to choose.",
    Verdict.NOT: "It comes out otherwise here.",
    Verdict.UNKNOWN: "The paper's text lacks what it takes to compare.",
    Verdict.UNTRIED: "This overview does not simulate it.",
}


@dataclass(frozen=True, slots=True)
class Finding:
    """Our result for a claim, with the gap and the verdict."""

    ours: str
    gap: str
    verdict: Verdict


Answer = Callable[[Studies], Finding]


@dataclass(frozen=True, slots=True)
class PaperClaim:
    """A claim, a table or a figure of a paper."""

    place: str
    """Section, table or figure."""
    claim: str
    """The claim, paraphrased."""
    theirs: str
    """The paper's number, or its statement if it gives none."""
    answer: Answer


@dataclass(frozen=True, slots=True)
class EvaluatedClaim(Claim):
    """A claim with its verdict."""

    verdict: Verdict
    paper: str

    @property
    def cells(self) -> tuple[str, ...]:
        """The claim's table cells, in the order of `JUDGED_HEAD`."""
        return (self.name, self.theirs, self.ours, self.gap, self.verdict)


JUDGED_HEAD = ("claim", "theirs", "ours", "gap", "verdict")


@dataclass(frozen=True, slots=True)
class Paper:
    """A paper and the contents of its page."""

    key: str
    """Citation key in `docs/reference/sources.md`."""
    title: str
    """Short description of the paper's subject."""
    lead: str
    """Authors, journal, and a summary of the simulated system."""
    claims: Sequence[PaperClaim]
    data: Mapping[str, str]
    """Input data and their sources."""
    readings: Mapping[str, str]
    """Errors and omissions of the paper, each with our resolution."""
    shown: Sequence[tuple[str, str, str]]
    """(location in the paper, study, title of its table or name of its plot)."""

    def evaluate(self, studies: Studies) -> list[EvaluatedClaim]:
        """Evaluate all claims against the studies' results."""
        evaluations = []
        for stated in self.claims:
            answer = stated.answer(studies)
            name = f"{stated.place}: {stated.claim}"
            evaluations.append(
                EvaluatedClaim(
                    name, stated.theirs, answer.ours, answer.gap, answer.verdict, self.key
                )
            )
        return evaluations


def numbers(studies: Studies, study: str, *keys: object) -> Any:
    """Look up a result in a study's `numbers` by a path of keys."""
    value: Any = studies[study].numbers
    for key in keys:
        value = value[key]
    return value


def unknown(reason: str, ours: str = "none") -> Answer:
    """Return the answer that the paper's text lacks the data for a comparison.

    Args:
        ours: the substitute that we use.
    """
    return lambda _: Finding(ours, reason, Verdict.UNKNOWN)


def not_simulated(reason: str) -> Answer:
    """Return the answer that the claim was not simulated."""
    return lambda _: Finding("none", reason, Verdict.UNTRIED)


def from_claim(
    study: str,
    name: str,
    holds: Callable[[Studies], bool] | None = None,
    verdict: Verdict = Verdict.REPRODUCED,
) -> Answer:
    """Return an answer that reuses the text of a study's own claim.

    Args:
        holds: tests whether the results support the paper; by default, ours must equal theirs.
        verdict: the verdict if they do.
    """

    def answer(studies: Studies) -> Finding:
        claim = next(candidate for candidate in studies[study].claims if candidate.name == name)
        is_supported = claim.ours == claim.theirs if holds is None else holds(studies)
        return Finding(claim.ours, claim.gap, verdict if is_supported else Verdict.NOT)

    return answer


def from_numbers(
    ours: Callable[[Studies], str],
    holds: Callable[[Studies], bool],
    gap: str = "none",
    verdict: Verdict = Verdict.REPRODUCED,
    otherwise: str = "it comes out otherwise",
) -> Answer:
    """Return an answer that describes a study's numbers.

    Args:
        holds: tests whether the numbers support the paper.
        gap: the gap if they do.
        verdict: the verdict if they do.
        otherwise: the gap if they do not.
    """

    def answer(studies: Studies) -> Finding:
        if holds(studies):
            return Finding(ours(studies), gap, verdict)
        return Finding(ours(studies), otherwise, Verdict.NOT)

    return answer


def share(
    place: str,
    claim: str,
    theirs: float,
    ours: Callable[[Studies], float],
    within: float,
    *,
    shape: Callable[[float], bool],
    chosen: str = "",
) -> PaperClaim:
    """Return a claim whose number is a fraction, answered by comparing ours with it.

    Args:
        within: the tolerance.
        shape: tests whether a number outside the tolerance still agrees qualitatively.
        chosen: our own assumption that determines the number, if any. The verdict is then at best
            "shape only".
    """

    def answer(studies: Studies) -> Finding:
        value = ours(studies)
        difference = value - theirs
        gap = f"{points(difference)}; tolerance {100 * within:g}"
        verdict = Verdict.REPRODUCED if abs(difference) <= within else Verdict.SHAPE
        if chosen:
            gap, verdict = f"{points(difference)}; {chosen}", Verdict.SHAPE
        return Finding(percent(value), gap, verdict if shape(value) else Verdict.NOT)

    return PaperClaim(place, claim, percent(theirs), answer)
