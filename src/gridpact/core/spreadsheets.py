"""Text in tables that a spreadsheet opens: it would compute what looks like a formula."""

from __future__ import annotations

import re

FORMULA, NUMBER = r"^[=+\-@\t\r]", r"^-?\d+(\.\d+)?$"
"""A text that matches the first is computed, unless it matches the second."""


def cell_text(text: str) -> str:
    """Return a text for a CSV file as one that no spreadsheet computes, by an apostrophe.

    >>> cell_text("ann"), cell_text("-12.5"), cell_text("=1+1")
    ('ann', '-12.5', "'=1+1")
    """
    return f"'{text}" if re.match(FORMULA, text) and not re.match(NUMBER, text) else text
