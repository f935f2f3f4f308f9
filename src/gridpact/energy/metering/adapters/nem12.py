"""NEM12, the Australian market operator's format for interval meter data.

A 200 record opens a channel, each 300 record holds one day of it, and 400 records give the quality
of ranges of that day's intervals.
"""

import csv
import re
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.text.translation import Message
from gridpact.core.units import MINUTES_PER_DAY

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

# Retailers' portals often omit the 100 record, so a file may begin with its first channel.
SIGNATURE = re.compile(
    rb'\s*("?100"?,"?NEM12|200,([^,\n]*,){6}[a-z]+,\d+[^\n]*\n300,)', re.IGNORECASE
)
COLUMNS = ("NMI", "NMISuffix", "UOM", "IntervalLength", "start", "value", "QualityMethod")
MARKET_TIME = timezone(timedelta(hours=10))
"""Time zone of NEM12 files. The market keeps standard time all year, so days have 24 hours."""
_EXPONENT_TO_KWH = {"wh": -3, "kwh": 0, "mwh": 3}
_NUMBER = re.compile(r"-?(\d{1,15}(\.\d*)?|\.\d+)")
_QUALITY = re.compile(r"[AEFNSV]\d*")


class _Channel(NamedTuple):
    nmi: str
    suffix: str
    unit: str
    minutes: int


def read_rows(path: Path) -> Iterator[list[str]]:
    """Yield the header, then one row per interval value, with active energy in kWh.

    Raises:
        InputError: a record is malformed.
    """
    yield list(COLUMNS)
    channel = None
    day: list[list[str]] = []  # held back until its 400 records are read
    with path.open(encoding="utf-8-sig", errors="replace", newline="") as stream:
        records = csv.reader(stream)
        try:
            for fields in records:
                kind, *record = [field.strip() for field in fields] or [""]
                if kind == "200":
                    channel = _parse_channel(record)
                elif kind == "300" and channel:
                    yield from day
                    day = _parse_day(record, channel)
                elif kind == "400":
                    _apply_quality(record, day)
                elif kind not in {"100", "500", "900"} and any(fields):
                    raise ValueError(f"a record of type {shown(kind)} is not expected here")
        except (ValueError, csv.Error) as error:
            message = Message(
                "is not valid NEM12: {error}; ask the sender for a new file", error=str(error)
            )
            raise InputError([Problem(f"{path.name}:{records.line_num}", message)]) from error
    yield from day


def _parse_channel(record: list[str]) -> _Channel:
    if len(record) < 8 or record[7].lstrip("0") not in {"1", "5", "10", "15", "30", "60"}:
        raise ValueError("the 200 record lacks a valid interval length in its ninth field")
    return _Channel(nmi=record[0], suffix=record[3], unit=record[6], minutes=int(record[7]))


def _parse_day(record: list[str], channel: _Channel) -> list[list[str]]:
    count = MINUTES_PER_DAY // channel.minutes
    if len(record) < count + 2 or not _QUALITY.fullmatch(quality := record[count + 1]):
        raise ValueError(f"the 300 record does not have {count} values followed by a quality flag")
    try:
        midnight = datetime.strptime(record[0], "%Y%m%d").replace(tzinfo=MARKET_TIME)
    except ValueError:
        raise ValueError(f"{shown(record[0])} is not a date such as 20240613") from None
    exponent = _EXPONENT_TO_KWH.get(channel.unit.lower())
    unit = channel.unit if exponent is None else "kWh"
    series, rows = [channel.nmi, channel.suffix, unit, str(channel.minutes)], []
    for index, text in enumerate(record[1 : count + 1]):
        if text and not _NUMBER.fullmatch(text):
            raise ValueError(f"the value {shown(text)} of interval {index + 1} is not a number")
        value = f"{Decimal(text).scaleb(exponent or 0):f}" if text else ""
        start = midnight + timedelta(minutes=index * channel.minutes)
        rows.append([*series, start.isoformat(), value, quality])
    return rows


def _apply_quality(record: list[str], day: list[list[str]]) -> None:
    """Set the quality of a range of intervals.

    An interval that no range covers keeps the day's flag V, which the profile rejects.
    """
    first, last, quality = [*record, "", "", ""][:3]
    if not (first.isdecimal() and last.isdecimal() and 1 <= int(first) <= int(last) <= len(day)):
        span = f"{shown(first)} to {shown(last)}"
        raise ValueError(f"the 400 record names intervals {span}, but the day has {len(day)}")
    for row in day[int(first) - 1 : int(last)]:
        row[-1] = quality
