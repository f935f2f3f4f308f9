"""Divides the test files into three parts, so that each test runs in exactly one.

- `quick` is `make test`: the files of `ESSENTIAL`, and the cheapest others that fit its budget.
- `services` has the files that run real processes and browsers, and therefore wait a lot.
- `rest` has all others.

The choice uses the processor times in `tests/durations.txt`. It is made by file, because the tests
of a file share their set-up. The first command runs before the parts, and the others after them:

    python -m tests.support.suite collect  # count the tests that pytest collects
    python -m tests.support.suite count    # every collected test has passed
    python -m tests.support.suite record   # rewrite tests/durations.txt
"""

from __future__ import annotations

import subprocess
import sys
from collections import Counter
from collections.abc import Mapping
from fnmatch import fnmatch
from pathlib import Path
from typing import NamedTuple

DURATIONS = Path("tests/durations.txt")
RESULTS = Path("out/tests")
"""Folder in which the last run of each part has left its durations."""
COLLECTED = RESULTS / "collected.txt"
PARTS = ("quick", "services", "rest")

QUICK_BUDGET_S = 150.0
"""Recorded processor seconds. This leaves room for collection, and for a much slower machine."""

ESSENTIAL = {
    "the ledger": (
        "tests/golden/*",
        "tests/unit/ledger/accounts/*",
        "tests/unit/ledger/execution/*",
        "tests/unit/ledger/kernel/*",
        "tests/unit/ledger/rules/*",
        "tests/unit/ledger/settlement/*",
    ),
    "every market": (
        "tests/unit/markets/*/test_market.py",
        "tests/unit/simulation/runner/test_memory_day.py",
    ),
    "the commands": ("tests/unit/apps/cli/test_commands.py",),
    "the stories of sharing and trading": ("tests/test_tutorials.py",),
    "the story of contracts": ("tests/test_contract_story.py",),
    "the story of the web app": ("tests/unit/apps/web/setup/test_wizard.py",),
}
"""Files that `make test` runs whatever they cost, by what they cover."""

_HEADER = "# Processor seconds and number of tests by file. `make durations` writes this file.\n"


class Duration(NamedTuple):
    seconds: float
    tests: int


def read_durations(path: Path) -> dict[str, Duration]:
    """Return the recorded durations by file, with paths relative to the repository."""
    rows = (line.split(maxsplit=2) for line in path.read_text("utf-8").splitlines()[1:])
    return {file: Duration(float(seconds), int(tests)) for seconds, tests, file in rows}


def write_durations(durations: Mapping[str, Duration], path: Path) -> None:
    rows = (f"{d.seconds:6.1f} {d.tests:4} {file}\n" for file, d in sorted(durations.items()))
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(_HEADER + "".join(rows), "utf-8")


def is_essential(file: str) -> bool:
    return any(fnmatch(file, pattern) for patterns in ESSENTIAL.values() for pattern in patterns)


def get_default_part(file: str) -> str:
    """Return the part of a file without a recorded duration, so that `make test` runs new tests."""
    return "services" if file.startswith("tests/services/") else "quick"


def assign_parts(
    durations: Mapping[str, Duration], budget_s: float = QUICK_BUDGET_S
) -> dict[str, str]:
    """Return the part of each recorded file."""
    parts = {file: get_default_part(file) for file in durations}
    candidates = [file for file, part in parts.items() if part == "quick"]
    for file in sorted(candidates, key=lambda f: (not is_essential(f), durations[f].seconds, f)):
        budget_s -= durations[file].seconds
        if budget_s < 0 and not is_essential(file):
            parts[file] = "rest"
    return parts


def collect_tests() -> None:
    """Store the number of tests that pytest collects in each file."""
    command = [sys.executable, "-m", "pytest", "--collect-only", "--quiet"]
    process = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    lines = process.stdout
    if process.returncode:
        sys.exit(lines.split("\n\n", 1)[-1])  # The errors follow the list of tests.
    collected = Counter(line.partition("::")[0] for line in lines.splitlines() if "::" in line)
    write_durations({file: Duration(0, tests) for file, tests in collected.items()}, COLLECTED)


def check_counts() -> None:
    """Exit with an error unless the parts have passed exactly the tests that pytest collects."""
    collected = Counter({file: row.tests for file, row in read_durations(COLLECTED).items()})
    passed: Counter[str] = Counter()
    for part in PARTS:
        results = read_durations(RESULTS / f"{part}.txt")
        passed.update({file: duration.tests for file, duration in results.items()})
    print(f"pytest collects {collected.total()} tests, and {passed.total()} have run and passed.")  # noqa: T201
    if files := sorted((collected - passed) + (passed - collected)):
        sys.exit(f"The numbers differ in these files: {', '.join(files)}")


def record_durations() -> None:
    results = (read_durations(RESULTS / f"{part}.txt") for part in PARTS)
    write_durations({file: d for result in results for file, d in result.items()}, DURATIONS)


if __name__ == "__main__":
    {"collect": collect_tests, "count": check_counts, "record": record_durations}[sys.argv[1]]()
