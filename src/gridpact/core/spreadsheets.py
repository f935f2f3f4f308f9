"""Protection against formula injection in tables that are opened in a spreadsheet."""

import re

FORMULA, NUMBER = r"^[=+\-@\t\r]", r"^-?\d+(\.\d+)?$"
"""A spreadsheet evaluates text that matches `FORMULA`, unless it also matches `NUMBER`."""


def cell_text(text: str) -> str:
    """Prefix a CSV cell with an apostrophe if a spreadsheet would evaluate it as a formula.

    >>> cell_text("ann"), cell_text("-12.5"), cell_text("=1+1")
    ('ann', '-12.5', "'=1+1")
    """
    return f"'{text}" if re.match(FORMULA, text) and not re.match(NUMBER, text) else text
