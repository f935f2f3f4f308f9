"""A small scenario on a user's own CSV, and a way to call the command as a user would."""

import io
import json
import re
import subprocess
import sys
from collections.abc import Iterable
from contextlib import ExitStack, chdir, redirect_stderr, redirect_stdout
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

import structlog
import typer.main

from gridpact.apps.cli import main

# Each call of the command would build its tree of fifty commands anew, for a tenth of a second.
typer.main.get_command = cache(typer.main.get_command)

HOURS = 9 * 24
SCENARIO = """\
version = 1
name = "small"
seed = 7
currency = "EUR"
time_zone = "+01:00"
first_day = 2024-03-09
slot_length_s = 3600

[tariff]
retail_micro_per_kwh = 300_000
feed_in_micro_per_kwh = 80_000
network_fee_micro_per_kwh = 20_000

[profiles]
source = "csv"
file = "homes.csv"
time_column = "start"
unit = "wh"

[agents]
season_days = 2
quoting = "shaded"
shade_max_percent = 60
"""


@dataclass(frozen=True)
class CommandResult:
    """The exit code and output of a command."""

    code: int
    out: str
    err: str

    @property
    def json(self) -> Any:
        """Standard output as the one JSON object that it has to be."""
        return json.loads(self.out)


def call(*arguments: object, cwd: Path | None = None) -> CommandResult:
    """Run `gridpact`, and give the answers that it prints if `--accept` names all their codes."""
    done = call_once(*arguments, cwd=cwd)
    answers = read_answers(arguments, done.err) if done.code == 2 else []
    return call_once(*arguments, *answers, cwd=cwd) if answers else done


def read_answers(arguments: Iterable[object], error: str) -> list[str]:
    """Return the options that an error asks for, if the arguments accept each of their codes."""
    named = set(re.findall(r"--accept[ =](\w+)(?: |$)", " ".join(map(str, arguments))))
    asked = re.findall(r"--accept (\w+):(\w+)", error)
    is_meant = named >= {code for code, _ in asked}
    return [f"--accept={code}:{digest}" for code, digest in asked if is_meant]


def call_once(*arguments: object, cwd: Path | None = None) -> CommandResult:
    """Run `gridpact` in this process: another one would load and set up everything again."""
    out, err = io.TextIOWrapper(io.BytesIO(), "utf-8"), io.TextIOWrapper(io.BytesIO(), "utf-8")
    before, code = sys.argv, 0
    with ExitStack() as stack:
        stack.enter_context(redirect_stdout(out))
        stack.enter_context(redirect_stderr(err))
        stack.enter_context(chdir(cwd or Path.cwd()))
        sys.argv = ["gridpact", *map(str, arguments)]
        try:
            main()
        except SystemExit as end:
            code = int(end.code or 0)
        finally:
            sys.argv = before
            structlog.reset_defaults()
    texts = []
    for stream in (out, err):
        stream.flush()
        texts.append(stream.buffer.getvalue().decode())  # type: ignore[attr-defined]
    return CommandResult(code, *texts)


def call_apart(*arguments: object, cwd: Path | None = None) -> CommandResult:
    """Run `gridpact` in a process of its own, as a user does."""
    done = subprocess.run(
        [sys.executable, "-c", "from gridpact.apps.cli import main; main()", *map(str, arguments)],
        capture_output=True,
        text=True,
        cwd=cwd,
        check=False,
    )
    return CommandResult(done.returncode, done.stdout, done.stderr)


def write_scenario(folder: Path, text: str = SCENARIO, homes: int = 4) -> Path:
    """Scenario and data of a few homes, every second one with sun; returns the TOML's path."""
    columns = [f"load_{i},pv_{i}" for i in range(homes)]
    rows = [",".join(["start", *columns])]
    for hour in range(HOURS):
        day, clock = divmod(hour, 24)
        cells = []
        for home in range(homes):
            sun = max(0, 6 - abs(clock - 12)) * 150 if home % 2 else 0
            cells.append(
                f"{300 + 7 * ((hour * (home + 3)) % 40)},{sun + 5 * (day % 3) * (sun > 0)}"
            )
        rows.append(f"2024-03-{1 + day:02d} {clock:02d}:00," + ",".join(cells))
    (folder / "homes.csv").write_text("\n".join(rows) + "\n", encoding="utf-8")
    for home in range(homes):
        text += f'\n[[participant]]\nid = "home-{home}"\nload = "load_{home}"\npv = "pv_{home}"\n'
    path = folder / "small.toml"
    path.write_text(text, encoding="utf-8")
    return path


@dataclass(frozen=True)
class Run:
    """A finished run."""

    scenario: Path
    folder: Path
    summary: dict[str, Any]
