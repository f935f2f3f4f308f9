"""Germany's load profiles in EDIFACT MSCONS, as in the EDI@Energy message guide 2.4c."""

from __future__ import annotations

import re
from itertools import pairwise
from typing import TYPE_CHECKING

from gridpact.core.text.translation import Message
from gridpact.energy.metering.messages.types import (
    CANCELLATION,
    TEST,
    Cancellation,
    LoadCurve,
    MessageError,
    build_curve,
    look_up,
    parse_kwh,
    parse_time,
    reject_value,
)
from gridpact.energy.metering.profile import Role
from gridpact.energy.metering.types import Flag

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

_QUALITIES = {
    "220": Flag.MEASURED,
    "67": Flag.SUBSTITUTE,
    "Z18": Flag.PROVISIONAL,
    "201": Flag.PROVISIONAL,
    "20": Flag.MISSING,
}
_LOAD_PROFILE = re.compile(r"1-[0-9]{1,2}:([1-8])\.29\.0(?:\*255)?")
"""OBIS codes of electrical energy per interval. The quantities 3 to 8 are reactive."""
_ROLES = {"1": Role.IMPORT, "2": Role.EXPORT}
_TIME = re.compile(r"([0-9]{8})([0-9]{4}|[0-9]{6})([+-][0-9]{2})?")
_SEPARATORS = "\x1f\x1d\x1c"
"""Replacements for the separators of components, elements and segments."""


def read_curves(data: bytes) -> Iterator[LoadCurve]:
    """Yield the series of active energy in an interchange."""
    segments = _split_segments(data.decode("latin-1").lstrip())
    if _get(segments[0], 11) == "1":
        raise MessageError(TEST)
    messages = _split_groups(segments[:-1], "UNH")
    if _get(segments[-1], 0) != "UNZ" or _get(segments[-1], 1).lstrip("0") != str(len(messages)):
        raise _reject_trailer("UNZ")
    for message in messages:
        if _get(message[-1], 0) != "UNT":  # Its count is not checked, since senders get it wrong.
            raise _reject_trailer("UNT")
        if (kind := _get(message[0], 2)) != "MSCONS":
            raise reject_value("UNH", kind)
        if (function := _get(_find(message, "BGM"), 3)) != "9":
            raise MessageError(CANCELLATION) if function == "1" else reject_value("BGM", function)
        created_s = _read_time(message, "137")
        for location in _split_groups(message, "LOC"):
            point = _get(location[0], 2) if _get(location[0], 1) == "172" else ""
            # The version of a series outranks the time at which its message was written.
            version_s = _read_time(location, "293") if _find(location, "DTM", "293") else created_s
            for item in _split_groups(location, "LIN"):
                code = _get(_find(item, "PIA", "5"), 2)
                if not (match := _LOAD_PROFILE.fullmatch(code)):
                    raise reject_value("PIA", code)
                if role := _ROLES.get(match[1]):
                    values = [_read_value(group, point) for group in _split_groups(item, "QTY")]
                    yield build_curve(point, role, version_s, "", values)


def read_cancellations(data: bytes) -> Iterator[Cancellation]:
    """Yield the locations whose values an interchange cancels."""
    segments = _split_segments(data.decode("latin-1").lstrip())
    for message in _split_groups(segments, "UNH") if _get(segments[0], 11) != "1" else ():
        if _get(_find(message, "BGM"), 3) != "1":
            continue
        created_s = _read_time(message, "137")
        for location in _split_groups(message, "LOC"):
            starts_s, ends_s = (
                [_read_time([item], code) for item in location if _find([item], "DTM", code)]
                for code in ("163", "164")
            )
            span_s = min(starts_s, default=0), max(ends_s, default=created_s)
            codes = [_get(item, 2) for item in location if _find([item], "PIA", "5")]
            roles = {
                _ROLES.get(m[1], Role.UNUSED) for m in map(_LOAD_PROFILE.fullmatch, codes) if m
            }
            if codes and not roles:  # It cancels register readings.
                continue
            role = roles.pop() if len(roles) == 1 else None
            yield Cancellation(_get(location[0], 2), role, created_s, *span_s)


def _read_value(group: Sequence[str], point: str) -> tuple[float, float, int, Flag]:
    if (unit := _get(group[0], 1, 2)) not in {"", "KWH"}:
        raise reject_value("QTY", unit)
    if not unit and point.startswith("LU"):  # Leneda gives the same OBIS codes in kW.
        raise MessageError(
            Message(
                "The values have no unit, and in Luxembourg they may be kW instead of kWh. Import "
                "Leneda's table instead."
            )
        )
    flag = look_up("QTY", _get(group[0], 1), _QUALITIES)
    wh = 0 if flag is Flag.MISSING else parse_kwh("QTY", _get(group[0], 1, 1).replace(",", "."))
    return _read_time(group, "163"), _read_time(group, "164"), wh, flag


def _read_time(segments: Sequence[str], qualifier: str) -> float:
    field, text = f"DTM+{qualifier}", _get(_find(segments, "DTM", qualifier), 1, 1)
    match = _TIME.fullmatch(text)
    # Older versions date the message without an offset, which is enough to order messages.
    if not match or not (match[3] or qualifier in {"137", "293"}):
        raise reject_value(field, text)
    return parse_time(field, f"{match[1]}T{match[2]}{match[3] or 'Z'}")


def _split_segments(text: str) -> list[str]:
    """Split an interchange, resolving its own separators and its release character."""
    # pydifact 0.2.3 gives the same segments, but is 30 times slower: for a year of one metering
    # point (2.5 MB) it takes 5.1 s and 51 MB, and this function 0.16 s and 19 MB.
    advice = ":+.? '"
    if text.startswith("UNA"):
        advice, text = text[3:9].ljust(6), text[9:]
    table = str.maketrans(advice[:2] + advice[5], _SEPARATORS, "\r\n")
    # The odd parts are the released characters, which keep their literal meaning.
    parts = re.split(f"{re.escape(advice[3])}(.)", text)
    parts[::2] = [part.translate(table) for part in parts[::2]]
    return [part.strip(" \t") for part in "".join(parts).rstrip("\x1c \t").split("\x1c")]


def _split_groups(segments: Sequence[str], tag: str) -> list[Sequence[str]]:
    starts = [index for index, segment in enumerate(segments) if segment.startswith(tag)]
    return [segments[start:end] for start, end in pairwise([*starts, len(segments)])]


def _find(segments: Sequence[str], tag: str, qualifier: str = "") -> str:
    start = f"{tag}\x1d{qualifier}"
    return next((segment for segment in segments if segment.startswith(start)), "")


def _get(segment: str, element: int, component: int = 0) -> str:
    text = "".join(segment.split("\x1d", element + 1)[element : element + 1])
    return "".join(text.split("\x1f", component + 1)[component : component + 1])


def _reject_trailer(tag: str) -> MessageError:
    return MessageError(
        Message(
            "The segment {tag} is missing or has a wrong count, so the file may be cut off. "
            "Ask for it again.",
            tag=tag,
        )
    )
