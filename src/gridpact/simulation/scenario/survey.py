"""Generation of a validated scenario from meter files, with a report of how they were read."""

import dataclasses
import tempfile
from collections import defaultdict
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, cast

import numpy as np
from msgspec.structs import replace

from gridpact.core.errors import InputError, Problem
from gridpact.core.model.profiles import ProfileSource, SettingNames
from gridpact.energy.metering.catalogue import dump_profile, load_bundled_profiles
from gridpact.energy.metering.detection.answer_scope import split_settings
from gridpact.energy.metering.detection.channels import is_solar, local_hours
from gridpact.energy.metering.detection.vocabulary import ID_LENGTH_MAX, id_of
from gridpact.energy.metering.import_warnings import number_of
from gridpact.energy.metering.modelled_plants import PLANT_MODELS
from gridpact.energy.metering.profile import Role
from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.settings import POLICY_KEYS
from gridpact.energy.metering.types import Flag, ReadOptions
from gridpact.energy.tables.calendar import parse_zone
from gridpact.simulation.scenario import survey_report as report
from gridpact.simulation.scenario.implausible_profiles import name_some
from gridpact.simulation.scenario.implausible_values import IMPLAUSIBLE
from gridpact.simulation.scenario.loader import DAYS_MAX, load_scenario
from gridpact.simulation.scenario.preview import choose_rows, describe_members, preview_members
from gridpact.simulation.scenario.profiles import load_profiles
from gridpact.simulation.scenario.scenario_draft import TARIFF, Draft, Participant

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from gridpact.core.model import Profiles
    from gridpact.energy.metering.profile import FormatProfile
    from gridpact.energy.metering.types import FileFormat, MeterData, MeterSeries
    from gridpact.simulation.scenario.preview import MemberPreview

SCENARIO = "scenario.toml"


@dataclass(frozen=True, slots=True)
class Survey:
    """A scenario for some meter files."""

    contents: Mapping[str, str]
    """Text of each file to write: the format profiles, and last the scenario."""
    findings: tuple[str, ...]
    """Lines of the report on how the meter files were read."""
    profiles: Profiles
    """The members' energy profiles, as loaded from the generated scenario."""
    members: Sequence[MemberPreview]
    """The figures of every member, of which the report may show only some."""


def survey(
    files: Sequence[Path],
    folder: Path,
    time_zone: str,
    settings: Mapping[str, str],
    *,
    prefer_sender_zone: bool = False,
) -> Survey:
    """Read meter files and generate a scenario that is verified to load them.

    Args:
        folder: future location of the scenario, to which its paths are relative.
        settings: the user's `--set` options.
        prefer_sender_zone: whether a region's zone in the files' profiles replaces `time_zone`.

    Raises:
        InputError: a file is not a meter file, or the user must supply a setting.
    """
    options = ReadOptions(time_zone, settings, moves_plants=True, divides_rises=True)
    data = read_meter_files(files, split_settings(options))
    zone, *other_zones = {file_format.profile.time.zone for file_format in data.formats}
    is_regional = "/" in zone and not zone.startswith("Etc/") and not other_zones
    if prefer_sender_zone and is_regional and zone != time_zone and "time_zone" not in settings:
        return survey(files, folder, zone, settings)
    days, day_notes = _choose_days(data, time_zone, settings.get("gaps", "refuse"))
    names, contents = _store_profiles(data.formats)
    policy = {key: settings[key] for key in POLICY_KEYS if key in settings}
    is_split = any((series.flags == Flag.SPLIT).any() for series in data.series)
    is_model = [file.profile.sender in PLANT_MODELS for file in data.formats]
    draft = Draft(
        files=files,
        participants=_list_participants(data, days, time_zone),
        settings={
            "profile": names[0] if len(names) == 1 else names,
            **({"move_plants": True} if 0 < sum(is_model) < len(is_model) else {}),
            **({"split": "even"} if is_split else {}),
            **{key: int(value) if value.isdecimal() else value for key, value in policy.items()},
        },
        time_zone=time_zone,
        days=[data.days[day] for day in days],
        slot_length_s=data.slot_length_s,
    )
    profiles = _load({**contents, SCENARIO: draft.to_toml(None)})
    notes = list(map(str, data.notes))
    notes += [
        f"! {file.table_name} states another unit; for one file only, write --set FILE:unit=..."
        for file in data.formats
        if file.overrides_unit and files[1:]
    ]
    members = preview_members(draft, profiles)
    # The preview has its own remarks, member by member, on the curves that `run` finds implausible.
    repairs = [warn for warn in profiles.remarks if warn not in notes and IMPLAUSIBLE not in warn]
    findings = (
        *report.truncate_lines([str(file_format.description) for file_format in data.formats]),
        *report.truncate_lines([f"! {warning}" for warning in data.warnings]),
        *report.truncate_lines(notes),
        *report.truncate_lines(data.moves),
        *day_notes,
        *report.truncate_lines(_list_member_warnings(data, draft)),
        *report.describe_totals(draft.participants, profiles, choose_rows(members)),
        *describe_members(members),
        *report.truncate_lines(_list_time_remarks(data.formats)),
        *report.describe_partial_members(draft.participants),
        *report.describe_assumptions(draft.participants),
        *repairs,
        (
            f"Meter files hold no prices, so the scenario has {', '.join(TARIFF)} EUR per kWh; "
            f"enter yours under [tariff] in {folder / SCENARIO}. Members trade at the midpoint "
            "between feed_in and retail less network_fee"
        ),
    )
    return Survey({**contents, SCENARIO: draft.to_toml(folder)}, findings, profiles, members)


