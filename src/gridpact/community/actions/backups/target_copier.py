"""Keeping the copy on a community's target up to date. That needs no passphrase."""

import shutil
import time
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from itertools import pairwise
from pathlib import Path
from threading import Event, Thread
from typing import NamedTuple

from gridpact.community.actions.backups.records import RECOVERY, is_kept, stamp_records
from gridpact.community.actions.backups.snapshots import has_lost_changes, write_snapshot
from gridpact.community.actions.types import compute_digest
from gridpact.community.backups.restore import MARK
from gridpact.community.backups.targets.journal import JOURNAL, UploadJournal
from gridpact.community.backups.targets.local_state import (
    CHOICE,
    FOLDER,
    PAUSE,
    Choice,
    open_local_store,
    read_choice,
    read_failure,
    read_pause,
    save_failure,
    start_pause,
)
from gridpact.community.backups.targets.store import TargetStore, connect, name_folder, name_head
from gridpact.community.backups.targets.types import (
    LONG_PAUSES_S,
    BusyError,
    FullError,
    LoginError,
    TargetError,
)
from gridpact.community.folder_lock import is_locked
from gridpact.community.office import is_moving
from gridpact.community.views.backups.office_copy import (
    RELEASED,
    identify_file,
    list_held_back,
    list_outgoing,
)
from gridpact.core.errors import GridpactError
from gridpact.core.log import get_logger
from gridpact.core.text.translation import Message, verbatim
from gridpact.node.office_copy.encryption import CopyWriter, seal_box
from gridpact.node.office_copy.heads import Head, SignedHead, encode_for_signing
from gridpact.node.office_copy.status import read_revision
from gridpact.node.office_copy.store import (
    GENERATION_DAYS,
    SEALED,
    CopyStore,
    LastCopyNote,
    list_parts,
    read_today,
)
from gridpact.node.signer.keyfile import SigningKey, new_key, public_key, unlock

COPY_KEY, CHECKED = "key.json", "checked.json"
"""Files of the local store: the key that makes copies, and the day of the last daily check."""
NEXT_KEY = "next-key.json"
"""A new key for copies, until the target has the first one that it has made."""
SAMPLE_PARTS = 256
"""Number of parts that are read back each day, unless the whole copy would take over a month."""
POLL_S = 20.0
PAUSE_FACTOR = 9
"""A market's ledger changes all day, and copying a large one gets a tenth of a processor."""

_log = get_logger(__name__)


class Basis(NamedTuple):
    """The generation that a folder was restored from, whose parts its first copy reuses."""

    head: Head
    reader: SigningKey


def create_folders(choice: Choice) -> None:
    """Create a community's folders on its target; raise TargetError if that fails."""
    name = name_folder(choice.identity)
    with connect(choice.target) as storage, closing(TargetStore(storage, name)) as remote:
        remote.create()


def attach_target(folder: Path, choice: Choice, heads: Sequence[SignedHead] = ()) -> None:
    """Make a target the community's, in place of any other.

    Args:
        heads: the target's generations that the folder is to continue, the oldest first.
    """
    store = open_local_store(folder, choice)
    with store.lock():
        last = read_choice(folder)
        if last is None or last.target.address != choice.target.address:
            # Members must still get the files that have had their chance to leave.
            paths = set(list_outgoing(folder))
            if last is not None:
                paths.difference_update(list_held_back(folder, paths))
            _clear(store)
            store.write_state(RELEASED, {identify_file(folder, path) for path in paths})
        if heads:
            _store_heads(store, heads)
            store.write_state(SEALED, LastCopyNote([heads[-1].position], "", "", {}, 0))
        store.write_state(CHOICE, choice)
        (store.folder / PAUSE).unlink(missing_ok=True)


def detach_target(folder: Path) -> None:
    """End the copies to the community's target, and leave those that it has."""
    store = CopyStore(folder, b"", FOLDER)
    with store.lock():
        _clear(store)


