"""Rules for the test suite itself: no test sleeps, each runs in one part, and CI skips none."""

import ast
import os
import shutil
import subprocess
import sys
from contextlib import nullcontext
from pathlib import Path

import pytest
from tests.released.recordings import list_recordings
from tests.support import suite
from tests.support.syntax import nodes_of

TESTS = Path(__file__).resolve().parent


def find_sleeps(source):
    if "sleep" not in source:  # which saves parsing nearly every file
        return []
    return [
        node.lineno
        for node in nodes_of(source)
        if isinstance(node, ast.Call) and ast.unparse(node.func) in {"sleep", "time.sleep"}
    ]


def test_no_test_sleeps():
    """A test waits for an event or uses a simulated clock, so that a slow machine passes too."""
    sleeps = [
        f"{path}:{line}"
        for path in sorted(TESTS.rglob("*.py"))
        for line in find_sleeps(path.read_text(encoding="utf-8"))
    ]
    assert sleeps == []


@pytest.mark.parametrize(
    "source", ["import time\ntime.sleep(1)", "from time import sleep\nsleep(1)"]
)
def test_a_sleep_is_found(source):
    assert find_sleeps(source) == [2]


def test_ci_counts_a_skip_as_a_failure(tmp_path):
    """The rule of conftest.py, for a test, a module, and an expected failure that stays one."""
    shutil.copy(TESTS / "conftest.py", tmp_path)
    (tmp_path / "test_one.py").write_text(
        "import pytest\n"
        "@pytest.mark.skipif(True, reason='no broker')\n"
        "def test_skips(): pass\n"
        "@pytest.mark.xfail(strict=True)\n"
        "def test_known(): assert not 1\n"
        "def test_runs(): pass\n"
    )
    (tmp_path / "test_two.py").write_text("import pytest\npytest.importorskip('no_such_module')\n")
    command = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "-q", str(tmp_path)]
    for required, closing in (("0", "1 passed, 2 skipped, 1 xfailed"), ("1", "1 error")):
        environment = {
            **os.environ,
            "GRIDPACT_REQUIRE_SERVICES": required,
            "PYTHONPATH": str(TESTS.parent),
        }
        result = subprocess.run(
            command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False
        )
        assert closing in result.stdout
        assert (result.returncode == 0) == (required == "0")
        assert ("python -m pytest test_two.py" in result.stdout) == (required == "1")


@pytest.mark.parametrize(
    ("file", "case", "part"),
    [
        ("unit/community/payments/test_new.py", "", "quick"),
        ("unit/community/banking/new/test_new.py", "0.1.0/community", "quick"),
        ("unit/lab/test_new.py", "", "rest"),
        ("oracle/test_weak_feeder.py", "", "pandapower"),
        ("services/test_new.py", "0.1.0/community", "services"),
        ("released/test_offices.py", list_recordings("books")[-1], "quick"),
        ("released/test_offices.py", "0.3.0/books", "rest"),
        ("released/test_migration.py", "0.3.2-payments/sharing-payments", "rest"),
    ],
)
def test_a_test_runs_in_the_part_of_its_subject(file, case, part):
    assert suite.find_part(f"tests/{file}::test_one[{case}]") == part
    assert part in suite.list_parts(f"tests/{file}")


def test_long_files_start_first():
    long, other = "tests/papers/test_xiong23_page.py", "tests/a/test_new.py"
    assert suite.rank_file(long) < suite.rank_file(other)


def test_every_listed_pattern_names_a_file():
    patterns = [
        pattern
        for group in (*suite.QUICK.values(), suite.LONG, suite.PANDAPOWER)
        for pattern in group
    ]
    assert [pattern for pattern in patterns if not any(TESTS.parent.glob(pattern))] == []


@pytest.mark.parametrize("passed", [1, 2, 3])
def test_the_count_fails_unless_each_collected_test_has_passed_once(tmp_path, monkeypatch, passed):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    Path("test_one.py").write_text("def test_a(): pass\ndef test_b(): pass\n")
    Path("test_grid.py").write_text("def test_c(): pass\n")
    monkeypatch.setattr(suite, "PANDAPOWER", ("test_grid.py",))
    suite.collect_tests(sys.executable)
    for index, part in enumerate(suite.PARTS):
        result = {"test_one.py": int(index < passed), "test_grid.py": int(part == "pandapower")}
        suite.write_counts(result, suite.RESULTS / f"{part}.json")
    with nullcontext() if passed == 2 else pytest.raises(SystemExit):
        suite.check_counts()
