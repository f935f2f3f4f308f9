"""The time zone that a file of prices or weather states."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from gridpact.energy.series.columns import OPEN_METEO

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.energy.series.columns import Columns

MARKET_ZONE = "Europe/Brussels"
"""Time zone of the European day-ahead market, whose resolution changes only between its days."""
# Except in ENTSO-E's column MTU, CET alone may be local time or a fixed offset.
_ABBREVIATIONS = {
    r"CES?T/CES?T|MES?Z/MES?Z|^MTU \(CET": MARKET_ZONE,
    r"EES?T/EES?T|^MTU \(EET": "Europe/Athens",
    r"WES?T/WES?T|^MTU \(WET|GMT/BST|BST/GMT": "Europe/Lisbon",
}
_NAME = re.compile(r"\b(?:Africa|America|Asia|Atlantic|Australia|Etc|Europe|Pacific)/[\w/+-]+")
_UTC = re.compile(
    r"(?:UTC|Utc|GMT|(?<![a-z])(?:utc|gmt))(?![a-z])(?: ?([+-])(\d\d?)(?::?(\d\d))?)?"
)
_KEY = re.compile(r"(?i)time[ _]?zone|zeitzone|^tz$")
_STATEMENT = re.compile(
    rf"{_KEY.pattern}|\b(?:times|timestamps|zeiten|zeitangaben|zeitstempel) (?:are|sind|in)\b"
)
"""The words before a zone above the header. "Exported at 10:00 UTC" says nothing about the rows."""


def find_stated_zone(columns: Columns, time_columns: Sequence[str]) -> str:
    """Return the zone in the times' header, in a column of zones or above the table, or ""."""
    texts = [f"{name} {columns.units.get(name, '')}" for name in reversed(time_columns)]
    texts += [
        "/".join(sorted(set(cells) - {""}))
        for name, cells in columns.cells.items()
        if _KEY.search(name)
    ]
    # Open-Meteo names a zone too, but keeps the offset of the day of the download all year.
    if OPEN_METEO.search(columns.title):
        # The offset follows its key in JSON, and precedes the zone's name in CSV.
        pattern = r"(?m)(?<=_seconds\n)-?\d+$|^-?\d+(?=(?:[.,]0)?\n(?:\w+/|[A-Z]{3}$))"
        offset = re.search(pattern, columns.title)
        if offset is None or int(offset[0]) % 900:
            raise columns.reject("has no valid utc_offset_seconds; download the file again")
        hours, minutes = divmod(abs(int(offset[0])) // 60, 60)
        texts.append(f"UTC{'-' if int(offset[0]) < 0 else '+'}{hours}:{minutes:02}")
    texts += [text.lstrip(" :=\n").split("\n")[0] for text in _STATEMENT.split(columns.title)[1:]]
    return next(filter(None, map(_find_zone, texts)), "")


def _find_zone(text: str) -> str:
    if name := _NAME.search(text):
        return name[0]
    for pattern, zone in _ABBREVIATIONS.items():
        if re.search(pattern, text):
            return zone
    offsets = set(_UTC.findall(text))
    if len(offsets) != 1:  # "UTC+1/UTC+2" does not say when the clocks change.
        return ""
    sign, hours, minutes = offsets.pop()
    return f"{sign}{hours:0>2}:{minutes:0>2}" if (hours + minutes).strip("0") else "UTC"
