"""Whoever waits for the compiler is told so, once; loading what it made is silent."""

from __future__ import annotations

import numba
import pytest

from gridpact.apps.cli.jit_notice import NOTE, compiling_noted


def test_says_so_once_when_something_is_compiled(capsys: pytest.CaptureFixture[str]) -> None:
    add, double = (numba.njit(rule) for rule in (lambda a, b: a + b, lambda a: 2 * a))
    with compiling_noted(quiet=False):
        assert (add(1, 2), double(2)) == (3, 4)
    assert capsys.readouterr().err == NOTE
    with compiling_noted(quiet=False):
        assert add(1, 2) == 3
    with compiling_noted(quiet=True):
        assert add(1.0, 2) == 3
    assert capsys.readouterr().err == ""
