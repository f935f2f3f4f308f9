"""Functions that numba compiles once and keeps for later runs."""

from __future__ import annotations

import os
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar, cast

import numba

Function = TypeVar("Function", bound=Callable[..., Any])


def compiled(signature: str | None = None, **options: Any) -> Callable[[Function], Function]:
    """Compile a function as `numba.njit` does, and keep the result where there is a place for it.

    A read-only installation of somebody without a home has none, and compiles in each run: numba
    would make a folder called "~".
    """
    keeps = os.access(Path(__file__).parent, os.W_OK) or _has_home()

    def compile_it(function: Function) -> Function:
        made: Any
        try:
            made = numba.njit(signature, cache=keeps, **options)(function)
        except RuntimeError:  # "no locator available"
            made = numba.njit(signature, **options)(function)
        return cast("Function", made)

    return compile_it


def _has_home() -> bool:
    """Whether the system knows a home of this user, as it may not in a container."""
    try:
        return Path.home().is_absolute()
    except RuntimeError:
        return False
