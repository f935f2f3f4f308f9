"""The record of the grid operator's messages and cancellations, which outlives their archive.

People delete folders of old files. Without this record, nothing would show that a newer version
of a reading, or its cancellation, ever existed.
"""

import hashlib
from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.json_lists import read_list, write_list
from gridpact.community.member_types import key_of
from gridpact.energy.metering.messages.types import Cancellation

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable
    from pathlib import Path

MESSAGE_LOG, CANCELLATION_LOG = "operator-versions.json", "operator-cancellations.json"
DIGEST_LENGTH = 24
"""The number of hexadecimal digits of a file's SHA-256 digest in the archive and in the log."""


class LoggedFile(NamedTuple):
    """The extent and the version of an archived file."""

    digest: str
    labels: list[str]
    """The result of `label_point` for each metering point."""
    first_day: date
    last_day: date
    created_s: float
    """Creation of its newest message, in Unix seconds."""

    def covers(self, point: str, day: date) -> bool:
        """Return whether the file may have readings of a metering point on a day."""
        return self.first_day <= day <= self.last_day and label_point(point) in self.labels


def label_point(point: str) -> str:
    """Return a short digest of a metering point, whatever its spelling."""
    return hashlib.sha256(key_of(point).encode()).hexdigest()[:8]


def read_logged_files(folder: Path) -> list[LoggedFile]:
    """Return all files that were ever archived, except those of erased members."""
    return read_list(folder / MESSAGE_LOG, LoggedFile)


def log_files(folder: Path, files: Collection[LoggedFile]) -> None:
    """Add files to the log."""
    if files:
        by_digest = {item.digest: item for item in (*read_logged_files(folder), *files)}
        write_list(folder / MESSAGE_LOG, list(by_digest.values()))


def read_logged_cancellations(folder: Path) -> list[Cancellation]:
    """Return all cancellations that were ever archived, except those of erased members."""
    return read_list(folder / CANCELLATION_LOG, Cancellation)


def log_cancellations(folder: Path, cancellations: Iterable[Cancellation]) -> None:
    """Add cancellations to the log."""
    known = read_logged_cancellations(folder)
    if len(merged := list(dict.fromkeys((*known, *cancellations)))) > len(known):
        write_list(folder / CANCELLATION_LOG, merged)


def erase_logged_points(folder: Path, points: Collection[str]) -> None:
    """Remove metering points, given by `key_of`, from both logs."""
    erased = set(map(label_point, points))
    if files := read_logged_files(folder):
        kept = [
            item._replace(labels=labels)
            for item in files
            if (labels := [label for label in item.labels if label not in erased])
        ]
        write_list(folder / MESSAGE_LOG, kept)
    if cancellations := read_logged_cancellations(folder):
        others = [item for item in cancellations if key_of(item.point) not in points]
        write_list(folder / CANCELLATION_LOG, others)