def _clear(store: CopyStore) -> None:
    (store.folder / CHOICE).unlink(missing_ok=True)  # first, so that a crash leaves no half state
    for path in store.folder.glob("[!.]*"):
        shutil.rmtree(path) if path.is_dir() else path.unlink()


def update_target(
    folder: Path, *, is_decided: bool = False, checks: bool = False, basis: Basis | None = None
) -> Exception | None:
    """Copy the folder's changes to its target, if it has one. A failure is recorded and returned.

    Once a day, this also deletes expired generations and checks what the target holds.

    Args:
        is_decided: whether a person has chosen these records in place of any others.
        checks: whether to check the target now, even without a change or after a rejected login.
    """
    if read_choice(folder) is None or (folder / MARK).exists() or is_moving(folder):
        return None
    try:
        with CopyStore(folder, b"", FOLDER).lock():
            choice, checks = read_choice(folder), checks or is_decided
            if not checks and (pause := read_pause(folder)) and pause.is_login_rejected:
                return None
            (folder / FOLDER / PAUSE).unlink(missing_ok=True)
            if choice and _update(folder, choice, basis, is_decided=is_decided, checks=checks):
                save_failure(folder, None)
    except (GridpactError, OSError) as error:
        reason = error.args[0] if error.args else None
        with suppress(GridpactError, OSError):  # This computer's own disk may be full.
            save_failure(folder, reason if isinstance(reason, Message) else verbatim(str(error)))
            if isinstance(error, BusyError | LoginError):
                start_pause(folder, error)
        return error
    return None


def update_with_retries(folder: Path) -> None:
    """Check and update the target, and wait for a busy server. The caller must hold no lock."""
    error = update_target(folder, checks=True)
    for pause_s in LONG_PAUSES_S:
        if not isinstance(error, BusyError) or error.retry_after_s > sum(LONG_PAUSES_S):
            return
        time.sleep(max(pause_s, error.retry_after_s))
        error = update_target(folder)


@contextmanager
def _open_target(store: CopyStore, choice: Choice) -> Iterator[tuple[TargetStore, UploadJournal]]:
    name = name_folder(choice.identity)
    with connect(choice.target) as storage, closing(TargetStore(storage, name, store)) as remote:
        journal = UploadJournal(store, remote)
        try:
            yield remote, journal
        except GridpactError as error:
            # With a full target or a damaged folder, outdated parts would only pile up.
            if isinstance(error, FullError) or not isinstance(error, TargetError):
                journal.discard()
            raise


def _update(
    folder: Path, choice: Choice, basis: Basis | None, *, is_decided: bool, checks: bool
) -> bool:
    """Return False if the folder keeps changing, so that an earlier failure still stands."""
    store = open_local_store(folder, choice)
    last, note = store.read_head(), store.read_sealing()
    if note is not None and has_lost_changes(folder, note):
        store.drop_sealing()  # Later changes must not hide that the folder has diverged.
        note = None
    if last is not None and note is None and not is_decided:
        (store.folder / JOURNAL).unlink(missing_ok=True)
        return True
    is_daily = store.read_state(CHECKED, str) != str(read_today())
    is_unfinished = read_failure(folder) is not None or (store.folder / JOURNAL).exists()
    checks = checks or is_daily or is_unfinished
    is_same = False
    if last is not None and note is not None and note.heads[0] == last.position:
        with suppress(FileNotFoundError):
            # Another revision spares the look at every file.
            is_same = note.revision == read_revision(folder) and (
                note.fingerprint == _compute_fingerprint(stamp_records(folder, is_kept))
            )
    if is_same and not checks:
        return True
    with _open_target(store, choice) as (remote, journal):
        names = remote.list_heads()
        if note is not None and (last is None or note.heads[0] != last.position):
            names = _settle_last_attempt(store, remote, names, note)
        if _adopt_foreign_heads(store, remote, names) and not is_decided:
            return True
        last = store.read_head()
        is_present = last is not None and name_head(last.position) in names
        if checks or not is_present:
            remote.scan_parts()
            if is_present or not names:  # A full target gets its space back first.
                names = _prune(store, remote, names, journal)
                remote.repeat_deletions()
            if is_daily:
                _verify_sample(remote)
        else:
            remote.stored = _list_parts(remote, store.list_heads())
        is_complete = last is None or _list_parts(remote, [last]) <= remote.stored
        if not is_complete:  # Otherwise the run after a crash would count on the lost parts.
            save_failure(folder, Message("A part of it is missing or damaged."))
        if is_daily:
            store.write_state(CHECKED, str(read_today()))
        is_current = is_same and is_present and is_complete and not is_decided
        if not (is_current or _write_copy(store, remote, journal, basis, is_decided=is_decided)):
            return False
        journal.discard()
        _prune(store, remote, names, journal)
        return True


