"""Restoring a community into an empty folder, from its target's copy or from a backup.

The records are first unpacked beside the folder and checked. Only after a person has seen what
they contain does one rename put them in place.
"""

import shutil
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass, field
from datetime import date, datetime
from pathlib import Path
from typing import IO, NamedTuple

from gridpact.community.actions.backups.archives import unpack_archive
from gridpact.community.actions.backups.copier import rename_free_files
from gridpact.community.actions.backups.extraction import write_files
from gridpact.community.actions.backups.folders import check_copy
from gridpact.community.actions.backups.generations import report_damage, unpack_first_good
from gridpact.community.actions.backups.office_key import open_recovery_file
from gridpact.community.actions.backups.records import is_kept
from gridpact.community.actions.backups.target_copier import Basis, attach_target, update_target
from gridpact.community.actions.requests import log_event
from gridpact.community.backups.restore import (
    MARK,
    confirm_restore,
    describe_retired_key,
    mark_as_backup,
    read_restore,
)
from gridpact.community.backups.targets.local_state import Choice
from gridpact.community.backups.targets.store import TargetStore, connect, is_copy_folder
from gridpact.community.backups.targets.types import LONG_PAUSES_S, Storage, Target, TargetError
from gridpact.community.billing.run_log import stop_runs
from gridpact.community.creation import require_empty
from gridpact.community.database.batches import select_batches
from gridpact.community.database.connection import read_database
from gridpact.community.database.invoices import select_last_numbers
from gridpact.community.findings import Finding, Level, build_stop, list_findings
from gridpact.community.folder_lock import lock_folder
from gridpact.community.json_lists import write_list
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, LEDGER, SETTINGS, Office, command_line
from gridpact.community.payments.batches import RESTORED_FILES
from gridpact.community.views.backups.office_copy import check_target
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.files import OWNER_ONLY, sync_folder, temporary_folder
from gridpact.core.text.translation import Message
from gridpact.node.client.submission import runs_by_itself
from gridpact.node.office_copy.encryption import read_copy
from gridpact.node.office_copy.heads import Head, SignedHead
from gridpact.node.signer.keyfile import SigningKey, public_key
from gridpact.node.storage.store import delete_cache


class _Source(NamedTuple):
    """The target from which records were unpacked."""

    choice: Choice
    heads: list[SignedHead]
    """Its generations, the oldest first."""
    basis: Basis


@dataclass
class Restoration:
    """Checked records that wait beside their folder. End it with `install` or `discard`."""

    folder: Path
    staging: Path
    cleanup: ExitStack = field(repr=False)
    made: datetime | None = None
    """Time of the records in the community's zone; None for a backup without a mark."""
    name: str = ""
    members: int = 0
    last_numbers: list[str] = field(default_factory=list)
    """The last document of each issuer."""
    last_file: str = ""
    """The last SEPA file."""
    is_newest: bool = False
    """Whether the records are the target's newest generation."""
    generations: list[datetime] = field(default_factory=list)
    """The times of the target's generations that the recovery code opens, the newest first."""
    findings: list[Finding] = field(default_factory=list)
    key: SigningKey | None = None
    """The office's key, if the recovery code has opened it."""
    retired_key: bytes = b""
    """The records' key of the office, if a later generation has another."""
    source: _Source | None = field(default=None, repr=False)

    @property
    def summary(self) -> Message:
        """A summary of the records."""
        none = Message("none", context="no such document or file")
        return Message(
            "{name}, with {count} member. Last document: {number}. Last file for the bank: {file}.",
            "{name}, with {count} members. Last document: {number}. Last file for the bank: "
            "{file}.",
            count=self.members,
            name=self.name,
            number=", ".join(self.last_numbers) or none,
            file=self.last_file or none,
        )

    @property
    def question(self) -> Message:
        """The one question of a restore. `install` takes its negation."""
        if self.made is None or not self.is_newest:
            return Message("Has a later document or file for the bank left the office?")
        return Message(
            "Has a later document or file for the bank left the office, or has the office changed "
            "anything after {time}?",
            time=self.made,
        )

    def discard(self) -> None:
        """Delete the unpacked records."""
        self.cleanup.close()

    def install(self, *, is_complete: bool) -> list[Finding]:
        """Put the records in place, and continue the copies to their target.

        Args:
            is_complete: whether the answer to `question` is no. Otherwise the folder issues nothing
                until `confirm-restore`.
        Raises:
            InputError: the folder is no longer empty.
            StoreError: the disk failed.
        """
        staging, folder = self.staging, self.folder
        with self.cleanup:
            require_empty(folder)
            # A validator's ledger may be far ahead, and only a takeover continues such an office.
            is_complete = is_complete and not runs_by_itself(staging / LEDGER)
            # Otherwise the next copy would be encrypted for a key that may have been stolen.
            is_complete = is_complete and not self.retired_key
            self._record_restore(is_complete=is_complete)
            if self.source is not None:
                attach_target(staging, self.source.choice, self.source.heads)
            try:
                staging.rename(folder.resolve())
                sync_folder(folder.resolve().parent)
            except OSError as error:
                raise StoreError(f"{folder}: {error.strerror}; nothing was restored") from error
        with lock_folder(folder):
            rename_free_files(folder)
            if self.source is not None:  # From now on, the former folder can send nothing new.
                update_target(folder, basis=self.source.basis)
        return [*check_target(folder), *self._describe_rest(is_complete=is_complete)]

    def _record_restore(self, *, is_complete: bool) -> None:
        staging, office = self.staging, Office.open(self.staging)
        if is_complete and self.is_newest:
            with read_database(staging) as db:  # The bank may have any of these files already.
                files = sorted({batch.file for batch in select_batches(db)})
            write_list(staging / RESTORED_FILES, files)
        else:
            if not (staging / MARK).exists():
                made = self.made or datetime.now(office.settings.zone)
                mark_as_backup(staging, made, self.retired_key)
                stop_runs(staging)
            if is_complete:
                confirm_restore(office)
        summary = Message("The community was restored from a backup.")
        if self.source is not None and self.made is not None:
            summary = Message("The community was restored from its copy of {time}.", time=self.made)
        log_event(office, "restore", Message("Restoring the community"), summary)

    def _describe_rest(self, *, is_complete: bool) -> list[Finding]:
        if not is_complete:
            text = Message(
                "The folder issues no documents or bank files until you have followed "
                "`gridpact manual old-backups` and run `{command}`.",
                command=command_line("confirm-restore", self.folder),
            )
            texts = [text, describe_retired_key(self.folder)] if self.retired_key else [text]
            return list_findings("restore_unconfirmed", Level.WARNING, texts)
        text = Message(
            "Later changes of mandates, bank accounts, memberships, suppliers' prices, logins and "
            "passwords are missing. Repeat them before the next direct debit."
        )
        return list_findings("repeat_decisions", Level.WARNING, [] if self.is_newest else [text])


