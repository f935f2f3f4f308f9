"""The deputy's key, and the takeover of the office from the partners' copy.

Every step of a takeover can be repeated, because the copy is replaced only by the last one.
"""

from __future__ import annotations

import shlex
import shutil
import time
from collections.abc import Iterator
from itertools import count
from pathlib import Path
from typing import NamedTuple

from gridpact.community.actions.backups.copier import secure_records, update_copy
from gridpact.community.actions.backups.extraction import write_files
from gridpact.community.actions.backups.records import OFFICE_ONLY, SHARED, is_record
from gridpact.community.actions.execution import log_event
from gridpact.community.actions.office_key import new_code, open_recovery_file
from gridpact.community.agents import may_sign_for
from gridpact.community.creation import require_empty
from gridpact.community.findings import Finding, Level, build_stop, list_findings
from gridpact.community.folder_lock import lock_folder
from gridpact.community.mail_password import reseal_mail_password
from gridpact.community.membership.directory import read_people, with_new_key, write_people
from gridpact.community.membership.keys import is_key_pending, key_changes
from gridpact.community.office import KEY, LEDGER, OFFICE, SETTINGS, Office, Task, command_line
from gridpact.community.periods.run_log import stop_runs
from gridpact.community.restore import MARK, confirm_restore, mark_as_backup
from gridpact.community.views.office_copy import RETIRED, open_store, read_status
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.files import OWNER_ONLY, sync_folder, write_atomically, written_aside
from gridpact.core.text.translation import Message
from gridpact.ledger.policy.office import get_deputy
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.transactions import Barrier, Kind, RotateKey
from gridpact.node.candidacy import CANDIDATE, read_candidate, require_started
from gridpact.node.client.submission import send, wait_until_current
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.office_copy.encryption import read_copy
from gridpact.node.office_copy.heads import Head
from gridpact.node.office_copy.store import CopyStore
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.node.signer.keyfile import SigningKey, new_key, public_key, unlock
from gridpact.operations.view import read_ledger

DEPUTY_KEY = "deputy-key.json"
NEW_KEY = "takeover-key.json"
"""The office's next key during a recovery, until the records are in place."""
STAGING = ".takeover"
WAIT_S = 30.0
_INCOMPLETE = (
    "The office has written to the ledger since this copy was made. Check its last changes with "
    "`community unrecorded` and `community history`."
)


class Takeover(NamedTuple):
    """The result of a takeover."""

    copy: Head
    code: str
    """The new recovery code."""
    renewed_keys: int
    """The number of members whose key was replaced."""
    retired: Path | None
    """The folder with the records that the validator's folder had before."""
    findings: list[Finding]


def require_validator(folder: Path) -> None:
    """Raise InputError unless a folder is that of a community's validator."""
    if not (folder / CANDIDATE).is_file():
        text = f"has no {CANDIDATE}; name the folder of your validator"
        raise _build_stop(folder, "validator_missing", text)


def create_deputy_key(folder: Path, passphrase: bytes) -> None:
    """Create the deputy's key in a validator's folder; raise InputError if it has one."""
    new_key(folder / DEPUTY_KEY, passphrase)


def format_nomination(folder: Path) -> str:
    """Return the value of `proposal new --deputy` that names a folder's validator and key."""
    return f"{read_candidate(folder / CANDIDATE).name}={public_key(folder / DEPUTY_KEY).hex()}"


def find_key_file(folder: Path) -> Path | None:
    """Return the folder's file with the key that the ledger has for the office, if there is one."""
    current = _read_office_key(folder)
    paths = (folder / name for name in (NEW_KEY, DEPUTY_KEY, KEY))
    return next((path for path in paths if path.is_file() and public_key(path) == current), None)


def find_reader_file(folder: Path, head: Head) -> Path:
    """Return the folder's file with a key that opens a copy, or raise InputError."""
    for path in (folder / KEY, folder / DEPUTY_KEY):
        if path.is_file() and public_key(path) in dict(head.readers):
            return path
    text = "has no key that opens the copy; add --recover, and enter the office's recovery code"
    if _is_deputy(folder):
        text = (
            "is the deputy, but its copy is not encrypted for its key yet. The office's running "
            "node does that about a minute after the proposal is enacted, so try again then. If "
            "the office is lost, add --recover, and enter its recovery code"
        )
    raise _build_stop(folder, "copy_locked", text)


