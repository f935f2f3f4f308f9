"""Making the partners' copy, and waiting until a second place holds the office's records."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from threading import Event, Thread

from msgspec.structs import replace
from nacl.exceptions import CryptoError

from gridpact.community.actions.backups.records import RECOVERY, is_record, stamp_records
from gridpact.community.actions.backups.snapshots import has_lost_changes, write_snapshot
from gridpact.community.actions.backups.target_copier import update_target
from gridpact.community.actions.types import compute_digest
from gridpact.community.backups.restore import MARK
from gridpact.community.backups.targets.local_state import FOLDER as TARGET_FOLDER
from gridpact.community.backups.targets.local_state import read_choice
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.office import LEDGER, OFFICE, SETTINGS, is_moving
from gridpact.community.payments.balances import FOLDER as PAYMENTS
from gridpact.community.payments.held_files import HELD, locate_file
from gridpact.community.views.backups.office_copy import (
    check_copied,
    check_damage,
    check_target,
    describe_state,
    list_held_back,
    open_store,
    read_partner_status,
    read_status,
    require_copied_records,
)
from gridpact.core.errors import InputError, StoreError
from gridpact.core.log import get_logger
from gridpact.ledger.policy.office import get_deputy
from gridpact.node.client.outages import find_outage
from gridpact.node.office_copy.encryption import CopyWriter, seal_box
from gridpact.node.office_copy.heads import ANCESTORS_MAX, Head, SignedHead, encode_for_signing
from gridpact.node.office_copy.status import keeps_copies, read_copy_status
from gridpact.node.office_copy.store import FOLDER, SEALED, CopyStore, LastCopyNote
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.node.signer.keyfile import SigningKey, public_key
from gridpact.operations.view import read_ledger

POLL_S, SCAN_S = 1.0, 60.0
"""Intervals of the node's look at the top of the folder, and at every file and the ledger."""
RETRY_S = 5.0
CONFIRMATION_S = 60.0

_log = get_logger(__name__)


def update_copy(folder: Path, key: SigningKey, *, is_decided: bool = False) -> bool:
    """Make a new copy if the records have changed; return False if that has to be repeated later.

    Nothing is made in a folder whose records may be older than the partners' copy.

    Args:
        is_decided: whether a person has chosen these records in place of any others.
    Raises:
        StoreError: the disk failed, or the records are damaged.
    """
    if is_moving(folder):
        return False
    store = open_store(folder)
    try:
        with store.lock():
            return _update(folder, store, key, is_decided=is_decided)
    except OSError as error:
        raise StoreError(f"{store.folder}: {error.strerror}; no copy was made") from error


def _update(folder: Path, store: CopyStore, key: SigningKey, *, is_decided: bool) -> bool:
    with read_ledger(folder / LEDGER) as view:
        office, deputy = view.party(OFFICE), get_deputy(view.genesis, view)
        is_needed, height = keeps_copies(folder, view.genesis, view), view.store.height()
        status = read_copy_status(folder, view.genesis, view)
    if not is_needed or office is None or office.public_key != key.public:
        return False
    last, sealing = store.read_head(), store.read_sealing()
    if last is None or sealing is None or last.position not in sealing.heads or is_decided:
        sealing = None
    if sealing is not None and has_lost_changes(folder, sealing):
        store.drop_sealing()  # Later changes must not hide that the folder has diverged.
        return False
    if (folder / MARK).exists() or (last is not None and sealing is None and not is_decided):
        return False
    readers = [key.public] if deputy is None else [*dict.fromkeys([key.public, deputy.public_key])]
    recovery = _read_recovery(folder, key, last)

    def compute_fingerprint(stamps: dict[str, str]) -> str:
        return compute_digest([sorted(stamps.items()), readers, recovery, office.nonce])

    if last is not None and sealing is not None and sealing.heads[0] == last.position:
        with suppress(FileNotFoundError):
            is_same = sealing.fingerprint == compute_fingerprint(stamp_records(folder))
            if is_same and not any(store.list_missing(last.head.root)):
                return True
    writer = CopyWriter(store, key, None if last is None else last.head)
    if (
        snapshot := write_snapshot(folder, store, writer, is_record, is_decided=is_decided)
    ) is None:
        return False
    now_s, serial = int(time.time()), 1 if last is None else last.head.serial + 1
    head = Head(
        *(store.chain, height if is_decided else 0, serial, [], [], now_s, office.nonce),
        *(key.public, snapshot.root.id, list(_seal_for(readers, snapshot.root.key)), recovery),
    )
    serials, pending_since_s = dict.fromkeys(snapshot.outgoing, serial), now_s
    if last is not None and sealing is not None:
        ancestors = [last.position.id, *last.head.ancestors][:ANCESTORS_MAX]
        base = [status.confirmed] if status and status.confirmed else last.head.base
        head = replace(head, epoch=last.head.epoch, ancestors=ancestors, base=base)
        serials = {name: sealing.first_serials.get(name, serial) for name in serials}
        pending_since_s = now_s if status and status.holders else sealing.pending_since_s
    signed = SignedHead(head, key.sign(encode_for_signing(head)))
    heads = [signed.position] if last is None else [signed.position, last.position]
    note = compute_fingerprint(snapshot.stamps), snapshot.revision, serials, pending_since_s
    store.write_state(SEALED, LastCopyNote(heads, *note))
    store.commit(signed)
    return True


