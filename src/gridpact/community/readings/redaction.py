"""Removal of metering points from grid operators' XML and EDIFACT messages, also compressed ones.

It works on the syntax alone, so it also reaches messages that the readers reject, such as
cancellations. Metering points are compared by `key_of`.
"""

import gzip
import io
import re
import zipfile
import zlib
from collections.abc import Set as AbstractSet
from contextlib import suppress
from lzma import LZMAError
from typing import NamedTuple
from xml.parsers import expat

from gridpact.community.member_types import key_of

UNPACKED_MAX_BYTES = 200_000_000
DEPTH_MAX = 3
"""The number of archives inside each other that are opened."""
_POINT_ELEMENTS = {"MeteringPoint", "VSENationalID"}
_RECORD_ELEMENTS = {"MeteringData", "MPListData"}
"""Elements that hold one metering point of several, in SDAT-CH and in ebUtilities' ECMPList."""
_XML = re.compile(
    rb"(\xef\xbb\xbf)?\s*<.*?[<:](MeteringPoint|VSENationalID|AggregatedMeteredData\w*)[\s>]",
    re.DOTALL,
)
_EDIFACT = re.compile(rb"(?:\xef\xbb\xbf)?\s*(?:UNA(.)(.).(.).(.)|(?=UNB\+))", re.DOTALL)
_BROKEN_ARCHIVE = (zipfile.BadZipFile, zlib.error, LZMAError, OSError, EOFError, RuntimeError)


class Redaction(NamedTuple):
    """A file without the erased metering points, as far as they could be removed."""

    data: bytes | None
    """None if the file has nothing else."""
    is_understood: bool
    """Whether it consists only of messages, in which a search finds every metering point."""
    has_points: bool
    """Whether `data` still names one of the searched metering points."""


def redact(data: bytes, erased: AbstractSet[str], searched: AbstractSet[str]) -> Redaction:
    """Remove the `erased` metering points, and look for the `searched` ones in the rest."""
    return _Redactor(erased, searched).redact(data, 0)


class _Redactor:
    def __init__(self, erased: AbstractSet[str], searched: AbstractSet[str]) -> None:
        self._erased, self._searched = erased, searched
        self._room_bytes = UNPACKED_MAX_BYTES

    def redact(self, data: bytes, depth: int) -> Redaction:
        if depth < DEPTH_MAX and data.startswith((b"\x1f\x8b", b"PK")):
            unpack = self._redact_zip if data.startswith(b"PK") else self._redact_gzip
            with suppress(ValueError, *_BROKEN_ARCHIVE):
                return unpack(data, depth + 1)
        elif _EDIFACT.match(data) or _XML.match(data):
            if not self._has_points(data):
                return Redaction(data, is_understood=True, has_points=False)
            remove = _redact_edifact if _EDIFACT.match(data) else _redact_xml
            rest = remove(data, self._erased)
            return Redaction(rest, is_understood=True, has_points=self._has_points(rest or b""))
        return Redaction(data, is_understood=False, has_points=False)

    def _has_points(self, data: bytes) -> bool:
        text = key_of(data.decode("latin-1"))
        return any(point in text for point in self._searched)

    def _read(self, file: gzip.GzipFile | zipfile.ZipExtFile) -> bytes:
        with file:
            data = file.read(max(self._room_bytes, 0) + 1)
        self._room_bytes -= len(data)
        if self._room_bytes < 0:
            raise ValueError("the archive is too large")
        return data

    def _redact_gzip(self, data: bytes, depth: int) -> Redaction:
        content = self._read(gzip.GzipFile(fileobj=io.BytesIO(data)))
        result = self.redact(content, depth)
        if result.data is None:
            return result
        packed = data if result.data == content else gzip.compress(result.data, mtime=0)
        return result._replace(data=packed)

    def _redact_zip(self, data: bytes, depth: int) -> Redaction:
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            if {"[Content_Types].xml", "mimetype"} & set(archive.namelist()):  # a workbook
                return Redaction(data, is_understood=False, has_points=False)
            files = [
                (entry, self._read(archive.open(entry)))  # type: ignore[arg-type]
                for entry in archive.infolist()
                if not entry.is_dir()
            ]
        results = [self.redact(content, depth) for _, content in files]
        pairs = zip(files, results, strict=True)
        kept = [(entry, result.data) for (entry, _), result in pairs if result.data is not None]
        if kept != files:
            with zipfile.ZipFile(buffer := io.BytesIO(), "w") as archive:
                for entry, content in kept:
                    archive.writestr(entry, content)
            data = buffer.getvalue()
        names = " ".join(entry.filename for entry, _ in kept).encode()
        return Redaction(
            data if kept or not files else None,
            all(result.is_understood for result in results),
            any(result.has_points for result in results) or self._has_points(names),
        )


