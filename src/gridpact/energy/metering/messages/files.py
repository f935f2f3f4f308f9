"""Recognition and unpacking of the files that hold grid operators' messages."""

import codecs
import gzip
import re
import zipfile
import zlib
from contextlib import closing, suppress
from typing import IO, TYPE_CHECKING

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.metering.messages import consumption_record, mscons, sdat
from gridpact.energy.metering.messages.content import Cause, Content, Item, Remark, contain_fault
from gridpact.energy.metering.messages.types import Cancellation, LoadCurve, MessageError
from gridpact.energy.metering.messages.xml_tree import parse_xml

if TYPE_CHECKING:
    from collections.abc import Generator, Iterable, Iterator, Sequence
    from pathlib import Path

MESSAGE_BYTES_MAX, ARCHIVE_BYTES_MAX, ARCHIVE_FILES_MAX = 32_000_000, 500_000_000, 50_000
"""Limits of one message and of one ZIP archive. The sizes are those after unpacking."""
_HEAD_BYTES = 4096
_EDIFACT = re.compile(rb"\s*(?:UNA.{6}\s*)?UNB\WUNO", re.DOTALL)
_XML = re.compile(
    rb"\s*(?=<).*?<(?:[\w.-]+:)?(?:(ConsumptionRecord|MarketParticipantDirectory|EDASendError)|"
    rb"ValidatedMeteredData|AggregatedMeteredData|ESLBillingData|\w+_HeaderInformation)",
    re.DOTALL,
)
"""The root or the header of an Austrian message, which is the group, or of a Swiss one."""
_UNPACK_ERRORS = (OSError, EOFError, RuntimeError, ValueError, zipfile.BadZipFile, zlib.error)
_UNUSED = Remark(
    Cause.NOT_NEEDED,
    Message("A message has only values that billing does not need, such as reactive energy."),
)


def is_message_file(path: Path) -> bool:
    """Tell whether a file is a message, or an archive with one among its first files."""
    return any(_XML.match(head) or _EDIFACT.match(head) for head in _read_heads(path))


def _read_heads(path: Path) -> Generator[bytes]:
    """Yield the first bytes of a file, or of the first files in an archive."""
    # The reader of tables reports why a file cannot be opened.
    with suppress(*_UNPACK_ERRORS), closing(_open_parts(path)) as parts:
        for _, stream in zip(range(20), parts, strict=False):
            yield stream.read(_HEAD_BYTES).removeprefix(codecs.BOM_UTF8)


def read_contents(paths: Iterable[Path]) -> dict[Path, Content]:
    """Return the content of each file.

    Raises:
        InputError: a file is damaged or too large, or has readings that cannot be read.
    """
    contents = {path: scan_file(path) for path in paths}
    if problems := [
        Problem(path.name, text)
        for path, content in contents.items()
        for text in content.list_texts(Cause.FAULT)[:1]
    ]:
        raise InputError(problems)
    return contents


def read_message_file(path: Path) -> list[LoadCurve]:
    """Return the billed series of all messages in a file. It raises as `read_contents` does."""
    return read_contents([path])[path].curves


def read_cancellations(path: Path) -> list[Cancellation]:
    """Return the cancellations in a file, as far as it can be read."""
    return scan_file(path).cancellations


def scan_file(path: Path) -> Content:
    """Return the content of a file as far as it can be read, with its faults among the remarks."""
    content = Content()
    for item in contain_fault(_read_items(path), Cause.FAULT):
        content.add(item)
    return content


def _read_items(path: Path) -> Iterator[Item]:
    try:
        with closing(_read_parts(path)) as parts:
            for data in parts:
                yield from list(contain_fault(_parse(data), Cause.FAULT)) or [_UNUSED]
    except _UNPACK_ERRORS as error:
        text = Message("The file is damaged: {error}. Ask for it again.", error=str(error))
        raise MessageError(text) from error


def _read_parts(path: Path) -> Generator[bytes]:
    """Yield the unpacked messages of a file, and stop unpacking at the limits."""
    with closing(_open_parts(path, checks_size=True)) as parts:
        for stream in parts:
            data = stream.read(MESSAGE_BYTES_MAX + 1)
            _check_sizes([len(data)])
            yield data.removeprefix(codecs.BOM_UTF8)


def _check_sizes(sizes: Sequence[int]) -> None:
    if (
        max(sizes, default=0) > MESSAGE_BYTES_MAX
        or sum(sizes) > ARCHIVE_BYTES_MAX
        or len(sizes) > ARCHIVE_FILES_MAX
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


def _parse(data: bytes) -> Iterator[Item]:
    if _EDIFACT.match(data[:_HEAD_BYTES]):
        yield from mscons.read_items(data)
    elif match := _XML.match(data[:_HEAD_BYTES]):
        yield from (consumption_record if match[1] else sdat).read_items(parse_xml(data))
    else:
        text = Message(
            "The archive also has files that are no messages, and those are set aside. If they "
            "have readings, unpack them."
        )
        yield Remark(Cause.UNKNOWN, text)


def _open_parts(path: Path, *, checks_size: bool = False) -> Generator[IO[bytes] | gzip.GzipFile]:
    """Yield the file's content as streams. Archives within archives are not unpacked."""
    with path.open("rb") as file:
        magic = file.read(4)
        file.seek(0)
        if magic != b"PK\x03\x04":
            yield gzip.GzipFile(fileobj=file) if magic.startswith(b"\x1f\x8b") else file
            return
        with zipfile.ZipFile(file) as archive:
            if checks_size:  # `zipfile` never unpacks more than the stated size.
                _check_sizes([item.file_size for item in archive.infolist() if not item.is_dir()])
            for item in archive.infolist():
                if item.is_dir() or item.filename.rpartition("/")[2].startswith("."):
                    continue
                # Only these methods are unpacked in bounded steps by `zipfile`.
                if item.compress_type not in {zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED}:
                    raise zipfile.BadZipFile(f"compression method {item.compress_type}")
                with archive.open(item) as stream:
                    yield stream
