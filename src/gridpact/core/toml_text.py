"""Parsing of TOML text from a user, in time and memory that grow linearly with its length."""

import re
import tomllib
from typing import Any

KEY_PARTS_MAX = 32
"""Parts of a dotted key. Python's parser needs memory that grows with their square."""
_PART = r"""[\w-]++|"(?:[^"\\\n]|\\.)*+"|'[^'\n]*+'"""
# This also matches in strings and comments, where no real text has that many dotted words in a row.
_LONG_KEY = re.compile(rf"\.(?:[ \t]*+(?:{_PART})[ \t]*+\.){{{KEY_PARTS_MAX - 1}}}")


def parse_toml(text: str) -> dict[str, Any]:
    """Parse a TOML document.

    Raises:
        ValueError: the text is not TOML, is nested too deeply, or has a key with too many parts.
    """
    if match := _LONG_KEY.search(text):
        line = text.count("\n", 0, match.start()) + 1
        column = match.start() - text.rfind("\n", 0, match.start())
        place = f"at line {line}, column {column}"
        raise ValueError(f"A key has more than {KEY_PARTS_MAX} parts ({place})")
    try:
        return tomllib.loads(text)
    except RecursionError:
        raise ValueError("Lists or tables are nested too deeply") from None