def stage_copy(folder: Path, target: Target, code: str, day: date | None = None) -> Restoration:
    """Unpack the newest good generation on a target that a recovery code opens.

    Args:
        day: the last day on which the generation may have been made, in UTC.
    Raises:
        InputError: the folder is not empty, or the target has no such generation.
        StoreError: the disk failed.
    """
    with _prepare(folder) as restoration, _open_source(target) as (root, storage, names):
        name, heads, key = _find_copy(storage, names, code)
        intact = [signed for signed in heads if signed is not None]
        readable = [item.head for item in reversed(intact) if key.public in dict(item.head.readers)]
        wanted = [head for head in readable if day is None or head.made.date() <= day]
        with closing(TargetStore(storage, name)) as remote:
            head, failures = _unpack_first_good(remote, wanted, key, restoration)
        if head is None:
            text = Message("The copy has no intact daily version of that day or an earlier one.")
            if day is None:
                text = Message("The copy has no intact daily version. Restore a backup instead.")
            problems = [Problem("", item) for item in (text, *failures[:3])]
            raise build_stop("copy_damaged", problems)
        zone = _describe(restoration).settings.zone
        restoration.made = head.made.astimezone(zone)
        restoration.is_newest = heads[-1] is not None and head is heads[-1].head
        restoration.generations = [item.made.astimezone(zone) for item in readable]
        restoration.source = _Source(Choice(root, head.chain), intact, Basis(head, key))
        office_key = public_key(restoration.staging / KEY)
        restoration.key = key if key.public == office_key else None
        is_replaced = head is not intact[-1].head and office_key not in dict(
            intact[-1].head.readers
        )
        # With validators, the ledger itself rejects a replaced key.
        if is_replaced and not runs_by_itself(restoration.staging / LEDGER):
            restoration.retired_key = office_key
        restoration.findings += list_findings("generation_skipped", Level.WARNING, failures)
        if not (restoration.is_newest or failures or day):
            text = Message("A newer daily version is damaged, or needs a later recovery code.")
            restoration.findings.append(Finding("generation_skipped", Level.WARNING, text))
        return restoration


