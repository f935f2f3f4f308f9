"""Discovery of plugins, which other installed packages declare as entry points.

`docs/contributing/extending.md` lists the entry point groups and the signatures of their functions.
"""

from __future__ import annotations

from functools import cache
from importlib.metadata import EntryPoint, entry_points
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
    """Return the names and versions of the installed plugin packages, which can affect results."""
    distributions = {
        entry.dist
        for group in GROUPS
        for entry in _find_entry_points(group)
        if entry.dist is not None
    }
    return tuple(sorted({f"{dist.name} {dist.version}" for dist in distributions}))


@cache  # this is called for every meter file
def _find_entry_points(group: str) -> list[EntryPoint]:
    return sorted(_scan_packages().select(group=f"gridpact.{group}"), key=lambda entry: entry.name)