def _is_deputy(folder: Path) -> bool:
    with read_ledger(folder / LEDGER) as view:
        deputy, path = get_deputy(view.genesis, view), folder / DEPUTY_KEY
    return deputy is not None and path.is_file() and public_key(path) == deputy.public_key


def open_with_code(folder: Path, head: Head, code: str) -> SigningKey:
    """Return the key that made a copy; raise InputError if the recovery code is another."""
    try:
        return open_recovery_file(head.recovery_file, code)
    except InputError as error:
        text = "this recovery code does not open the copy; only the office's latest code does"
        raise _build_stop(folder, "copy_locked", text) from error


def read_own_copy(folder: Path) -> Head:
    """Return the head of a folder's copy, or raise InputError."""
    require_started(folder)
    if (signed := open_store(folder).read_head()) is None:
        text = "has no copy of the office's records; its running node fetches one from the others"
        raise _build_stop(folder, "copy_missing", text)
    return signed.head


def extract_copy(folder: Path, key: SigningKey, target: Path) -> None:
    """Decrypt a folder's copy into a new folder, which is then no working office."""
    require_empty(target)
    store = open_store(folder)
    with store.lock(), written_aside(target) as aside:
        aside.chmod(0o700)
        write_files(read_copy(store, read_own_copy(folder), key), aside, is_record)


def wait_for_newest(folder: Path, *, accepts_older: bool = False) -> Head:
    """Return the newest copy that the validators have, once the folder's node has fetched it.

    Raises:
        InputError: the node does not run, the folder is the office, or a newer copy may exist.
    """
    require_validator(folder)
    require_started(folder)
    if not is_listening(rpc_socket_path(folder)):
        text = f"its node does not run; start it first: gridpact node {shlex.quote(str(folder))}"
        raise _build_stop(folder, "node_stopped", text)
    wait_until_current(folder / LEDGER)
    status = read_status(folder)
    is_own = status and status.is_office and status.state not in {"diverged", "replaced"}
    if (
        status
        and is_own
        and status.head
        and status.head.head.office_key == public_key(folder / KEY)
    ):
        command = command_line("key", folder, "--recover")
        text = f"runs the office already; if its passphrase is lost, run `{command}`"
        raise _build_stop(folder, "office_present", text)
    store, deadline = open_store(folder), time.monotonic() + WAIT_S
    while doubt := next(_list_doubts(folder, store), ""):
        if time.monotonic() > deadline:
            if accepts_older:
                break
            text = f"{doubt}; try again, or add --accept-older to continue with the copy it has"
            raise _build_stop(folder, "copy_uncertain", text)
        time.sleep(0.2)
    return read_own_copy(folder)


def _list_doubts(folder: Path, store: CopyStore) -> Iterator[str]:
    """Yield the reasons to think that a partner has a newer copy."""
    peers, own = store.read_peers(), store.read_head()
    with read_ledger(folder / LEDGER) as view:
        active = get_seats(view.genesis, view).list_active()
    silent = sorted({*active} - {*peers.linked, read_candidate(folder / CANDIDATE).name})
    if peers.is_fetching:
        yield "is still fetching a newer copy"
    if len(silent) > 1:  # One of them is the lost office.
        yield f"has not heard which copies {' and '.join(silent)} hold"
    for name, position in sorted(peers.held.items()):
        is_other = own is None or not (own.includes(position) or own.supersedes(position))
        if name in peers.linked and is_other:
            yield f"cannot verify the other copy that {name} reports"


def take_over(
    folder: Path, reader: SigningKey, passphrase: bytes | None, *, renews_key: bool
) -> Takeover:
    """Make a validator's folder the office, with the records of its copy.

    Args:
        reader: a key that opens the copy.
        passphrase: that of `find_key_file`, or with `renews_key` a new one.
        renews_key: whether `reader` is the office's key, which its lost computer has too.
    Raises:
        InputError: the folder has no key of the office, or the passphrase is wrong.
        StoreError: the copy is damaged, or the disk failed.
    """
    with lock_folder(folder):
        if renews_key:
            (folder / NEW_KEY).unlink(missing_ok=True)
            new_key(key_file := folder / NEW_KEY, passphrase)
        else:
            key_file = require_key_file(folder)
        key, store = unlock(key_file, passphrase), open_store(folder)
        with store.lock():
            head = read_own_copy(folder)
            retired = _install_records(folder, store, head, reader)
        office = Office.open(folder, may_lack_members=True)
        party = office.view.party(OFFICE)
        findings = list_findings(
            "copy_incomplete",
            Level.WARNING,
            [_INCOMPLETE] if party and party.nonce > head.nonce else [],
        )
        if renews_key:
            rotation = Task(Kind.ROTATE_KEY, RotateKey(key.public, 0), None, "the office's new key")
            office.write([rotation], reader)
        write_atomically(folder / KEY, key_file.read_bytes(), OWNER_ONLY)
        for account in (office.settings.mail, office.settings.mailbox):
            reseal_mail_password(folder, account, reader, key.public)
        renewed = 0 if key.public == head.office_key else _renew_member_keys(office, key)
        code = new_code(folder / KEY, passphrase)
        confirm_restore(office, is_takeover=True)
        summary = Message("The office continues here with the partners' copy of its records.")
        log_event(office, "takeover", Message("Taking over the office"), summary)
        replace_copy(office, key)
        (folder / NEW_KEY).unlink(missing_ok=True)
        return Takeover(head, code, renewed, retired, findings + secure_records(folder, key))


