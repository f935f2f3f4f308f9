"""Claims of a paper, each answered by a study's result or by the reason why there is none.

An answer is a function that reads the studies' results and gives a verdict on the claim. None of
our results is hard-coded here. Only `compare_with_control` can give the verdict "reproduced": it
applies one test to our result and to a control, and the control must fail it. Whether a passed test
is evidence is our judgement, which each claim states through `chosen` or `by_construction`.
Whether a failed test refutes the paper is too, which a claim denies through `on_stand_in`.
`docs/studies/papers.md` has the rules for both.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Any

from gridpact.papers.page import Claim, Study

Studies = Mapping[str, Study]
"""Results of the studies, by name."""
UNTESTED = "untested, because only our stand-in data contradict it"
NOT_IN_COPY = "not in our copy"
"""The paper's value of a claim whose table or figure we lack."""


class Verdict(StrEnum):
    """How well a claim is reproduced; `MEANINGS` explains each value on the page."""

    REPRODUCED = "reproduced"
    BY_CONSTRUCTION = "by construction"
    SHAPE = "shape only"
    NOT = "not reproduced"
    UNKNOWN = "cannot be known"
    UNTRIED = "not tried"


MEANINGS: dict[str, str] = {
    Verdict.REPRODUCED: (
        "The claim holds for the paper's own mechanism, and no input or reading of ours decides "
        "the result. The same test fails on a control, which is a second run with the mechanism "
        "switched off or overloaded."
    ),
    Verdict.BY_CONSTRUCTION: (
        "The claim restates a rule, formula or example from which we built the mechanism. The "
        "test checks our code, and is no evidence for the paper."
    ),
    Verdict.SHAPE: (
        "The trend matches, but the amounts differ, an input, set-up or reading that we chose "
        "decides the result, or no control fails the test."
    ),
    Verdict.NOT: (
        "The paper's own mechanism contradicts the claim, under the paper's assumptions and "
        "under every reading that our copy allows."
    ),
    Verdict.UNKNOWN: (
        "The claim is untested. Our copy of the paper lacks the data or the mechanism, or only "
        "our stand-in or our reading contradicts the claim."
    ),
    Verdict.UNTRIED: "The claim was not run for this page.",
}


@dataclass(frozen=True, slots=True)
class Finding:
    """Our result for a paper's claim, how it differs from the paper's, and the verdict."""

    ours: str
    gap: str
    verdict: Verdict
    control: str = ""
    """Description of the control experiment; empty if the claim has none."""
    control_result: str = ""


Answer = Callable[[Studies], Finding]


@dataclass(frozen=True, slots=True)
class Control[T]:
    """The result of a second run, on which a claim's test must fail."""

    change: str
    """The difference from our own run: a mechanism switched off, or another input."""
    measure: Callable[[Studies], T]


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

    def evaluate(self, paper: str, studies: Studies) -> EvaluatedClaim:
        """Answer the claim from the studies' results; `paper` is the paper's citation key."""
        finding = self.answer(studies)
        return EvaluatedClaim(
            f"{self.place}: {self.claim}",
            self.theirs,
            finding.ours,
            finding.gap,
            finding.verdict,
            paper,
            finding.control,
            finding.control_result,
        )


@dataclass(frozen=True, slots=True)
class EvaluatedClaim(Claim):
    """A claim with its verdict."""

    verdict: Verdict
    paper: str
    control: str = ""
    control_result: str = ""


def numbers(studies: Studies, study: str, *keys: object) -> Any:
    """Look up a result in a study's `numbers` by a path of keys."""
    value: Any = studies[study].numbers
    for key in keys:
        value = value[key]
    return value


def unknown(reason: str, ours: str | Callable[[Studies], str] = "none") -> Answer:
    """Return an answer with the verdict "cannot be known", for a claim that we cannot test.

    Args:
        ours: the substitute that we use, or a function that describes our result with it.
    """
    return lambda studies: Finding(
        ours if isinstance(ours, str) else ours(studies), reason, Verdict.UNKNOWN
    )


