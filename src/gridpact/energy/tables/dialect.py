"""Detection of the properties that a text file does not declare: encoding and delimiter."""

from __future__ import annotations

import codecs
import re
from collections import Counter
from itertools import dropwhile
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

DELIMITERS = ";\t|,"
"""Candidate delimiters. On a tie the first wins; the comma is last as it also marks decimals."""
_BYTE_ORDER_MARKS = (
    (codecs.BOM_UTF8, "utf-8-sig"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)
COMMENT = re.compile(r'\s*"?(#+|//)(?![#\d;,\t|])')
"""Start of a comment line. "#;Name" is a header, and "#17" a number."""
_QUOTED_FIELD = re.compile(r'"[^"]*"')


def detect_encoding(head: bytes) -> str:
    """Detect the encoding of a text: UTF-8, UTF-16, or code page 1252 as the fallback."""
    for mark, name in _BYTE_ORDER_MARKS:
        if head.startswith(mark):
            return name
    if head[1:200:2].count(0) * 4 > len(head[:200]):
        return "utf-16-le"
    if head[0:200:2].count(0) * 4 > len(head[:200]):
        return "utf-16-be"
    try:
        codecs.getincrementaldecoder("utf-8")().decode(head)
    except UnicodeDecodeError:
        return "cp1252"
    return "utf-8"


def decode_text(data: bytes) -> str:
    """Decode a whole file, replacing invalid sequences and removing a byte order mark."""
    return data.decode(detect_encoding(data), "replace").removeprefix("\ufeff")


def detect_delimiter(lines: Sequence[str]) -> str:
    """Detect the delimiter that splits the most lines into the same number of fields."""
    # A comma in a comment would decide the tie between semicolons and decimal commas.
    table = list(dropwhile(COMMENT.match, lines)) or lines
    unquoted = [_QUOTED_FIELD.sub("", line) for line in table]

    def count_agreeing_lines(delimiter: str) -> int:
        counts = Counter(count for line in unquoted if (count := line.count(delimiter)))
        return max(counts.values(), default=0)

    best = max(DELIMITERS, key=count_agreeing_lines)
    return best if count_agreeing_lines(best) else ","
