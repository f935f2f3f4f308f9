"""The report of `init` on meter files: each member's energy, and the assumptions behind it."""

from itertools import groupby, permutations
from typing import TYPE_CHECKING

from gridpact.energy.metering.detection import vocabulary as words

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from gridpact.core.model import Profiles
    from gridpact.simulation.scenario.scenario_draft import Participant

LINES_MAX = 12
"""Maximum number of lines about files or warnings; further ones are only counted."""
OMITTED = "is omitted, because its readings are incomplete"


def truncate_lines(lines: Sequence[str]) -> list[str]:
    """Keep the first lines and count the rest."""
    rest = len(lines) - LINES_MAX
    return [*lines[:LINES_MAX], *([f"and {rest} more"] if rest > 0 else [])]


def join_omitted_days(findings: Iterable[str]) -> Iterator[str]:
    """Yield the findings with a single line for the omitted days, if there are more than two."""
    for is_omitted, group in groupby(findings, lambda line: line.endswith(OMITTED)):
        lines = list(group)
        if is_omitted and lines[2:]:
            first, last = lines[0].split()[0], lines[-1].split()[0]
            yield f"{len(lines)} incomplete days are omitted, the first {first} and the last {last}"
        else:
            yield from lines


def describe_totals(
    participants: Sequence[Participant], profiles: Profiles, rows: Iterable[int]
) -> list[str]:
    """Report the energy of the members in these rows, as the scenario loads it."""
    lines = []
    for row in sorted(rows):
        member, load_wh, pv_wh = participants[row], profiles.load_wh[row], profiles.pv_wh[row]
        nouns = ("consumption", "generation") if _is_gross(member) else ("import", "export")
        first, second = (f"{int(wh.sum()) / 1000:,.1f} kWh" for wh in (load_wh, pv_wh))
        lines.append(f"{member.id}: {nouns[0]} {first}, {nouns[1]} {second}")
    return lines


def _is_gross(member: Participant) -> bool:
    return "pv" in member.series and "export" not in member.series


def describe_partial_members(participants: Sequence[Participant]) -> list[str]:
    """Report members with readings for only some days, and pairs that may be the same household."""
    lines = []
    partial = [member for member in participants if member.first_day or member.last_day]
    for member in partial:
        days = {"from": member.first_day, "to": member.last_day}
        span = " ".join(f"{word} {day}" for word, day in days.items() if day)
        lines.append(f"{member.id} has readings only {span}, and is billed for these days")
    for old, new in permutations(partial, 2):
        if old.last_day and new.first_day and 1 <= (new.first_day - old.last_day).days <= 2:
            lines.append(
                f"{new.id} begins where {old.id} ends. If both are one household, give their "
                "meters the same name"
            )
    return truncate_lines(lines)


def describe_assumptions(participants: Sequence[Participant]) -> list[str]:
    """Report how ambiguous series, such as generation, were interpreted, and how to change it."""
    lines = []
    if gross := [member.id for member in participants if _is_gross(member)]:
        lines.append(
            f"The generation of {_name_some(gross)} counts as a plant behind the meter, whose "
            "energy the household uses first. If the numbers are the two registers of the "
            "connection, write import and export instead of load and pv in scenario.toml"
        )
    producers = [
        member.id
        for member in participants
        if (export := member.series.get("export"))
        and export.origin in words.PRODUCTION
        and export.origin not in words.EXPORT
    ]
    if producers:
        # Other keys in the scenario would not help: series named `/import` stay registers.
        lines.append(
            f"The production of {_name_some(producers)} counts as export. If it is the gross "
            "generation of a plant behind the meter, run init again with "
            "--set columns.NAME=generation for that column, and --set columns.NAME=load for the "
            "consumption"
        )
    assumed = [m.id for m in participants if not all(s.role_is_stated for s in m.series.values())]
    if assumed:
        lines.append(
            f"The files state no direction for {_name_some(assumed)}, so it counts as consumption. "
            "For a plant, add --set 'FILE:columns.NAME=generation'"
        )
    return lines


def _name_some(ids: Sequence[str]) -> str:
    return ids[0] if len(ids) == 1 else f"{ids[0]} and {len(ids) - 1} more"
