"""Collection of a data file's validation errors: all are counted, and the first are listed."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem, Translatable, closest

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

    def __init__(self, file: str, unit: str = "line") -> None:
        self.file = file
        self.unit = unit
        """Term for a position in the file: `line` for text, or `row` for a table."""
        self.count = 0
        self._stored: list[tuple[int, int, Problem]] = []

    def place(self, line: int) -> str:
        """Format the location of a line for messages."""
        return f"{self.file}:{line}" if self.unit == "line" else f"{self.file} {self.unit} {line}"

    def note(self, line: int, message: str | Translatable) -> None:
        """Record a problem in one line.

        Raises:
            InputError: the number of problems has reached `STOP_AFTER`.
        """
        self._store(line, Problem(self.place(line), message))

    def note_file(self, message: str) -> None:
        """Record a problem of the whole file, which is listed after those of single lines."""
        self._store(2**62, Problem(self.file, message))

    def _store(self, line: int, problem: Problem) -> None:
        self._stored.append((line, self.count, problem))
        self.count += 1
        if len(self._stored) > _BUFFER_SIZE:
            self._stored = sorted(self._stored)[:PROBLEMS_SHOWN]
        if self.count == STOP_AFTER:
            problems = self.problems()[:-1]
            rest = (
                f"and at least {STOP_AFTER - PROBLEMS_SHOWN} more problems; reading stopped there"
            )
            raise InputError([*problems, Problem(self.file, rest)])

    def problems(self) -> list[Problem]:
        """Return the first `PROBLEMS_SHOWN` problems by line, and one entry counting the rest."""
        listed = [problem for _, _, problem in sorted(self._stored)[:PROBLEMS_SHOWN]]
        if self.count > len(listed):
            rest = self.count - len(listed)
            listed.append(Problem(self.file, f"and {rest} more problems in this file"))
        return listed


def unreadable_file(path: Path, error: Exception) -> InputError:
    """Return the error for a file that cannot be opened."""
    reason = error.strerror if isinstance(error, OSError) and error.strerror else str(error)
    remedy = "; check the path"
    if isinstance(error, FileNotFoundError) and path.parent.is_dir():
        remedy = closest(path.name, (file.name for file in path.parent.iterdir())) or remedy
    return InputError([Problem(str(path), f"cannot be read: {reason}{remedy}")])


def damaged_file(name: str, kind: str, error: BaseException) -> InputError:
    """Return the error for a file that a parser of the format `kind` has rejected."""
    reason = " ".join(str(error).split())[:200]
    return InputError([Problem(name, f"is not readable as {kind}: {reason}; save the file again")])
