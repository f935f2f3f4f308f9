"""Execution of actions: each request is applied at most once, and its outcome is logged."""

from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import replace
from itertools import chain
from typing import TYPE_CHECKING

from gridpact.community.actions.backups.copier import (
    detect_older_records,
    rename_free_files,
    secure_records,
)
from gridpact.community.actions.backups.target_copier import update_target
from gridpact.community.actions.billing.accepted_timeline import record_timeline
from gridpact.community.actions.requests import Request
from gridpact.community.backups.origin import is_put_back, record_origin
from gridpact.community.backups.restore import PUT_BACK
from gridpact.community.database.requests import (
    LoggedRequest,
    delete_request,
    finish_request,
    insert_request,
    select_requests,
)
from gridpact.community.database.versions import read_version
from gridpact.community.findings import (
    Level,
    build_stop,
    list_findings,
    list_stops,
    name_answers,
    select_unanswered,
)
from gridpact.community.office import command_line
from gridpact.community.payments.reconciliation import check_ledger_behind
from gridpact.community.views.backups.office_copy import (
    UNCONFIRMED,
    is_copy_required,
    list_held_back,
    require_current_office,
)
from gridpact.core.errors import GridpactError, InputError, Problem, StoreError
from gridpact.core.text.translation import Message, verbatim
from gridpact.node.client.outages import NodeDownError

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping
    from pathlib import Path

    from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session
    from gridpact.community.findings import Finding

UNANSWERED = Message("A question is open. Open the page again, and repeat this step to see it.")
_PARTLY_DONE = Message(
    "Earlier steps of this request are stored. Repeating it completes the rest, and does nothing "
    "twice."
)


def find_outcome(folder: Path, request: Request) -> LoggedRequest | None:
    """Return the stored outcome of a repeated request; None if it is new or has failed before.

    The caller makes sure that the first attempt is not still running.

    Raises:
        InputError: the first attempt was interrupted, so its change may have been made.
    """
    rows = [row for row in select_requests(folder, request.hashed_id) if row.state != "failed"]
    # A person who sends a form's first values again after others wants them back. A program that
    # uses one id for several steps has been started again.
    candidates = rows[:1] if request.channel == "web" else rows
    latest = next((row for row in candidates if request.has_fingerprint(row.fingerprint)), None)
    if latest is None:
        return None
    if latest.state == "started":
        text = Message(
            "This request was sent before and was interrupted, so it is not repeated. Check "
            "whether its change was made. If not, enter it again as a new request."
        )
        raise build_stop("request_interrupted", [Problem("", text)])
    return latest


def make_plan[Preview, Result](
    action: Action[Preview, Result], session: Session, seen: str = ""
) -> Plan[Preview]:
    """Plan an action that is about to be applied.

    Args:
        seen: the digest of the plan that a person has confirmed, if there was a preview.
    Raises:
        InputError: the action is not possible, or its plan differs from the confirmed one.
    """
    detect_older_records(session.office.folder)
    require_current_office(session.office.folder)
    # The target may be back since the files were held back.
    if action.hands_out_files and list_held_back(session.office.folder):
        update_target(session.office.folder)
    if action.finishes_first and session.office.has_pending:
        session.office.finish(session.key)
    plan = action.plan(session.office, session.today)
    require_confirmed_digest(action, plan, seen)
    return plan


def require_confirmed_digest[Preview, Result](
    action: Action[Preview, Result], plan: Plan[Preview], seen: str
) -> None:
    """Raise InputError if a person has confirmed a plan with another digest."""
    if seen and seen != plan.digest:
        raise build_stop("plan_outdated", [Problem("", action.outdated)])


def require_no_warnings[Preview](plan: Plan[Preview], session: Session, where: str) -> None:
    """Raise InputError if a plan has findings that are neither notes nor accepted."""
    warnings = (item.code for item in select_unanswered(plan.findings, session.accepted))
    if codes := dict.fromkeys(code for code in warnings if code not in session.accepted):
        text = Message("Nothing was changed, because of warnings: {codes}.", codes=", ".join(codes))
        raise build_stop("strict", [Problem(where, text)])


def list_unanswered[Preview, Result](
    action: Action[Preview, Result], plan: Plan[Preview], answers: Collection[str]
) -> dict[str, list[Finding]]:
    """Return the plan's open questions by the answer that would pass them."""
    # These ask about the action, the folder or a setting as such, so they hide no other doubt.
    general = action.confirmation, PUT_BACK, "retail_without_vat"
    unanswered = {}
    for answer, questions in name_answers(plan.questions).items():
        shortest = questions[0].code if questions[0].code in general else answer
        if answer not in answers and shortest not in answers:
            unanswered[shortest] = questions
    return unanswered


def list_wrong_answers[Preview](
    plan: Plan[Preview], answers: Iterable[str], unanswered: Iterable[str]
) -> set[str]:
    """Return the guessed or outdated answers to the questions that are still open."""
    # An answer with another code may be meant for a later step of the same command.
    prefixes = tuple(f"{answer.partition(':')[0]}:" for answer in unanswered)
    valid = name_answers(plan.findings)
    return {answer for answer in answers if answer.startswith(prefixes) and answer not in valid}


