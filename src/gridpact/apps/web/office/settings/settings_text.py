"""Replace values in the text of the settings file while preserving everything else."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from gridpact.apps.web.data.jobs import PageError

if TYPE_CHECKING:
    from collections.abc import Iterable

_VALUE = r'\{[^}\n]*\}|"(?:[^"\\\n]|\\.)*"|[^\s#]+'


def with_values(text: str, table: str, values: Iterable[tuple[str, str]]) -> str:
    """Return the text with new values in one TOML table.

    Args:
        text: current file contents, with LF line endings.
        table: name of the table.
        values: pairs of key and TOML-encoded value.

    Raises:
        PageError: the text has no such table.
    """
    table_match = re.search(rf"^\[{table}\].*?(?=^\[|\Z)", text, re.MULTILINE | re.DOTALL)
    if table_match is None:
        raise PageError("office.settings.by_hand", table)
    section = table_match[0]
    for name, value in values:
        line = re.compile(rf"^({name}\s*=\s*)((?:{_VALUE}) *)", re.MULTILINE)
        if old := line.search(section):  # what follows stays in its column
            new = f"{value} ".ljust(len(old[2])) if old[2].endswith(" ") else value
            section = section[: old.start(2)] + new + section[old.end(2) :]
        else:
            section = section.replace("\n", f"\n{name} = {value}\n", 1)
    return text[: table_match.start()] + section + text[table_match.end() :]
