"""Compiled functions work where nothing can be kept for later runs."""

from pathlib import Path
from typing import NoReturn

import numba
import pytest
from numba.core.caching import NullCache

from gridpact.core import jit
from gridpact.core.jit import compiled


def test_without_a_place_for_the_cache_a_function_is_compiled_all_the_same():
    names, code = {}, compile("def twice(x): return 2 * x", "/nowhere/module.py", "exec")
    exec(code, names)  # noqa: S102 - a function whose file is nowhere
    with pytest.raises(RuntimeError, match="no locator"):
        numba.njit(cache=True)(names["twice"])
    assert compiled()(names["twice"])(21) == 42


@pytest.mark.parametrize("writable", [True, False])
def test_a_user_without_a_home_keeps_code_only_beside_the_source(
    monkeypatch: pytest.MonkeyPatch, writable: bool
) -> None:
    def nowhere() -> NoReturn:
        raise RuntimeError("no home")

    monkeypatch.setattr(Path, "home", nowhere)
    monkeypatch.setattr(jit.os, "access", lambda *_: writable)
    made = compiled()(lambda number: number + 1)
    assert made(1) == 2
    assert isinstance(made._cache, NullCache) != writable