def build_unanswered_stop(
    unanswered: Mapping[str, list[Finding]], means: str, *, are_shown: bool = False
) -> InputError:
    """Return the error for a caller that cannot be asked.

    Args:
        means: the end of the sentence, which says how to give the answers.
        are_shown: whether the caller has shown the questions; otherwise each gets a problem.
    """
    questions = [*chain(*unanswered.values())]
    problems = [Problem("", item.message, item.code) for item in questions if not are_shown]
    text = (
        f"Nothing was changed, because a question is open. Remove its cause, or confirm it {means}"
        if len(questions) == 1
        else f"Nothing was changed, because {len(questions)} questions are open. Remove their "
        f"causes, or confirm all of them at once {means}"
    )
    return InputError([*problems, Problem("", verbatim(text).in_browser(UNANSWERED), "unanswered")])


def require_released[Preview, Result](
    action: Action[Preview, Result], folder: Path, findings: Iterable[Finding]
) -> None:
    """Raise InputError if a caller that cannot ask a person would hand out held-back files."""
    held = [finding for finding in findings if finding.code == UNCONFIRMED]
    if held and action.hands_out_files and is_copy_required(folder):
        text = Message(
            "The files stay in the folder until they are copied, or a person runs `{command}`.",
            command=command_line("copy", folder, "--release"),
        )
        raise build_stop(UNCONFIRMED, [Problem("", held[0].message), Problem("", text)])


def apply_plan[Preview, Result](
    action: Action[Preview, Result],
    plan: Plan[Preview],
    session: Session,
    request: Request,
    confirmed: Collection[str] = (),
) -> ActionOutcome[Result]:
    """Apply a plan that was made under the lock that the caller still holds.

    Args:
        confirmed: the answers of a person who was asked. Unlike those in `session.accepted`, they
            leave a lasting question open for the next time.
    Raises:
        InputError: the plan has a question that no answer covers.
    """
    answers = [*session.accepted, *confirmed]
    if unanswered := list_unanswered(action, plan, answers):
        wrong = list_wrong_answers(plan, answers, unanswered)
        accept = [answer for answer in (*answers, *unanswered) if answer not in wrong]
        raise build_unanswered_stop(unanswered, f"with `accept={accept}`.")
    folder = session.office.folder
    if plan.needs_key:
        _ = session.key  # A wrong passphrase must not leave a row in the log.
    detect_older_records(folder)
    require_current_office(folder)
    record_origin(folder)
    # The row is written first, so that no change is ever made without it.
    number = insert_request(
        folder,
        LoggedRequest(
            number=0,
            id=request.hashed_id,
            fingerprint=request.fingerprint,
            time=session.now,
            channel=request.channel,
            author=request.author,
            action=action.name,
            title=action.title,
            member=plan.member,
        ),
    )
    session.author = request.author
    # The values before the change show later whether it came with a date.
    upgrade_notes = record_timeline(session.office, session.today)
    before, session.office.is_ledger_behind = _read_versions(session), False
    try:
        with _keep_answers(action, plan, session):
            outcome = action.apply(session, plan.preview)
    except GridpactError as error:
        if isinstance(error, NodeDownError) and _read_versions(session) != before:
            error.add_problem(Problem("", _PARTLY_DONE, "partly_done"))
        stops = (
            list_stops(error)
            if isinstance(error, InputError)
            else list_findings("failed", Level.STOP, [str(error)])
        )
        findings = [*plan.findings, *stops]
        with suppress(StoreError):  # The first error explains a full disk better.
            finish_request(folder, number, None, findings)
        raise
    record_timeline(session.office, session.today)
    outcome = replace(outcome, findings=[*outcome.findings, *upgrade_notes])
    if warnings := [w for w in check_ledger_behind(session.office) if w not in outcome.findings]:
        outcome = replace(outcome, findings=[*outcome.findings, *warnings])
    if outcome.is_idle:
        delete_request(folder, number)
    else:
        kept = [item for item in outcome.findings if item.code not in outcome.private_codes]
        finish_request(folder, number, outcome.summary, [*plan.findings, *kept])
    if action.waits_for_copy:
        is_answered = any(question.code == PUT_BACK for question in plan.questions)
        record_origin(folder, is_latest=is_answered or not is_put_back(folder))
        findings = secure_records(folder, session.key if plan.needs_key else None)
        outcome = replace(outcome, findings=[*outcome.findings, *findings])
    rename_free_files(folder)
    findings = action.check_released_files(session.office, outcome.result)
    return replace(outcome, findings=[*outcome.findings, *findings]) if findings else outcome


def _keep_answers[Preview, Result](
    action: Action[Preview, Result], plan: Plan[Preview], session: Session
) -> AbstractContextManager[None]:
    """Return a context that stores the answers to the lasting questions among the accepted ones."""
    others = [*chain(*list_unanswered(action, plan, session.accepted).values())]
    accepted = [item for item in plan.questions if item not in others]
    if not accepted:
        return nullcontext()
    # Finding the questions imports most of the office, which few commands need.
    from gridpact.community.actions.questions import answer_accepted

    return answer_accepted(session, accepted)


def _read_versions(session: Session) -> object:
    """Return a value that changes when the session writes to the database or the ledger."""
    office = session.office
    return read_version(office.folder), office.nonce


def perform[Preview, Result](
    action: Action[Preview, Result],
    session: Session,
    request: Request,
    seen: str = "",
    confirmed: Collection[str] = (),
) -> ActionOutcome[Result]:
    """Plan an action and apply it; see `make_plan` and `apply_plan`."""
    return apply_plan(action, make_plan(action, session, seen), session, request, confirmed)
