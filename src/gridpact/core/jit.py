"""Just-in-time compilation with numba, used only for problems large enough to benefit.

Importing numba and loading cached machine code takes about a second, and compiling takes many.
A community's trading day needs less than that in plain Python, so it never imports numba. The
choice depends on problem sizes alone, and both paths return the same bits.
"""

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import cache, cached_property, update_wrapper
from pathlib import Path
from types import FunctionType
from typing import Any, cast

KERNEL_SIZE_MIN = 1_000_000
"""Number of array elements, summed over all calls, after which a kernel is compiled.

Python needs about a microsecond for each, and compiling one kernel takes a second or more."""
ARRAY_SPEEDUP = 20
"""Factor by which a kernel that has an equivalent on arrays is compiled later."""

_forced: ContextVar[bool | None] = ContextVar("forced", default=None)
_observer: ContextVar[Callable[[], None] | None] = ContextVar("observer", default=None)


def should_compile(size: int, size_min: int) -> bool:
    """Return whether a problem of this size runs as compiled code."""
    forced = _forced.get()
    return size >= size_min if forced is None else forced


@contextmanager
def force_path(*, compiled: bool) -> Iterator[None]:
    """Run problems of every size compiled, or in Python, for benchmarks and comparisons."""
    token = _forced.set(compiled)
    try:
        yield
    finally:
        _forced.reset(token)


@contextmanager
def observe_compiler(observer: Callable[[], None]) -> Iterator[None]:
    """Call `observer` before each compiler pass. Loading cached code runs no pass."""
    token = _observer.set(observer)
    try:
        yield
    finally:
        _observer.reset(token)


def count_elements(*arguments: object) -> int:
    """Return the total number of elements in the arrays among `arguments`."""
    return sum(getattr(argument, "size", 0) for argument in arguments)


def kernel[Function: Callable[..., Any]](
    size: Callable[..., int] = count_elements,
    *,
    uncompiled: Callable[..., Any] | None = None,
    **options: Any,
) -> Callable[[Function], Function]:
    """Decorate an array loop to run in Python at first, and compiled after `KERNEL_SIZE_MIN`.

    Sizes add up because a year is traced in 35,040 small calls. Functions of the same module that
    the kernel calls are compiled with it and need no decorator.

    Args:
        size: returns the size of one call, given its arguments.
        uncompiled: an equivalent on whole arrays, which runs in place of the loop in Python.
        options: passed to `numba.njit`.
    """

    def decorate(function: Function) -> Function:
        return cast("Function", _Kernel(function, size, uncompiled, options))

    return decorate


class _Kernel:
    """A function, the total size of its calls so far, and its compiled form once needed."""

    def __init__(
        self,
        function: Callable[..., Any],
        size: Callable[..., int],
        uncompiled: Callable[..., Any] | None,
        options: dict[str, Any],
    ) -> None:
        update_wrapper(self, function)
        self._function, self._size, self._options = function, size, options
        self._uncompiled = uncompiled or function
        self._speedup = 1 if uncompiled is None else ARRAY_SPEEDUP
        self._total_size = 0

    def __call__(self, *arguments: Any) -> Any:
        size_min = KERNEL_SIZE_MIN * self._speedup
        if self._total_size < size_min:
            self._total_size += self._size(*arguments)
        if should_compile(self._total_size, size_min):
            return self.machine_code(*arguments)
        import numpy as np

        # As in compiled code, overflow and NaN pass silently and a division by zero raises.
        with np.errstate(all="ignore", divide="raise"):
            return self._uncompiled(*arguments)

    @cached_property
    def machine_code(self) -> Callable[..., Any]:
        return jit(nogil=True, **self._options)(_link(self._function))


def _link(function: Callable[..., Any]) -> Callable[..., Any]:
    """Return a copy of `function` in which its callees are replaced by their compiled forms."""
    namespace = dict(function.__globals__)
    for name in function.__code__.co_names:
        callee = namespace.get(name)
        if isinstance(callee, _Kernel):
            namespace[name] = callee.machine_code
        elif isinstance(callee, FunctionType) and callee.__module__ == function.__module__:
            namespace[name] = _compile_callee(callee)
    return FunctionType(function.__code__, namespace)


@cache
def _compile_callee(function: Callable[..., Any]) -> Callable[..., Any]:
    return jit(nogil=True)(_link(function))


def jit[Function: Callable[..., Any]](
    signature: str | None = None, **options: Any
) -> Callable[[Function], Function]:
    """Import numba and compile a function as `numba.njit` does, with a disk cache if possible.

    A read-only installation whose user has no home directory compiles in each run, because numba
    would otherwise create a folder called "~".
    """
    import numba

    from gridpact.core.jit_cache import OptionalCache

    _install_listener()
    can_cache = os.access(Path(__file__).parent, os.W_OK) or _has_home()

    def decorate(function: Function) -> Function:
        dispatcher: Any = numba.njit(**options)(function)
        if dispatcher is function:  # NUMBA_DISABLE_JIT is set.
            return function
        if can_cache:
            with suppress(RuntimeError):  # "no locator available"
                cache = OptionalCache(function)  # type: ignore[no-untyped-call]
                dispatcher._cache = cache  # noqa: SLF001 - as `enable_caching` does
        if signature:
            dispatcher.compile(signature)
            dispatcher.disable_compile()
        return cast("Function", dispatcher)

    return decorate


@cache
def _install_listener() -> None:
    """Forward numba's compiler passes to the current observer."""
    from numba.core import event

    class Listener(event.Listener):
        def on_start(self, event: object) -> None:
            if observer := _observer.get():
                observer()

        def on_end(self, event: object) -> None:
            """Ignore the end of a pass."""

    event.register("numba:run_pass", Listener())  # type: ignore[no-untyped-call]


def _has_home() -> bool:
    """Return whether this user has a home directory, which a container may lack."""
    try:
        return Path.home().is_absolute()
    except RuntimeError:
        return False
