"""Discovery of the recordings, so that the tests cover a new release without a change.

A recording is named by its archive and its folder there, such as `0.7.0/books`.
"""

import shutil
from functools import cache
from pathlib import Path

from tests.released.archives import read_index, unpack_archive

PASSPHRASE = "throw-away passphrase 1"  # noqa: S105 - protects test data only


def is_release(archive: str) -> bool:
    """Return whether an archive is a release's own, and not an addition with a suffix."""
    return "-" not in archive


def list_recordings(*parts: str) -> list[str]:
    """Return the recordings of these parts, from every archive that has them."""
    index = read_index()
    recordings = [f"{name}/{part}" for name in index for part in parts if part in index[name].parts]
    assert recordings, f"No archive has one of the parts {parts}."
    return recordings


def list_ledgers() -> list[str]:
    return [f"{name}/{part}" for name, entry in read_index().items() for part in entry.ledgers]


def list_offices() -> list[str]:
    return [f"{name}/{part}" for name, entry in read_index().items() for part in entry.offices]


@cache
def list_earlier_recordings() -> list[str]:
    """Return all recordings but the one of each part that the newest release with it has."""
    pairs = [(name, part) for name, entry in read_index().items() for part in entry.parts]
    newest = {part: name for name, part in pairs if is_release(name)}
    return [f"{name}/{part}" for name, part in pairs if name != newest.get(part)]


def split_recordings(recordings: list[str]) -> tuple[list[str], list[str]]:
    """Return the last recording of each part with each version of the rules, and the others."""
    last = {}
    for recording in recordings:
        name, part = recording.split("/")
        last[read_index()[name].rules, part] = recording
    sample = list(last.values())
    return sample, [recording for recording in recordings if recording not in sample]


def unpack_recording(recording: str) -> Path:
    """Return the path of a recording, or of anything in it. Tests may write only to a copy."""
    name, _, path = recording.partition("/")
    return unpack_archive(name) / path


def copy_private(source: Path, target: Path) -> Path:
    """Copy a recording with owner-only permissions, which the archives do not store."""
    # With its record of origin, a copy would ask whether it has the latest state.
    shutil.copytree(source, target, ignore=shutil.ignore_patterns(".origin"))
    for path in target.rglob("*"):
        path.chmod(0o700 if path.is_dir() else 0o600)
    return target
