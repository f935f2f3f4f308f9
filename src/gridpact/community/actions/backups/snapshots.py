"""Reading a folder into a copy, with the checks that keep damage out of it."""

import json
import shutil
import sqlite3
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from typing import IO, NamedTuple

from gridpact.community.actions.backups.records import (
    OFFICE_ONLY,
    RECOVERY,
    is_database,
    is_ledger,
    is_record,
    stamp_records,
)
from gridpact.community.database.connection import read_database
from gridpact.community.database.consistency import is_ledger_outdated
from gridpact.community.database.reminders import select_reminders
from gridpact.community.database.versions import DATABASE, REVISION
from gridpact.community.ledger.cache import LedgerCache
from gridpact.community.office import KEY, LEDGER, SETTINGS, Office
from gridpact.community.payments.held_files import HELD
from gridpact.community.settings import PROFILE_FILE
from gridpact.community.views.backups.office_copy import is_outgoing
from gridpact.community.views.payments.reminders import FOLDER as REMINDERS
from gridpact.community.views.payments.reminders import name_letter
from gridpact.core.errors import GridpactError, InputError, StoreError
from gridpact.core.text.translation import Message
from gridpact.ledger.app.genesis_files import genesis_from_json
from gridpact.node.duty_key import DUTY_KEY
from gridpact.node.office_copy.encryption import CopyWriter, Reference
from gridpact.node.office_copy.status import read_revision
from gridpact.node.office_copy.store import DAMAGE, CopyStore, LastCopyNote
from gridpact.node.storage.errors import store_errors
from gridpact.node.storage.predecessors import PREDECESSORS
from gridpact.node.storage.store import DATABASE as LEDGER_DATABASE
from gridpact.node.storage.store import GENESIS, LedgerStore

ATTEMPTS = 5
_LEDGER, _GENESIS = f"{LEDGER}/{LEDGER_DATABASE}", f"{LEDGER}/{GENESIS}"
COUPLED = frozenset((DATABASE, REVISION, _LEDGER))
"""The files whose earlier version would contradict the others, so that no copy can be made."""
_SETTINGS = (SETTINGS, PROFILE_FILE)
_KEYS = (KEY, RECOVERY, DUTY_KEY)
_UNRECORDED = "unrecorded"
"""Stamp of a reminder that a killed command has left, and that the next one writes anew."""
_CORRUPT = (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB)


class Snapshot(NamedTuple):
    """The stored state of a folder at one moment."""

    root: Reference
    stamps: dict[str, str]
    outgoing: list[str]
    """The invoices, reminders and SEPA files, as `identify_file` names them."""
    revision: str


class _DamageError(Exception):
    """A file has failed its check."""


def has_lost_changes(folder: Path, sealing: LastCopyNote) -> bool:
    """Return whether the database is missing, or is older than the one in the last copy."""
    try:
        with read_database(folder) as db:
            revision: int = db.execute("SELECT revision FROM office").fetchone()[0]
    except InputError:
        return True
    except StoreError:  # The check of the file reports that.
        return False
    copied = sealing.revision.strip()
    return copied.isdecimal() and revision < int(copied)


def write_snapshot(
    folder: Path,
    store: CopyStore,
    writer: CopyWriter,
    is_included: Callable[[str], bool],
    *,
    is_decided: bool = False,
) -> Snapshot | None:
    """Store the files as they were at one moment; return None if they keep changing.

    That needs no lock, since every command copes with the state that a crash at any moment leaves.
    A damaged file keeps its earlier version, and is noted in `store`.

    Args:
        is_decided: whether a person has accepted that issued files have changed or are missing.
    Raises:
        StoreError: a file without which the copy would be useless is damaged.
    """
    reader = _Reader(folder, store.folder / "scratch", writer, is_included, is_decided)
    for _ in range(ATTEMPTS):
        with suppress(FileNotFoundError):
            stamps, revision = stamp_records(folder, is_included), read_revision(folder)
            damaged = reader.add_files(stamps)
            if _select_coupled(stamp_records(folder, is_included)) != _select_coupled(stamps):
                continue
            if damaged != store.read_damage():
                store.write_state(DAMAGE, damaged)
            kept = [name for name in damaged if writer.keep_earlier(name)]
            names = stamps.keys() - damaged | set(kept)
            if not COUPLED.isdisjoint(damaged) or set(damaged) & {*_SETTINGS, *_KEYS} - names:
                text = Message("No copy was made, because the folder is damaged.")
                raise StoreError(text)
            outgoing = [
                " ".join([name.removesuffix(HELD), *stamp.split()[:2]])
                for name, stamp in stamps.items()
                if is_outgoing(name) and name not in damaged
            ]
            return Snapshot(writer.write_index(names), stamps, outgoing, revision)
    return None


def _select_coupled(stamps: dict[str, str]) -> dict[str, str]:
    """Leave out the web app's databases and the ledger, which may change at any time.

    Neither gets ahead of the office's records without a change of those.
    """
    return {name: stamps[name] for name in stamps if name == DATABASE or not is_database(name)}


def _is_genesis(name: str) -> bool:
    """Return whether a path is the genesis of the ledger, or of a frozen one."""
    return name.startswith((f"{LEDGER}/", f"{PREDECESSORS}/")) and name.endswith(f"/{GENESIS}")


