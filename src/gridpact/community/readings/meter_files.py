"""Read meter files, and find the metering point of each series in the member table."""

from __future__ import annotations

import re
from datetime import timedelta
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.community.membership.types import key_of
from gridpact.community.readings.operator_report import map_report
from gridpact.community.readings.series import Readings
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Quality
from gridpact.core.text.amounts import energy_text
from gridpact.energy.metering.adapters.eda_report import adapt_reports
from gridpact.energy.metering.directions import home_in, role_in
from gridpact.energy.metering.member_detection import id_of
from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.series_names import within_file
from gridpact.energy.metering.types import Flag
from gridpact.energy.tables.calendar import parse_zone
from gridpact.energy.tables.reader import open_table
from gridpact.simulation.scenario.loader import load_scenario
from gridpact.simulation.scenario.survey import survey

if TYPE_CHECKING:
    from collections.abc import Sequence

    from numpy.typing import NDArray

    from gridpact.community.membership.types import Holding, Member
    from gridpact.core.model import Member as Metered
    from gridpact.energy.metering.types import FileFormat, ReadOptions
    from gridpact.energy.tables.reader import MeterTable

NUMBER_LETTERS = 8
"""A metering point of so many letters and digits is found inside other text."""


class MeterFiles(NamedTuple):
    """The members' readings in some meter files."""

    readings: Readings
    formats: Sequence[FileFormat]
    notes: list[str]
    """Sentences on how the files were read."""
    warnings: list[str]
    """Sentences on energy that was skipped."""


def read_member_readings(
    files: Sequence[Path], members: Sequence[Member], options: ReadOptions
) -> MeterFiles:
    """Read the consumption and feed-in of the members' metering points.

    The grid operator's reports also say how it was split. In other files a missing reading takes
    the energy of the week or day before, if there is any, and counts as unread.

    Args:
        options: for the reader.
    Returns:
        the readings, how files were read, and whose energy was left out.
    Raises:
        InputError: a file cannot be read, or no series is a member's.
    """
    time_zone, keys = options.time_zone, options.settings
    tables = [open_table(path) for path in files]
    others = [table.path.name for table in tables if adapt_reports([table]) == [table]]
    if not others:
        data = read_meter_files(files, options)
        if report := map_report(data, members, parse_zone(time_zone)):
            return MeterFiles(report, data.formats, list(data.notes), [])
    if len(others) < len(tables):
        message = "has no allocation as other files have; give reports alone, or meter files alone"
        raise InputError([Problem(others[0], message)])
    whose = _Whose(members, tables)
    with TemporaryDirectory() as aside:
        form = {"gaps": "leave", **keys}
        found = survey(files, Path(aside), time_zone, form, whose.point_in)
        path = Path(aside) / "scenario.toml"
        path.write_text(found.scenario, encoding="utf-8")
        scenario, profiles = load_scenario(path), found.profiles
    remarks: list[str] = []
    holdings = {one.point: one for member in members for one in member.holdings}
    points = sorted(holdings)
    taken, fed_in = seen = np.zeros((2, len(points), len(profiles.slots)), dtype=np.int64)
    unread = np.ones(taken.shape, dtype=np.bool_)
    read: dict[tuple[int, int], tuple[str, NDArray[np.bool_]]] = {}
    """Column and times of what was read, by direction and metering point."""
    day_of = np.repeat(np.arange(len(profiles.days)), [end - start for start, end in profiles.days])
    days = [scenario.first_day + timedelta(days=day) for day in range(len(profiles.days))]
    for row, home in enumerate(scenario.members):
        away = [day < (home.from_day or day) or day > (home.to_day or day) for day in days]
        lacking = (profiles.quality[row] == Quality.SUBSTITUTED) | np.array(away)[day_of]
        energies_wh = profiles.load_wh[row], profiles.pv_wh[row]
        if not home.registers:  # panels behind the meter: the home uses their energy first
            net_wh = energies_wh[0] - energies_wh[1]
            energies_wh = net_wh.clip(0), (-net_wh).clip(0)
        for way, column in enumerate((home.load_column, home.pv_column)):
            owned = [holdings[point] for point in whose.points(home, column)] if column else []
            fits, into = _fitting(owned, way, column)
            if fits:
                place = points.index(fits[0].point)
                before, known = read.get((into, place), ("", lacking))
                if before and len(owned) == 1 and not (known | lacking).all():
                    message = (
                        f"{before} and {column} have other values for the same times; give the "
                        "right one alone"
                    )
                    raise InputError([Problem(fits[0].point, message)])
                read[into, place] = column, known & lacking
                seen[into, place] += energies_wh[way]
                unread[place] &= lacking
            elif energies_wh[way].any():
                remarks.append(_left_out(column, int(energies_wh[way].sum()), way, owned))
    if unread.all():
        names = ", ".join(home.label or home.participant_id for home in scenario.members[:5])
        message = f"no series is a member's; the files have {names}; the member table {points[:3]}"
        raise InputError([Problem(files[0].name, message)])
    if not fed_in.any() and not _tells_ways(members, scenario.members):
        message = (
            "says of no metering point whether it takes energy or feeds it in, and "
            f"{others[0]} does not tell; add a column 'Richtung' or 'direction' with consumption "
            "or generation"
        )
        raise InputError([Problem("member table", message)])
    starts_s = np.array([slot.start_s for slot in profiles.slots], dtype=np.int64)
    nothing = np.zeros_like(taken)
    wh = np.stack([taken, nothing, fed_in, nothing])
    firsts = [first for first, _ in profiles.days]
    flags = np.where(unread, Flag.MISSING, Flag.MEASURED).astype(np.uint8)
    readings = Readings(points, days, firsts, starts_s, wh, flags)
    return MeterFiles(readings, [], list(found.about_files), remarks)