def _redact_xml(data: bytes, erased: AbstractSet[str]) -> bytes | None:
    """Cut out the records of the erased points, and leave all other bytes as they are."""
    parser = expat.ParserCreate()
    points: list[str] = []
    texts: list[str] = []
    starts: list[tuple[int, int]] = []
    cuts: dict[int, int] = {}

    def start(*_: object) -> None:
        starts.append((parser.CurrentByteIndex, len(points)))
        texts.clear()

    def end(name: str) -> None:
        (offset, earlier), name = starts.pop(), name.rpartition(":")[2]
        if name in _POINT_ELEMENTS and (point := key_of("".join(texts))):
            points.append(point)
        elif name in _RECORD_ELEMENTS and points[earlier:] and set(points[earlier:]) <= erased:
            cuts[offset] = data.index(b">", parser.CurrentByteIndex) + 1
        texts.clear()

    def reject_doctype(*_: object) -> None:
        raise ValueError("a document type could declare entities")

    parser.StartElementHandler, parser.EndElementHandler = start, end
    parser.CharacterDataHandler, parser.StartDoctypeDeclHandler = texts.append, reject_doctype
    try:
        parser.Parse(data, True)
    except expat.ExpatError, ValueError, LookupError:
        return data
    if points and set(points) <= erased:
        return None
    kept, position = [], 0
    for offset, end_offset in sorted(cuts.items()):
        kept.append(data[position:offset])
        position = max(position, end_offset)
    return b"".join(kept) + data[position:]


def _redact_edifact(data: bytes, erased: AbstractSet[str]) -> bytes | None:
    """Remove the erased points' segment groups from an interchange, and correct its counts."""
    head = _EDIFACT.match(data)
    if head is None:
        return data
    marks = head.groups() if head[1] else (b":", b"+", b"?", b"'")
    component, separator, release, terminator = (re.escape(mark) for mark in marks)
    pattern = rb"(?:%b.|[^%b%b])*+%b" % (release, release, terminator, terminator)
    segments, position = [], head.end()
    while match := re.compile(pattern, re.DOTALL).match(data, position):
        segments.append(match[0])
        position = match.end()
    location = re.compile(rb"LOC%b172%b([^%b]*)" % (separator, separator, component + separator))

    def set_count(segment: bytes, count: int) -> bytes:
        return re.sub(rb"\d+", b"%d" % count, segment, count=1)

    kept: list[bytes] = []
    message_start = party_start = message_count = 0
    is_erased = has_other = party_has_other = has_erased = False
    for segment in segments:
        text = re.sub(rb"[\r\n]", b"", segment).lstrip()
        tag = text[:3]
        if tag == b"UNG":  # Functional groups have counts of their own, and MSCONS has none.
            return data
        if tag in {b"NAD", b"CNT", b"UNT"}:
            if is_erased and not party_has_other:  # The party's segment may have the address.
                del kept[party_start:]
            is_erased, party_has_other, party_start = False, False, len(kept)
        if tag == b"UNH":
            message_start, has_other, has_erased = len(kept), False, False
        elif point := location.match(text):
            is_erased = key_of(point[1].decode("latin-1")) in erased
            has_erased |= is_erased
            has_other |= not is_erased
            party_has_other |= not is_erased
        if tag == b"UNT" and has_erased and not has_other:
            del kept[message_start:]
        elif tag == b"UNT":
            kept.append(set_count(segment, len(kept) - message_start + 1))
            message_count += 1
        elif not is_erased:
            kept.append(set_count(segment, message_count) if tag == b"UNZ" else segment)
        if tag == b"UNS":
            party_start = len(kept)
    if not segments or not segments[-1].lstrip().startswith(b"UNZ"):  # It is cut off.
        return data
    return data[: head.end()] + b"".join(kept) + data[position:] if message_count else None