class _Reader(NamedTuple):
    """Checks the changed files of a folder, and adds them to a copy."""

    folder: Path
    scratch: Path
    writer: CopyWriter
    is_included: Callable[[str], bool]
    is_decided: bool

    def add_files(self, stamps: dict[str, str]) -> list[str]:
        """Add the files that pass their checks, and return the names of the others."""
        changed = [name for name, stamp in stamps.items() if not self.writer.has_file(name, stamp)]
        damaged = {name for name in self.writer.list_earlier() if self._is_lost(name, stamps)}
        unrecorded = self._list_unrecorded(changed)
        # The databases come last, the ledger as the largest of all, to give their checks time.
        changed.sort(key=lambda name: (is_database(name), is_ledger(name)))
        with self._copy_databases([*filter(is_database, changed)]) as copies:
            for name in changed:
                stamp = _UNRECORDED if name in unrecorded else stamps[name]
                # Only the partners' copy has a reader who must not see logins.
                is_office_only = self.is_included is is_record and name in OFFICE_ONLY
                try:
                    path = copies[name].result() if name in copies else self.folder / name
                    with self._open(name, path) as file:
                        self.writer.add_file(name, stamp, file, is_office_only=is_office_only)
                except _DamageError:
                    damaged.add(name)
        if {*COUPLED, _GENESIS}.isdisjoint(damaged):
            deleted = [name for name in self.writer.list_earlier() if name not in stamps]
            damaged.update(self._list_contradictions(changed + deleted))
        for name in damaged:
            self.writer.keep_earlier(name)  # Otherwise a further attempt would not check it again.
        return sorted(damaged)

    def _list_unrecorded(self, names: list[str]) -> set[str]:
        """Return the reminders among these files that the database does not have."""
        if letters := {name for name in names if name.startswith(f"{REMINDERS}/")}:
            with suppress(GridpactError), read_database(self.folder) as db:
                return letters.difference(map(name_letter, select_reminders(db)))
        return set()

    def _list_contradictions(self, changed: list[str]) -> list[str]:
        """Return the changed or deleted files with which the folder would not open."""
        if _LEDGER in changed:
            with closing(LedgerStore.open(self.folder / LEDGER, writable=False)) as ledger:
                if is_ledger_outdated(self.folder, ledger):
                    return [_LEDGER]
        if settings := [name for name in _SETTINGS if name in changed]:
            try:
                Office.open(
                    self.folder, may_lack_members=True, cache=LedgerCache(with_archive=False)
                )
            except InputError:
                return settings
        return []

    def _is_lost(self, name: str, stamps: dict[str, str]) -> bool:
        """Return whether a file of the last copy is missing, although nothing ever deletes it."""
        if name in stamps:
            return False
        if name in COUPLED or name in {SETTINGS, KEY, RECOVERY} or _is_genesis(name):
            return True
        # People move SEPA files away after the upload, and the database has their payments.
        is_letter = self._is_issued(name) and name.endswith(".pdf")
        return not self.is_decided and (is_letter or is_database(name) or name == DUTY_KEY)

    def _is_issued(self, name: str) -> bool:
        return is_outgoing(name) and not self.writer.has_file(name, _UNRECORDED)

    @contextmanager
    def _copy_databases(self, names: list[str]) -> Iterator[dict[str, Future[Path]]]:
        """Make consistent, checked and temporary copies in a thread; SQLite releases the GIL."""
        with ExitStack() as stack:
            shutil.rmtree(self.scratch, ignore_errors=True)  # left by a killed program
            self.scratch.mkdir()
            stack.callback(shutil.rmtree, self.scratch)
            pool = stack.enter_context(ThreadPoolExecutor(1))
            yield {
                name: pool.submit(self._copy_database, name, self.scratch / str(number))
                for number, name in enumerate(names)
            }

    @contextmanager
    def _open(self, name: str, path: Path) -> Iterator[IO[bytes]]:
        """Yield a checked file."""
        with ExitStack() as stack:
            try:
                file = stack.enter_context(path.open("rb"))
                self._check(name, file)
            except FileNotFoundError:
                raise
            except (OSError, ValueError, RecursionError, InputError) as error:
                raise _DamageError from error
            yield file

    def _check(self, name: str, file: IO[bytes]) -> None:
        if self._is_issued(name) and not self.is_decided:
            versions = name, name + HELD
            if any(self.writer.has_changed(version, file) for version in versions):
                raise _DamageError
        elif _is_genesis(name):
            genesis_from_json(file.read(), name, "")
        elif name in _KEYS or (
            name.endswith(".json") and is_record(name) and not name.startswith("inbox/")
        ):
            json.load(file)
        file.seek(0)

    def _copy_database(self, name: str, path: Path) -> Path:
        source = self.folder / name
        # SQLite takes an emptied file for a new database.
        if not source.stat().st_size and self.writer.has_content(name):
            raise _DamageError
        # Only a writer can roll back the journal of a killed program.
        address = f"{source.resolve().as_uri()}?mode={'ro' if is_ledger(name) else 'rw'}"
        with (
            store_errors(source.parent),
            closing(sqlite3.connect(address, uri=True, timeout=60)) as original,
            closing(sqlite3.connect(path)) as copy,
        ):
            try:
                copy.execute("PRAGMA synchronous = OFF")  # It is deleted in a moment.
                copy.execute("PRAGMA cache_size = -65536")  # KiB; the check jumps about in indexes.
                original.backup(copy)
                # A restore makes both checks, and would reject every later generation.
                is_intact = copy.execute("PRAGMA integrity_check(1)").fetchone()[0] == "ok"
                if not is_intact or copy.execute("PRAGMA foreign_key_check").fetchone():
                    raise _DamageError
            except sqlite3.DatabaseError as error:
                if error.sqlite_errorcode & 0xFF in _CORRUPT:
                    raise _DamageError from error
                raise
        return path
