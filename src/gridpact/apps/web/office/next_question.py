"""The step from a saved change to the question about the timeline that it leaves open."""

from collections.abc import Callable
from dataclasses import replace

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.community.actions.types import ActionOutcome
from gridpact.community.views.corrections.questions import list_timeline_questions

CORRECTIONS = "/office/corrections"


def lead_to_question[Result](
    request: WebRequest, present: Callable[[ActionOutcome[Result]], JobResult]
) -> Callable[[ActionOutcome[Result]], JobResult]:
    """Wrap the presentation of an outcome, so that an open question becomes the next page."""

    def present_and_ask(outcome: ActionOutcome[Result]) -> JobResult:
        result = present(outcome)
        questions = list_timeline_questions(get_context(request).community.read().office)
        codes = {question.finding.code for question in questions}
        findings = [finding for finding in result.findings if finding.code not in codes]
        return replace(result, path=CORRECTIONS, findings=findings) if questions else result

    return present_and_ask
