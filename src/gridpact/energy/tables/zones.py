"""The time zone that a file of meter readings, prices or weather states."""

import re
from datetime import datetime
from typing import TYPE_CHECKING

from gridpact.core.model import IntervalLabel
from gridpact.energy.tables.calendar import parse_zone
from gridpact.energy.tables.timestamps import Clock

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    import polars as pl

MARKET_ZONE = "Europe/Brussels"
"""Time zone of the European day-ahead market, whose resolution changes only between its days."""
# Except in ENTSO-E's column MTU, CET alone may be local time or a fixed offset.
_ABBREVIATIONS = {
    r"CES?T/CES?T|MES?Z/MES?Z|^MTU \(CET": MARKET_ZONE,
    r"EES?T/EES?T|^MTU \(EET": "Europe/Athens",
    r"WES?T/WES?T|^MTU \(WET|GMT/BST|BST/GMT|^BST$": "Europe/Lisbon",
}
_NAME = re.compile(r"\b(?:Africa|America|Asia|Atlantic|Australia|Etc|Europe|Pacific|US)/[\w/+-]+")
_UTC = re.compile(
    r"(?:UTC|Utc|GMT|Gmt|^(?=[+-]\d\d:\d\d$)|(?<![a-z])(?:utc|gmt))(?![a-z])"
    r"(?: ?([+-])(\d\d?)(?::?(\d\d))?)?"
)
_LOCAL = re.compile(r"(?i)lo[ck]al|ortszeit|london|GMT standard")
"""Words that make a zone doubtful, as in Windows's "(GMT) Dublin, Edinburgh, Lisbon, London"."""
ZONE_KEY = re.compile(r"(?i)time[ _]?zone|zeitzone|^tz$")
_STATEMENT = re.compile(
    rf"{ZONE_KEY.pattern}|\b(?:times|timestamps|zeiten|zeitangaben|zeitstempel)"
    r"(?: (?:are|sind|in)\b|(?=:? UTC))"
)
"""The words before a zone above the header. "Exported at 10:00 UTC" says nothing about the rows."""


def find_stated_zone(
    names: Sequence[str], units: Mapping[str, str], cells: Mapping[str, Iterable[str]], title: str
) -> str:
    """Return the zone in the times' header, in a column of zones or above the table, or "".

    Args:
        names: the columns that make up a row's time.
        title: the text above the header, with a line for each cell.
    """
    texts = [f"{name} {units.get(name, '')}" for name in reversed(names)]
    texts += ["/".join(sorted(set(cells[name]) - {""})) for name in cells if ZONE_KEY.search(name)]
    # Renewables.ninja writes "Units: time in UTC, local_time in Europe/Berlin". A clause with a
    # time of day, such as "Time: Monday 10:00 UTC", dates the export.
    clause = r"(?im)(?:^|[#:;,.])\W*(?:{})(?: is| in|:) ((?![^\n,;]* \d+:)[^\d\n,;][^\n,;]*)"
    texts += re.findall(clause.format("|".join(map(re.escape, names))), title)
    general = _list_statements(title)
    general += re.findall(clause.format("time|timestamp|zeit|uhrzeit"), title)
    # "Load profile, November 2026 (UTC)" is about the rows, unless its line has a time of day.
    general += re.findall(r"(?m)^(?![^\n]*\d:\d\d)[^\n]*\w [(\[]((?:in )?UTC)[)\]]$", title)
    is_local = any(map(_LOCAL.search, names))
    texts += [text for text in general if not (is_local and _find_zone(text) == "UTC")]
    return next(filter(None, map(_find_zone, texts)), "")


def find_unclear_zone(title: str) -> str:
    """Return a zone above the header that is misspelt, or is a bare abbreviation such as EST."""
    for text in _list_statements(title):
        try:
            parse_zone(_find_zone(text))
        except ValueError:
            if name := re.search(
                r"\b(?:[A-Z]{2,3}[TZ]|[A-Z]\w+/[A-Z][a-z]\w+|\w+ \w+ Time)\b", text
            ):
                return name[0]
    return ""


def may_be_local(stated: str, local: str) -> bool:
    """Test whether a stated zone may mean the local one, as people write UTC+1 for Berlin."""
    stated_offsets, local_offsets = (
        {datetime(2025, month, 1, tzinfo=parse_zone(zone)).utcoffset() for month in (1, 7)}
        for zone in (stated, local)
    )
    return not stated.endswith("UTC") and stated_offsets <= local_offsets


def list_shifts_s(labels: pl.Series, first: str, second: str, month_first: bool) -> set[int]:
    """Return the amounts by which timestamps move if they are read in the second zone."""
    zones = map(parse_zone, (first, second))
    clocks = (Clock(zone, IntervalLabel.END, 0, month_first=month_first) for zone in zones)
    first_s, second_s = (clock.guesses(clock.times(labels)) for clock in clocks)
    return set((second_s - first_s)[(first_s >= 0) | (second_s >= 0)].tolist())


def _list_statements(title: str) -> list[str]:
    return [text.lstrip(" :=\n").split("\n")[0] for text in _STATEMENT.split(title)[1:]]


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
    if (hours + minutes).strip("0"):
        return f"{sign}{hours:0>2}:{minutes:0>2}"
    return "+00:00" if _LOCAL.search(text) else "UTC"
