"""The action that answers a question by leaving things as they are."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.database.answers import LEAVE, Answer, insert_answers
from gridpact.community.database.connection import write_database
from gridpact.community.findings import build_stop
from gridpact.community.office import command_line
from gridpact.community.question_types import Question
from gridpact.community.views.questions import list_plain_questions
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message, join_messages, verbatim

if TYPE_CHECKING:
    from datetime import date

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
        answer = Answer(
            preview.id, preview.member, preview.value, LEAVE, session.author, session.today
        )
        with write_database(session.office.folder) as db:
            insert_answers(db, [answer])
        summary = Message(
            "The question “{question}” is answered, and nothing else has changed.",
            question=preview.id,
        )
        return ActionOutcome(None, summary)


def hash_question(question: Question) -> str:
    """Return the digest of the plan that answers a question with its present values."""
    return compute_digest([question.id, question.value])
