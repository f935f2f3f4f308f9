"""An import hook that serves moved modules and renamed objects under their former names.

A former path yields the same module object as the current one, so classes are identical and
patching either name affects both. A module with renamed objects gets a `__getattr__` when it is
imported; no module is imported for the sake of an alias.
"""

from __future__ import annotations

import sys
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import find_spec
from types import CodeType, ModuleType
from typing import TYPE_CHECKING, Any

from gridpact.compat.names import RENAMED
from gridpact.compat.paths import ABSORBED, MOVED

if TYPE_CHECKING:
    from collections.abc import Sequence

_PREFIX = "gridpact."


def _translate(path: str) -> str:
    """Return the current path for a former one, using its longest prefix in the table of moves."""
    head = path
    while head and head not in MOVED:
        head = head.rpartition(".")[0]
    # A module may have moved again within its package's new place.
    return _translate(MOVED[head] + path[len(head) :]) if head else path


def _index_by_current_package() -> dict[str, str]:
    """Map "current package, former file name" to the current path.

    `from gridpact.meter import keeping` imports `gridpact.apps.meter.keeping`, because Python
    appends the name to the `__name__` of the package that it has found.
    """
    parts = {old: old.rpartition(".") for old in MOVED if "." in old}
    return {
        f"{_translate(package)}.{name}": MOVED[old] for old, (package, _, name) in parts.items()
    }


_BY_CURRENT_PACKAGE = _index_by_current_package()


def resolve_path(name: str) -> str:
    """Return the current path of a module, which is the given one unless the module has moved.

    >>> resolve_path("gridpact.meter.keeping")
    'gridpact.apps.meter.store'
    """
    if not name.startswith(_PREFIX):
        return name
    path = name.removeprefix(_PREFIX)
    return _PREFIX + (_BY_CURRENT_PACKAGE.get(path) or _translate(path))


_RENAMED_BY_MODULE = {resolve_path(_PREFIX + path): names for path, names in RENAMED.items()}
_WITH_FORMER_NAMES = {*_RENAMED_BY_MODULE, *(_PREFIX + path for path in ABSORBED)}


def _serve_former_names(module: ModuleType, names: dict[str, str]) -> None:
    """Give a module a `__getattr__` for former names, in front of any that it defines."""
    fallback = vars(module).get("__getattr__")

    def get_attribute(name: str) -> object:
        if name in names:
            return getattr(module, names[name])
        if fallback:
            return fallback(name)
        raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

    vars(module)["__getattr__"] = get_attribute
    exported = vars(module).get("__all__", [])
    exported += [former for former, current in names.items() if current in exported]  # `import *`


def _serve_absorbed_module(package: ModuleType, path: str) -> None:
    """Give a package the names of the module that used to have its path."""

    def get_attribute(name: str) -> object:
        # `from package import module` asks for an attribute before it imports that module.
        is_module = PathFinder.find_spec(name, package.__path__) is not None
        if is_module or name.startswith("__"):
            raise AttributeError(f"module {package.__name__!r} has no attribute {name!r}")
        return getattr(import_module(path), name)

    vars(package)["__getattr__"] = get_attribute


class _RenamingLoader:
    """Wrapper of a module's own loader that adds the module's former names."""

    def __init__(self, loader: object) -> None:
        self._loader: Any = loader

    def __getattr__(self, name: str) -> object:
        return getattr(self._loader, name)

    def exec_module(self, module: ModuleType) -> None:
        self._loader.exec_module(module)
        if path := ABSORBED.get(module.__name__.removeprefix(_PREFIX)):
            _serve_absorbed_module(module, _PREFIX + path)
        else:
            _serve_former_names(module, _RENAMED_BY_MODULE[module.__name__])


class _AliasLoader:
    """Loader that returns the module at its current path when the former path is imported."""

    def __init__(self, target: ModuleSpec) -> None:
        self._target = target

    def create_module(self, spec: ModuleSpec) -> None:
        """Let Python create the placeholder that `exec_module` replaces."""

    def exec_module(self, module: ModuleType) -> None:
        # The import system returns the entry of `sys.modules`, not the object that it created.
        sys.modules[module.__name__] = import_module(self._target.name)

    def get_code(self, name: str) -> CodeType:
        """Return the module's code, which `python -m` needs."""
        code: CodeType = self._target.loader.get_code(self._target.name)  # type: ignore[union-attr]
        return code


class MovedModuleFinder:
    """Finder for `sys.meta_path` that knows the former paths and names."""

    @classmethod
    def find_spec(
        cls, name: str, path: Sequence[str] | None = None, _target: object = None
    ) -> ModuleSpec | None:
        """Handle former paths and modules with former names; leave the rest to the next finder."""
        if name in _WITH_FORMER_NAMES and (own := PathFinder.find_spec(name, path)):
            own.loader = _RenamingLoader(own.loader)  # type: ignore[assignment]
            return own
        current = resolve_path(name)
        if current == name or (spec := find_spec(current)) is None:
            return None
        alias = ModuleSpec(name, _AliasLoader(spec), origin=spec.origin)  # type: ignore[arg-type]
        alias.submodule_search_locations = spec.submodule_search_locations
        return alias


def install_finder() -> None:
    """Install the hook, once."""
    if MovedModuleFinder not in sys.meta_path:
        # It comes first: the path finder would load a moved package's files a second time.
        sys.meta_path.insert(0, MovedModuleFinder)
