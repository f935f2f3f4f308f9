"""Markers that a node was restored from an older copy, and that an operator let it resume.

They are human-readable files beside the sign state, which itself never moves back.
"""

from collections.abc import Callable
from pathlib import Path
from time import time

import msgspec

from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.files import OWNER_ONLY, sync_folder, write_atomically
from gridpact.node.signer.statements import Floor

BEHIND = "behind.json"
ALLOWED = "allowed.json"
ROLLBACK = "rollback.json"

Place = tuple[int, int]
"""(term, last index) of a Raft log, or (height, round) of CometBFT; later compares greater."""


class Behind(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Marker of a start that was rejected because the node was behind the sign state."""

    noted_ms: int
    """Time of the rejection, in Unix milliseconds."""
    stated: Place
    """Position that the node reported."""
    reach: Place
    """Highest signed position, which the node must reach again."""


class Permission(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """An operator's permission for a rejected node to resume."""

    allowed_ms: int
    """Time of the permission, in Unix milliseconds."""
    forgiven: Place
    """Lowest position from which a node may start under this permission."""
    reach: Place


class Rollback(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Marker that peers hold later signatures than the sign state, which was itself restored."""

    shown: Floor | None = None
    """The signatures that keep the validator silent, until an operator accepts them."""
    floor: Floor | None = None
    """The accepted signatures. Nothing is ever signed at or below them again."""
    position: str = ""
    """The furthest of them, in words."""


def read_rollback(folder: Path) -> Rollback:
    """Return the evidence that a signer has from peers; raise StoreError if it is damaged."""
    return _read(folder / ROLLBACK, Rollback) or Rollback()


def write_rollback(folder: Path, rollback: Rollback) -> None:
    """Store the evidence that a signer has from peers; raise StoreError if the write fails."""
    _write(folder / ROLLBACK, rollback)


def system_ms() -> int:
    """Return the current time in Unix milliseconds."""
    return int(time() * 1000)


class Recovery:
    """The recovery markers of one signer."""

    def __init__(self, folder: Path, now_ms: Callable[[], int] = system_ms) -> None:
        self._folder, self._now_ms = folder, now_ms
        self.behind = _read(folder / BEHIND, Behind)
        """The last rejected start, until an operator allows it."""
        self.allowed = _read(folder / ALLOWED, Permission)
        """The permission of a restored node, until it has caught up."""

    def note_behind(self, stated: Place, reach: Place) -> None:
        """Record a rejected start; raise StoreError if the write fails."""
        self.behind = Behind(self._now_ms(), stated, reach)
        _write(self._folder / BEHIND, self.behind)

    def allow(self) -> Permission:
        """Allow the last rejected start, or else end the silence after a rollback.

        Raises:
            InputError: no start was rejected.
            StoreError: the write failed.
        """
        if self.behind is None:
            rollback = read_rollback(self._folder)
            if (shown := rollback.shown) is not None:
                write_rollback(self._folder, Rollback(None, shown, rollback.position))
                # On CometBFT the first number of a point is the height.
                reach = (shown.point[0], shown.height)
                return Permission(self._now_ms(), reach, reach)
            text = "no start was refused, so there is nothing to allow"
            raise InputError([Problem(str(self._folder), text)])
        self.allowed = Permission(self._now_ms(), self.behind.stated, self.behind.reach)
        # Written before the rejection is removed, so a crash in between loses neither.
        _write(self._folder / ALLOWED, self.allowed)
        self._remove(BEHIND)
        self.behind = None
        return self.allowed

    def clear_behind(self) -> None:
        """Remove the marker of a rejected start, because a node with a complete log connected."""
        if self.behind is not None:
            self._remove(BEHIND)
            self.behind = None

    def clear_permission(self) -> None:
        """Remove the permission, because the node has caught up with everything it signed."""
        self._remove(ALLOWED)
        self.allowed = None

    def _remove(self, name: str) -> None:
        (self._folder / name).unlink(missing_ok=True)
        sync_folder(self._folder)


def _read[Mark: (Behind, Permission, Rollback)](path: Path, mark_type: type[Mark]) -> Mark | None:
    try:
        return msgspec.json.decode(path.read_bytes(), type=mark_type)
    except FileNotFoundError:
        return None
    except (OSError, msgspec.MsgspecError) as error:
        text = f"{path}: cannot be read ({error}); nothing is signed until the file is repaired"
        raise StoreError(text) from error


def _write(path: Path, mark: Behind | Permission | Rollback) -> None:
    write_atomically(path, msgspec.json.format(msgspec.json.encode(mark)) + b"\n", OWNER_ONLY)
