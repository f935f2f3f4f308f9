"""Collection of a data file's validation errors: all are counted, and the first are listed."""

from collections.abc import Iterable, Sequence
from difflib import get_close_matches
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem, Translatable
from gridpact.core.model.profiles import SettingNames
from gridpact.core.text.translation import Message, Plain

if TYPE_CHECKING:
    from pathlib import Path

PROBLEMS_SHOWN = 50
"""Maximum number of problems listed for a file; the rest are only counted."""
STOP_AFTER = 100_000
"""Number of problems at which reading stops, because it is probably the wrong file."""
_BUFFER_SIZE = 8 * PROBLEMS_SHOWN


class ProblemLog:
    """Validation errors of one file, ordered by line.

    Memory is bounded, because only the earliest errors in the file are stored.
    """

    def __init__(self, file: str, unit: str = "line", labels: Sequence[object] = ()) -> None:
        self._labels = labels
        self.file = file
        self.unit = unit
        """Term for a position in the file: `line` for text, or `row` for a table."""
        self.count = 0
        self.names = SettingNames.KEYS
        self.skips_short_rows: bool | None = None
        """Whether rows with too few fields are skipped; None if no setting could allow that."""
        self.skipped_lines: list[int] = []
        self._stored: list[tuple[int, int, Problem]] = []

    def place(self, line: int) -> str:
        """Format the location of a line for messages."""
        return str(self.locate(line))

    def locate(self, line: int) -> str | Message:
        """Return the same place as a translatable text."""
        if self.unit == "line":
            return f"{self.file}:{line}"
        return Message("{file} {row}", file=self.file, row=self.name_row(line))

    def name_row(self, line: int) -> Message:
        """Name a line of a text file, or a row of any other table."""
        if self.unit == "line":
            return Message("line {number}", number=str(line))
        label = self._labels[line - 1] if 0 < line <= len(self._labels) else line
        return Message("row {number}", number=str(label))

    def note(self, line: int, message: str | Translatable) -> None:
        """Record a problem in one line.

        Raises:
            InputError: the number of problems has reached `STOP_AFTER`.
        """
        self._store(line, Problem(self.locate(line), message))

    def note_file(self, message: str | Translatable) -> None:
        """Record a problem of the whole file, which is listed after those of single lines."""
        self._store(2**62, Problem(self.file, message))

    def _store(self, line: int, problem: Problem) -> None:
        self._stored.append((line, self.count, problem))
        self.count += 1
        if len(self._stored) > _BUFFER_SIZE:
            self._stored = sorted(self._stored)[:PROBLEMS_SHOWN]
        if self.count == STOP_AFTER:
            problems = self.problems()[:-1]
            rest = Message(
                "and at least {number} more problems; reading stopped there",
                number=Plain(STOP_AFTER - PROBLEMS_SHOWN),
            )
            raise InputError([*problems, Problem(self.file, rest)])

    def problems(self) -> list[Problem]:
        """Return the first `PROBLEMS_SHOWN` problems by line, and one entry counting the rest."""
        listed = [problem for _, _, problem in sorted(self._stored)[:PROBLEMS_SHOWN]]
        if self.count > len(listed):
            rest = Message(
                "and {number} more problems in this file", number=Plain(self.count - len(listed))
            )
            listed.append(Problem(self.file, rest))
        return listed


def suggest(word: str, words: Iterable[str]) -> str | Message:
    """Ask whether the closest known word was meant; return an empty string if none is close."""
    near = get_close_matches(word, list(words), n=1, cutoff=0.5)
    return Message("did you mean {word}?", word=repr(near[0])) if near else ""


def unreadable_file(path: Path, error: Exception) -> InputError:
    """Return the error for a file that cannot be opened."""
    reason = error.strerror if isinstance(error, OSError) and error.strerror else str(error)
    remedy: str | Message = Message("check the path")
    if isinstance(error, FileNotFoundError) and path.parent.is_dir():
        remedy = suggest(path.name, (file.name for file in path.parent.iterdir())) or remedy
    message = Message("cannot be read: {reason}; {remedy}", reason=reason, remedy=remedy)
    return InputError([Problem(str(path), message)])


def damaged_file(name: str, kind: str | Message, error: BaseException) -> InputError:
    """Return the error for a file that a parser of the format `kind` has rejected."""
    reason = " ".join(str(error).split())[:200]
    message = Message(
        "is not readable as {kind}: {reason}; save the file again", kind=kind, reason=reason
    )
    return InputError([Problem(name, message)])
