"""The two steps of an action: a plan that writes nothing, and its application."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, ClassVar

import msgspec

from gridpact.community.findings import Finding, Level, name_answers
from gridpact.core.codec import sha256
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from datetime import date, datetime

    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey

Progress = Callable[[int, int], None]
"""A callback that takes the number of finished steps and their total."""


@dataclass(frozen=True)
class Plan[Preview]:
    """The changes that an action would make, and its findings."""

    preview: Preview
    findings: Sequence[Finding] = ()
    digest: str = ""
    """A hash of what a person confirms; a later plan with another one needs a new confirmation."""
    member: str = ""
    """The id of the member whom the action concerns, if it concerns only one."""
    needs_key: bool = True
    """Whether applying the plan needs the office's key."""
    deferred: Sequence[Finding] = ()
    """Those of its questions that hold back only the bank files, which a later step writes."""

    @property
    def questions(self) -> list[Finding]:
        """The findings that must be accepted before the plan is applied."""
        questions = (finding for finding in self.findings if finding.level is Level.CONFIRM)
        return [finding for finding in questions if finding not in self.deferred]

    @property
    def answers(self) -> list[str]:
        """The values for `accept` that pass exactly this plan's questions, as `CODE:DIGEST`."""
        deferred = (finding for finding in self.deferred if finding.level is Level.CONFIRM)
        return [*name_answers(self.questions), *name_answers(deferred)]


@dataclass(frozen=True)
class ActionOutcome[Result]:
    """The result of an applied plan."""

    result: Result
    summary: Message
    """One sentence for the history, which therefore has no member's personal values."""
    findings: Sequence[Finding] = ()
    """Findings that the plan did not have."""
    is_idle: bool = False
    """Whether a routine check found nothing to do, which the history leaves out."""
    private_codes: Collection[str] = ()
    """Codes of the findings that the history must not keep."""


@dataclass
class Session:
    """A locked community, with everything else that applying a plan needs."""

    office: Office
    today: date
    now: datetime
    unlock: Callable[[], SigningKey]
    progress: Progress = lambda *_: None
    read_mail_password: Callable[[], str] = str
    author: str = ""
    """The author of the request that is being applied."""
    accepted: Collection[str] = ()
    """The answers and codes that the caller has given in advance."""

    @cached_property
    def key(self) -> SigningKey:
        """The office's key, which is unlocked on first use."""
        return self.unlock()


class Action[Preview, Result](ABC):
    """A request for one change of a community."""

    name: ClassVar[str]
    """The action's name in the history, which stays the same in later releases."""
    confirmation: ClassVar[str] = ""
    """The code of the question whether the action is meant at all, which needs no digest."""
    finishes_first: ClassVar[bool] = False
    """Whether the plan depends on transactions that an interrupted command may have left."""
    hands_out_files: ClassVar[bool] = False
    """Whether it sends files or returns them for sending, which needs their copy."""
    waits_for_copy: ClassVar[bool] = False
    """Whether it ends only once the partners or the target, if any, hold a copy of the result."""
    outdated: ClassVar[Message] = Message(
        "The data has changed since the preview, or this step is done already. Look at the "
        "preview again."
    )

    @property
    @abstractmethod
    def title(self) -> Message:
        """A heading for the history, which therefore has no member's personal values."""

    @abstractmethod
    def plan(self, office: Office, today: date) -> Plan[Preview]:
        """Check the request without writing anything; raise InputError if it is not possible."""

    @abstractmethod
    def apply(self, session: Session, preview: Preview) -> ActionOutcome[Result]:
        """Make the changes of a plan that was made under the same lock."""

    def check_released_files(self, office: Office, result: Result) -> list[Finding]:
        """Return the findings that depend on which files the copy has released."""
        return []


class DirectAction[Result](Action[None, Result]):
    """An action without a preview, which checks its request when it is applied."""

    needs_key: ClassVar[bool] = True

    def plan(self, office: Office, today: date) -> Plan[None]:
        """Return an empty plan."""
        return Plan(None, needs_key=self.needs_key)


def compute_digest(content: object) -> str:
    """Hash the content of a preview."""
    return sha256(msgspec.json.encode(content)).hex()[:32]