def _settle_last_attempt(
    store: CopyStore, remote: TargetStore, names: list[str], note: LastCopyNote
) -> list[str]:
    """Drop or accept the noted head, which the local store lacks; return the remaining names."""
    last, noted = store.read_head(), name_head(note.heads[0])
    if last is not None and last.position in note.heads:
        # A crash or an error came before the target's answer, so nothing relies on this head.
        remote.delete_heads([noted])
        return [name for name in names if name != noted]
    # The local head may have been lost after files had left, so the target's must stay.
    if (signed := remote.read_head(noted)) is not None:
        store.commit(signed)
    return names


def _adopt_foreign_heads(store: CopyStore, remote: TargetStore, names: Sequence[str]) -> bool:
    """Return whether another folder has written to the target, and if so, record its heads."""
    last = store.read_head()
    own = "" if last is None else name_head(last.position)
    # A name begins with its serial number, which one folder never uses twice.
    later = [name for name in names if name != own and name[:10] >= own[:10]]
    is_foreign = any(map(remote.read_head, later))
    if not is_foreign and own not in names:
        # A restore that had to fall back counts on from a lower number, but with a key of its own.
        keys = {signed.head.office_key for signed in store.list_heads()}
        heads = filter(None, map(remote.read_head, names))
        is_foreign = any(signed.head.office_key not in keys for signed in heads)
    if not is_foreign:
        return False
    store.drop_sealing()
    _store_heads(store, list(filter(None, map(remote.read_head, names))))
    return True


def _store_heads(store: CopyStore, heads: Sequence[SignedHead]) -> None:
    for older, newer in pairwise(heads):
        # The day's own place stays free for the newest head, which a restore of an older one ends.
        store.keep_generation(older, newer.head.made.date(), f"-{older.head.serial:010d}")
    store.commit(heads[-1])


def _write_copy(
    store: CopyStore,
    remote: TargetStore,
    journal: UploadJournal,
    basis: Basis | None,
    *,
    is_decided: bool,
) -> bool:
    """Add a generation; return False if the folder keeps changing."""
    folder = store.folder.parent
    last, note = store.read_head(), store.read_sealing()
    recovery, office_key = _read_recovery(folder, None if last is None else last.head)
    key, reader = _choose_keys(store, None if last is None else last.head, office_key)
    previous = basis or (None if last is None else last.head, reader)
    writer = CopyWriter(remote, key, *previous, journal)
    journal.begin()
    if (snapshot := write_snapshot(folder, store, writer, is_kept, is_decided=is_decided)) is None:
        return False
    if _read_recovery(folder, None if last is None else last.head)[0] != recovery:
        return False
    now_s, serial = int(time.time()), 1 if last is None else last.head.serial + 1
    if note is not None:  # An unanswered head may still arrive, and must then count as older.
        serial = max(serial, note.heads[0].serial + 1)
    readers = [(public, seal_box(snapshot.root.key, public)) for public in (key.public, office_key)]
    head = Head(
        *(store.chain, 0, serial, [], [], now_s, 0),
        *(key.public, snapshot.root.id, readers, recovery),
    )
    signed = SignedHead(head, key.sign(encode_for_signing(head)))
    known = {} if note is None else note.first_serials
    note = LastCopyNote(
        [signed.position] if last is None else [signed.position, last.position],
        _compute_fingerprint(snapshot.stamps),
        snapshot.revision,
        {name: known.get(name, serial) for name in snapshot.outgoing},
        now_s,
    )
    store.write_state(SEALED, note)
    remote.write_head(signed)
    if key is not reader:
        (store.folder / NEXT_KEY).replace(store.folder / COPY_KEY)
    store.commit(signed)  # This is the confirmation for which invoices and SEPA files wait.
    return True


