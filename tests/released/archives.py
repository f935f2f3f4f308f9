"""The archives of recordings and their index: packing one, and unpacking it once for a test run."""

import fcntl
import hashlib
import json
import tarfile
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).parent
INDEX = "index.json"
PACKED_AT_S = 1_700_000_000
"""The time of every file in an archive, so that the same files always give the same bytes."""
XZ_PRESET = 8
"""Its dictionary of 32 MiB spans a whole recording, whose validators hold the same blocks."""

_destinations: list[Path] = []


class Archive(NamedTuple):
    """An entry of the index, which lets pytest collect the tests without opening the archive."""

    commit: str
    """The commit whose source wrote the recordings."""
    rules: int
    """The latest version of the ledger's rules in that commit."""
    sha256: str
    ledgers: list[str]
    """The folders with a ledger and its `stays.json`."""
    offices: list[str]
    """The folders with a community, which is always called `sonnfeld`."""
    others: list[str]
    """The remaining folders and files."""

    @property
    def parts(self) -> list[str]:
        return [*self.ledgers, *self.offices, *self.others]


@cache
def read_index(home: Path = HERE) -> dict[str, Archive]:
    """Return the archives by name, the oldest first."""
    entries = json.loads((home / INDEX).read_bytes())
    return {name: Archive(**entry) for name, entry in entries.items()}


def locate_archive(name: str, home: Path = HERE) -> Path:
    return home / f"{name}.tar.xz"


def describe_archive(path: Path, folder: Path, commit: str, rules: int) -> Archive:
    """Return the entry of the archive at `path`, whose files are in `folder`."""
    parts = sorted(part.name for part in folder.iterdir())
    ledgers = [part for part in parts if (folder / part / "stays.json").exists()]
    offices = [part for part in parts if (folder / part / "sonnfeld").exists()]
    others = [part for part in parts if part not in ledgers + offices]
    digest = hashlib.sha256(path.read_bytes()).hexdigest()
    return Archive(commit, rules, digest, ledgers, offices, others)


def add_archive(folder: Path, commit: str, rules: int, home: Path = HERE) -> None:
    """Pack a folder into a new archive of the same name, and append that to the index."""
    path = locate_archive(folder.name, home)
    with tarfile.open(path, "w:xz", preset=XZ_PRESET) as archive:
        archive.add(folder, folder.name, filter=_normalize_member)  # It sorts the names.
    index = read_index(home) | {folder.name: describe_archive(path, folder, commit, rules)}
    blocks = []
    for name, entry in index.items():
        lines = (f' "{key}": {json.dumps(value)}' for key, value in entry._asdict().items())
        blocks.append(f'"{name}": {{\n' + ",\n".join(lines) + "\n}")
    (home / INDEX).write_text("{\n" + ",\n".join(blocks) + "\n}\n", "utf-8")
    read_index.cache_clear()


def _normalize_member(member: tarfile.TarInfo) -> tarfile.TarInfo:
    mode = 0o755 if member.isdir() else 0o644
    owner = {"uid": 0, "gid": 0, "uname": "", "gname": ""}
    return member.replace(mode=mode, mtime=PACKED_AT_S, **owner, deep=False)


@contextmanager
def unpack_into(folder: Path) -> Iterator[None]:
    """Let `unpack_archive` use this folder, which several processes may share."""
    _destinations.append(folder)
    try:
        yield
    finally:
        _destinations.pop()


def unpack_archive(name: str, home: Path = HERE) -> Path:
    """Return the folder with an archive's files. All tests share it, so none may write to it."""
    assert _destinations, f"Unpack {name} in a test or fixture, so that collecting stays quick."
    folder = _destinations[-1] / name
    with locate_archive(name, home).open("rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)  # Another worker may be unpacking it.
        if not folder.exists():
            # The folder appears only when it is complete, even if a worker dies meanwhile.
            unfinished = folder.with_name("unfinished")
            with tarfile.open(fileobj=file, mode="r|xz") as archive:
                archive.extractall(unfinished, filter=_drop_time)  # noqa: S202 - has data_filter
            (unfinished / name).rename(folder)
    return folder


def _drop_time(member: tarfile.TarInfo, destination: str) -> tarfile.TarInfo:
    """Give each file a time of its own, because gridpact's caches tell files apart by it."""
    return tarfile.data_filter(member, destination).replace(mtime=None, deep=False)
