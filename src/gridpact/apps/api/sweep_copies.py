"""Pickle a user's code by value for the workers of a sweep.

Workers outlive a sweep, so a user's module that they imported could be an older version. Nothing
in such a module may therefore be pickled as a reference to its name.
"""

import io
import pickle
import sys
import sysconfig
from collections.abc import Callable
from contextlib import ExitStack
from functools import _lru_cache_wrapper, lru_cache
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any

import cloudpickle

_LIBRARIES = ("<frozen", sysconfig.get_path("stdlib"), str(Path(__file__).parents[2]))
"""Beginnings of the file names of Python and gridpact."""


def pickle_by_value(value: object, modules: set[str]) -> bytes:
    """Pickle a value with the code that it uses from these modules.

    Raises:
        PicklingError: a callable of the user can be pickled only by its name.
    """
    content = io.BytesIO()
    with ExitStack() as registrations:
        for name in modules - cloudpickle.list_registry_pickle_by_value():
            cloudpickle.register_pickle_by_value(sys.modules[name])
            registrations.callback(cloudpickle.unregister_pickle_by_value, sys.modules[name])
        _ValuePickler(content).dump(value)
    return content.getvalue()


def find_file(module: ModuleType | None) -> str:
    """Return a module's file; a notebook has none, and built-in modules count as frozen."""
    if module is None or module.__name__ == "__main__":
        return ""
    return getattr(module, "__file__", None) or "<frozen"


def is_own_file(file: str) -> bool:
    """Return whether a file belongs to the user, and not to Python or an installed package."""
    return not (file.startswith(_LIBRARIES) or "-packages" in file)


class _ValuePickler(cloudpickle.Pickler):  # type: ignore[misc]
    """Copies or rejects the decorated functions that cloudpickle would refer to by name."""

    def reducer_override(self, obj: Any) -> Any:
        """Return how to rebuild an object, or NotImplemented to pickle it as usual."""
        if isinstance(obj, FunctionType):
            try:
                return super().reducer_override(obj)
            except NameError:  # cloudpickle evaluates annotations, whose types may be undefined.
                return super().reducer_override(_copy_without_annotations(obj))
        is_known = isinstance(obj, type) or type(obj) in self.dispatch_table
        if is_known or not callable(obj):
            return super().reducer_override(obj)
        module = getattr(obj, "__module__", None) or "builtins"
        file = find_file(sys.modules.get(module))
        # A compiled extension cannot be reloaded, so its names always mean the same code.
        if not is_own_file(file) or file.endswith((".so", ".pyd")):
            return NotImplemented
        if isinstance(obj, _lru_cache_wrapper):
            return _add_cache, (obj.__wrapped__, obj.cache_parameters()), vars(obj)
        reduction = obj.__reduce_ex__(cloudpickle.DEFAULT_PROTOCOL)
        # Some decorators, such as `toolz.curry`, pass "module:name" to a function of their own.
        if isinstance(reduction, str) or any(
            isinstance(part, str) and part.startswith(f"{module}:") for part in reduction[1]
        ):
            name = reduction if isinstance(reduction, str) else getattr(obj, "__name__", obj)
            raise pickle.PicklingError(f"{name} has a decorator that prevents copies")
        return reduction


def _copy_without_annotations(function: FunctionType) -> FunctionType:
    """Return an equal function, which does not name the types imported under `TYPE_CHECKING`."""
    copy = FunctionType(
        function.__code__,
        function.__globals__,
        argdefs=function.__defaults__,
        closure=function.__closure__,
        kwdefaults=function.__kwdefaults__,
    )
    vars(copy).update(vars(function))
    for name in ("__module__", "__name__", "__qualname__", "__doc__"):
        setattr(copy, name, getattr(function, name))
    return copy


def _add_cache(function: Callable[..., object], parameters: dict[str, Any]) -> object:
    return lru_cache(**parameters)(function)
