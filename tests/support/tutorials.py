"""Run a tutorial block by block, and compare its documented output with the actual output."""

import re
import shlex
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from tests.support.node_runs import wait_until
from tests.unit.apps.cli.small_run import call

DOCS = Path(__file__).resolve().parents[2] / "docs"
BLOCK = re.compile(r"^```(\w+)(?: (\S+))?\n(.*?)^```$", re.MULTILINE | re.DOTALL)

OVER = "that is all, with code "
"""Marker that the shell prints before the exit code of each command."""
PIPES = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL}


def follow(
    page: str, folder: Path, run: Callable[[str], str], repeated: tuple[str, ...] = ()
) -> None:
    """Run a tutorial page in a folder.

    A `console` block holds commands after `$ ` and their expected output, in which `...` is a
    wildcard. A block with a file name creates that file, or replaces the lines with the same keys
    in it. Commands that start with one of `repeated` are run until their output matches.
    """
    for kind, name, text in BLOCK.findall((DOCS / page).read_text(encoding="utf-8")):
        if kind == "console":
            for command, expected in _commands(text):
                _check(run, command, expected, is_repeated=command.startswith(repeated))
        elif name:
            _save(folder / name, text)


def _check(run: Callable[[str], str], command: str, expected: str, *, is_repeated: bool) -> None:
    output = ""

    def matches() -> bool:
        nonlocal output
        output = _normalize_spaces(run(command))
        return bool(re.fullmatch(_pattern(expected), output))

    if is_repeated:
        with suppress(TimeoutError):
            wait_until(matches, pause_s=0.5)
    else:
        matches()
    assert re.fullmatch(_pattern(expected), output), f"$ {command}\n{output}\n{expected}"


def runner(folder: Path) -> Callable[[str], str]:
    """Return a function that runs `gridpact` in this process and returns its output."""

    def run(command: str) -> str:
        program, *arguments = shlex.split(command)
        assert program == "gridpact"
        done = call(*arguments, cwd=folder)
        assert done.code == 0, done.err
        return done.out + done.err

    return run


@contextmanager
def shell(folder: Path) -> Iterator[Callable[[str], str]]:
    """Yield a function that runs commands, including background jobs, in one shell."""
    own = f'"{sys.executable}" -m'
    # `pip` installs only local packages, into the test's folder.
    apart = "--no-deps --no-build-isolation --disable-pip-version-check --target installed"
    begin = f"""
        set -m; export PYTHONPATH="$PWD/installed:$PYTHONPATH"
        gridpact() {{ {own} gridpact "$@"; }}
        python() {{ "{sys.executable}" "$@"; }}
        pip() {{ {own} pip "$@" {apart}; }}
    """
    end = "for job in $(jobs -p); do kill -- -$job; done; wait\n"
    with subprocess.Popen(["bash"], cwd=folder, text=True, **PIPES) as process:  # noqa: S607
        asked, answers = process.stdin, process.stdout
        assert asked is not None
        assert answers is not None

        def run(command: str) -> str:
            asked.write(f"{{ {command}\n}} 2>&1; printf '\\n%s\\n' \"{OVER}$?\"\n")
            asked.flush()
            output = ""
            while OVER not in output:
                output += answers.readline() or f"the shell has ended{OVER}"
            output, _, code = output.rpartition(f"\n{OVER}")
            assert code == "0\n", output
            return output

        asked.write(begin)
        try:
            yield run
        finally:
            asked.write(end)


def _normalize_spaces(output: str) -> str:
    """Replace non-breaking spaces, which join numbers to units, and strip trailing spaces."""
    return re.sub(r"(?m) +$", "", re.sub("[\u00a0\u202f]", " ", output))


def _commands(text: str) -> Iterator[tuple[str, str]]:
    """Split a console session into commands and their expected output."""
    for part in re.split(r"^\$ ", text, flags=re.MULTILINE)[1:]:
        command, _, expected = part.partition("\n")
        yield command, expected


def _pattern(expected: str) -> str:
    """Build a regex for expected output; `...` matches within a line, or alone any lines."""
    return "".join(
        r"(?:.*\n)*" if line == "..." else ".*".join(map(re.escape, line.split("..."))) + r"\n"
        for line in expected.splitlines()
    )


def _save(path: Path, text: str) -> None:
    if not path.exists():
        path.parent.mkdir(exist_ok=True)
        path.write_text(text, encoding="utf-8")
        return
    settings = path.read_text(encoding="utf-8")
    for line in text.splitlines():
        key = line.partition("=")[0]
        settings, count = re.subn(rf"(?m)^{re.escape(key)}=.*$", lambda _, new=line: new, settings)
        assert count == 1, f"{path.name} has {count} lines {key!r}"
    path.write_text(settings, encoding="utf-8")


def steps(page: str, section: str) -> Iterator[tuple[str, str, str]]:
    """Yield the browser steps of a section as (label, text to enter, text to expect).

    A bold label is clicked, or filled with the code span after it. Quoted text must be visible.
    """
    text = re.sub(r"(?m)^## \d+\. ", "## ", (DOCS / page).read_text(encoding="utf-8"))
    text = text.partition(f"\n## {section}\n")[2]
    text = " ".join(text.partition("\n## ")[0].split())
    yield from re.findall(r'\*\*(.+?)\*\*(?: `([^`]+)`)?|"([^"]+)"', text)
