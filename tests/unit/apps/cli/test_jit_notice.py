"""JIT compilation prints one notice, and loading cached code prints none."""

import pytest

from gridpact.apps.cli.jit_notice import NOTE, announce_compilation
from gridpact.core.jit import jit


def test_says_so_once_when_something_is_compiled(capsys: pytest.CaptureFixture[str]) -> None:
    # Functions from `eval` have no file, so no cache can spare them the compiler.
    add = jit()(eval("lambda a, b: a + b"))  # noqa: S307
    double = jit()(eval("lambda a: 2 * a"))  # noqa: S307
    with announce_compilation(quiet=False):
        assert (add(1, 2), double(2)) == (3, 4)
    assert capsys.readouterr().err == NOTE
    with announce_compilation(quiet=False):
        assert add(1, 2) == 3
    with announce_compilation(quiet=True):
        assert add(1.0, 2) == 3
    assert capsys.readouterr().err == ""