def _list_time_remarks(formats: Sequence[FileFormat]) -> list[str]:
    """Return each remark on times once, with the files that it concerns."""
    names: dict[str, list[str]] = defaultdict(list)
    for file in formats:
        for remark in file.time_remarks:
            names[remark].append(file.table_name)
    lines = []
    for remark, files in sorted(names.items()):
        text = remark.replace("FILE:", "") if len(files) == len(formats) else remark
        lines.append(f"{text[0]} {name_some(files)}:{text[1:]}")
    return lines


def _list_member_warnings(data: MeterData, draft: Draft) -> list[str]:
    """Name the meters that the scenario lacks."""
    members = {member.name for member in draft.participants}
    return [
        f"! {meter} is not in the scenario, because its readings begin after {draft.days[-1]}. "
        "To include it, give files that cover the same period"
        for meter in dict.fromkeys(series.meter for series in data.series)
        if meter not in members
    ]


def _load(contents: Mapping[str, str]) -> Profiles:
    """Write the generated scenario files to a temporary folder, and load their profiles."""
    with tempfile.TemporaryDirectory() as folder:
        for name, text in contents.items():
            Path(folder, name).write_text(text, encoding="utf-8")
        scenario = load_scenario(Path(folder, SCENARIO))
        source = cast("ProfileSource", scenario.profiles)
        policy = dataclasses.replace(source.policy, names=SettingNames.OPTIONS)
        source = dataclasses.replace(source, policy=policy)
        return load_profiles(dataclasses.replace(scenario, profiles=source))


def _find_whole_days(data: MeterData, series: Iterable[MeterSeries]) -> range:
    """Return the indices of the days that lie wholly between the first and the last reading."""
    slots = np.flatnonzero(np.any([s.flags != Flag.MISSING for s in series], axis=0))
    if not len(slots):
        return range(0)
    edges = [*data.first_slots, len(data.starts_s)]
    return range(
        np.searchsorted(edges, slots[0]), np.searchsorted(edges, slots[-1] + 1, "right") - 1
    )


