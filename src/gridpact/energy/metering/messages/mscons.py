"""Germany's EDIFACT MSCONS, as in the EDI@Energy message guide 2.4c and its handbook 3.1f."""

import math
import re
from collections import defaultdict
from contextlib import suppress
from itertools import pairwise
from typing import TYPE_CHECKING

from gridpact.core.text.translation import Message
from gridpact.energy.metering.messages.content import (
    TEST,
    Cause,
    Item,
    Quantity,
    Remark,
    Total,
    TotalKind,
    Treatment,
    contain_fault,
    set_aside,
    set_aside_unknown,
)
from gridpact.energy.metering.messages.types import (
    Cancellation,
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

_USE_CASES = {
    "": Treatment.BILL,  # Older versions and other countries have none, so the OBIS code decides.
    "13002": Treatment.RECORD,  # register reading of gas, and in older versions of electricity
    "13003": Treatment.SET_ASIDE,  # sums for balancing
    "13005": Treatment.SET_ASIDE,  # transfer of subsidised energy (EEG)
    "13006": Treatment.RECORD,  # cancellation of register readings and totals
    "13007": Treatment.SET_ASIDE,  # gas quality
    "13008": Treatment.BILL,  # load profile of gas, and in older versions of electricity
    "13009": Treatment.RECORD,  # total of gas, and in older versions of electricity
    "13010": Treatment.SET_ASIDE,  # standard profile
    "13011": Treatment.SET_ASIDE,  # set of standard profiles
    "13012": Treatment.SET_ASIDE,  # reference measurement for standard profiles
    "13013": Treatment.SET_ASIDE,  # allocation list of gas
    "13014": Treatment.SET_ASIDE,  # balanced quantity
    "13015": Treatment.SET_ASIDE,  # energy of the year before the supply
    "13016": Treatment.RECORD,  # total and peak power
    "13017": Treatment.RECORD,  # register reading
    "13018": Treatment.BILL,  # load profile of a metering location
    "13019": Treatment.RECORD,  # total
    "13020": Treatment.SET_ASIDE,  # transfer of curtailed energy
    "13021": Treatment.SET_ASIDE,  # weather
    "13022": Treatment.SET_ASIDE,  # curtailed energy of a plant
    "13023": Treatment.SET_ASIDE,  # sums of curtailed energy
    "13025": Treatment.BILL,  # load profile of a market location
    "13026": Treatment.SET_ASIDE,  # transfer of subsidised energy after curtailment
    "13027": Treatment.BILL,  # ordered values, which are all that a service provider gets
    "13028": Treatment.SET_ASIDE,  # basis of the price cap for metering
}
"""The treatment of each use case (Prüfidentifikator)."""
_OTHER_MESSAGES = {"APERAK", "CONTRL", "IFTSTA", "INVOIC", "ORDRSP", "PRICAT", "REMADV", "UTILMD"}
"""Acknowledgements, invoices and master data, which come in the same kind of envelope."""
_QUALITIES = {
    "220": Flag.MEASURED,
    "67": Flag.SUBSTITUTE,
    "Z18": Flag.PROVISIONAL,
    "201": Flag.PROVISIONAL,
    "20": Flag.MISSING,
}
_LOAD_PROFILE = re.compile(r"1-[0-9]{1,2}:([1-8])\.29\.0(?:\*255)?")
"""OBIS codes of electrical energy per interval. The quantities 3 to 8 are reactive."""
_TOTAL = re.compile(r"1-[0-9]{1,2}:([12])\.([89])\.([0-9]{1,2})(?:\*255)?")
"""OBIS codes of a register (8) or a period's total (9). The last number is the tariff."""
_NOT_NEEDED = re.compile(r"7-|1-[0-9]{1,2}:([3-8]\.|[12]\.6\.)")
"""OBIS codes of gas, reactive energy and peak power."""
_ROLES = {"1": Role.IMPORT, "2": Role.EXPORT}
_TIME = re.compile(r"([0-9]{8})([0-9]{4}|[0-9]{6})([+-][0-9]{2})?")
_SEPARATORS = "\x1f\x1d\x1c"
"""Replacements for the separators of components, elements and segments."""


def read_items(data: bytes) -> Iterator[Item]:
    """Yield the content of an interchange."""
    segments = _split_segments(data.decode("latin-1").lstrip())
    if _get(segments[0], 11) == "1":
        yield TEST
        return
    sent_s = 0.0
    with suppress(MessageError):  # The envelope's time is needed only between equal dates.
        sent_s = parse_time("UNB", f"20{_get(segments[0], 4)[-6:]}T{_get(segments[0], 4, 1)}Z")
    is_whole = _get(segments[-1], 0) == "UNZ"
    messages = _split_groups(segments[:-1] if is_whole else segments, "UNH")
    if not is_whole or _get(segments[-1], 1).lstrip("0") != str(len(messages)):
        yield Remark(Cause.FAULT, _reject_trailer("UNZ").text)
    for message in messages:
        yield from contain_fault(_read_message(message, sent_s), Cause.FAULT)


def _read_message(message: Sequence[str], sent_s: float) -> Iterator[Item]:
    use_case, function = _get(_find(message, "RFF", "Z13"), 1, 1), _get(_find(message, "BGM"), 3)
    treatment = _USE_CASES.get(use_case)
    if (kind := _get(message[0], 2)) != "MSCONS":
        yield set_aside(kind) if kind in _OTHER_MESSAGES else set_aside_unknown("UNH", kind)
    elif use_case == "13006":  # A load profile is corrected by a new version instead.
        yield from contain_fault(_read_withdrawals(message, sent_s), Cause.UNKNOWN)
    elif function == "1":
        yield from _read_cancellations(message, sent_s)
    elif treatment is None:
        yield set_aside_unknown("RFF+Z13", use_case)
    elif treatment is Treatment.SET_ASIDE:
        yield set_aside(f"MSCONS {use_case}")
    elif treatment is Treatment.RECORD:
        yield from contain_fault(_read_locations(message, sent_s, bills=False), Cause.UNKNOWN)
    else:
        yield from _read_locations(message, sent_s, bills=True)
    if _get(message[-1], 0) != "UNT":  # Its count is not checked, since senders get it wrong.
        raise _reject_trailer("UNT")


def _read_locations(message: Sequence[str], sent_s: float, *, bills: bool) -> Iterator[Item]:
    if (function := _get(header := _find(message, "BGM"), 3)) != "9":
        raise reject_value("BGM", function)
    created_s = _read_time(message, "137")
    for location in _split_groups(message, "LOC"):
        point = _get(location[0], 2) if _get(location[0], 1) == "172" else ""
        # The version of a series outranks the time at which its message was written.
        version_s = _read_time(location, "293") if _find(location, "DTM", "293") else created_s
        totals = []
        for item in _split_groups(location, "LIN"):
            code = _get(_find(item, "PIA", "5"), 2)
            if bills and (match := _LOAD_PROFILE.fullmatch(code)) and match[1] in _ROLES:
                values = [_read_value(group, point) for group in _split_groups(item, "QTY")]
                curve = build_curve(point, _ROLES[match[1]], version_s, "", values)
                yield curve._replace(sent_s=sent_s)
            elif match := _TOTAL.fullmatch(code):
                totals += [(match, group) for group in _split_groups(item, "QTY")]
            elif not _NOT_NEEDED.match(code):
                yield set_aside_unknown("PIA", code)
        meter = _get(_find(location, "RFF", "MG"), 1, 1)
        base = Total(
            "point", point, (version_s, sent_s), 0, 0, meter=meter, document=_get(header, 2)
        )
        # At a metering location, a quantity that refers to a register reading only corrects it.
        if point.startswith("DE") and _find(message, "RFF", "AGI"):
            totals = [(match, group) for match, group in totals if match[2] == "8"]
        yield from contain_fault(_read_totals(totals, base), Cause.UNKNOWN)


def _read_totals(
    groups: Sequence[tuple[re.Match[str], Sequence[str]]], base: Total
) -> Iterator[Total]:
    """Yield a location's totals and register readings, each for all tariffs together."""
    tariffs: defaultdict[Total, dict[str, int]] = defaultdict(dict)
    for code, group in groups:
        kind: TotalKind = "register" if code[2] == "8" else "point"
        times = ("7", "7") if kind == "register" else ("163", "164")
        # The reading at a change of the meter (60) is not that of the midnight which it names.
        is_exact = _find(group, "DTM", times[0]) and not _find(group, "DTM", "60")
        if not is_exact or _get(group[0], 1) not in {"220", "67", "Z18", "Z31"}:
            continue
        if (unit := _get(group[0], 1, 2)) not in {"", "KWH"}:
            raise reject_value("QTY", unit)
        start_s, end_s = (_read_time(group, qualifier) for qualifier in times)
        total = base._replace(
            kind=kind, start_s=start_s, end_s=end_s, quantity=Quantity(_ROLES[code[1]])
        )
        tariffs[total][code[3]] = parse_kwh("QTY", _get(group[0], 1, 1).replace(",", "."))
    for total, by_tariff in tariffs.items():
        parts_wh = [by_tariff["0"]] if "0" in by_tariff else by_tariff.values()
        # Many senders give whole kWh, which shows in the zeros at the end.
        rounding_wh = sum(math.gcd(wh, 1000) for wh in parts_wh)
        yield total._replace(wh=sum(parts_wh), rounding_wh=rounding_wh)


def _read_withdrawals(message: Sequence[str], sent_s: float) -> Iterator[Total]:
    created_s, document = _read_time(message, "137"), _get(_find(message, "RFF", "ACW"), 1, 1)
    for location in _split_groups(message, "LOC") or [["LOC"]]:  # The document alone is enough.
        point, version = _get(location[0], 2), (created_s, sent_s)
        yield Total("withdrawal", point, version, created_s, created_s, document=document)


def _read_cancellations(message: Sequence[str], sent_s: float) -> Iterator[Item]:
    """Yield the locations whose values a message cancels."""
    created_s = _read_time(message, "137")
    for location in _split_groups(message, "LOC"):
        starts_s, ends_s = (
            [_read_time([item], code) for item in location if _find([item], "DTM", code)]
            for code in ("163", "164")
        )
        span_s = min(starts_s, default=0), max(ends_s, default=created_s)
        codes = [_get(item, 2) for item in location if _find([item], "PIA", "5")]
        roles = {_ROLES.get(m[1], Role.UNUSED) for m in map(_LOAD_PROFILE.fullmatch, codes) if m}
        if codes and not roles:  # It cancels register readings or totals.
            yield from _read_withdrawals(message, sent_s)
        else:
            role = roles.pop() if len(roles) == 1 else None
            yield Cancellation(_get(location[0], 2), role, created_s, *span_s, "", sent_s)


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
