"""Shared command output: JSON and tables on stdout; errors, logs and progress on stderr."""

import json
import logging
import os
import re
import shlex
import shutil
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING

import structlog

from gridpact.core.errors import GridpactError, InputError, Problem, describe_missing_package, shown
from gridpact.core.files import read_bytes

if TYPE_CHECKING:
    from datetime import tzinfo

    from rich.console import Console

    from gridpact.core.model import Scenario, SlotResult

EXIT_FAILED_CHECK = 1
EXIT_BAD_INPUT = 2
ALIKE_SHOWN = 3
PROBLEMS_SHOWN = 50


def configure_logging(verbose: bool) -> None:
    """Log structured events to stderr: warnings by default, info and above with `--verbose`."""
    structlog.configure(
        processors=[
            structlog.processors.add_log_level,
            structlog.processors.TimeStamper(fmt="iso", utc=True),
            structlog.processors.format_exc_info,
            structlog.processors.JSONRenderer(),
        ],
        wrapper_class=structlog.make_filtering_bound_logger(
            logging.INFO if verbose else logging.WARNING
        ),
        logger_factory=_to_stderr,
    )


def _to_stderr(*_: object) -> structlog.PrintLogger:
    """Log to the present standard error, which a calling program may have replaced."""
    return structlog.PrintLogger(sys.stderr)


def print_json(value: Mapping[str, object]) -> None:
    """Print the single JSON object of `--json`."""
    sys.stdout.write(json.dumps(value, indent=2) + "\n")


