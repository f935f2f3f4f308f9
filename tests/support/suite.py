"""Divides the tests into four parts, so that each test runs in exactly one.

- `quick` is `make test`: the subjects of `QUICK`.
- `services` has the files that run real processes and browsers, and therefore wait a lot.
- `pandapower` has the files that run pandapower, which needs an environment of its own.
- `rest` has all others.

The first command runs before the parts, and the second after them:

    python -m tests.support.suite collect PYTHON  # count the tests; PYTHON has pandapower
    python -m tests.support.suite count           # every collected test has passed
"""

import json
import subprocess
import sys
from collections import Counter
from fnmatch import fnmatch
from functools import cache
from pathlib import Path

from tests.released.recordings import list_earlier_recordings

RESULTS = Path("out/tests")
"""Folder in which the last run of each part has left its numbers of passed tests."""
COLLECTED = RESULTS / "collected.json"
PARTS = ("quick", "services", "pandapower", "rest")

PANDAPOWER = (
    "tests/oracle/test_grid_oracle.py",
    "tests/oracle/test_pandapower_tracing.py",
    "tests/oracle/test_tracing_oracle.py",
    "tests/oracle/test_weak_feeder.py",
    "tests/services/test_rehearsal_feeder.py",
)

QUICK = {
    "corrections": (
        "tests/unit/community/actions/corrections/*",
        "tests/unit/community/actions/billing/test_correction_checks.py",
        "tests/unit/community/actions/billing/issuance/test_cancellation.py",
        "tests/unit/community/actions/billing/issuance/test_close.py",
        "tests/unit/community/actions/billing/issuance/test_correction_notes.py",
        "tests/unit/community/billing/*",
        "tests/unit/community/tariffs/test_fee*.py",
        "tests/unit/community/trading/test_correction_previews.py",
        "tests/unit/apps/web/billing/test_corrections.py",
    ),
    "payments": (
        "tests/unit/community/payments/*",
        "tests/unit/community/banking/*",
        "tests/unit/community/books/test_inbox_statements.py",
        "tests/unit/community/books/test_namesakes.py",
        "tests/unit/community/books/test_remapping.py",
        "tests/unit/community/books/test_reminders.py",
        "src/gridpact/community/banking/*",
    ),
    "the newest release's data": (  # The cases of earlier releases belong to the rest.
        "tests/released/test_offices.py",
        "tests/released/test_migration.py",
        "tests/released/test_released.py",
        "tests/released/test_community.py",
        "tests/released/test_live_market.py",
        "tests/released/test_meter.py",
        "tests/released/test_names.py",
    ),
    "each consensus protocol": (
        "tests/unit/consensus/*",
        "tests/simulation/test_raft.py",  # It runs every protocol under faults.
        "tests/properties/test_quorum.py",
        "tests/unit/node/cometbft/test_adapter.py",
    ),
    "the stories of sharing and trading": ("tests/test_tutorials.py",),
    "the story of contracts": ("tests/test_contract_story.py",),
    "the story of the web app": ("tests/unit/apps/web/setup/test_wizard.py",),
    "every market": (
        "tests/unit/simulation/runner/test_memory_day.py",
        "tests/unit/markets/*/test_market.py",
    ),
    "the ledger": ("tests/unit/ledger/*", "tests/golden/*"),
    "the commands": ("tests/unit/apps/cli/test_commands.py",),
}
"""The files of `make test` by subject, for a few minutes on two cores. `*` includes `/`."""

LONG = (
    "tests/services/test_faults.py",
    "tests/services/test_rehearsal*.py",
    "tests/services/test_demo.py",
    "tests/services/test_trading_week.py",
    "tests/services/test_failing_meters.py",
    "tests/services/test_contract_story.py",
    "tests/services/test_forged_invoices.py",
    "tests/services/test_engines.py",
    "tests/services/test_tutorials.py",
    "tests/services/test_walkthrough.py",
    "tests/services/test_cometbft*.py",
    "tests/papers/test_*_page.py",
    "tests/unit/apps/web/test_access.py",
    "tests/released/*",
    "tests/unit/community/actions/*",
)
"""The files that start first, so that no worker is still busy with one when the others are done."""


def list_parts(file: str) -> tuple[str, ...]:
    """Return the parts that have tests of a file, whose path is relative to the repository."""
    if file in PANDAPOWER:
        return ("pandapower",)
    if file.startswith("tests/services/"):
        return ("services",)
    if not any(fnmatch(file, pattern) for patterns in QUICK.values() for pattern in patterns):
        return ("rest",)
    return ("quick", "rest") if file.startswith("tests/released/") else ("quick",)


def find_part(test_id: str) -> str:
    """Return the one part that runs a test."""
    file, _, name = test_id.partition("::")
    parts = list_parts(file)
    if len(parts) > 1 and any(recording in name for recording in list_earlier_recordings()):
        return "rest"
    return parts[0]


@cache
def rank_file(file: str) -> int:
    """Return a key that sorts the long files before all others."""
    return next((rank for rank, pattern in enumerate(LONG) if fnmatch(file, pattern)), len(LONG))


def read_counts(path: Path) -> Counter[str]:
    """Return the stored number of tests in each file."""
    return Counter(json.loads(path.read_bytes()))


def write_counts(counts: Counter[str], path: Path) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(counts, indent=0, sort_keys=True), "utf-8")


def count_tests(python: str, *arguments: str) -> Counter[str]:
    """Return the number of tests that pytest collects in each file."""
    command = [python, "-m", "pytest", "--collect-only", "--quiet", *arguments]
    process = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    lines = process.stdout
    if process.returncode:
        sys.exit(lines.split("\n\n", 1)[-1])  # The errors follow the list of tests.
    return Counter(line.partition("::")[0] for line in lines.splitlines() if "::" in line)


def collect_tests(pandapower_python: str) -> None:
    """Store the numbers of tests, for which each environment collects its own files."""
    collected = count_tests(sys.executable, *(f"--ignore={file}" for file in PANDAPOWER))
    write_counts(collected + count_tests(pandapower_python, *PANDAPOWER), COLLECTED)


def check_counts() -> None:
    """Exit with an error unless the parts have passed exactly the tests that pytest collects."""
    collected = read_counts(COLLECTED)
    passed: Counter[str] = Counter()
    for part in PARTS:
        passed += read_counts(RESULTS / f"{part}.json")
    print(f"pytest collects {collected.total()} tests, and {passed.total()} have run and passed.")  # noqa: T201
    if files := sorted((collected - passed) + (passed - collected)):
        sys.exit(f"The numbers differ in these files: {', '.join(files)}")


if __name__ == "__main__":
    {"collect": collect_tests, "count": check_counts}[sys.argv[1]](*sys.argv[2:])
