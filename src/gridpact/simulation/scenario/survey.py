"""Meter files that nobody has described yet to a scenario that has been tried, and what was found.

What files cannot tell is asked for: no policy about faults is chosen here.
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
    described,
    followers,
    joined_files,
    shortened,
    sums_of,
    what_was_chosen,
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
    """What some files were taken for."""

    scenario: str
    """A scenario file."""
    findings: tuple[str, ...]
    """What was found out, a line each."""
    about_files: tuple[str, ...]
    """The first of them, which say how the files were read and not who takes part."""
    profiles: Profiles
    """What the scenario reads."""


def survey(
    files: Sequence[Path],
    folder: Path,
    time_zone: str,
    keys: Mapping[str, str],
    meter_of: Callable[[str], str] = unnamed,
) -> Survey:
    """Look at files and write a scenario for them, which has been tried.

    Args:
        folder: where the scenario will be; its paths are relative to it.
        keys: of [profiles], where the files do not tell.
        meter_of: tells which known meter a column's name means, "" for none.
    Raises:
        InputError: a file is no meter file, or something has to be asked.
    """
    zone = parse_zone(time_zone)
    of_files = parse_zone(keys.get("time_zone", time_zone))
    found, copies = without_copies(_looked(files, of_files, meter_of))
    groups = groups_of(found)
    if "duplicates" not in keys and (problems := disagreements(groups, of_files)):
        raise InputError(problems)
    members = members_of(groups, zone)
    form, reasons = dict(keys), []
    if "values" not in keys and _only_rises(members):
        form["values"] = "total"
        reasons.append("I chose: values = total, because the numbers never fall: registers")
    total = form.get("values") == "total"
    # A register's reading ends an interval, and the last one begins none.
    total = total and form.get("gaps") not in {"substitute", "leave"}
    end_s = max(file.end_s - file.interval_s * total for file in found)
    if _whole_days(0, end_s, time_zone) != _whole_days(0, max(f.end_s for f in found), time_zone):
        reasons.append(
            "The last day is left out, as the registers' reading at its end is missing; to have it "
            "estimated add --set gaps=substitute"
        )
    first, after = _whole_days(min(file.start_s for file in found), end_s, time_zone)
    days = min((after - first).days, DAYS_MAX)
    if days < 1:
        message = f"hold no whole day in {time_zone}; give files that go from midnight to midnight"
        raise InputError([Problem("--from", message)])
    after = first + timedelta(days=days)
    stays = _stays(members, first, after, time_zone)
    draft = Draft(found, members, form, time_zone, first, days, stays)
    draft, profiles, clock = _tried(draft)
    if "unit" not in keys:
        _check_unit(draft, profiles)
    about_files = (
        *shortened([described(file, profiles.remarks) for file in found]),
        *copies,
        *shortened([line for file in found for line in file.left_out]),
        f"{number_of(days, 'day', 'days')}, {first} to {after - timedelta(days=1)}, in {time_zone}",
        *joined_files(groups),
        *reasons,
        *clock,
    )
    findings = (
        *about_files,
        *sums_of(members, profiles),
        *followers(members, stays),
        *what_was_chosen(members, profiles, zone),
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
    """Say with an option what a message would have set in a scenario that is not there yet.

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


def _looked(files: Sequence[Path], zone: tzinfo, meter_of: Callable[[str], str]) -> list[FoundFile]:
    """Look at all files before anything wrong is told."""
    found, problems = [], []
    for path in files:
        try:
            found.append(look(path, zone, meter_of))
        except InputError as error:
            problems += [Problem(each.where, asked(each.message)) for each in error.problems]
    if problems:
        raise InputError(problems)
    return found


def _tried(draft: Draft) -> tuple[Draft, Profiles, list[str]]:
    """Read the files by a draft; where clocks do not fit, by one with standard time all year.

    Returns:
        the draft that holds, what it reads, and why it is another one.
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
    """Ask for the unit where the one that the files tell makes every home use next to nothing."""
    message = thousandth(profiles.load_wh, profiles.pv_wh, draft.days)
    curves = (
        one.curve for keys in draft.members.values() for some in keys.values() for one in some
    )
    if not message or not any(curve.numbers.any() for curve in curves):
        return
    larger = replace(draft, form={**draft.form, "unit": "kwh"})
    sums = "; ".join(sums_of(draft.members, _read(larger)))
    message = f"{asked(message)}, which makes it: {sums}. Else add --set unit=wh"
    raise InputError([Problem("--from", message)])


def _read(draft: Draft) -> Profiles:
    """Load the profiles of a scenario that is not yet where it will be."""
    with tempfile.TemporaryDirectory() as aside:
        path = Path(aside) / "scenario.toml"
        path.write_text(draft.toml(None), encoding="utf-8")
        return load_profiles(load_scenario(path))


def _only_rises(members: Members) -> bool:
    """Tell whether all series that count anything are registers that were never reset."""
    curves = [
        one.curve.numbers for keys in members.values() for some in keys.values() for one in some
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


def _stays(
    members: Members, first: date, after: date, time_zone: str
) -> dict[str, tuple[date | None, date | None]]:
    """Find members whose readings begin or end a day or more inside the days of the others."""
    stays = {}
    for id_, keys in members.items():
        series = [one for some in keys.values() for one in some if len(one.curve.times_s)]
        if not series:
            continue
        start_s, end_s = min(one.start_s for one in series), max(one.end_s for one in series)
        joined, left = _whole_days(start_s, end_s, time_zone)
        late, early = joined > first + timedelta(days=1), left < after - timedelta(days=1)
        if (late or early) and joined < left:
            stays[id_] = joined if late else None, left - timedelta(days=1) if early else None
    return stays
