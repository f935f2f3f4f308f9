"""Collection of a data file's validation errors: all are counted, and the first are listed."""

from __future__ import annotations

from gridpact.core.errors import InputError, Problem, Translatable

PROBLEMS_SHOWN = 50
"""Maximum number of problems listed for a file; the rest are only counted."""
STOP_AFTER = 100_000
"""Number of problems at which reading stops, because it is probably the wrong file."""
_ROOM = 8 * PROBLEMS_SHOWN


class Complaints:
    """Validation errors of one file, ordered by line.

    Memory is bounded, because only the earliest errors in the file are stored.
    """

    def __init__(self, file: str, unit: str = "line") -> None:
        self.file = file
        self.unit = unit
        """Term for a position in the file: `line` for text, or `row` for a table."""
        self.count = 0
        self._kept: list[tuple[int, int, Problem]] = []

    def place(self, line: int) -> str:
        """Format the location of a line for messages."""
        return f"{self.file}:{line}" if self.unit == "line" else f"{self.file} {self.unit} {line}"

    def note(self, line: int, message: str | Translatable) -> None:
        """Record a problem in one line.

        Raises:
            InputError: the number of problems has reached `STOP_AFTER`.
        """
        self._keep(line, Problem(self.place(line), message))

    def note_file(self, message: str) -> None:
        """Record a problem of the whole file, which is listed after those of single lines."""
        self._keep(2**62, Problem(self.file, message))

    def _keep(self, line: int, problem: Problem) -> None:
        self._kept.append((line, self.count, problem))
        self.count += 1
        if len(self._kept) > _ROOM:
            self._kept = sorted(self._kept)[:PROBLEMS_SHOWN]
        if self.count == STOP_AFTER:
            problems = self.problems()[:-1]
            rest = f"and at least {STOP_AFTER - PROBLEMS_SHOWN} more problems; it was not read on"
            raise InputError([*problems, Problem(self.file, rest)])

    def problems(self) -> list[Problem]:
        """Return the first problems in the order of lines, and how many more there are."""
        found = [problem for _, _, problem in sorted(self._kept)[:PROBLEMS_SHOWN]]
        if self.count > len(found):
            rest = self.count - len(found)
            found.append(Problem(self.file, f"and {rest} more problems in this file"))
        return found
