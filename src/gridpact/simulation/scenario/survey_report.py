"""What `init` says about meter files: how they are written, and what each member took and gave."""

from __future__ import annotations

from itertools import pairwise, permutations
from typing import TYPE_CHECKING

from gridpact.core.model import IntervalLabel
from gridpact.energy.metering.directions import home_in, is_produced
from gridpact.energy.metering.file_format import unit_in
from gridpact.energy.metering.file_groups import plain_name
from gridpact.energy.metering.import_warnings import UNITS, taken_as
from gridpact.energy.metering.member_detection import is_sun

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence
    from datetime import date, tzinfo

    from gridpact.core.model import Profiles
    from gridpact.energy.metering.file_detection import FoundFile
    from gridpact.energy.metering.file_groups import Group
    from gridpact.energy.metering.member_detection import Found, Members

LINES_MAX = 12
"""Of one kind; the rest is counted."""


def described(file: FoundFile, remarks: Sequence[str]) -> str:
    """Describe one file in a line; `remarks` of reading it name the unit that it does not tell."""
    ends = "ends" if file.label is IntervalLabel.END else "starts"
    unit = unit_in(file.values) or unit_in(file.table.told)
    by_size = [one for one in UNITS if taken_as(file.name, one) in remarks]
    told = unit.name.lower() if unit else "unit as you say"
    if by_size:
        told = f"{by_size[0].name.lower()} by size"
    whose = f"{len(file.curves)} series"
    return (
        f"{file.name}: {file.table.form}; times in {file.time_column!r} are the {ends} "
        f"of {file.interval_s // 60} minutes; {told}; {whose}"
    )


def joined_files(groups: Sequence[Group]) -> list[str]:
    """Say which files were taken for one home, though neither columns nor equal names tell."""
    lines = []
    for group in groups:
        files = sorted(group.files, key=lambda file: file.start_s)
        for one, other in pairwise(files):
            unnamed = not all(map(home_in, (*one.curves, *other.curves)))
            if unnamed and plain_name(one) != plain_name(other):
                lines.append(f"{other.name} goes on after {one.name}: I took both for one home")
    return shortened(lines)


def sums_of(members: Members, profiles: Profiles) -> list[str]:
    """Say of each member what it took and fed in over all days."""
    lines = []
    for id_, keys, load_wh, pv_wh in zip(
        members, members.values(), profiles.load_wh, profiles.pv_wh, strict=True
    ):
        verbs = ("took", "fed in") if _registers(keys) else ("used", "generated")
        sums = (_kwh(int(load_wh.sum())), _kwh(int(pv_wh.sum())))
        lines.append(f"{id_}: {verbs[0]} {sums[0]}, {verbs[1]} {sums[1]}")
    return shortened(lines)


def _registers(keys: Iterable[str]) -> bool:
    return "export" in keys or "pv" not in keys


def _kwh(wh: int) -> str:
    return f"{wh / 1000:,.1f} kWh" if wh else "nothing"


def shortened(lines: Sequence[str]) -> list[str]:
    """Keep the first lines and count the rest."""
    rest = len(lines) - LINES_MAX
    return [*lines[:LINES_MAX], *([f"and {rest} more"] if rest > 0 else [])]


def followers(members: Members, stays: Mapping[str, tuple[date | None, date | None]]) -> list[str]:
    """Say who counts for some days only, and ask whether two of them are one home."""
    lines = []
    for id_, (joined, left) in stays.items():
        span = [f"from {joined}"] * bool(joined) + [f"to {left}"] * bool(left)
        lines.append(f"{id_} has readings {' '.join(span)} only, and is billed for these days")
    spans = {}
    for id_ in stays:
        series = [one for some in members[id_].values() for one in some]
        spans[id_] = min(one.start_s for one in series), max(one.end_s for one in series)
    for (one, (_, end_s)), (other, (start_s, _)) in permutations(spans.items(), 2):
        if abs(start_s - end_s) <= 3600:
            lines.append(
                f"{other} begins where {one} ends. Same home? Give both the same name, and files "
                f"a date behind it, such as {one}-2025-06.csv"
            )
    return shortened(lines)


def what_was_chosen(members: Members, profiles: Profiles, zone: tzinfo) -> list[str]:
    """Say what names left open, and how to have it the other way."""
    lines = []
    gross = [id_ for id_, keys in members.items() if not _registers(keys)]
    if gross:
        lines.append(
            f"I took the panels of {_some(gross)} for plants behind the meter, whose energy the "
            "home uses first. If the numbers are the two registers of the connection, write "
            "import and export in the place of load and pv"
        )
    produced = [id_ for id_, keys in members.items() if is_produced(_column(keys))]
    if produced:
        lines.append(
            f"I took {_column(members[produced[0]])!r} of {_some(produced)} for what the "
            "connection fed in. If it is all that a plant behind the meter generated, write load "
            "and pv in the place of import and export"
        )
    nobody = "" if profiles.pv_wh.any() else "Nobody feeds in. "
    lines += [
        f"{nobody}Is {id_} what a plant fed in? Then write export = "
        f'"{keys[key][0].name}" in the place of {key}'
        for id_, keys in members.items()
        for key in ("load", "import")
        if key in keys and is_sun(keys[key][0].curve, zone)
    ]
    return shortened(lines)


def _column(keys: Mapping[str, Sequence[Found]]) -> str:
    """Return the column with what a member fed in; empty without one."""
    return keys["export"][0].column if "export" in keys else ""


def _some(ids: Sequence[str]) -> str:
    return ids[0] if len(ids) == 1 else f"{ids[0]} and {len(ids) - 1} more"