def not_simulated(reason: str) -> Answer:
    """Return an answer with the verdict "not tried", for a claim that no study simulates."""
    return lambda _: Finding("none", reason, Verdict.UNTRIED)


def compare_with_control[T](
    measure: Callable[[Studies], T],
    holds: Callable[[T], bool],
    describe: Callable[[T], str],
    control: Control[T],
    *,
    gap: str = "none",
    chosen: str = "",
    otherwise: str = "our result contradicts the claim",
) -> Answer:
    """Return an answer that is "reproduced" if our result passes a test that the control fails.

    Args:
        holds: the test. It cannot tell whether it is given our result or the control's.
        describe: formats either result.
        gap: the gap if our result passes.
        chosen: the input or set-up of ours that decides the result, if any. It replaces the gap,
            and the verdict is then at best "shape only".
        otherwise: the gap if our result fails.
    """

    def answer(studies: Studies) -> Finding:
        ours, other = measure(studies), control.measure(studies)
        control_passes = holds(other)
        if not holds(ours):
            reason, verdict = otherwise, Verdict.NOT
        elif control_passes:
            reason = "; ".join(filter(None, ("the control passes the same test", chosen)))
            verdict = Verdict.SHAPE
        elif chosen:
            reason, verdict = chosen, Verdict.SHAPE
        else:
            reason, verdict = gap, Verdict.REPRODUCED
        result = f"{describe(other)} ({'passes' if control_passes else 'fails'} the test)"
        return Finding(describe(ours), reason, verdict, control.change, result)

    return answer


def by_construction(rule: str, check: Answer) -> Answer:
    """Return an answer for a claim that a correct implementation of a rule cannot violate.

    Args:
        rule: the reason why the claim must hold. It replaces the gap, unless the check fails.
    """

    def answer(studies: Studies) -> Finding:
        finding = check(studies)
        if finding.verdict is Verdict.NOT:
            return finding
        return replace(finding, gap=rule, verdict=Verdict.BY_CONSTRUCTION)

    return answer


def on_stand_in(check: Answer, reason: str = UNTESTED) -> Answer:
    """Return an answer for a claim that a stand-in of ours cannot refute, be it data or a reading.

    Args:
        reason: why a failed check leaves the claim untested.
    """

    def answer(studies: Studies) -> Finding:
        finding = check(studies)
        if finding.verdict is Verdict.NOT:
            return replace(finding, gap=f"{reason}; {finding.gap}", verdict=Verdict.UNKNOWN)
        return finding

    return answer


def on_own_design(reason: str, check: Answer) -> Answer:
    """Return an answer whose result is no evidence either way: "cannot be known".

    Args:
        reason: the mechanism that we designed, or the input that we fitted to the claim.
    """
    return lambda studies: replace(check(studies), gap=reason, verdict=Verdict.UNKNOWN)


def from_claim(
    study: str, name: str, holds: Callable[[Studies], bool] | None = None, gap: str = ""
) -> Answer:
    """Return an answer without a control, at best "shape only", in the words of a study's claim.

    Args:
        holds: tests whether the results support the paper; by default, ours must equal theirs.
        gap: replaces the study's gap if they do.
    """

    def answer(studies: Studies) -> Finding:
        claim = next(candidate for candidate in studies[study].claims if candidate.name == name)
        is_supported = claim.ours == claim.theirs if holds is None else holds(studies)
        if is_supported:
            return Finding(claim.ours, gap or claim.gap, Verdict.SHAPE)
        return Finding(claim.ours, claim.gap, Verdict.NOT)

    return answer


def from_numbers(
    ours: Callable[[Studies], str],
    holds: Callable[[Studies], bool],
    gap: str = "the claim has no control",
    otherwise: str = "our result contradicts the claim",
) -> Answer:
    """Return an answer without a control, at best "shape only", from a study's numbers.

    Args:
        holds: tests whether the numbers support the paper.
        gap: the gap if they do.
        otherwise: the gap if they do not.
    """

    def answer(studies: Studies) -> Finding:
        if holds(studies):
            return Finding(ours(studies), gap, Verdict.SHAPE)
        return Finding(ours(studies), otherwise, Verdict.NOT)

    return answer