def _choose_days(data: MeterData, time_zone: str, gaps: str) -> tuple[range, list[str]]:
    """Return the indices of the scenario's days, and a report that names all omitted days."""
    whole = _find_whole_days(data, data.series)
    # A register lacks the reading that ends its last slot, which the policy can substitute.
    if whole and gaps != "refuse" and any(s.flags[-2:][0] != Flag.MISSING for s in data.series):
        whole = range(whole.start, len(data.days))
    measured = whole
    loads = [series for series in data.series if series.role is not Role.GENERATION]
    if loads and any(file.profile.sender in PLANT_MODELS for file in data.formats):
        # Such a download may have only some of the days, and begins at midnight UTC.
        plants = [series for series in data.series if series not in loads]
        measured, modelled = _find_whole_days(data, loads), _find_whole_days(data, plants)
        whole = range(max(measured.start, modelled.start), min(measured.stop, modelled.stop))
        if not whole:
            message = "the plants and the loads share no complete day; download a whole year"
            raise InputError([Problem("--from", message)])
    if not whole:
        message = (
            f"cover no complete day in {time_zone}; give files that go from midnight to midnight"
        )
        raise InputError([Problem("--from", message)])
    days = whole[:DAYS_MAX]
    first, last = data.days[days[0]], data.days[days[-1]]
    notes = [f"{number_of(len(days), 'day', 'days')}, {first} to {last}, in {time_zone}"]
    notes += [
        f"{day} {report.OMITTED}" for index, day in enumerate(data.days) if index not in measured
    ]
    if measured != whole:
        notes.append(
            f"The readings cover {data.days[measured[0]]} to {data.days[measured[-1]]}, but the "
            "days that the plants lack are omitted; to include them, download a whole year"
        )
    if later := whole[DAYS_MAX:]:
        notes.append(
            f"! A scenario has at most {DAYS_MAX} days, so {data.days[later[0]]} to "
            f"{data.days[later[-1]]} is omitted here and in the sums below. For those days, write "
            f"first_day = {data.days[later[0]]} and days = {len(later[:DAYS_MAX])} in a copy"
        )
    return days, notes


def _store_profiles(formats: Sequence[FileFormat]) -> tuple[list[str], dict[str, str]]:
    """Return the values of the key `profile`, and the text of each profile that is not bundled."""
    bundled = load_bundled_profiles()
    distinct: list[FormatProfile] = []
    for file_format in formats:
        if file_format.profile not in distinct:
            distinct.append(file_format.profile)
    names: list[str] = []
    contents: dict[str, str] = {}
    for profile in distinct:
        name = next((name for name in bundled if bundled[name] == profile), "")
        if not name:
            name = f"format-{len(contents) + 1}.toml" if len(distinct) > 1 else "format.toml"
            # Files with equal columns can differ in unit or direction, so each keeps its profile.
            files = tuple(f.table_name or f.path.name for f in formats if f.profile == profile)
            pinned = replace(profile, recognise=replace(profile.recognise, files=files))
            contents[name] = dump_profile(pinned if len(distinct) > 1 else profile)
        names.append(name)
    # The first profile that fits applies, and those with file names are the more specific.
    return sorted(names, key=lambda name: name not in contents), contents


def _list_participants(data: MeterData, days: range, time_zone: str) -> list[Participant]:
    by_meter: dict[str, dict[Role, MeterSeries]] = defaultdict(dict)
    for series in data.series:
        by_meter[series.meter][series.role] = series
    hours = local_hours(data.starts_s, parse_zone(time_zone))
    participants: dict[str, Participant] = {}
    for meter, by_role in by_meter.items():
        keys = _assign_keys(by_role)
        whole = _find_whole_days(data, keys.values())
        if whole and whole[0] > days[-1]:
            continue  # The report names such a meter.
        unique_id, numbers = id_of(meter), count(2)
        while unique_id in participants:
            unique_id = f"{id_of(meter)[: ID_LENGTH_MAX - 3]}-{next(numbers)}"
        # Readings that are missing within the first or last day are a gap, not a late entry.
        participants[unique_id] = Participant(
            id=unique_id,
            name=meter,
            series=keys,
            is_solar="export" in keys and is_solar(hours, keys["export"].energy_wh),
            first_day=data.days[whole[0]] if whole and whole[0] > days[0] + 1 else None,
            last_day=data.days[whole[-1]] if whole and whole[-1] < days[-1] - 1 else None,
        )
    return list(participants.values())


def _assign_keys(by_role: Mapping[Role, MeterSeries]) -> dict[str, MeterSeries]:
    """Map a member's meter series to the scenario keys `import`, `export`, `load` and `pv`."""
    imported, load = by_role.get(Role.IMPORT), by_role.get(Role.LOAD)
    export, generation = by_role.get(Role.EXPORT), by_role.get(Role.GENERATION)
    if export:
        keys = {"import": imported or load, "export": export, "pv": generation}
    elif generation or not imported:
        keys = {"load": load or imported, "pv": generation}
    else:
        keys = {"import": imported}
    if (imported or load) and not any(s.energy_wh.any() for s in (export, generation) if s):
        # With a column of zeros, the home would count as a PV owner and get the common battery.
        keys |= {"export": None, "pv": None}
    return {key: series for key, series in keys.items() if series}
