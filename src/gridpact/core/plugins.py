"""What other installed packages add: functions that they name as entry points.

`docs/extending.md` says which groups there are and what their functions take.
"""

from __future__ import annotations

from functools import cache
from importlib.metadata import EntryPoint, entry_points
from types import MappingProxyType
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = ["added", "versions"]

GROUPS = "markets", "quoting", "protocols", "meter_formats"


def added(group: str, known: Mapping[str, object] = MappingProxyType({})) -> dict[str, str]:
    """Return places, `module:name`, by the names that people type; nothing is loaded.

    Args:
        group: the entry point's, after `gridpact.`.
        known: names that keep their meaning whatever is installed.
    """
    return {one.name: one.value for one in _installed(group) if one.name not in known}


@cache  # each run of a sweep asks, and every package's file would be read again
def versions() -> tuple[str, ...]:
    """Return names and versions of the packages that add something: results follow from them."""
    found = {one.dist for group in GROUPS for one in _installed(group) if one.dist is not None}
    return tuple(sorted({f"{dist.name} {dist.version}" for dist in found}))


@cache  # the folders of all packages are searched, and each meter file that is opened asks
def _installed(group: str) -> list[EntryPoint]:
    return sorted(entry_points(group=f"gridpact.{group}"), key=lambda one: one.name)
