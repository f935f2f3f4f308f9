"""The takeover of the office from the partners' copy.

Nothing is installed before a generation has passed its checks. Every later step can be repeated,
because the copy is replaced only by the last one.
"""

import shutil
from itertools import count
from pathlib import Path
from typing import NamedTuple

from gridpact.community.actions.backups.copier import secure_records, update_copy
from gridpact.community.actions.backups.office_key import new_code
from gridpact.community.actions.backups.partner_generations import (
    FindReader,
    Generation,
    unpack_copy,
)
from gridpact.community.actions.backups.records import OFFICE_ONLY, SHARED
from gridpact.community.actions.backups.takeover_keys import (
    NEW_KEY,
    create_next_key,
    require_key_file,
)
from gridpact.community.actions.backups.target_copier import update_target
from gridpact.community.actions.requests import log_event
from gridpact.community.backups.restore import MARK, confirm_restore, mark_as_backup
from gridpact.community.billing.run_log import stop_runs
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.folder_lock import lock_folder
from gridpact.community.mail.password import reseal_mail_password
from gridpact.community.members.directory import read_people, with_new_key, write_people
from gridpact.community.members.keys import is_key_pending, key_changes
from gridpact.community.office import KEY, LEDGER, OFFICE, SETTINGS, Office, Task
from gridpact.community.trading.agents import may_sign_for
from gridpact.community.trading.own_price_checks import check_lost_prices
from gridpact.community.views.backups.office_copy import RETIRED, check_target, open_store
from gridpact.core.errors import StoreError
from gridpact.core.files import OWNER_ONLY, make_folder, sync_folder, write_atomically
from gridpact.core.text.translation import Message
from gridpact.ledger.rules.transactions import Barrier, Kind, RotateKey
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.office_copy.heads import Head
from gridpact.node.signer.keyfile import SigningKey, unlock
from gridpact.node.storage.predecessors import PREDECESSORS
from gridpact.operations.view import read_ledger

