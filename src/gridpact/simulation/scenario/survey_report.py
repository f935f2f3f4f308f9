"""The report of `init` on meter files: their format, and each member's import and export."""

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
"""Maximum number of lines of one kind; further lines are only counted."""


def describe_file(file: FoundFile, remarks: Sequence[str]) -> str:
    """Describe a file in one line; `remarks` give the unit if it was inferred from magnitude."""
    ends = "ends" if file.label is IntervalLabel.END else "starts"
    unit = unit_in(file.values) or unit_in(file.table.told)
    by_size = [candidate for candidate in UNITS if taken_as(file.name, candidate) in remarks]
    unit_text = unit.name.lower() if unit else "unit as you say"
    if by_size:
        unit_text = f"{by_size[0].name.lower()} by size"
    series_count = f"{len(file.curves)} series"
    return (
        f"{file.name}: {file.table.form}; times in {file.time_column!r} are the {ends} "
        f"of {file.interval_s // 60} minutes; {unit_text}; {series_count}"
    )


def describe_joined_files(groups: Sequence[Group]) -> list[str]:
    """Report files that were assigned to one home without matching columns or names."""
    lines = []
    for group in groups:
        files = sorted(group.files, key=lambda file: file.start_s)
        for previous, following in pairwise(files):
            unnamed = not all(map(home_in, (*previous.curves, *following.curves)))
            if unnamed and plain_name(previous) != plain_name(following):
                lines.append(
                    f"{following.name} goes on after {previous.name}: I took both for one home"
                )
    return truncate_lines(lines)


def describe_totals(members: Members, profiles: Profiles) -> list[str]:
    """Report each member's total consumption and generation."""
    lines = []
    for id_, keys, load_wh, pv_wh in zip(
        members, members.values(), profiles.load_wh, profiles.pv_wh, strict=True
    ):
        verbs = ("took", "fed in") if _registers(keys) else ("used", "generated")
        sums = (_kwh(int(load_wh.sum())), _kwh(int(pv_wh.sum())))
        lines.append(f"{id_}: {verbs[0]} {sums[0]}, {verbs[1]} {sums[1]}")
    return truncate_lines(lines)


def _registers(keys: Iterable[str]) -> bool:
    return "export" in keys or "pv" not in keys


def _kwh(wh: int) -> str:
    return f"{wh / 1000:,.1f} kWh" if wh else "nothing"


def truncate_lines(lines: Sequence[str]) -> list[str]:
    """Keep the first lines and count the rest."""
    rest = len(lines) - LINES_MAX
    return [*lines[:LINES_MAX], *([f"and {rest} more"] if rest > 0 else [])]


def describe_partial_members(
    members: Members, stays: Mapping[str, tuple[date | None, date | None]]
) -> list[str]:
    """Report members with partial data, and ask whether consecutive ones are the same home."""
    lines = []
    for id_, (joined, left) in stays.items():
        span = [f"from {joined}"] * bool(joined) + [f"to {left}"] * bool(left)
        lines.append(f"{id_} has readings {' '.join(span)} only, and is billed for these days")
    spans = {}
    for id_ in stays:
        series = [entry for group in members[id_].values() for entry in group]
        spans[id_] = min(entry.start_s for entry in series), max(entry.end_s for entry in series)
    for (entry, (_, end_s)), (other, (start_s, _)) in permutations(spans.items(), 2):
        if abs(start_s - end_s) <= 3600:
            lines.append(
                f"{other} begins where {entry} ends. Same home? Give both the same name, and files "
                f"a date behind it, such as {entry}-2025-06.csv"
            )
    return truncate_lines(lines)


def describe_assumptions(members: Members, profiles: Profiles, zone: tzinfo) -> list[str]:
    """Report assumptions about ambiguous column names, and how to override them."""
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
    return truncate_lines(lines)


def _column(keys: Mapping[str, Sequence[Found]]) -> str:
    """Return a member's export column, or an empty string if it has none."""
    return keys["export"][0].column if "export" in keys else ""


def _some(ids: Sequence[str]) -> str:
    return ids[0] if len(ids) == 1 else f"{ids[0]} and {len(ids) - 1} more"
