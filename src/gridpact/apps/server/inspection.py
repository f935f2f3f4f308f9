"""The state of one folder for the server's list, read as the folder's user."""

import sqlite3
import time
from contextlib import closing, suppress
from datetime import datetime
from pathlib import Path
from typing import Literal

import msgspec

from gridpact.apps.server.update_marks import read_failure, read_passed_version
from gridpact.community.actions.backups.folders import LAST, Backup
from gridpact.community.database.versions import DATABASE as OFFICE_DATABASE
from gridpact.community.json_lists import read_list
from gridpact.community.office import LEDGER, SETTINGS, Office
from gridpact.community.views.backups.office_copy import describe_state, list_statuses
from gridpact.community.views.questions import list_questions
from gridpact.core.errors import GridpactError
from gridpact.node.client.submission import read_peer_status
from gridpact.node.health.conditions import Monitor
from gridpact.node.membership.settings import NODE
from gridpact.node.rpc.node_state import request_node_state
from gridpact.node.storage.store import DATABASE
from gridpact.node.storage.writer_versions import last_writer


class Inspection(msgspec.Struct):
    """The state of a community or a validator, apart from that of its services."""

    version: str = ""
    """The version of gridpact that has checked the folder last, or else that wrote it."""
    health: Literal["ok", "not-set-up", "warning", "error", "update-failed"] = "ok"
    problems: list[str] = []
    """The reasons for a warning, an error or a failed update."""
    last_copy: datetime | None = None
    """Time of the newest copy in a second place or backup, except the backup of an update."""
    questions: int | None = None
    """Number of the office's open questions; None without an office that can be read."""


def inspect_folder(folder: Path) -> Inspection:
    """Read a folder's state without a passphrase. Its services may be running."""
    result = Inspection()
    try:
        result.version = read_passed_version(folder) or _read_writer(folder)
        with suppress(GridpactError):  # The next backup replaces a damaged note.
            for backup in read_list(folder / LAST, Backup):
                result.last_copy = backup.made.astimezone()
        if reason := read_failure(folder):
            # Opening the databases could change their files.
            result.health, result.problems = "update-failed", [reason]
        elif is_set_up(folder):
            _inspect_contents(folder, result)
        else:
            result.health = "not-set-up"
    except Exception as error:  # noqa: BLE001 - a damaged folder must not hide the others
        result.health = "error"
        result.problems.append(describe_error(error))
    return result


def is_set_up(folder: Path) -> bool:
    """Return whether a folder has a community or a validator, even one that has lost files."""
    return any((folder / name).exists() for name in (SETTINGS, OFFICE_DATABASE, LEDGER, NODE))


def is_partner(folder: Path) -> bool:
    """Return whether a folder has a validator without an office's records."""
    has_records = (folder / SETTINGS).exists() or (folder / OFFICE_DATABASE).exists()
    return (folder / NODE).exists() and not has_records


def describe_error(error: Exception) -> str:
    """Return an error's message, with its type if the error is unexpected."""
    return str(error) if isinstance(error, GridpactError | OSError) else repr(error)


def _read_writer(folder: Path) -> str:
    # Unlike a read-only connection, an immutable one creates no files.
    address = f"{(folder / LEDGER / DATABASE).resolve().as_uri()}?mode=ro&immutable=1"
    with suppress(sqlite3.Error), closing(sqlite3.connect(address, uri=True)) as db:
        return last_writer(db)
    return ""


def _inspect_contents(folder: Path, result: Inspection) -> None:
    is_validator = (folder / NODE).exists()
    node = request_node_state(folder) if is_validator else None
    conditions = Monitor(folder).list_conditions(node) if is_validator else []
    result.problems += [str(condition.message) for condition in conditions]
    if node and (peers := read_peer_status(folder)):
        absent = sorted({*node.voters} - {peers.name, *peers.connected})
        result.problems += [f"The validator {name} is not connected." for name in absent]
    if result.problems:
        command = f"gridpact server run {folder.name} validator doctor {folder.name}"
        result.problems.append(f"`{command}` gives the remedies.")
    # A validator creates its ledger at its first start.
    if not is_validator or (folder / LEDGER).exists():
        if not is_partner(folder):
            result.questions = len(list_questions(Office.open(folder)))
        _inspect_copies(folder, result)
    if result.problems:
        result.health = "error" if any(item.level == "error" for item in conditions) else "warning"


def _inspect_copies(folder: Path, result: Inspection) -> None:
    for status in list_statuses(folder):
        # The office's own copy counts only once a second place holds it.
        if status.head and (not status.is_office or status.has_confirmed(status.head.head.serial)):
            made = status.head.head.made.astimezone()
            result.last_copy = max(made, result.last_copy or made)
        # A validator's conditions cover the partners' copy.
        if status.target and status.is_stale(time.time()):
            result.problems.append(str(describe_state(folder, status)))
        if status.target and status.damaged:
            result.problems.append(f"Files are damaged or missing: {', '.join(status.damaged)}.")