STAGING = ".takeover"
_INCOMPLETE = (
    "The office has written to the ledger since this copy was made. Check its last changes with "
    "`community unrecorded` and `community history`."
)
_OLDER = (
    "This is an earlier daily version, which lacks the office's later changes. Repeat those, "
    "and ask the bank which bank files it has before you write another."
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
    key: SigningKey
    """The office's key from now on."""


def take_over(
    folder: Path,
    find_reader: FindReader,
    passphrase: bytes | None,
    lost_key: SigningKey | None,
    *,
    accepts_older: bool = False,
) -> Takeover:
    """Make a validator's folder the office, with the last good generation of its copy.

    Show the new recovery code, and then call `secure_takeover`.

    Args:
        passphrase: that of `require_key_file`, or with `lost_key` a new one.
        lost_key: the office's present key, which is replaced because its lost computer has it too.
        accepts_older: as for `unpack_copy`.
    Raises:
        InputError: the folder has no key of the office, the passphrase is wrong, or no generation
            is good.
        StoreError: the copy cannot be read, or the disk failed.
    """
    with lock_folder(folder):
        key_file = folder / NEW_KEY if lost_key else require_key_file(folder)
        own_key = None if lost_key else unlock(key_file, passphrase)
        generation, retired = _install_records(folder, find_reader, accepts_older=accepts_older)
        key = own_key or create_next_key(folder, passphrase)
        head, office = generation.head, Office.open(folder, may_lack_members=True)
        findings = [*generation.findings, *_check_complete(office, generation)]
        findings += check_lost_prices(office)
        if lost_key:
            rotation = Task(Kind.ROTATE_KEY, RotateKey(key.public, 0), None, "the office's new key")
            office.write([rotation], lost_key)
        write_atomically(folder / KEY, key_file.read_bytes(), OWNER_ONLY)
        for account in (office.settings.mail, office.settings.mailbox):
            reseal_mail_password(folder, account, find_reader(head), key.public)
        renewed = 0 if key.public == head.office_key else _renew_member_keys(office, key)
        code = new_code(folder / KEY, passphrase)
        confirm_restore(office, is_takeover=True)
        summary = Message("The office continues here with the partners' copy of its database.")
        log_event(office, "takeover", Message("Taking over the office"), summary)
        replace_copy(office, key)
        (folder / NEW_KEY).unlink(missing_ok=True)
        return Takeover(head, code, renewed, retired, findings, key)


def secure_takeover(folder: Path, takeover: Takeover) -> list[Finding]:
    """Wait until a partner holds the new office's records, and copy them to the folder's target."""
    # The target may have what the partners' copy lacks, so a person then decides about it.
    is_complete = all(finding.code != "copy_incomplete" for finding in takeover.findings)
    update_target(folder, is_decided=is_complete)
    return [*secure_records(folder, takeover.key), *check_target(folder)]


def _check_complete(office: Office, generation: Generation) -> list[Finding]:
    party = office.view.party(OFFICE)
    texts = [] if generation.is_newest else [_OLDER]
    if party and party.nonce > generation.head.nonce:
        texts.append(_INCOMPLETE)
    return list_findings("copy_incomplete", Level.WARNING, texts)


def replace_copy(office: Office, key: SigningKey) -> None:
    """Make the partners discard their copy for one of this folder's records."""
    # The copy's epoch is the ledger's height, which must exceed that of every earlier decision.
    with read_ledger(office.folder / LEDGER) as view:
        barrier = TransactionRequest(
            Author(OFFICE, key.sign), Kind.BARRIER, Barrier(view.phase + 1), None
        )
    send(office.folder / LEDGER, [barrier])  # If another barrier comes first, that makes the block.
    if not update_copy(office.folder, key, is_decided=True):
        raise StoreError(f"{office.folder}: its database kept changing; repeat the command")


def _install_records(
    folder: Path, find_reader: FindReader, *, accepts_older: bool
) -> tuple[Generation, Path | None]:
    """Put a good generation in place; return it, and the folder that has the earlier records."""
    staging = folder / STAGING
    shutil.rmtree(staging, ignore_errors=True)  # left by a killed command
    try:
        staging.mkdir(mode=0o700)
        with open_store(folder).lock():
            generation = unpack_copy(folder, staging, find_reader, accepts_older=accepts_older)
            # The copy may lack the office's last moments, so the guards of a restore apply.
            mark_as_backup(staging, generation.head.made)
            stop_runs(staging)
            _merge_predecessors(folder, staging)
            retired = _retire_records(folder, staging)
            for path in sorted(staging.iterdir(), key=lambda path: path.name == SETTINGS):
                path.rename(folder / path.name)
            sync_folder(folder)
    except OSError as error:
        raise StoreError(f"{folder}: {error.strerror}; repeat the command") from error
    finally:
        shutil.rmtree(staging, ignore_errors=True)
    return generation, retired


def _merge_predecessors(folder: Path, staging: Path) -> None:
    """Add the frozen ledgers that the validator lacks. Its own have had every erasure."""
    for frozen in staging.glob(f"{PREDECESSORS}/*"):
        if not (target := folder / PREDECESSORS / frozen.name).exists():
            make_folder(target.parent)
            frozen.rename(target)
            sync_folder(target.parent)
    shutil.rmtree(staging / PREDECESSORS, ignore_errors=True)


def _retire_records(folder: Path, staging: Path) -> Path | None:
    """Move the folder's own records aside, and return their new place if there are any."""
    # A validator keeps its own logins, unless the office's come back.
    names = [*SHARED, MARK, *(name for name in OFFICE_ONLY if (staging / name).exists())]
    names.remove(PREDECESSORS)
    if not (old := [path for name in names for path in _list_with_journals(folder, name)]):
        return None
    places = (folder / f"{RETIRED}{number}" for number in count(1))
    retired = next(place for place in places if not place.exists())
    retired.mkdir(mode=0o700)
    for path in old:  # The settings go first and come last: without them it is no office.
        path.rename(retired / path.name)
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
