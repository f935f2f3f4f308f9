"""The archive of grid operators' messages, with which later messages are completed and compared.

A file's name has its first and last day and a digest of its metering point, so a search needs no
index. `message_log` shows which files are missing.
"""

import hashlib
import re
from bisect import bisect_left, bisect_right
from typing import TYPE_CHECKING

from gridpact.community.json_lists import read_list, write_list
from gridpact.community.member_types import key_of
from gridpact.community.readings.import_log import hash_file
from gridpact.community.readings.message_log import (
    DIGEST_LENGTH,
    LoggedFile,
    label_point,
    log_cancellations,
    log_files,
    read_logged_files,
)
from gridpact.core.files import OWNER_ONLY, make_folder, write_atomically
from gridpact.core.text.translation import Message
from gridpact.energy.metering.messages.files import read_cancellations

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence
    from datetime import date
    from pathlib import Path

    from gridpact.community.member_types import Member
    from gridpact.community.office import Office
    from gridpact.community.readings.series import Readings
    from gridpact.energy.metering.types import FileFormat

COMMUNITY_IDS = "operator-community-ids.json"
ARCHIVE = "operator-messages"
CANCELLATIONS = f"{ARCHIVE}/cancellations"
_NAME = re.compile(r"message_([0-9-]{10})_([0-9-]{10})_([0-9a-z]+)_([0-9a-f]*)")
_SEVERAL = "several"


def list_archived(folder: Path, points: Collection[str], days: Collection[date]) -> list[Path]:
    """Return the imported messages that may cover any of these metering points and days."""
    names, labels = sorted(map(str, days)), {_SEVERAL, *map(_label_point, points)}
    return sorted(
        path
        for path in (folder / ARCHIVE).glob("message_*")
        if (match := _NAME.match(path.name))
        and match[3] in labels
        and bisect_left(names, match[1]) < bisect_right(names, match[2])
    )


def list_lost(folder: Path) -> list[LoggedFile]:
    """Return the imported files that somebody has deleted from the archive."""
    names = (path.name for path in (folder / ARCHIVE).glob("message_*"))
    present = {match[4] for match in map(_NAME.match, names) if match}
    return [item for item in read_logged_files(folder) if item.digest not in present]


def archive_messages(folder: Path, formats: Sequence[FileFormat]) -> None:
    """Copy the messages among imported files to the archive, and store their community's id."""
    archive, logged = folder / ARCHIVE, []
    for item in formats:
        if delivery := item.delivery:
            days = delivery.first_day, delivery.last_day
            digest = hash_file(item.path)[:DIGEST_LENGTH]
            point, *others = delivery.points
            label = _SEVERAL if others else _label_point(point)
            name = f"message_{days[0]}_{days[1]}_{label}_{digest}{item.path.suffix[:8]}"
            make_folder(archive)
            write_atomically(archive / name, item.path.read_bytes(), OWNER_ONLY)
            labels = sorted(map(label_point, delivery.points))
            logged.append(LoggedFile(digest, labels, *days, delivery.created_s[1]))
    log_files(folder, logged)
    known = set(read_list(folder / COMMUNITY_IDS, str))
    if new := list_community_ids(formats) - known:
        write_list(folder / COMMUNITY_IDS, sorted(known | new))


def archive_cancellation(folder: Path, path: Path) -> None:
    """Copy a cancellation to the archive, where it stays whatever happens to the held file."""
    target = folder / CANCELLATIONS / f"{hash_file(path)[:DIGEST_LENGTH]}{path.suffix[:8]}"
    if not target.exists():
        make_folder(target.parent)
        write_atomically(target, path.read_bytes(), OWNER_ONLY)
    log_cancellations(folder, read_cancellations(path))


def list_cancellation_files(paths: Sequence[Path]) -> list[Path]:
    """Return the cancellations of the archives among some paths, such as a lost folder's."""
    name = CANCELLATIONS.rpartition("/")[2]
    files = (file for path in paths for file in sorted((path / name).glob("[!.]*")))
    return [file for file in files if read_cancellations(file)]


def read_own_ids(office: Office) -> set[str]:
    """Return the community's ids from the settings, or else those of the imported messages."""
    return set(office.settings.eda.community_ids or read_list(office.folder / COMMUNITY_IDS, str))


def is_foreign(community: str, own_ids: Collection[str]) -> bool:
    """Return whether a message's community id is known to be that of another community."""
    return bool(community and own_ids) and community not in own_ids


def describe_other_communities(office: Office, ids: set[str]) -> Iterator[Message]:
    """Warn of community ids that differ from the community's own, or from each other."""
    known = read_own_ids(office)
    if ids - known and office.settings.eda.community_ids:
        yield Message(
            "The messages name the energy community {ids}, but the settings have only {own}. "
            "Import only your own messages, or add the ID to the settings if it is yours too.",
            ids=", ".join(sorted(ids - known)),
            own=", ".join(sorted(known)),
        )
    elif ids - known and len(ids | known) > 1:
        yield Message(
            "The messages name different energy communities: {ids}. Import only your own, because "
            "the ids of imported messages are accepted from then on.",
            ids=", ".join([*sorted(known), *sorted(ids - known)]),
        )


def list_whole_days(readings: Readings, members: Sequence[Member]) -> list[date]:
    """Return the days on which the readings are complete for all metering points that take part."""
    ends = [*readings.firsts[1:], len(readings.starts_s)]
    unread = dict(zip(readings.points, readings.unread, strict=True))
    holdings = [holding for member in members for holding in member.holdings]
    return [
        day
        for day, first, end in zip(readings.days, readings.firsts, ends, strict=True)
        if all(
            holding.point in unread and not unread[holding.point][first:end].any()
            for holding in holdings
            if holding.first_day <= day <= holding.last_day
        )
    ]


def has_partial_days(
    readings: Readings, members: Sequence[Member], formats: Sequence[FileFormat]
) -> bool:
    """Return whether messages leave a day of one of the members' metering points incomplete."""
    ends = [*readings.firsts[1:], len(readings.starts_s)]
    unread = dict(zip(readings.points, readings.unread, strict=True))
    points = {key_of(point) for item in formats if item.delivery for point in item.delivery.points}
    return any(
        unread[holding.point][first:end].any()
        for member in members
        for holding in member.holdings
        if key_of(holding.point) in points and holding.point in unread
        for day, first, end in zip(readings.days, readings.firsts, ends, strict=True)
        if holding.first_day <= day <= holding.last_day
    )


def _label_point(point: str) -> str:
    return hashlib.sha256(point.encode()).hexdigest()[:8]


def list_community_ids(formats: Sequence[FileFormat]) -> set[str]:
    """Return the ids of the energy communities that the messages among some files name."""
    return {name for item in formats if item.delivery for name in item.delivery.communities}