def _tells_ways(members: Sequence[Member], homes: Sequence[Metered]) -> bool:
    """Tell whether the member table, or the name of any series, has a direction."""
    columns = (column for home in homes for column in (home.load_column, home.pv_column))
    return any(one.takes != one.gives for member in members for one in member.holdings) or any(
        role_in(column.rpartition("/")[2]) for column in columns if column
    )


def _fitting(owned: list[Holding], way: int, column: str) -> tuple[list[Holding], int]:
    """Return the metering points that a series can be, and whether it was taken, 0, or fed in, 1.

    The member table knows better than a name that hardly tells the direction.
    """
    fits = [one for one in owned if (one.takes, one.gives)[way]]
    role = role_in(column.rpartition("/")[2])  # without the name of its file
    return (owned, 1 - way) if not fits and role in {"", "load"} else (fits, way)


def _left_out(column: str, energy_wh: int, way: int, owned: Sequence[Holding]) -> str:
    """Write a sentence on a series that does not count, with the reason."""
    what = f"{column} {('took', 'fed in')[way]} {energy_text(energy_wh)}"
    if not owned:
        return f"{what} and is no metering point that takes part: left out"
    other = ("generation", "consumption")[way]
    return f"{what}, but the member table says {other} for {owned[0].point}: left out"


class _Whose:
    """Finds the metering points of series by numbers in names and files, else by members' names."""

    def __init__(self, members: Sequence[Member], tables: Sequence[MeterTable]) -> None:
        held = [(member.name, [one.point for one in member.holdings]) for member in members]
        self._points = {key_of(point): point for _, points in held for point in points}
        self._members = [(_words(name), points) for name, points in held]
        self._told = {table.path.stem: " ".join(table.told) for table in tables}

    def points(self, home: Metered, column: str) -> list[str]:
        """Return the metering points that a series can be; none for a stranger's."""
        above = (
            text
            for stem, text in self._told.items()
            if len(self._told) == 1 or within_file(column, stem) is not None
        )
        for text in (column, *above):
            if found := self._numbered(text):
                return found
        return self._called(home.participant_id, home.label)

    def point_in(self, column: str) -> str:
        """Return the metering point that a column's own name means; "" for none."""
        home = home_in(column)
        found = self._numbered(column) or (self._called(id_of(home), home) if home else [])
        return " ".join(found)

    def _numbered(self, text: str) -> list[str]:
        """Return the metering points whose numbers are in a text."""
        key = key_of(text)
        return [
            point
            for number, point in self._points.items()
            if len(number) >= NUMBER_LETTERS and number in key
        ]

    def _called(self, id_: str, label: str) -> list[str]:
        """Return the metering points that have a name, or whose member has."""
        if same := [point for point in self._points.values() if id_of(point) == id_]:
            return same
        # A surname will do where one member has it; `huber-2` is a second meter of huber.
        for words in map(_words, filter(None, (label, id_, re.sub(r"-\d+$", "", id_)))):
            named = [points for name, points in self._members if name == words]
            named = named or [points for name, points in self._members if words < name]
            if len(named) == 1:
                return named[0]
        return []


def _words(name: str) -> frozenset[str]:
    """Return the words of a name, however they are spelt and ordered."""
    return frozenset(id_of(name).split("-"))