def stage_backup(folder: Path, backup: Path | IO[bytes]) -> Restoration:
    """Unpack and check a backup's folder or ZIP file; raises like `stage_copy`."""
    with _prepare(folder) as restoration:
        place = restoration.staging
        if isinstance(backup, Path) and backup.is_dir():
            shutil.copytree(backup, place := place / "backup", copy_function=_copy_privately)
        else:
            place = unpack_archive(backup, place)
        if not (place / SETTINGS).is_file():
            raise build_stop("copy_missing", [Problem("", Message("This is not a backup."))])
        restoration.staging = place
        # A folder that was copied by hand can have derived files, such as an audit's checkpoint.
        delete_cache(place / LEDGER)
        _check(place)
        zone = _describe(restoration).settings.zone
        if (place / MARK).exists() and (made := read_restore(place).made):
            restoration.made = made.astimezone(zone)
        return restoration


def extract_target(target: Target, code: str, folder: Path) -> None:
    """Decrypt a target's copy into a new folder as a backup, and change nothing on the target."""
    restoration = stage_copy(folder, target, code)
    restoration.source = None
    restoration.install(is_complete=False)


def _copy_privately(source: str, target: str) -> None:
    shutil.copyfile(source, target)
    Path(target).chmod(OWNER_ONLY)  # A USB stick keeps no permissions, and keys need them.


@contextmanager
def _prepare(folder: Path) -> Iterator[Restoration]:
    """Yield a restoration with an empty staging folder, which is deleted after an error."""
    require_empty(folder)
    with ExitStack() as stack:
        temporary = stack.enter_context(temporary_folder(folder.resolve(), folder))
        temporary.chmod(0o700)
        (staging := temporary / "records").mkdir(0o700)
        restoration = Restoration(folder, staging, stack)
        try:
            yield restoration
        except OSError as error:
            raise StoreError(f"{error}; nothing was restored") from error
        restoration.cleanup = stack.pop_all()


@contextmanager
def _open_source(target: Target) -> Iterator[tuple[Target, Storage, list[str]]]:
    """Yield a target with its communities' folders. The address may also be one of those."""
    parent, _, name = target.address.replace("\\", "/").rpartition("/")
    if is_copy_folder(name):
        target = Target(parent or "/", target.user, target.password)
    try:
        with connect(target, LONG_PAUSES_S) as storage:
            names = [name] if is_copy_folder(name) else storage.list_names("") or []
            if not (names := sorted(filter(is_copy_folder, names))):
                text = Message(
                    "There is no copy at {target}. Check the address.", target=target.address
                )
                raise build_stop("copy_missing", [Problem("target", text)])
            yield target, storage, names
    except TargetError as error:
        raise build_stop("target_unusable", [Problem("target", error.args[0])]) from error


def _find_copy(
    storage: Storage, names: list[str], code: str
) -> tuple[str, list[SignedHead | None], SigningKey]:
    """Return the latest copy that a code opens, its heads from the oldest on, and the key."""
    copies = []
    for name in names:
        with closing(TargetStore(storage, name)) as remote:
            if storage.list_names(f"{name}/heads"):
                copies.append((name, list(map(remote.read_head, remote.list_heads()))))
    copies.sort(key=lambda copy: max((item.head.made_s for item in copy[1] if item), default=0))
    for name, heads in reversed(copies):
        for content in dict.fromkeys(item.head.recovery_file for item in reversed(heads) if item):
            with suppress(InputError):
                return name, heads, open_recovery_file(content, code)
    text = Message("This code opens no copy at this destination. Enter the office's latest code.")
    raise build_stop("copy_locked", [Problem("code", text)])


def _unpack_first_good(
    remote: TargetStore, heads: list[Head], key: SigningKey, restoration: Restoration
) -> tuple[Head | None, list[Message]]:
    """Return the generation that was unpacked, and the reason for each that was skipped."""

    def unpack(head: Head) -> None:
        write_files(read_copy(remote, head, key), restoration.staging, is_kept)
        _check(restoration.staging)

    return unpack_first_good(heads, restoration.staging, unpack)


def _check(staging: Path) -> None:
    """Raise InputError unless unpacked records are intact, and can be opened as a community."""
    with report_damage(staging):
        check_copy(staging)
        public_key(staging / KEY)


def _describe(restoration: Restoration) -> Office:
    """Fill in what the staged records contain, and return them opened."""
    staging = restoration.staging
    office = Office.open_live(staging)
    with read_database(staging) as db:
        numbers, batches = select_last_numbers(db), select_batches(db)
    restoration.name, restoration.last_numbers = office.settings.name, list(numbers.values())
    restoration.members = sum(not person.is_forgotten for person in read_people(staging))
    restoration.last_file = (batches[-1].file or batches[-1].id) if batches else ""
    if runs_by_itself(staging / LEDGER):
        text = Message(
            "This community has validators. If a partner still runs one, take the office over "
            "instead; see `gridpact manual office-loss`."
        )
        restoration.findings.append(Finding("takeover_preferred", Level.WARNING, text))
    return office
