"""Discovery of plugins, which other installed packages declare as entry points.

`docs/contributing/extending.md` lists the entry point groups and the signatures of their functions.
"""

import hashlib
from functools import cache
from importlib.metadata import EntryPoint, entry_points
from importlib.util import find_spec
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = ["list_plugins", "versions"]

GROUPS = "markets", "quoting", "protocols", "meter_formats"
_scan_packages = cache(entry_points)  # One scan of all installed packages serves every group.


def list_plugins(group: str, known: Mapping[str, object] = MappingProxyType({})) -> dict[str, str]:
    """Return the import paths (`module:name`) of a group's plugins by name, without loading them.

    Args:
        group: entry point group, without the prefix `gridpact.`.
        known: built-in names, which plugins cannot override.
    """
    return {
        entry.name: entry.value for entry in _find_entry_points(group) if entry.name not in known
    }


@cache  # every run of a sweep calls this, and it reads each package's metadata
def versions() -> tuple[str, ...]:
    """Return the name, version and source hash of each plugin package, as it can affect results."""
    packages = {
        (entry.dist.name, entry.dist.version, entry.module.partition(".")[0])
        for group in GROUPS
        for entry in _find_entry_points(group)
        if entry.dist is not None
    }
    return tuple(f"{name} {version} {_hash_source(top)}" for name, version, top in sorted(packages))


def _hash_source(name: str) -> str:
    """Return the hash of the source of a top-level package or module, without importing it."""
    digest = hashlib.sha256()
    if spec := find_spec(name):
        folders = spec.submodule_search_locations or ()
        files = sorted(file for folder in folders for file in Path(folder).rglob("*.py"))
        for file in filter(Path.is_file, files or [Path(spec.origin or "")]):
            digest.update(file.read_bytes())
    return digest.hexdigest()


@cache  # this is called for every meter file
def _find_entry_points(group: str) -> list[EntryPoint]:
    return sorted(_scan_packages().select(group=f"gridpact.{group}"), key=lambda entry: entry.name)
