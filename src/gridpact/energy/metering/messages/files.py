"""Recognition and unpacking of the files that hold grid operators' messages."""

from __future__ import annotations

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
from gridpact.energy.metering.messages.types import Cancellation, LoadCurve, MessageError
from gridpact.energy.metering.messages.xml_tree import parse_xml

if TYPE_CHECKING:
    from collections.abc import Generator, Iterable, Sequence
    from pathlib import Path

MESSAGE_BYTES_MAX, ARCHIVE_BYTES_MAX, ARCHIVE_FILES_MAX = 32_000_000, 500_000_000, 50_000
"""Limits of one message and of one ZIP archive. The sizes are those after unpacking."""
_HEAD_BYTES = 4096
_XML = re.compile(rb"\s*(?=<).*?<(?:[\w.-]+:)?(ConsumptionRecord|ValidatedMeteredData)", re.DOTALL)
_EDIFACT = re.compile(rb"\s*(?:UNA.{6}\s*)?UNB\WUNO", re.DOTALL)
_OTHER_XML = re.compile(
    rb"\s*(?=<).*?<(?:[\w.-]+:)?(?:(AggregatedMeteredData)|"
    rb"(\w++)(?!:)[^<>]*+>\s*<(?:[\w.-]+:)?MarketParticipantDirectory)",
    re.DOTALL,
)
"""Switzerland's E31, or the root element of any ebUtilities message."""
_EDA_ANSWERS = ("CMNotification", "CPNotification", "CMRevoke", "ECMPList")
"""The ebUtilities messages without readings that a community's inbox uses."""
_UNPACK_ERRORS = (OSError, EOFError, RuntimeError, ValueError, zipfile.BadZipFile, zlib.error)


def is_message_file(path: Path) -> bool:
    """Tell whether a file is a message, or an archive with one among its first files."""
    return any(_XML.match(head) or _EDIFACT.match(head) for head in _read_heads(path))


def explain_other_message(path: Path) -> Message | None:
    """Name a grid operator's message that has no readings to bill; None for any other file."""
    match = next(filter(None, map(_OTHER_XML.match, _read_heads(path))), None)
    if match is None:
        return None
    if match[1]:
        return Message(
            "It is an SDAT-CH aggregate (E31), which has no readings of single metering points. "
            "Import the E66 documents instead."
        )
    if (kind := match[2].decode()[:40]) in _EDA_ANSWERS:
        return Message(
            "It is the EDA message {kind}, which has no readings. Set up EDA in the community's "
            "settings, and put the uncompressed XML file into its inbox.",
            kind=kind,
        )
    return Message(
        "It is the EDA message {kind}, which has no readings. Look at it in the EDA portal, and "
        "import the ConsumptionRecord messages instead.",
        kind=kind,
    )


def _read_heads(path: Path) -> Generator[bytes, None, None]:
    """Yield the first bytes of a file, or of the first files in an archive."""
    # The reader of tables reports why a file cannot be opened.
    with suppress(*_UNPACK_ERRORS), closing(_open_parts(path)) as parts:
        for _, stream in zip(range(20), parts, strict=False):
            yield stream.read(_HEAD_BYTES).removeprefix(codecs.BOM_UTF8)


def read_message_file(path: Path) -> list[LoadCurve]:
    """Return the billed series of all messages in a file.

    Raises:
        InputError: the file is damaged or too large, or has a message that must not be billed.
    """
    try:
        with closing(_read_parts(path)) as parts:
            return [curve for data in parts for curve in _parse(data)]
    except MessageError as error:
        raise InputError([Problem(path.name, error.text)]) from error
    except _UNPACK_ERRORS as error:
        text = Message("The file is damaged: {error}. Ask for it again.", error=str(error))
        raise InputError([Problem(path.name, text)]) from error


def read_cancellations(path: Path) -> list[Cancellation]:
    """Return the cancellations in a file, as far as it can be read."""
    cancellations: list[Cancellation] = []
    with suppress(MessageError, *_UNPACK_ERRORS), closing(_read_parts(path)) as parts:
        for data in parts:
            with suppress(MessageError):
                if _EDIFACT.match(data[:_HEAD_BYTES]):
                    cancellations += mscons.read_cancellations(data)
                elif _XML.match(data[:_HEAD_BYTES]):
                    cancellations += sdat.read_cancellations(parse_xml(data))
    return cancellations


def _read_parts(path: Path) -> Generator[bytes, None, None]:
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


def _parse(data: bytes) -> Iterable[LoadCurve]:
    if _EDIFACT.match(data[:_HEAD_BYTES]):
        return mscons.read_curves(data)
    if not (match := _XML.match(data[:_HEAD_BYTES])):
        raise MessageError(Message("The archive also has other files. Unpack it first."))
    standard = consumption_record if match[1] == b"ConsumptionRecord" else sdat
    curves: Iterable[LoadCurve] = standard.read_curves(parse_xml(data))
    return curves


def _open_parts(
    path: Path, *, checks_size: bool = False
) -> Generator[IO[bytes] | gzip.GzipFile, None, None]:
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