def _read_recovery(folder: Path, key: SigningKey, last: SignedHead | None) -> bytes:
    """Return the office's key under its recovery code; if that file is damaged, the last copy's."""
    try:
        public_key(folder / RECOVERY)
    except InputError:
        if last is not None and last.head.office_key == key.public and last.head.recovery_file:
            return last.head.recovery_file
    return (folder / RECOVERY).read_bytes() if (folder / RECOVERY).is_file() else b""


def detect_older_records(folder: Path) -> None:
    """Mark an older database as diverged, before further work takes it past the copy's revision."""
    for name in (FOLDER, TARGET_FOLDER):
        store = CopyStore(folder, b"", name)
        if (sealing := store.read_sealing()) is not None and has_lost_changes(folder, sealing):
            store.drop_sealing()


def _seal_for(readers: list[bytes], root_key: bytes) -> Iterator[tuple[bytes, bytes]]:
    for reader in readers:
        with suppress(CryptoError):  # A deputy's unusable key must not end all copies.
            yield reader, seal_box(root_key, reader)


def secure_records(folder: Path, key: SigningKey | None) -> list[Finding]:
    """Wait until a partner, or else the target, holds the present records.

    Args:
        key: the office's key. Without it, the node has to make the partners' copy.
    Returns:
        Findings if the records are not copied, or if files are damaged.
    """
    if read_partner_status(folder) is not None:
        return [*_wait_for_partners(folder, key), *check_damage(folder)]
    update_target(folder)
    return [*check_target(folder), *check_copied(folder), *check_damage(folder)]


def finish_copy(folder: Path) -> list[Finding]:
    """Copy a command's changes to the target; return findings if that fails or finds damage."""
    if read_choice(folder) is None:
        return []
    update_target(folder)
    return [*check_target(folder), *check_damage(folder)]


def secure_export(folder: Path) -> None:
    """Raise InputError unless the target holds the records of an export that is to leave."""
    if read_partner_status(folder) is None:
        update_target(folder)
        require_copied_records(folder)


def _wait_for_partners(folder: Path, key: SigningKey | None) -> list[Finding]:
    store, deadline = open_store(folder), time.monotonic() + CONFIRMATION_S
    serial, errors = 0, list[str]()
    while (status := read_status(folder)) and status.state != "diverged" and not status.is_retired:
        if key is not None and not serial:
            try:
                if update_copy(folder, key) and (signed := store.read_head()):
                    serial = signed.head.serial
                    continue
            except StoreError as error:  # The action itself has succeeded.
                errors.append(str(error))
        is_held = status.state == "current" if key is None else status.has_confirmed(serial)
        if is_held and not check_copied(folder):
            return []
        can_arrive = store.read_peers().linked and is_listening(rpc_socket_path(folder))
        if errors or not can_arrive or (folder / MARK).exists() or time.monotonic() > deadline:
            break
        if find_outage(folder):  # Frozen partners stay linked.
            break
        time.sleep(0.1)
    if status is not None and status.state == "current":  # only as far as the database shows
        status = status._replace(state="behind")
    texts = [*errors, status and describe_state(folder, status)]
    return [*list_findings("copy_behind", Level.WARNING, texts), *check_copied(folder)]


def rename_free_files(folder: Path) -> None:
    """Give their final names to the SEPA files that are copied or a person has released.

    The caller holds the office's lock, so that no backup misses a file. A rename that a crash
    loses is repeated after the next action.
    """
    paths = [path.with_suffix("") for path in (folder / PAYMENTS).glob(f"[!.]*.xml{HELD}")]
    if paths and not ((status := read_status(folder)) and status.is_retired):
        for path in set(paths).difference(list_held_back(folder, paths)):
            locate_file(path).replace(path)


@contextmanager
def follow_records(folder: Path, find_key: Callable[[], SigningKey | None]) -> Iterator[None]:
    """Keep the copy up to date in a thread, whenever the folder has an office with a usable key."""
    stop = Event()

    def follow() -> None:
        seen, scanned_s, last_error = None, 0.0, ""
        while not stop.wait(POLL_S):
            try:
                if not (folder / SETTINGS).is_file() or (key := find_key()) is None:
                    continue
                stamps = stamp_records(folder, is_deep=False), key.public
                if stamps != seen or time.monotonic() - scanned_s > SCAN_S:
                    seen, scanned_s = stamps, time.monotonic()
                    if not update_copy(folder, key):
                        scanned_s -= SCAN_S - RETRY_S
                    last_error = ""
            except Exception as error:  # noqa: BLE001 - an unattended node tries again
                if str(error) != last_error:
                    last_error = str(error)
                    _log.warning("office's copy not made", reason=last_error)

    thread = Thread(target=follow, name="copier", daemon=True)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
