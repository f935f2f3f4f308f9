"""Functions as values of a sweep: their labels, their hashes, and their copies for each run."""

import hashlib
import inspect
import io
import pickle
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from types import CodeType, FunctionType, ModuleType
from typing import Any

from gridpact.apps.api.sweep_copies import find_file, is_own_file, pickle_by_value
from gridpact.core.errors import InputError, Problem
from gridpact.core.registry import MARKETS
from gridpact.core.user_functions import name_function, show_value
from gridpact.simulation.scenario.variants import STRATEGY, SweptFunction

_INTERNAL = ("__", "_abc_")


def pack_functions(field: str, values: Sequence[object]) -> list[object]:
    """Replace the functions among the values of a field by `SweptFunction`s with distinct labels.

    Raises:
        InputError: the field takes no function, or a function cannot be copied.
    """
    packed, labels = [], set(MARKETS)
    for value in values:
        if field != STRATEGY and not callable(value):
            packed.append(value)
            continue
        label = name = _label(value)
        if field not in ("market", STRATEGY):
            message = f"{name} is a function, which only the fields market and {STRATEGY} take"
            raise InputError([Problem(field, message)])
        number = 1
        while label in labels:
            number += 1
            label = f"{name} #{number}"
        labels.add(label)
        try:
            packed.append(SweptFunction(label, *_serialize(value)))
        except (pickle.PickleError, TypeError, AttributeError, RecursionError) as error:
            message = (
                f"{label} cannot be copied for each run: {error}; create that object inside the "
                "function"
            )
            raise InputError([Problem(field, message)]) from None
    return packed


def _label(value: object) -> str:
    """Name a function, or strategies by member.

    >>> _label(partial(round, ndigits=2)), _label({"ada": lambda _: 0}), _label(None)
    ('round(ndigits=2)', 'ada: lambda', 'default')
    """
    if isinstance(value, Mapping):
        return ", ".join(f"{member}: {_label(function)}" for member, function in value.items())
    if not callable(value):
        return "default" if value is None else show_value(value)
    name = name_function(value).strip("<>")
    if not isinstance(value, partial):
        return name
    # The default text of an object has its address, which differs from one session to the next.
    pairs = [
        *(("", item) for item in value.args),
        *((f"{k}=", v) for k, v in value.keywords.items()),
    ]
    shown = (key + (name_function(v) if " at 0x" in repr(v) else show_value(v)) for key, v in pairs)
    return f"{name}({', '.join(shown)})"


def _serialize(value: object) -> tuple[str, bytes]:
    """Return the hash of a function and its pickle."""
    content = io.BytesIO()
    _CodePickler(content).dump(value)
    finder = _ModuleFinder(io.BytesIO())
    finder.dump(value)
    return hashlib.sha256(content.getvalue()).hexdigest(), pickle_by_value(value, finder.modules)


class _CodePickler(pickle.Pickler):
    """Writes a function's code with the user's functions and data that it refers to, for hashing.

    Unlike a real pickle, the result has no file names or line numbers, which a notebook changes.
    """

    def __init__(self, file: io.BytesIO) -> None:
        super().__init__(file, protocol=4)
        self.modules: set[str] = set()
        """Names of the user's modules that the function needs."""
        self._seen: dict[tuple[object, ...], int] = {}
        self._names: set[str] = set()
        """Global and attribute names in the code so far, which select from a user's module."""

    def persistent_id(self, obj: Any) -> object:
        """Return the parts that identify an object, or None to pickle it as usual."""
        if isinstance(obj, str):  # Pickle would record which equal strings are one object.
            return obj.encode(errors="surrogatepass")
        if isinstance(obj, set | frozenset):  # The order of strings changes with each process.
            return sorted(obj, key=repr)
        if isinstance(obj, CodeType):
            return obj.co_code, obj.co_consts, obj.co_names, obj.co_varnames, obj.co_exceptiontable
        if isinstance(obj, property):
            return [obj.fget]
        if isinstance(obj, FunctionType | ModuleType | type):
            return self._list_parts(obj)
        # Decorators such as `functools.cache` and `staticmethod` return objects of their own.
        wrapped = inspect.getattr_static(obj, "__wrapped__", None)
        return None if wrapped is None else [obj.__wrapped__]

    def _list_parts(self, obj: FunctionType | ModuleType | type) -> object:
        module = inspect.getmodule(obj)
        file = obj.__code__.co_filename if inspect.isfunction(obj) else find_file(module)
        is_own = is_own_file(file)
        if is_own and module is not None and module.__name__ in sys.modules:
            self.modules.add(module.__name__)
        is_own_module = is_own and isinstance(obj, ModuleType)
        names = sorted(self._names & vars(obj).keys()) if is_own_module else []
        key = (obj, *names)
        if key in self._seen:  # Functions may call each other.
            return self._seen[key]
        self._seen[key] = len(self._seen)
        if isinstance(obj, ModuleType):
            version = str(vars(obj).get("__version__"))
            return obj.__name__, version, [vars(obj)[name] for name in names]
        if isinstance(obj, type):
            # Python's own entries, such as `__dict__`, are neither code nor the user's data.
            own = {k: v for k, v in vars(obj).items() if callable(v) or not k.startswith(_INTERNAL)}
            own.pop("__annotate_func__", None)  # Python 3.14's; its closure holds those entries.
            return obj.__qualname__, (obj.__bases__, own) if is_own else obj.__module__
        used = sorted(set(_list_names(obj.__code__))) if is_own else []
        self._names.update(used)
        values = [obj.__globals__[name] for name in used if name in obj.__globals__]
        for cell in obj.__closure__ or ():
            with suppress(ValueError):  # The variable has no value yet.
                values.append(cell.cell_contents)
        return obj.__code__, obj.__defaults__, obj.__kwdefaults__, vars(obj), values


class _ModuleFinder(_CodePickler):
    """Also visits the class and attributes of the user's own decorators, which the hash omits."""

    def persistent_id(self, obj: Any) -> object:
        """Return the parts through which an object may refer to the user's modules."""
        parts = super().persistent_id(obj)
        is_wrapper = isinstance(parts, list) and callable(obj)
        if is_wrapper and is_own_file(find_file(inspect.getmodule(type(obj)))):
            return parts, type(obj), getattr(obj, "__dict__", None)
        return parts


def _list_names(code: CodeType) -> Iterator[str]:
    """Yield the global and attribute names in some code and in the functions nested in it."""
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _list_names(constant)
