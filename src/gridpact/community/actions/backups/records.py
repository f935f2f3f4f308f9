"""The files of a community's folder that go into the partners' copy.

They are listed by name, so that a key or a password that somebody keeps in the folder never
reaches the deputy. A test compares the list with the manual's table of files.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from fnmatch import fnmatchcase
from pathlib import Path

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
_JOURNALS = ("*.sqlite-journal", "*.sqlite-wal", "*.sqlite-shm")


def is_record(name: str) -> bool:
    """Return whether a relative path belongs in a copy, and so cannot lead out of the folder."""
    parts = name.split("/")
    return (
        parts[0] in _NAMES
        and all(part and not part.startswith(".") for part in parts)
        and not {"\\", "\0"} & set(name)
        and not any(fnmatchcase(name, pattern) for pattern in _JOURNALS)
    )


def stamp_records(folder: Path, *, is_deep: bool = True) -> dict[str, str]:
    """Return a text for each record that changes when the file does.

    Args:
        is_deep: False takes folders for files. That is cheap, and still notices every action.
    """
    return dict(_scan(str(folder), "", is_deep=is_deep))


def _scan(path: str, prefix: str, *, is_deep: bool) -> Iterator[tuple[str, str]]:
    with os.scandir(path) as entries:
        for entry in entries:
            name = prefix + entry.name
            # A name that is not UTF-8 cannot be encoded, and gridpact itself writes none.
            if not is_record(name) or name != name.encode(errors="replace").decode():
                continue
            if is_deep and entry.is_dir(follow_symlinks=not prefix):
                yield from _scan(entry.path, f"{name}/", is_deep=True)
            elif entry.is_file() or not is_deep:
                status = entry.stat()
                yield name, f"{status.st_size} {status.st_mtime_ns} {status.st_ctime_ns}"
