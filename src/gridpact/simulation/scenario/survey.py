"""Inspection of unknown meter files, producing a validated scenario and a list of findings.

The user is asked for anything that the files do not reveal; no policy for faulty data is chosen
here.
"""

from __future__ import annotations

import re
import tempfile
from dataclasses import dataclass, replace
from datetime import date, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem
from gridpact.energy.metering.file_detection import look, unnamed
from gridpact.energy.metering.file_groups import disagreements, groups_of, without_copies
from gridpact.energy.metering.import_warnings import number_of
from gridpact.energy.metering.member_detection import members_of
from gridpact.energy.metering.plausibility import register_in, thousandth
from gridpact.energy.tables.calendar import midnight_s, parse_zone
from gridpact.simulation.scenario.loader import DAYS_MAX, load_scenario
from gridpact.simulation.scenario.profiles import load_profiles
from gridpact.simulation.scenario.scenario_draft import TARIFF, Draft
from gridpact.simulation.scenario.survey_report import (
    describe_assumptions,
    describe_file,
    describe_joined_files,
    describe_partial_members,
    describe_totals,
    truncate_lines,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from datetime import tzinfo

    from gridpact.core.model import Profiles
    from gridpact.energy.metering.file_detection import FoundFile
    from gridpact.energy.metering.member_detection import Members

_SET = re.compile(r'\b(?:set )?profiles\.(\w+) = "([^"]+)"(?: or "([^"]+)")?')


@dataclass(frozen=True, slots=True)
class Survey:
    """The result of inspecting a set of meter files."""

    scenario: str
    """Text of the generated scenario file."""
    findings: tuple[str, ...]
    """The findings, one per line."""
    about_files: tuple[str, ...]
    """The leading findings, which describe the files rather than the members."""
    profiles: Profiles
    """The profiles that the scenario loads."""


def survey(
    files: Sequence[Path],
    folder: Path,
    time_zone: str,
    keys: Mapping[str, str],
    meter_of: Callable[[str], str] = unnamed,
) -> Survey:
    """Inspect meter files and generate a scenario that is verified to load them.

    Args:
        folder: future location of the scenario, to which its paths are relative.
        keys: keys of [profiles] for settings that cannot be detected.
        meter_of: maps a column name to a known meter, or to "" if there is none.

    Raises:
        InputError: a file is not a meter file, or the user must supply a setting.
    """
    zone = parse_zone(time_zone)
    file_zone = parse_zone(keys.get("time_zone", time_zone))
    detected, copies = without_copies(_inspect_files(files, file_zone, meter_of))
    groups = groups_of(detected)
    if "duplicates" not in keys and (problems := disagreements(groups, file_zone)):
        raise InputError(problems)
    members = members_of(groups, zone)
    form, reasons = dict(keys), []
    if "values" not in keys and _only_rises(members):
        form["values"] = "total"
        reasons.append("I chose: values = total, because the numbers never fall: registers")
    total = form.get("values") == "total"
    # A register reading marks the end of an interval, so the last reading starts no new one.
    total = total and form.get("gaps") not in {"substitute", "leave"}
    end_s = max(file.end_s - file.interval_s * total for file in detected)
    if _whole_days(0, end_s, time_zone) != _whole_days(
        0, max(f.end_s for f in detected), time_zone
    ):
        reasons.append(
            "The last day is left out, as the registers' reading at its end is missing; to have it "
            "estimated add --set gaps=substitute"
        )
    first, after = _whole_days(min(file.start_s for file in detected), end_s, time_zone)
    days = min((after - first).days, DAYS_MAX)
    if days < 1:
        message = f"hold no whole day in {time_zone}; give files that go from midnight to midnight"
        raise InputError([Problem("--from", message)])
    after = first + timedelta(days=days)
    stays = _find_membership_periods(members, first, after, time_zone)
    draft = Draft(detected, members, form, time_zone, first, days, stays)
    draft, profiles, clock = _try_draft(draft)
    if "unit" not in keys:
        _check_unit(draft, profiles)
    about_files = (
        *truncate_lines([describe_file(file, profiles.remarks) for file in detected]),
        *copies,
        *truncate_lines([line for file in detected for line in file.left_out]),
        f"{number_of(days, 'day', 'days')}, {first} to {after - timedelta(days=1)}, in {time_zone}",
        *describe_joined_files(groups),
        *reasons,
        *clock,
    )
    findings = (
        *about_files,
        *describe_totals(members, profiles),
        *describe_partial_members(members, stays),
        *describe_assumptions(members, profiles, zone),
        *map(asked, profiles.remarks),
        (
            f"I chose: {', '.join(TARIFF)} EUR per kWh, as meter files tell no prices; "
            f"put in yours under [tariff] in {folder / 'scenario.toml'}. Energy among members "
            "costs the middle between feed_in and retail less network_fee"
        ),
    )
    idle = {id_ for id_, pv_wh in zip(members, profiles.pv_wh, strict=True) if not pv_wh.any()}
    return Survey(replace(draft, idle=idle).toml(folder), findings, about_files, profiles)


def asked(message: str) -> str:
    """Rewrite a message's advice on scenario keys as `--set` options, for use before one exists.

    >>> asked('add them, or set profiles.gaps = "substitute"')
    'add them, or add --set gaps=substitute'
    >>> asked('set profiles.unit = "kwh" or "wh"')
    'add --set unit=kwh or --set unit=wh'
    """

    def option(found: re.Match[str]) -> str:
        words = filter(None, found.groups()[1:])
        return "add " + " or ".join(f"--set {found[1]}={word}" for word in words)

    message = re.sub(r"\bset profiles\.(\w+) to\b", r"add --set \1=... with", message)
    return re.sub(r"\bprofiles\.(\w+)", r"--set \1=...", _SET.sub(option, message))


def _inspect_files(
    files: Sequence[Path], zone: tzinfo, meter_of: Callable[[str], str]
) -> list[FoundFile]:
    """Inspect all files, collecting the problems of all of them before raising."""
    detected, problems = [], []
    for path in files:
        try:
            detected.append(look(path, zone, meter_of))
        except InputError as error:
            problems += [
                Problem(problem.where, asked(problem.message)) for problem in error.problems
            ]
    if problems:
        raise InputError(problems)
    return detected


def _try_draft(draft: Draft) -> tuple[Draft, Profiles, list[str]]:
    """Load the files with a draft; if the times do not fit, retry with standard time all year.

    Returns:
        The draft that worked, its profiles, and the reason if it differs from the given one.
    """
    try:
        return draft, _read(draft), []
    except InputError as error:
        problems = [Problem(each.where, asked(each.message)) for each in error.problems]
    if "time_zone" not in draft.form:
        zone = parse_zone(draft.time_zone)
        winter = datetime.fromtimestamp(midnight_s(date(draft.first.year, 1, 1), zone), zone)
        offset = winter.strftime("%z")
        standard = f"{offset[:3]}:{offset[3:]}"
        other = replace(draft, form={**draft.form, "time_zone": standard})
        try:
            profiles = _read(other)
        except InputError:
            raise InputError(problems) from None
        reason = str(problems[0]).split(";")[0]
        return other, profiles, [f"I chose: time_zone = {standard} of the files, because {reason}"]
    raise InputError(problems)


def _check_unit(draft: Draft, profiles: Profiles) -> None:
    """Ask for the unit if the detected one gives every home an implausibly small consumption."""
    message = thousandth(profiles.load_wh, profiles.pv_wh, draft.days)
    curves = (
        series.curve
        for keys in draft.members.values()
        for group in keys.values()
        for series in group
    )
    if not message or not any(curve.numbers.any() for curve in curves):
        return
    larger = replace(draft, form={**draft.form, "unit": "kwh"})
    sums = "; ".join(describe_totals(draft.members, _read(larger)))
    message = f"{asked(message)}, which makes it: {sums}. Else add --set unit=wh"
    raise InputError([Problem("--from", message)])


def _read(draft: Draft) -> Profiles:
    """Load the profiles of a draft through a temporary scenario file."""
    with tempfile.TemporaryDirectory() as aside:
        path = Path(aside) / "scenario.toml"
        path.write_text(draft.toml(None), encoding="utf-8")
        return load_profiles(load_scenario(path))


def _only_rises(members: Members) -> bool:
    """Return whether all non-constant series are cumulative registers without a reset."""
    curves = [
        series.curve.numbers
        for keys in members.values()
        for group in keys.values()
        for series in group
    ]
    counting = [numbers for numbers in curves if len(numbers) and numbers.max() > numbers.min()]
    return bool(counting) and all(register_in(numbers) == 0 for numbers in counting)


def _whole_days(start_s: int, end_s: int, time_zone: str) -> tuple[date, date]:
    """Find the first whole day, and the one after the last."""
    zone = parse_zone(time_zone)
    first = datetime.fromtimestamp(start_s, zone).date()
    if midnight_s(first, zone) < start_s:
        first += timedelta(days=1)
    return first, datetime.fromtimestamp(end_s, zone).date()


def _find_membership_periods(
    members: Members, first: date, after: date, time_zone: str
) -> dict[str, tuple[date | None, date | None]]:
    """Find members whose readings begin or end a day or more inside the days of the others."""
    stays = {}
    for id_, keys in members.items():
        series = [entry for group in keys.values() for entry in group if len(entry.curve.times_s)]
        if not series:
            continue
        start_s, end_s = (
            min(entry.start_s for entry in series),
            max(entry.end_s for entry in series),
        )
        joined, left = _whole_days(start_s, end_s, time_zone)
        late, early = joined > first + timedelta(days=1), left < after - timedelta(days=1)
        if (late or early) and joined < left:
            stays[id_] = joined if late else None, left - timedelta(days=1) if early else None
    return stays