def _choose_keys(
    store: CopyStore, last: Head | None, office_key: bytes
) -> tuple[SigningKey, SigningKey | None]:
    """Return the key for the next copy, and the present key, which the checks of files need."""
    present = None
    with suppress(GridpactError):  # A missing or damaged key is replaced.
        present = unlock(store.folder / COPY_KEY)
    # The office's key is replaced when the folder may have been stolen, with this key in it.
    if present and last and dict(last.readers).keys() == {present.public, office_key}:
        return present, present
    (path := store.folder / NEXT_KEY).unlink(missing_ok=True)
    new_key(path, None)
    return unlock(path), present


def _read_recovery(folder: Path, last: Head | None) -> tuple[bytes, bytes]:
    """Return the office's key under its recovery code, and the public half of that key."""
    try:
        office_key = public_key(folder / RECOVERY)
        return (folder / RECOVERY).read_bytes(), office_key
    except GridpactError:
        if last is None:
            raise
        return last.recovery_file, last.readers[1][0]  # The snapshot reports the damage.


def _prune(
    store: CopyStore, remote: TargetStore, names: Sequence[str], journal: UploadJournal
) -> list[str]:
    """Delete all but the kept generations and the journal's parts; return the remaining heads."""
    if store.list_expired():
        store.sweep()
    heads = store.list_heads()
    kept = {name_head(signed.position) for signed in heads}
    resumable = {part.id.hex() for part in journal.parts.values()}
    remote.delete_heads(set(names) - kept)
    remote.delete_parts(remote.stored - _list_parts(remote, heads) - resumable)
    return [name for name in names if name in kept]


def _verify_sample(remote: TargetStore) -> None:
    """Read another share of the parts back each day, since all generations have the same ones."""
    days = min(GENERATION_DAYS, 1 + len(remote.stored) // SAMPLE_PARTS)
    share = read_today().toordinal() % days
    remote.verify_parts([name for name in remote.stored if int(name[:8], 16) % days == share])


def _list_parts(remote: TargetStore, heads: Sequence[SignedHead]) -> set[str]:
    return list_parts(remote.read_index_part, (signed.head.root for signed in heads))


def _compute_fingerprint(stamps: dict[str, str]) -> str:
    return compute_digest(sorted(stamps.items()))


@contextmanager
def follow_target(folder: Path) -> Iterator[None]:
    """Keep the target's copy up to date in a thread, for as long as a server or a node runs."""
    stop = Event()

    def follow() -> None:
        pause_s = POLL_S
        while not stop.wait(pause_s):
            started_s = time.thread_time()
            try:
                # A copy of half a close would be sent again a moment later.
                if read_choice(folder) and not is_locked(folder) and not read_pause(folder):
                    update_target(folder)
            except Exception:  # noqa: BLE001 - an unattended program tries again
                _log.exception("copy not made")
            pause_s = max(POLL_S, PAUSE_FACTOR * (time.thread_time() - started_s))

    # The thread is not joined, so that a silent server cannot delay a shutdown.
    Thread(target=follow, name="target", daemon=True).start()
    try:
        yield
    finally:
        stop.set()