def print_rows(rows: Sequence[Sequence[str]]) -> None:
    """Print a table whose columns are as wide as they need to be."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    for row in rows:
        cells = (cell.rjust(width) for cell, width in zip(row, widths, strict=True))
        sys.stdout.write("  ".join(cells) + "\n")


def warn_of_cents(file: Path, highest_micro_per_kwh: int) -> None:
    """Warn on stderr if the prices of an order file look like cents."""
    from gridpact.markets.order_book.io import explain_cents

    if doubt := explain_cents(file.name, highest_micro_per_kwh):
        sys.stderr.write(f"! {doubt}\n")


def warn_of_unused_columns(file: Path, names: Sequence[str]) -> None:
    """Name on stderr the columns of a file that a command does not use, if there are any."""
    if names:
        listed = ", ".join(map(shown, names))
        sys.stderr.write(f"! {file.name}: these columns are not used: {listed}\n")


def explain_failure(error: BaseException) -> int:
    """Print an expected error and return its exit code; re-raise any other error.

    The exit code is 2 for invalid input, and 1 for a failed check or a storage error.
    """
    if isinstance(error, InputError):
        lines = problem_lines(error.problems)
        for line in lines[:PROBLEMS_SHOWN]:
            sys.stderr.write(f"error: {line}\n")
        # A problem whose second line is a command to run must not be hidden by the others.
        commands = [line for line in lines[PROBLEMS_SHOWN:][-1:] if "\n  " in line]
        if hidden := len(lines[PROBLEMS_SHOWN:]) - len(commands):
            sys.stderr.write(f"error: and {hidden} more kinds of problems\n")
        sys.stderr.writelines(f"error: {line}\n" for line in commands)
        return EXIT_BAD_INPUT
    if isinstance(error, GridpactError):
        sys.stderr.write(f"error: {error}\n")
        return EXIT_FAILED_CHECK
    if isinstance(error, ModuleNotFoundError) and describe_missing_package(error):
        sys.stderr.write(f"error: this command needs {describe_missing_package(error)}\n")
        return EXIT_BAD_INPUT
    if isinstance(error, BrokenPipeError):
        # The reader closed the pipe; redirect stdout so that the flush at exit does not fail.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return EXIT_FAILED_CHECK
    raise error


def _format_problem(problem: Problem) -> str:
    """Return a problem with its code, which precedes any command so that this can be copied."""
    text, newline, command = str(problem).partition("\n  ")
    return f"{text} [{problem.code}]{newline}{command}" if problem.code else str(problem)


def problem_lines(problems: Sequence[Problem]) -> list[str]:
    """Format one line per problem, collapsing similar problems to the first few and a count.

    Problems are similar if they differ only in numbers outside quotes, such as line numbers.
    """
    alike: dict[str, list[Problem]] = {}
    for problem in problems:
        kind = re.sub(r"('[^']*')|\d+", r"\1", str(problem))
        alike.setdefault(kind, []).append(problem)
    lines: list[str] = []
    for group in alike.values():
        lines += map(_format_problem, group[:ALIKE_SHOWN])
        if more := group[ALIKE_SHOWN:]:
            ends = more[0].where, more[-1].where
            where = f", from {ends[0]} to {ends[1]}" if ends[0] != ends[1] else ""
            lines.append(f"and {len(more)} more like the last{where}")
    return lines


@contextmanager
def progress_bar(
    label: str, *, quiet: bool = False, animated: bool = True
) -> Iterator[Callable[[int, int], None]]:
    """Show a bar on stderr if that is a terminal. Ask for input before or after it.

    Args:
        animated: False draws only on a report, so that no thread disturbs a measurement.

    Yields:
        A callback that takes (done, total). Until it is called, only the elapsed time is shown.
    """
    if quiet or not sys.stderr.isatty():
        yield lambda *_: None
        return
    from rich.console import Console

    from gridpact.apps.cli.progress import build_bar

    with build_bar(Console(stderr=True), animated=animated) as bar:
        task = bar.add_task(label, total=None)
        yield lambda done, total: bar.update(
            task, completed=done, total=total, refresh=not animated
        )


@contextmanager
def trading_display(
    scenario: Scenario, *, quiet: bool, console: Console | None = None
) -> Iterator[Callable[[int, int, SlotResult], None]]:
    """Show a progress bar and the last settled slot on stderr, if it is a terminal.

    Args:
        scenario: the scenario being run.
        quiet: whether to suppress the display.
        console: the console to draw on; stderr by default.

    Yields:
        A callback that takes (finished slots, total slots, the slot just settled).
    """
    if quiet or (console is None and not sys.stderr.isatty()):
        yield lambda *_: None
        return
    from rich.console import Console, Group
    from rich.live import Live
    from rich.text import Text

    from gridpact.apps.cli.progress import build_bar
    from gridpact.simulation.reports.terminal import slot_line

    shown = Console(stderr=True) if console is None else console
    bar, below = build_bar(shown), Text(style="dim", overflow="ellipsis", no_wrap=True)
    task = bar.add_task("trading", total=None)

    def show(done: int, total: int, slot: SlotResult) -> None:
        bar.update(task, completed=done, total=total)
        below.plain = slot_line(slot, scenario.time_zone, scenario.currency)

    with Live(Group(bar, below), console=shown, transient=True):
        yield show


def file_bytes(path: Path, largest: int) -> bytes:
    """Read a file.

    Raises:
        InputError: it cannot be read, or is larger than `largest` bytes.
    """
    try:
        return read_bytes(path, largest)
    except OSError as error:
        raise InputError([Problem(str(path), f"cannot be read: {error.strerror}")]) from error


def choose_numbered_folder(name: str) -> Path:
    """Return a new folder in `out`, such as `out/NAME-1`."""
    return next(
        path for number in count(1) if not (path := Path("out") / f"{name}-{number}").exists()
    )


def zone_from(name: str) -> tzinfo:
    """Return the time zone that `--time-zone` names.

    Raises:
        InputError: there is none of this name.
    """
    from gridpact.energy.tables.calendar import parse_zone

    try:
        return parse_zone(name)
    except ValueError as error:
        raise InputError([Problem("--time-zone", str(error))]) from error


def program() -> str:
    """Return the command that starts this program, even if it is not on the PATH."""
    own = Path(sys.argv[0])
    if shutil.which("gridpact") or own.name != "gridpact":
        return "gridpact"
    return shlex.quote(os.path.relpath(own))
