"""Unpacking the last good generation of the partners' copy, for a takeover or its rehearsal.

An office of release 0.3 copies its files unchecked, and a partner cannot read what it stores, so
this is the first check that some generations get.
"""

import json
import sqlite3
from collections.abc import Callable
from contextlib import closing, suppress
from pathlib import Path
from typing import NamedTuple

from gridpact.community.actions.backups.extraction import write_files
from gridpact.community.actions.backups.folders import check_records
from gridpact.community.actions.backups.generations import report_damage, unpack_first_good
from gridpact.community.actions.backups.newest_copy import read_own_copy
from gridpact.community.actions.backups.records import is_record
from gridpact.community.backups.restore import read_restore
from gridpact.community.billing.run_log import read_runs
from gridpact.community.creation import require_empty
from gridpact.community.database.migrations import FORMAT, select_format
from gridpact.community.database.versions import DATABASE
from gridpact.community.findings import Finding, Level, build_stop, list_findings
from gridpact.community.office import LEDGER, SETTINGS
from gridpact.community.settings import PROFILE_FILE
from gridpact.community.views.backups.office_copy import format_time, is_outgoing, open_store
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.files import temporary_folder, walk_files, written_aside
from gridpact.core.toml_text import parse_toml
from gridpact.node.office_copy.encryption import DamagedCopyError, read_copy
from gridpact.node.office_copy.heads import Head, SignedHead
from gridpact.node.office_copy.store import CopyStore
from gridpact.node.signer.keyfile import SigningKey

FindReader = Callable[[Head], SigningKey]
"""Returns a key that opens a generation, or raises InputError. Older ones may need other keys."""
_SHOWN_MAX = 3


class Generation(NamedTuple):
    """A generation that has been unpacked."""

    head: Head
    is_newest: bool
    findings: list[Finding]
    """The newer generations that were skipped, and the files that were replaced or left out."""


def unpack_copy(
    folder: Path, staging: Path, find_reader: FindReader, *, accepts_older: bool
) -> Generation:
    """Unpack a validator's last good generation into an empty folder. Needs the store's lock.

    Args:
        accepts_older: whether to skip also a generation that a later attempt might unpack.
    Raises:
        InputError: no generation is good.
        StoreError: the disk failed, or a generation cannot be read at present.
    """
    newest, store = read_own_copy(folder), open_store(folder)
    generations = store.list_heads()
    heads, repairs = [signed.head for signed in generations], list[Finding]()

    def unpack(head: Head) -> None:
        try:
            write_files(read_copy(store, head, find_reader(head)), staging, is_record)
            _require_known_format(staging)
        except StoreError as error:
            # The node fetches missing parts again, but only those of the newest generation.
            if isinstance(error, DamagedCopyError) and (accepts_older or head != newest):
                raise
            if accepts_older:
                raise InputError([Problem("", str(error))]) from error
            raise StoreError(f"{error}. --accept-older tries an earlier daily version") from error
        earlier = _list_ancestors(generations[heads.index(head)], generations)
        repairs[:] = _repair_files(store, staging, earlier, find_reader)
        _check(folder, staging)

    head, failures = unpack_first_good(heads, staging, unpack)
    if head is None:
        text = (
            "has no good daily version of the copy, so nothing was changed. Try another partner's "
            "folder, or restore a backup; see `gridpact manual office-loss`"
        )
        reasons = [Problem("", item) for item in failures[:_SHOWN_MAX]]
        raise build_stop("copy_damaged", [Problem(str(folder), text), *reasons])
    skipped = list_findings("generation_skipped", Level.WARNING, failures)
    return Generation(head, head == newest, skipped + repairs)


def extract_copy(folder: Path, find_reader: FindReader, target: Path) -> Generation:
    """Decrypt the generation of `unpack_copy` into a new folder, which is no working office.

    If none is good, this decrypts the newest as it is, so that a person can save what it has.
    """
    require_empty(target)
    store = open_store(folder)
    with store.lock(), written_aside(target) as aside:
        aside.chmod(0o700)
        try:
            return unpack_copy(folder, aside, find_reader, accepts_older=True)
        except InputError as error:
            head = read_own_copy(folder)
            write_files(read_copy(store, head, find_reader(head)), aside, is_record)
            summary = Problem("", "No daily version is good, so a takeover would fail.")
            texts = [summary, *error.problems[1:]]
            return Generation(head, True, list_findings("copy_damaged", Level.WARNING, texts))


def _require_known_format(staging: Path) -> None:
    """Raise StoreError for the database of a later release, which would pass for a damaged one."""
    address = f"{(staging / DATABASE).resolve().as_uri()}?mode=ro"
    with suppress(sqlite3.Error), closing(sqlite3.connect(address, uri=True)) as db:
        if select_format(db) > FORMAT:
            raise StoreError("the copy was made by a later release; upgrade gridpact")


def _check(folder: Path, staging: Path) -> None:
    """Raise InputError unless the records are intact, and open with the validator's ledger."""
    link = staging / LEDGER
    link.symlink_to((folder / LEDGER).resolve(), target_is_directory=True)
    try:
        with report_damage(staging):
            check_records(staging)
            # A takeover changes these files, and would fail halfway.
            read_runs(staging)
            read_restore(staging)
    finally:
        link.unlink()


def _list_ancestors(signed: SignedHead, generations: list[SignedHead]) -> list[Head]:
    # Records that a person has discarded may have another invoice under the same name.
    return [
        other.head
        for other in generations
        if other.head.epoch == signed.head.epoch and signed.supersedes(other.position)
    ]


def _repair_files(
    store: CopyStore, staging: Path, earlier: list[Head], find_reader: FindReader
) -> list[Finding]:
    """Give damaged files their last good version, as the office's copier would have done.

    An earlier generation as a whole would lack the latest invoices and direct debits.
    """
    names = (path.relative_to(staging).as_posix() for path in walk_files(staging))
    damaged, texts = {name for name in names if _is_damaged(staging, name)}, []
    for head in earlier:
        if not damaged:
            break
        with (
            temporary_folder(staging / "earlier", staging) as older,
            suppress(InputError, DamagedCopyError),
        ):
            pieces = read_copy(store, head, find_reader(head), damaged.__contains__)
            write_files(pieces, older, is_record)
            if good := {n for n in damaged if (older / n).is_file() and not _is_damaged(older, n)}:
                for name in good:
                    (older / name).replace(staging / name)
                damaged -= good
                texts.append(
                    f"These files were damaged, and are taken from the daily version of "
                    f"{format_time(head)}: {_list_names(good)}."
                )
    if letters := set(filter(is_outgoing, damaged)):
        for name in letters:
            (staging / name).unlink()
        texts.append(
            f"These files were damaged, and are left out: {_list_names(letters)}. "
            "`community close` writes the missing invoices of a period again."
        )
    return list_findings("files_damaged", Level.WARNING, texts)


def _is_damaged(folder: Path, name: str) -> bool:
    """Return whether a letter, a file of settings or a JSON file has lost its format."""
    path = folder / name
    try:
        if is_outgoing(name) and name.endswith(".pdf"):
            with path.open("rb") as file:
                return file.read(4) != b"%PDF"
        if name in {SETTINGS, PROFILE_FILE}:
            parse_toml(path.read_text("utf-8-sig"))
        elif name.endswith(".json") and not name.startswith("inbox/"):
            json.loads(path.read_bytes())
    except ValueError, RecursionError:
        return True
    return False


def _list_names(names: set[str]) -> str:
    return ", ".join(sorted(names)[:_SHOWN_MAX]) + (", …" if len(names) > _SHOWN_MAX else "")
