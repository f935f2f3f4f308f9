"""Answers to lasting questions that leave things as they are."""

from contextlib import contextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.database.answers import LEAVE, Answer, insert_answers
from gridpact.community.database.connection import write_database
from gridpact.community.findings import build_stop
from gridpact.community.office import command_line
from gridpact.community.question_types import Question
from gridpact.community.views.questions import LASTING, list_plain_questions
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message, join_messages, verbatim

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence
    from datetime import date

    from gridpact.community.findings import Finding
    from gridpact.community.office import Office


@dataclass(frozen=True)
class LeaveAsItIs(Action[Question, None]):
    """Answer a question with `leave`. It stays quiet for as long as its values stay the same."""

    question: str
    """The id of the question."""
    name = "answer"
    title = Message("Answering a question")
    outdated = Message("The question has changed since you saw it. Read it again.")

    def plan(self, office: Office, today: date) -> Plan[Question]:
        """Find the question."""
        for question in list_plain_questions(office):
            if question.id == self.question:
                digest = hash_question(question)
                return Plan(question, digest=digest, member=question.member, needs_key=False)
        text = Message("This question is not open. It may be answered, or its cause may be gone.")
        advice = verbatim(f"`{command_line('status', office.folder)}` lists the open ones.")
        problem = Problem(self.question, join_messages(" ", text, advice).in_browser(text))
        raise build_stop("question_not_open", [problem])

    def apply(self, session: Session, preview: Question) -> ActionOutcome[None]:
        """Store the answer."""
        _store_answers(session, [preview])
        summary = Message(
            "The question “{question}” is answered, and nothing else has changed.",
            question=preview.id,
        )
        return ActionOutcome(None, summary)


@contextmanager
def answer_accepted(session: Session, accepted: Sequence[Finding]) -> Iterator[None]:
    """Answer the lasting questions that were accepted, once the enclosed change has succeeded.

    These are the questions that the plan has shown, and those that the change itself raises under
    an accepted code, such as the doubt about a column of the table that it imports.
    """
    before = {(item.id, item.value) for item in list_plain_questions(session.office)}
    yield
    codes = {finding.code for finding in accepted}
    questions = [
        item
        for item in list_plain_questions(session.office)
        if item.finding in accepted
        or item.finding.code in codes.intersection(LASTING)
        or (item.finding.code in codes and (item.id, item.value) not in before)
    ]
    if questions:
        _store_answers(session, questions)


def _store_answers(session: Session, questions: Iterable[Question]) -> None:
    answers = [
        Answer(item.id, item.member, item.value, LEAVE, session.author, session.today)
        for item in questions
    ]
    with write_database(session.office.folder) as db:
        insert_answers(db, answers)


def hash_question(question: Question) -> str:
    """Return the digest of the plan that answers a question with its present values."""
    return compute_digest([question.id, question.value])
