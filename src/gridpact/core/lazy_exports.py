"""Names that a package exports without importing their modules until they are used.

The package lists them in `__all__`, and imports them for type checkers only:

    if TYPE_CHECKING:
        from gridpact.apps.api.runs import run
    else:
        __getattr__, __dir__ = export_lazily(__name__)

These imports are also read at run time, so a type checker and Python cannot disagree about them.
The `else` hides `__getattr__` from type checkers, which would otherwise accept every name.
"""

import sys
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from importlib import import_module
from pathlib import Path


@cache
def _read_origins(package: str) -> dict[str, str]:
    """Return the module from which a package's source imports each name."""
    import ast  # Most commands use no lazy name, and start faster without it.

    source = Path(sys.modules[package].__path__[0], "__init__.py").read_bytes()
    return {
        alias.name: node.module
        for node in ast.walk(ast.parse(source))
        if isinstance(node, ast.ImportFrom) and node.module
        for alias in node.names
    }


def export_lazily(package: str) -> tuple[Callable[[str], object], Callable[[], list[str]]]:
    """Return the functions `__getattr__` and `__dir__` for the package with this name."""
    namespace = vars(sys.modules[package])

    def load_name(name: str) -> object:
        if name not in namespace["__all__"]:
            raise AttributeError(f"module {package!r} has no attribute {name!r}")
        namespace[name] = getattr(import_module(_read_origins(package)[name]), name)
        return namespace[name]

    def list_names() -> list[str]:
        # `help` gets every listed name, and would stop at one whose extra is not installed.
        for name in namespace["__all__"]:
            if name not in namespace:
                with suppress(ModuleNotFoundError):
                    load_name(name)
        return sorted(namespace)

    return load_name, list_names
