"""Backups as ZIP archives, and the check that a backup can be restored."""

import lzma
import shutil
import zlib
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from pathlib import Path, PurePosixPath
from typing import IO, NoReturn
from zipfile import ZIP_DEFLATED, BadZipFile, ZipFile, ZipInfo

from gridpact.community.actions.backups.folders import check_copy
from gridpact.community.billing.issue_log import DOCUMENTS, read_closed_bills
from gridpact.community.office import KEY, LEDGER, SETTINGS
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY
from gridpact.core.scratch import scratch_folder
from gridpact.core.text.translation import Message
from gridpact.node.signer.keyfile import public_key
from gridpact.node.storage.store import GENESIS
from gridpact.node.verification.audit import audit_ledger

CHUNK_BYTES = 2**20
BLOCK_BYTES = 4096
"""Disk space that even an empty file or folder may take."""
Progress = Callable[[int, int], None]
_DAMAGED_ARCHIVE = (
    *(BadZipFile, zlib.error, lzma.LZMAError, EOFError, OSError, ValueError),
    RuntimeError,  # encrypted, or compressed with an unknown method
)


class _Chunks(list[bytes]):
    """A write-only file that collects its content in memory."""

    def write(self, data: bytes, /) -> int:
        self.append(bytes(data))
        return len(data)

    def flush(self) -> None:
        pass

    close = flush

    def take(self) -> bytes:
        data = b"".join(self)
        self.clear()
        return data


def stream_archive(backup: Path, replaced: Mapping[Path, bytes] | None = None) -> Iterator[bytes]:
    """Yield a ZIP archive of a backup piece by piece, so that its size is not limited by memory.

    Args:
        replaced: contents that the archive has in place of some files'.
    """
    output = _Chunks()
    with ZipFile(output, "w") as archive:
        for path in sorted(filter(Path.is_file, backup.rglob("*"))):
            entry = ZipInfo.from_file(
                path, path.relative_to(backup.parent), strict_timestamps=False
            )
            entry.compress_type = ZIP_DEFLATED
            if replaced and path in replaced:
                archive.writestr(entry, replaced[path])
                continue
            with path.open("rb") as source, archive.open(entry, "w") as sink:
                for chunk in iter(partial(source.read, CHUNK_BYTES), b""):
                    sink.write(chunk)
                    yield output.take()
    yield output.take()


def check_backup(folder: Path, backup: Path, progress: Progress) -> int:
    """Check that a backup belongs to a community and is intact; return its number of blocks.

    Raises:
        InputError: it is of another community, a file is damaged or missing, or the replay of its
            ledger finds a violation.
        StoreError: its ledger cannot be read.
    """
    genesis = backup / LEDGER / GENESIS
    if not genesis.is_file() or genesis.read_bytes() != (folder / LEDGER / GENESIS).read_bytes():
        _reject(Message("This is not a backup of this community."))
    try:
        office = check_copy(backup)
        public_key(backup / KEY)
    except InputError as error:
        problems = [
            Problem(problem.where.replace(f"{backup}/", ""), problem.message_source)
            for problem in error.problems
        ]
        raise InputError(problems) from error
    for period, bills in read_closed_bills(office).items():
        for number in (document.number for bill in bills for document in bill.documents):
            if not (backup / DOCUMENTS / period / f"{number}.pdf").is_file():
                _reject(Message("The backup lacks the PDF of document {number}.", number=number))
    audit = audit_ledger(backup / LEDGER, progress=progress)
    if audit.violations:
        raise InputError([Problem(LEDGER, violation) for violation in audit.violations])
    return audit.height


def check_archive(folder: Path, file: IO[bytes], progress: Progress) -> int:
    """Unpack an archive of `stream_archive` temporarily, and check it as `check_backup` does."""
    with scratch_folder() as temporary:
        return check_backup(folder, unpack_archive(file, temporary), progress)


def unpack_archive(file: Path | IO[bytes], target: Path) -> Path:
    """Unpack an archive, and return the folder in it that has a community's settings."""
    try:
        with ZipFile(file) as archive:
            return _unpack(archive, target)
    except _DAMAGED_ARCHIVE:
        _reject(Message("The file is not a ZIP archive, or it is damaged."))


def _unpack(archive: ZipFile, target: Path) -> Path:
    entries = archive.infolist()
    size = sum(
        entry.file_size + BLOCK_BYTES * len(PurePosixPath(entry.filename).parts)
        for entry in entries
    )
    # The other half stays free for the running community, which may use the same disk.
    if 2 * size > shutil.disk_usage(target).free:
        _reject(Message("The server has too little free space to unpack this archive."))
    for entry in entries:
        path = Path(archive.extract(entry, target))  # removes `..` and roots, and makes no links
        if path.is_file():
            path.chmod(OWNER_ONLY)
    return next((path.parent for path in target.glob(f"*/{SETTINGS}")), target)


def _reject(message: Message) -> NoReturn:
    raise InputError([Problem("", message)])
