"""An import hook that serves moved modules under their former paths.

A former path yields the same module object as the current one, so classes are identical and
patching either name affects both.
"""

from __future__ import annotations

import sys
from importlib import import_module
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from types import CodeType, ModuleType

from gridpact.compat.paths import MOVED

_PREFIX = "gridpact."


def _translate(path: str) -> str:
    """Return the current path for a former one, using its longest prefix in the table of moves."""
    head = path
    while head and head not in MOVED:
        head = head.rpartition(".")[0]
    return MOVED[head] + path[len(head) :] if head else path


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
    """Finder for `sys.meta_path` that knows the former paths."""

    @classmethod
    def find_spec(
        cls, name: str, _path: object = None, _target: object = None
    ) -> ModuleSpec | None:
        """Return an alias for a former path, and leave all other names to the next finder."""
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
