"""Recognition and unpacking of the files that hold grid operators' messages."""

from __future__ import annotations

import codecs
import gzip
import re
import zipfile
import zlib
from contextlib import closing
from typing import IO, TYPE_CHECKING

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.metering.messages import consumption_record, mscons, sdat
from gridpact.energy.metering.messages.types import LoadCurve, MessageError
from gridpact.energy.metering.messages.xml_tree import parse_xml

if TYPE_CHECKING:
    from collections.abc import Generator, Iterable
    from pathlib import Path

MESSAGE_BYTES_MAX, ARCHIVE_BYTES_MAX, ARCHIVE_FILES_MAX = 32_000_000, 500_000_000, 50_000
"""Limits of one message and of one ZIP archive. The sizes are those after unpacking."""
_HEAD_BYTES = 4096
_XML = re.compile(rb"\s*(?=<).*?<(?:[\w.-]+:)?(ConsumptionRecord|ValidatedMeteredData)", re.DOTALL)
_EDIFACT = re.compile(rb"\s*(?:UNA.{6}\s*)?UNB\WUNO", re.DOTALL)
_UNPACK_ERRORS = (OSError, EOFError, RuntimeError, ValueError, zipfile.BadZipFile, zlib.error)


def is_message_file(path: Path) -> bool:
    """Tell whether a file is a message, or an archive with one among its first files."""
    try:
        with closing(_open_parts(path)) as parts:
            for _, stream in zip(range(20), parts, strict=False):
                head = stream.read(_HEAD_BYTES).removeprefix(codecs.BOM_UTF8)
                if _XML.match(head) or _EDIFACT.match(head):
                    return True
    except _UNPACK_ERRORS:
        pass  # The reader of tables reports why the file cannot be opened.
    return False


def read_message_file(path: Path) -> list[LoadCurve]:
    """Return the billed series of all messages in a file.

    Raises:
        InputError: the file is damaged or too large, or has a message that must not be billed.
    """
    curves: list[LoadCurve] = []
    total = 0
    try:
        with closing(_open_parts(path)) as parts:
            for count, stream in enumerate(parts, 1):
                data = stream.read(MESSAGE_BYTES_MAX + 1)
                total += len(data)
                _check_size(len(data), total, count)
                curves += _parse(data.removeprefix(codecs.BOM_UTF8))
    except MessageError as error:
        raise InputError([Problem(path.name, error.text)]) from error
    except _UNPACK_ERRORS as error:
        text = Message("The file is damaged: {error}. Ask for it again.", error=str(error))
        raise InputError([Problem(path.name, text)]) from error
    return curves


def _check_size(message_bytes: int, archive_bytes: int, files: int) -> None:
    if (
        message_bytes > MESSAGE_BYTES_MAX
        or archive_bytes > ARCHIVE_BYTES_MAX
        or files > ARCHIVE_FILES_MAX
    ):
        raise MessageError(
            Message(
                "A message may have {size} MB, and an archive {total} MB in {number} files. Ask "
                "for smaller messages.",
                size=MESSAGE_BYTES_MAX // 10**6,
                total=ARCHIVE_BYTES_MAX // 10**6,
                number=ARCHIVE_FILES_MAX,
            )
        )


def _parse(data: bytes) -> Iterable[LoadCurve]:
    if _EDIFACT.match(data[:_HEAD_BYTES]):
        return mscons.read_curves(data)
    if not (match := _XML.match(data[:_HEAD_BYTES])):
        raise MessageError(Message("The archive also has other files. Unpack it first."))
    standard = consumption_record if match[1] == b"ConsumptionRecord" else sdat
    curves: Iterable[LoadCurve] = standard.read_curves(parse_xml(data))
    return curves


def _open_parts(path: Path) -> Generator[IO[bytes] | gzip.GzipFile, None, None]:
    """Yield the file's content as streams. Archives within archives are not unpacked."""
    with path.open("rb") as file:
        magic = file.read(4)
        file.seek(0)
        if magic != b"PK\x03\x04":
            yield gzip.GzipFile(fileobj=file) if magic.startswith(b"\x1f\x8b") else file
            return
        with zipfile.ZipFile(file) as archive:
            for item in archive.infolist():
                if item.is_dir() or item.filename.rpartition("/")[2].startswith("."):
                    continue
                # Only these methods are unpacked in bounded steps by `zipfile`.
                if item.compress_type not in {zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED}:
                    raise zipfile.BadZipFile(f"compression method {item.compress_type}")
                with archive.open(item) as stream:
                    yield stream
