"""The archive of grid operators' messages, with which later messages are completed and compared.

Each file's name starts with its first and last day, so the archive needs no index.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from gridpact.community.json_lists import read_list, write_list
from gridpact.community.readings.import_log import hash_file
from gridpact.community.readings.inbox import IMPORTED, INBOX
from gridpact.core.files import OWNER_ONLY, make_folder, write_atomically
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence
    from datetime import date
    from pathlib import Path

    from gridpact.energy.metering.types import FileFormat

COMMUNITY_IDS = "operator-community-ids.json"
_NAME = re.compile(r"message_([0-9-]{10})_([0-9-]{10})_")


def list_archived(folder: Path, days: Collection[date]) -> list[Path]:
    """Return the imported messages that cover any of these days."""
    names = sorted(map(str, days))
    return sorted(
        path
        for path in (folder / INBOX / IMPORTED).glob("message_*")
        if (match := _NAME.match(path.name)) and any(match[1] <= day <= match[2] for day in names)
    )


def archive_messages(folder: Path, formats: Sequence[FileFormat]) -> None:
    """Copy the messages among imported files to the archive, and store their community's id."""
    archive = folder / INBOX / IMPORTED
    for item in formats:
        if item.delivery:
            days = f"{item.delivery.first_day}_{item.delivery.last_day}"
            name = f"message_{days}_{hash_file(item.path)[:24]}{item.path.suffix[:8]}"
            make_folder(archive)
            write_atomically(archive / name, item.path.read_bytes(), OWNER_ONLY)
    known = set(read_list(folder / COMMUNITY_IDS, str))
    if new := _list_ids(formats) - known:
        write_list(folder / COMMUNITY_IDS, sorted(known | new))


def describe_other_communities(folder: Path, formats: Sequence[FileFormat]) -> Iterator[Message]:
    """Warn of community ids that differ from those of earlier messages, or from each other."""
    ids, known = _list_ids(formats), set(read_list(folder / COMMUNITY_IDS, str))
    if ids - known and len(ids | known) > 1:
        yield Message(
            "The messages name different energy communities: {ids}. Import only your own, because "
            "the ids of imported messages are accepted from then on.",
            ids=", ".join([*sorted(known), *sorted(ids - known)]),
        )


def is_community_unclear(folder: Path, ids: Collection[str]) -> bool:
    """Tell whether a community's first messages have several ids, so that a person must choose."""
    return len(ids) > 1 and not read_list(folder / COMMUNITY_IDS, str)


def _list_ids(formats: Sequence[FileFormat]) -> set[str]:
    return {name for item in formats if item.delivery for name in item.delivery.communities}
