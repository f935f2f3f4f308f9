"""Do what a tutorial says, block by block, and compare what it promises with what is said."""

from __future__ import annotations

import re
import shlex
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.unit.apps.cli.small_run import call

DOCS = Path(__file__).resolve().parents[2] / "docs"
BLOCK = re.compile(r"^```(\w+)(?: (\S+))?\n(.*?)^```$", re.MULTILINE | re.DOTALL)

OVER = "that is all, with code "
"""What the shell says after each command."""
PIPES = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL}


def follow(page: str, folder: Path, run: Callable[[str], str]) -> None:
    """Follow a page in a folder.

    Blocks `console` hold commands after `$ ` with what they say; `...` stands for anything. Blocks
    with a file's name are saved as that file, or replace the lines of their keys in it.
    """
    for kind, name, text in BLOCK.findall((DOCS / page).read_text(encoding="utf-8")):
        if kind == "console":
            for command, promised in _commands(text):
                said = _as_seen(run(command))
                assert re.fullmatch(_pattern(promised), said), f"$ {command}\n{said}\n{promised}"
        elif name:
            _save(folder / name, text)


def runner(folder: Path) -> Callable[[str], str]:
    """Return what runs `gridpact` in a folder, in this process, and says what it said."""

    def run(command: str) -> str:
        program, *arguments = shlex.split(command)
        assert program == "gridpact"
        done = call(*arguments, cwd=folder)
        assert done.code == 0, done.err
        return done.out + done.err

    return run


@contextmanager
def shell(folder: Path) -> Iterator[Callable[[str], str]]:
    """Give what runs commands in one shell, some of them in the background."""
    own = f'"{sys.executable}" -m'
    # `pip` installs what lies on this disk, into a folder of the test.
    apart = "--no-deps --no-build-isolation --disable-pip-version-check --target installed"
    begin = f"""
        set -m; export PYTHONPATH="$PWD/installed:$PYTHONPATH"
        gridpact() {{ {own} gridpact "$@"; }}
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
            said = ""
            while OVER not in said:
                said += answers.readline() or f"the shell has ended{OVER}"
            said, _, code = said.rpartition(f"\n{OVER}")
            assert code == "0\n", said
            return said

        asked.write(begin)
        try:
            yield run
        finally:
            asked.write(end)


def _as_seen(said: str) -> str:
    """Make spaces usual ones, as numbers hold on to their units, and leave out those at the end."""
    return re.sub(r"(?m) +$", "", re.sub("[\u00a0\u202f]", " ", said))


def _commands(text: str) -> Iterator[tuple[str, str]]:
    """Split a session into commands and what follows each."""
    for part in re.split(r"^\$ ", text, flags=re.MULTILINE)[1:]:
        command, _, promised = part.partition("\n")
        yield command, promised


def _pattern(promised: str) -> str:
    """Write a pattern for what is promised: `...` for part of a line, alone for any lines."""
    return "".join(
        r"(?:.*\n)*" if line == "..." else ".*".join(map(re.escape, line.split("..."))) + r"\n"
        for line in promised.splitlines()
    )


def _save(path: Path, text: str) -> None:
    if not path.exists():
        path.parent.mkdir(exist_ok=True)
        path.write_text(text, encoding="utf-8")
        return
    settings = path.read_text(encoding="utf-8")
    for line in text.splitlines():
        key = line.partition("=")[0]
        settings, found = re.subn(rf"(?m)^{re.escape(key)}=.*$", lambda _, new=line: new, settings)
        assert found == 1, f"{path.name} has {found} lines {key!r}"
    path.write_text(settings, encoding="utf-8")


def steps(page: str, section: str) -> Iterator[tuple[str, str, str]]:
    """What a section has people do in a browser: (label, text to fill in, text to see).

    Bold is pressed, or filled with the code that follows; what is in quotation marks is seen.
    """
    text = (DOCS / page).read_text(encoding="utf-8").partition(f"\n## {section}\n")[2]
    text = " ".join(text.partition("\n## ")[0].split())
    yield from re.findall(r'\*\*(.+?)\*\*(?: `([^`]+)`)?|"([^"]+)"', text)
