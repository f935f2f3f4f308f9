"""The output of commands on stdout and stderr."""

import io
import sys
from pathlib import Path

import pytest
import structlog

from gridpact.apps.cli.output import (
    PROBLEMS_SHOWN,
    configure_logging,
    explain_failure,
    problem_lines,
    program,
)
from gridpact.core.errors import InputError, Problem


def test_the_log_follows_standard_error(monkeypatch: pytest.MonkeyPatch) -> None:
    """A caller that has put back its own standard error still gets the next line."""
    before, after = io.StringIO(), io.StringIO()
    monkeypatch.setattr(sys, "stderr", before)
    configure_logging(verbose=False)
    log = structlog.get_logger("test")
    log.warning("first")
    before.close()
    monkeypatch.setattr(sys, "stderr", after)
    log.warning("second")
    assert '"event": "second"' in after.getvalue()
    assert "first" not in after.getvalue()


def test_printed_commands_start_the_program_that_printed_them(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "argv", [str(tmp_path / ".venv" / "bin" / "gridpact"), "run"])
    monkeypatch.setenv("PATH", "")
    assert program() == ".venv/bin/gridpact"
    (tmp_path / "gridpact").touch(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    assert program() == "gridpact"


def test_problems_that_are_alike_are_counted() -> None:
    alike = [Problem(f"lines.csv:{line}", "r = 'x' is no number") for line in range(2, 22)]
    apart = [Problem("homes.csv", f"{name!r} is not known") for name in ("a1", "a2", "a3", "a4")]
    assert problem_lines([*alike, *apart]) == [
        *(str(problem) for problem in alike[:3]),
        "and 17 more like the last, from lines.csv:5 to lines.csv:21",
        *(str(problem) for problem in apart),
    ]


def test_problems_beyond_a_screen_are_counted(capsys: pytest.CaptureFixture[str]) -> None:
    shown = [Problem("x" * length, "is not known") for length in range(1, PROBLEMS_SHOWN + 1)]
    lines = [f"error: {problem}" for problem in shown]
    explain_failure(InputError(shown))
    assert capsys.readouterr().err.splitlines() == lines
    explain_failure(InputError([*shown, Problem("y", "is not known"), Problem("z", "is late")]))
    assert capsys.readouterr().err.splitlines() == [*lines, "error: and 2 more kinds of problems"]


@pytest.mark.parametrize(("module", "extra"), [("scipy.sparse", "microgrid"), ("polars", "run")])
def test_a_missing_package_is_named_with_its_extra(
    capsys: pytest.CaptureFixture[str], module: str, extra: str
) -> None:
    assert explain_failure(ModuleNotFoundError(name=module)) == 2
    package = module.partition(".")[0]
    said = capsys.readouterr().err
    assert f"this command needs {package}; install it: {sys.executable} -m pip install" in said
    assert f"'.[{extra}]'" in said
    ours = ModuleNotFoundError(name="gridpact.nowhere")
    with pytest.raises(ModuleNotFoundError):
        explain_failure(ours)
