"""Findings: the results of the office's checks, which commands, pages and programs all show."""

from collections import defaultdict
from dataclasses import dataclass
from enum import StrEnum
from hashlib import sha256
from typing import TYPE_CHECKING

import msgspec

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import (
    DayRange,
    Energy,
    Message,
    Money,
    Plain,
    join_messages,
    verbatim,
)

if TYPE_CHECKING:
    from collections.abc import Container, Iterable

    from gridpact.core.errors import Translatable


class Level(StrEnum):
    """The weight of a finding."""

    STOP = "stop"
    """The action is not possible. Its plan raises the InputError of `build_stop`."""
    CONFIRM = "confirm"
    """A question. The action is applied only after a person or a script has accepted it."""
    WARNING = "warning"
    NOTE = "note"


@dataclass(frozen=True, slots=True)
class Finding:
    """The result of a check."""

    code: str
    """The name of the check, which stays the same in later releases."""
    level: Level
    message: Message

    def __str__(self) -> str:
        return str(self.message)

    @property
    def values(self) -> dict[str, object]:
        """The values that the message names, as JSON values."""
        return _list_values(self.message)

    def to_json(self) -> dict[str, object]:
        """Return the finding as `--json` prints it."""
        return {"code": self.code, "level": self.level, "message": str(self), "values": self.values}


def list_findings(
    code: str, level: Level, texts: Iterable[Problem | Translatable | str | None]
) -> list[Finding]:
    """Return a finding for each text that is not None."""
    return [Finding(code, level, _to_message(text)) for text in texts if text is not None]


def name_answers(findings: Iterable[Finding]) -> dict[str, list[Finding]]:
    """Group warnings and questions by their answer, `CODE:DIGEST`, which fits no other texts."""
    groups = defaultdict(list)
    for finding in findings:
        if finding.level is not Level.NOTE:
            groups[finding.code, finding.level].append(finding)
    answers = {}
    for (code, _), group in groups.items():
        digest = sha256(repr(sorted(set(map(str, group)))).encode()).hexdigest()
        answers[f"{code}:{digest[:8]}"] = group
    return answers


def select_unanswered(findings: Iterable[Finding], answers: Container[str]) -> list[Finding]:
    """Return the warnings and questions that none of the answers covers."""
    groups = name_answers(findings).items()
    return [finding for answer, group in groups if answer not in answers for finding in group]


def build_stop(code: str, problems: Iterable[Problem]) -> InputError:
    """Return the error by which a check of the community's state stops an action."""
    return InputError([Problem(item.where_source, item.message_source, code) for item in problems])


def list_stops(error: InputError) -> list[Finding]:
    """Return a finding for each problem of an error. Invalid input has the code `rejected`."""
    return [
        Finding(problem.code or "rejected", Level.STOP, _to_message(problem))
        for problem in error.problems
    ]


def _to_message(text: Problem | Translatable | str) -> Message:
    if isinstance(text, Problem):
        where = _to_message(text.where_source) if text.where else ""
        return join_messages(": ", where, _to_message(text.message_source))
    return text if isinstance(text, Message) else verbatim(str(text))


def _list_values(message: Message) -> dict[str, object]:
    values: dict[str, object] = {}
    for name, value in message.parameters.items():
        if name.startswith("part"):  # `join_messages` numbers its parts, which are no values.
            values |= _list_values(value) if isinstance(value, Message) else {}
        elif isinstance(value, Money | Energy | DayRange):
            values[name] = msgspec.to_builtins(value._asdict())
        else:
            plain = value.value if isinstance(value, Plain) else value
            values[name] = plain if isinstance(plain, int | float) else str(plain)
    return values
