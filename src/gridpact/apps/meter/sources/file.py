"""Read from a log file to which another program appends one line per reading."""

import asyncio
import os
import re
from collections.abc import AsyncIterator, Mapping
from pathlib import Path
from typing import Annotated, BinaryIO

import msgspec
from msgspec import Meta

from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.messages import MAX_JSON_BYTES, RegisterFinder, RegisterNames
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.sources.source import SourceError

_SEPARATOR = re.compile(r"[;,\t ]+")


class File(RegisterNames, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Lines of JSON, or numbers in columns that are named `1`, `2` and so on."""

    path: str
    """File to which another program appends readings."""
    every_s: Annotated[float, Meta(ge=0.01, le=60)] = 1
    """Seconds between checks for new lines."""

    async def readings(self, broker: Broker) -> AsyncIterator[Mapping[Register, int]]:
        """Yield the registers of lines appended from now on; see `Source.readings`."""
        finder, path = RegisterFinder(self), Path(self.path)
        try:
            with _open_at_end(path) as file:
                rest = b""
                while True:
                    chunk = file.read(MAX_JSON_BYTES)
                    *lines, rest = (rest + chunk).split(b"\n")
                    for line in lines:
                        yield finder.find(_convert_to_json(line))
                    if len(rest) > MAX_JSON_BYTES:
                        raise SourceError(f"{path} has a line of over {MAX_JSON_BYTES:,} bytes")
                    await asyncio.sleep(0 if len(chunk) == MAX_JSON_BYTES else self.every_s)
                    if _is_replaced(file, path):
                        raise SourceError(f"{path} was replaced")
        except OSError as error:
            raise SourceError(f"Cannot read {path}: {error.strerror}") from error


def _open_at_end(path: Path) -> BinaryIO:
    file = path.open("rb")
    file.seek(0, 2)
    return file


def _convert_to_json(line: bytes) -> bytes:
    if line.lstrip().startswith(b"{"):
        return line
    columns = _SEPARATOR.split(line.decode("utf-8", "replace").strip())
    return msgspec.json.encode({str(index): text for index, text in enumerate(columns, 1)})


def _is_replaced(file: BinaryIO, path: Path) -> bool:
    """Return whether the file was rotated or truncated."""
    status = path.stat()
    return status.st_size < file.tell() or status.st_ino != os.fstat(file.fileno()).st_ino
