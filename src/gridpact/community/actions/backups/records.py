"""The files of a community's folder that go into its copies.

Those for the partners are listed by name, so that a key or a password that somebody keeps in the
folder never reaches the deputy. A test compares the list with the manual's table of files. A backup
and a target get everything else too, except a node's runtime files.
"""

import os
import re
from collections.abc import Callable, Iterator
from fnmatch import translate
from pathlib import Path

from gridpact.community.backups.targets.local_state import FOLDER as TARGET_COPY
from gridpact.community.office import LEDGER
from gridpact.community.views.governance.anchoring import ANCHORING
from gridpact.node.office_copy.store import FOLDER as COPY
from gridpact.node.storage.predecessors import PREDECESSORS
from gridpact.node.storage.store import DATABASE as LEDGER_DATABASE
from gridpact.operations.overdue import FAILURES

RECOVERY = "recovery-key.json"
SHARED = (
    *("community.toml", "tax-profile.toml", "office.sqlite", "office.revision", "requests.sqlite"),
    *("last-restore.json", "restored.json", "restored-files.json", "lost-documents.json"),
    *("documents", "payments", "reminders", "invoice-design.json", "logos", "accountant"),
    *("grid.json", "grid", "buses.json", "formats", "member-columns.json", "differences"),
    *("inbox", "inbox-held.json", "imported-files.json", "mailed-statements.json"),
    *("monthly-runs.json", "monthly-notices.json", "mailbox.json", "fetched-files.json"),
    *("eda-messages.json", "erasure-files.json", "operator-messages", "operator-points.json"),
    *("operator-versions.json", "operator-cancellations.json", "operator-community-ids.json"),
    *("applications.sqlite", "self-service.sqlite", "circulars.sqlite", "devices.sqlite"),
    *("news.json", "retained-sales.json", "period-totals.json", "legal-details.json"),
    *("grid-limits.toml", "launch-dismissed", "predecessors", "before-migration"),
)
"""The files and folders that the deputy can read."""
OFFICE_ONLY = ("accounts.sqlite", "mail-password.json", "mailbox-password.json")
"""Logins with their second factors, and passwords. Only the recovery code brings them back."""
_NAMES = frozenset((*SHARED, *OFFICE_ONLY))
JOURNALS = (".sqlite-journal", ".sqlite-wal", ".sqlite-shm")
_UNSAFE = re.compile(r"/[./]|[\\\0]")
"""An empty or hidden part of a path between slashes, a backslash, or a NUL character."""
_RUNTIME_PATTERNS = (
    *("signer/*", "*.wal", "cometbft/data/*", "cometbft/tmp/*", "snapshots/*", "trace", "trace-*"),
    *("*.log", FAILURES, "retired-*", f"{COPY}/*", f"{TARGET_COPY}/*", f"{ANCHORING}/*"),
    f"{LEDGER}/lock",
)
"""A node's runtime files. A restored copy of an old signer's state could sign twice."""
_RUNTIME = re.compile("|".join(map(translate, _RUNTIME_PATTERNS)))


def is_record(name: str) -> bool:
    """Return whether a relative path belongs in the partners' copy."""
    return name.partition("/")[0] in _NAMES and _is_plain(name)


def is_kept(name: str) -> bool:
    """Return whether a relative path belongs in a backup and in a target's copy."""
    return _is_plain(name) and not _RUNTIME.match(name)


def _is_plain(name: str) -> bool:
    """Return whether a path is neither hidden nor a journal, and cannot lead out of the folder."""
    return not _UNSAFE.search(f"/{name}/") and not name.endswith(JOURNALS)


def is_ledger(name: str) -> bool:
    """Return whether a relative path is the database of the ledger, or of a frozen one."""
    return name.startswith((f"{LEDGER}/", f"{PREDECESSORS}/")) and name.endswith(LEDGER_DATABASE)


def is_database(name: str) -> bool:
    """Return whether a relative path is a database. Anybody can send the inbox such a name."""
    return is_ledger(name) or (name.endswith(".sqlite") and "/" not in name)


def stamp_records(
    folder: Path, is_included: Callable[[str], bool] = is_record, *, is_deep: bool = True
) -> dict[str, str]:
    """Return a text for each included file that changes when the file does.

    Args:
        is_deep: False takes folders for files. That is cheap, and still notices every action.
    """
    return dict(_scan(str(folder), "", is_included, is_deep=is_deep))


def _scan(
    path: str, prefix: str, is_included: Callable[[str], bool], *, is_deep: bool
) -> Iterator[tuple[str, str]]:
    with os.scandir(path) as entries:
        for entry in entries:
            name = prefix + entry.name
            # A name that is not UTF-8 cannot be encoded, and gridpact itself writes none.
            if not is_included(name) or name != name.encode(errors="replace").decode():
                continue
            if is_deep and entry.is_dir(follow_symlinks=not prefix):
                if is_included(f"{name}/file"):
                    yield from _scan(entry.path, f"{name}/", is_included, is_deep=True)
            elif entry.is_file() or not is_deep:
                status = entry.stat()
                stamp = f"{status.st_size} {status.st_mtime_ns} {status.st_ctime_ns}"
                yield name, stamp + _stamp_log(entry.path) if is_ledger(name) else stamp


def _stamp_log(database: str) -> str:
    """Return the stamp of a write-ahead log. Readers create an empty one, which changes nothing."""
    try:
        status = Path(f"{database}-wal").stat()
    except FileNotFoundError:
        return ""
    return f" {status.st_size} {status.st_mtime_ns}" if status.st_size else ""
