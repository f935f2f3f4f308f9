"""The test whether a document can hold a text, in its XML and in its PDF."""

import json
import re
import unicodedata
from datetime import date
from functools import lru_cache
from pathlib import Path

from gridpact.community.typesetting import typeset

_LAYOUT = Path(__file__).with_name("font_check.typ")
_LATIN = re.compile("[ -~\xa0-\u017f\u2013\u2019\u201c\u201e]{0,1000}")
"""Texts that the bundled font is known to display, which need no slow test."""


def find_control_characters(text: str) -> list[str]:
    """Return the characters of a text that XML and PDF cannot hold."""
    return sorted({c for c in text if unicodedata.category(c) in {"Cc", "Cs", "Cn"}})


@lru_cache(maxsize=4096)
def is_printable(text: str) -> bool:
    """Return whether a text can be on a document, with the fonts that are installed."""
    if _LATIN.fullmatch(text):
        return True
    if find_control_characters(text):
        return False
    import typst

    try:
        typeset(_LAYOUT, {"texts": json.dumps([text])}, date(2000, 1, 1))
    except typst.TypstError:
        return False
    return True
