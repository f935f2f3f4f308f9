"""Kernels are compiled only for large problems, also where there is no place for a cache."""

import os
import resource
from pathlib import Path
from typing import NoReturn

import numba
import numpy as np
import pytest
from numba.core.caching import NullCache

from gridpact.core.jit import KERNEL_SIZE_MIN, force_path, jit, kernel


def overflows(values):
    """Return True in compiled code, whose integers wrap around, and False in Python."""
    return len(values) * 2**62 * 2 // len(values) != 2**62 * 2.0


def make_probe():
    return kernel()(lambda values: overflows(values))  # noqa: PLW0108 - a kernel with a callee


def test_a_kernel_is_compiled_once_its_calls_add_up_to_the_threshold():
    probe, half = make_probe(), np.zeros(KERNEL_SIZE_MIN // 2)
    assert [probe(half), probe(half[1:]), probe(half[:1]), probe(half[:1])] == [0, 0, 1, 1]


def test_a_forced_path_overrides_the_size_only_inside_its_block():
    probe = make_probe()
    with force_path(compiled=True):
        assert probe(np.zeros(1))
    assert not probe(np.zeros(1))
    with force_path(compiled=False):
        assert not probe(np.zeros(KERNEL_SIZE_MIN))


def test_without_a_place_for_the_cache_a_function_is_compiled_all_the_same():
    names, code = {}, compile("def twice(x): return 2 * x", "/nowhere/module.py", "exec")
    exec(code, names)  # noqa: S102 - a function whose file is nowhere
    with pytest.raises(RuntimeError, match="no locator"):
        numba.njit(cache=True)(names["twice"])
    assert jit()(names["twice"])(21) == 42


def triple(number):
    return 3 * number


@pytest.mark.parametrize("signature", [None, "int64(int64)"])
@pytest.mark.parametrize("suffix", ["nbi", "nbc"])
def test_a_damaged_cache_is_replaced(monkeypatch, tmp_path, signature, suffix):
    monkeypatch.setattr(numba.config, "CACHE_DIR", str(tmp_path))
    jit(signature)(triple)(1)
    (path,) = tmp_path.rglob(f"*.{suffix}")
    for content in (b"", path.read_bytes()[:50]):
        path.write_bytes(content)
        for hits in (0, 1):
            compiled = jit(signature)(triple)
            assert (compiled(14), len(compiled.stats.cache_hits)) == (42, hits)


def test_a_cache_without_space_is_skipped(monkeypatch, tmp_path):
    monkeypatch.setattr(numba.config, "CACHE_DIR", str(tmp_path))
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (2000, limits[1]))  # enough for the index alone
    try:
        result = jit()(triple)(14)
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, limits)
    assert (result, list(tmp_path.rglob("*.nbc"))) == (42, [])


@pytest.mark.parametrize("writable", [True, False])
def test_a_user_without_a_home_keeps_code_only_beside_the_source(
    monkeypatch: pytest.MonkeyPatch, writable: bool
) -> None:
    def nowhere() -> NoReturn:
        raise RuntimeError("no home")

    monkeypatch.setattr(Path, "home", nowhere)
    monkeypatch.setattr(os, "access", lambda *_: writable)
    made = jit()(lambda number: number + 1)
    assert made(1) == 2
    assert isinstance(made._cache, NullCache) != writable