def require_key_file(folder: Path) -> Path:
    """Return the result of `find_key_file`, or raise InputError."""
    if (path := find_key_file(folder)) is None:
        text = (
            "does not have the office's key. The deputy first needs an enacted `gridpact validator "
            "proposal new --hand-over`; the office itself adds --recover, and enters its recovery "
            "code"
        )
        raise _build_stop(folder, "office_not_handed_over", text)
    return path


def is_office_key(folder: Path, key: SigningKey) -> bool:
    """Return whether the ledger has this key for the office."""
    return key.public == _read_office_key(folder)


def replace_copy(office: Office, key: SigningKey) -> None:
    """Make the partners discard their copy for one of this folder's records."""
    # The copy's epoch is the ledger's height, which must exceed that of every earlier decision.
    with read_ledger(office.folder / LEDGER) as view:
        barrier = TransactionRequest(
            Author(OFFICE, key.sign), Kind.BARRIER, Barrier(view.phase + 1), None
        )
    send(office.folder / LEDGER, [barrier])  # If another barrier comes first, that makes the block.
    if not update_copy(office.folder, key, is_decided=True):
        raise StoreError(f"{office.folder}: its records kept changing; repeat the command")


def _read_office_key(folder: Path) -> bytes:
    with read_ledger(folder / LEDGER) as view:
        party = view.party(OFFICE)
    return b"" if party is None else party.public_key


def _install_records(folder: Path, store: CopyStore, head: Head, key: SigningKey) -> Path | None:
    """Put the copy's records in place; return the folder that now has the earlier ones."""
    staging = folder / STAGING
    shutil.rmtree(staging, ignore_errors=True)
    staging.mkdir(mode=0o700)
    try:
        write_files(read_copy(store, head, key), staging, is_record)
        # The copy may lack the office's last moments, so the guards of a restore apply.
        mark_as_backup(staging, head.made)
        stop_runs(staging)
        # A validator keeps its own logins, unless the office's come back.
        names = [*SHARED, MARK, *(name for name in OFFICE_ONLY if (staging / name).exists())]
        old = [path for name in names for path in _list_with_journals(folder, name)]
        retired = None
        if old:
            places = (folder / f"{RETIRED}{number}" for number in count(1))
            retired = next(place for place in places if not place.exists())
            retired.mkdir(mode=0o700)
            for path in old:  # The settings go first and come last: without them it is no office.
                path.rename(retired / path.name)
        for path in sorted(staging.iterdir(), key=lambda path: path.name == SETTINGS):
            path.rename(folder / path.name)
        sync_folder(folder)
    finally:
        shutil.rmtree(staging)
    return retired


def _list_with_journals(folder: Path, name: str) -> list[Path]:
    return [*folder.glob(name), *(folder.glob(f"{name}-*") if name.endswith(".sqlite") else ())]


def _renew_member_keys(office: Office, key: SigningKey) -> int:
    """Replace the keys that the former office held for members, and return their number."""
    office.finish(key)
    before = read_people(office.folder)
    # A member who has rotated its key since then holds it alone.
    people = [
        with_new_key(person, key.public)
        if person.sealed_key
        and not person.is_forgotten
        and (
            office.view.party(person.id) is None
            or may_sign_for(office, person)
            or is_key_pending(office, person)
        )
        else person
        for person in before
    ]
    write_people(office.folder, people)
    office.write(key_changes(office, people), key)
    return sum(new is not old for new, old in zip(people, before, strict=True))


def _build_stop(folder: Path, code: str, text: str) -> InputError:
    return build_stop(code, [Problem(str(folder), text)])
