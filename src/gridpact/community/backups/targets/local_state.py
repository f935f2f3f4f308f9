"""The chosen target and the state of its copy, as the community's folder records them."""

import time
from datetime import date
from pathlib import Path
from typing import Any, NamedTuple

import msgspec

from gridpact.community.backups.targets.types import BusyError, LoginError, Target
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import sync_folder
from gridpact.core.text.stored_messages import decode_message, encode_message
from gridpact.core.text.translation import Message
from gridpact.node.office_copy.status import CopyStatus, State, read_change_s
from gridpact.node.office_copy.store import CopyStore

FOLDER = "target-copy"
"""Folder with the target's address and login, the copy's key, its heads and its index."""
CHOICE, FAILURE = "target.json", "failure.json"
PAUSE, UNDELETED = "pause.json", "undeleted.json"
LOGIN_PAUSE_S, BUSY_PAUSE_MAX_S, PAUSE_MAX_S = 300, 300, 3600
"""Nextcloud blocks an address after ten failed logins in 30 minutes; these pauses allow four."""


class Choice(msgspec.Struct, frozen=True):
    """A community's target."""

    target: Target
    identity: bytes
    """The hash of the genesis when the target was chosen, which stays after a move."""


class Failure(NamedTuple):
    """The latest attempt to copy, if it has failed."""

    since_s: int
    """Wall clock time of the first of the failed attempts."""
    reason: Message


class Pause(NamedTuple):
    """A span of wall clock time in which a server is left alone."""

    start_s: int
    length_s: int
    is_login_rejected: bool


def read_choice(folder: Path) -> Choice | None:
    """Return the community's target, or None; raise InputError if its file is damaged."""
    path = folder / FOLDER / CHOICE
    is_chosen, choice = path.exists(), CopyStore(folder, b"", FOLDER).read_state(CHOICE, Choice)
    if is_chosen and choice is None and path.exists():
        text = Message("The file is damaged. Delete it, and choose the copy destination again.")
        raise InputError([Problem(str(path), text)])
    return choice


def open_local_store(folder: Path, choice: Choice) -> CopyStore:
    """Return the store with the heads and the index of the target's copy."""
    return CopyStore(folder, choice.identity, FOLDER)


def read_failure(folder: Path) -> Failure | None:
    """Return the latest failure, unless a copy has succeeded since."""
    stored = CopyStore(folder, b"", FOLDER).read_state(FAILURE, tuple[int, dict[str, Any]])
    return None if stored is None else Failure(stored[0], decode_message(stored[1]))


def save_failure(folder: Path, reason: Message | None) -> None:
    """Record that an attempt has failed, or with None that it has succeeded."""
    last = read_failure(folder)
    if reason is not None:
        since_s = int(time.time()) if last is None else last.since_s
        CopyStore(folder, b"", FOLDER).write_state(FAILURE, (since_s, encode_message(reason)))
    elif last is not None:
        (folder / FOLDER / FAILURE).unlink()
        sync_folder(folder / FOLDER)


def read_pause(folder: Path) -> Pause | None:
    """Return the pause that is running now, if any."""
    pause = CopyStore(folder, b"", FOLDER).read_state(PAUSE, Pause)
    return pause if pause and 0 <= time.time() - pause.start_s < pause.length_s else None


def start_pause(folder: Path, error: BusyError | LoginError) -> None:
    """Pause for as long as the failure has lasted, which doubles the pauses up to their limit."""
    now_s, failure = int(time.time()), read_failure(folder)
    length_s = now_s - failure.since_s if failure else 0
    if isinstance(error, BusyError):
        length_s = max(min(length_s, BUSY_PAUSE_MAX_S), error.retry_after_s)
    else:
        length_s = max(length_s, LOGIN_PAUSE_S)
    pause = Pause(now_s, min(length_s, PAUSE_MAX_S), isinstance(error, LoginError))
    CopyStore(folder, b"", FOLDER).write_state(PAUSE, pause)


def read_undeleted(folder: Path) -> dict[str, date]:
    """Return the paths that the target has failed to delete, with the deadline of each."""
    return CopyStore(folder, b"", FOLDER).read_state(UNDELETED, dict[str, date]) or {}


def read_target_status(folder: Path) -> CopyStatus | None:
    """Return the state of the target's copy without asking the target; None without one."""
    if (choice := read_choice(folder)) is None:
        return None
    store = open_local_store(folder, choice)
    signed, note, failure = store.read_head(), store.read_sealing(), read_failure(folder)
    state: State = "current"
    since_s = 0 if failure is None else failure.since_s
    if signed is None:
        state = "missing"
    elif note is None or signed.position not in note.heads:
        state, since_s = "diverged", 0
    elif changed_s := read_change_s(folder, note.revision):
        state, since_s = "behind", since_s or changed_s
    elif failure is not None or note.heads[0] != signed.position:
        state = "behind"
    return CopyStatus(
        state=state,
        is_office=True,
        head=signed,
        holders=[choice.target.address] if state == "current" else [],
        confirmed=None if signed is None else signed.position,
        since_s=since_s,
        deputy="",
        is_open_to_deputy=False,
        is_required=True,
        damaged=store.read_damage(),
        target=choice.target.address,
    )
