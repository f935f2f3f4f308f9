"""The mutation tool, on a toy module."""

import re
import subprocess
import sys
from pathlib import Path

TOOLS = Path(__file__).resolve().parent.parent / "tools"
SOURCE = """\
def charge(cents: int | None, fee):
    if cents < 0:
        raise ValueError("negative")
    while fee:
        fee, cents = fee - 1, cents + 1
    return cents
"""
TEST = "from toy import charge\ndef test_charge(): assert charge(5, 2) == 7\n"


def run_tool(folder, test, *arguments):
    (folder / "src").mkdir()
    (folder / "src/toy.py").write_text(SOURCE)
    (folder / "test_toy.py").write_text(test)
    (folder / "pytest.ini").write_text("[pytest]\naddopts = --disable-plugin-autoload\n")
    program = (
        f"import sys; sys.path.append({str(TOOLS)!r}); import mutants; mutants.LOOP_LIMIT_S = 0.3;"
        "sys.exit(mutants.main(['src/toy.py'], ['test_toy.py']))"
    )
    command = [sys.executable, "-c", program, *arguments]
    result = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert (folder / "src/toy.py").read_text() == SOURCE
    return result.returncode, re.findall(r"^(\w+) +src/toy.py:(\d)", result.stdout, re.MULTILINE)


def test_wrong_results_and_endless_loops_are_caught_and_an_untested_boundary_survives(tmp_path):
    code, outcomes = run_tool(tmp_path, TEST)
    assert code == 1
    assert sorted(outcomes) == [("SURVIVED", "2")] * 2 + [("caught", "5")] * 5


def test_a_test_that_fails_without_the_mutant_catches_nothing(tmp_path):
    """The second test needs the first, which does not reach the mutant and so does not run."""
    test = (
        "from toy import charge\nfees = []\ndef test_first(): fees.append(2)\n"
        "def test_second(): assert charge(5, fees[0]) == 7\n"
    )
    assert run_tool(tmp_path, test) == (2, [])
