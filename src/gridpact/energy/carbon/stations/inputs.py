"""The operator's files and factors, read together for the tracing of its stations."""

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem, closest
from gridpact.core.text.amounts import counted
from gridpact.energy.carbon.io.intensity_series import read_intensity_series
from gridpact.energy.carbon.io.solved_flow_reference import find_network_reference
from gridpact.energy.carbon.stations.meters import read_meters
from gridpact.energy.carbon.stations.table import IMPORT, read_region
from gridpact.energy.grid import load_network

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from gridpact.core.model.carbon import FloatArray
    from gridpact.energy.carbon.io.solved_flow_reference import ReadOptions
    from gridpact.energy.carbon.stations.meters import Meters
    from gridpact.energy.carbon.stations.table import Region


@dataclass(frozen=True, slots=True)
class StationInputs:
    """Everything that `trace_stations` needs for T slots and E external grids."""

    region: Region
    meters: Meters
    import_t_per_mwh: FloatArray
    """Intensity of each external grid, shape (T, E); NaN where it is not known."""
    notes: tuple[str, ...]
    """How the files were read, and what was assumed."""


def load_inputs(
    reference: str,
    stations: Path,
    options: ReadOptions,
    imports: Path | None,
    intervals: Mapping[str, tuple[float, float]],
    settings: Mapping[str, str],
) -> StationInputs:
    """Read the network, the table of stations, the meters and the intensity of the import.

    Args:
        reference: the network, as `market trace` names it.
        options: the command's options, of which only `injections` applies.
        intervals: the bounds of each `--factor` in t/MWh, by name.
        settings: the `--set` options for the meter reader.

    Raises:
        InputError: an option or a file is faulty.
    """
    network = find_network_reference(reference, Path(reference))
    problems = list(_check_options(options, intervals))
    if network is None:
        message = "is no network; --stations needs a pandapower file, csv:FOLDER or pgm:FILE"
        problems.append(Problem(reference, message))
    if problems or network is None or options.injections is None:
        raise InputError(problems)
    factors = {name: low for name, (low, _) in intervals.items()}
    region = read_region(stations, load_network(network, Path()), factors)
    _check_factor_names(region, factors)
    meters = read_meters(options.injections, region, settings)
    notes = [
        *meters.notes,
        *_describe_plants(region),
        *_list_assumed_plants(region, meters, factors),
    ]
    notes += [f"left out: {element}" for element in region.network.unsupported]
    series = np.full(len(meters.starts_s), factors.get(IMPORT, np.nan))
    if imports is not None:
        published = read_intensity_series(imports)
        series = published.t_per_mwh(meters.starts_s.tolist(), meters.slot_s)
        if np.isnan(series).all():
            raise InputError([published.explain_gap(int(meters.starts_s[0]))])
        notes += published.notes.choices
        if faults := published.notes.faults:
            notes.append(f"skipped {counted(len(faults), 'faulty row')}, first {faults[0][1]}")
    grids = region.network.external_grids
    intensities = np.tile(series[:, np.newaxis], len(grids))
    for index in (index for island in region.islands for index in island.grids):
        grid = grids[index]
        own = factors.get(grid.external_grid_id, factors.get(grid.name))
        if own is not None:
            intensities[:, index] = own
        elif imports is None and IMPORT not in factors:
            message = "is needed with --stations; give a series of the import's intensity"
            raise InputError([Problem("--imports", f"{message}, or --factor import=0.4 in t/MWh")])
    return StationInputs(region, meters, intensities, tuple(notes))


def _check_options(
    options: ReadOptions, intervals: Mapping[str, tuple[float, float]]
) -> Iterator[Problem]:
    if options.injections is None:
        yield Problem("--injections", "is needed with --stations; give the export of your meters")
    for option, value in (("--at", options.at_s), ("--hours", options.hours)):
        if value is not None:
            yield Problem(option, "has no meaning here: the meters have their times; leave it out")
    for name, (low, high) in intervals.items():
        if low != high:
            message = "is an interval, but a station's file has one value; give a single factor"
            yield Problem(f"--factor {name}", message)


def _check_factor_names(region: Region, factors: Mapping[str, float]) -> None:
    known = [IMPORT, *(station.name for station in region.stations)]
    known += [
        n for grid in region.network.external_grids for n in (grid.external_grid_id, grid.name)
    ]
    problems = [
        Problem(
            f"--factor {name}",
            f"names no station or external grid{closest(name, known) or '; leave it out'}",
        )
        for name in factors
        if name not in known
    ]
    if problems:
        raise InputError(problems)


def _describe_plants(region: Region) -> Iterator[str]:
    """Name every plant, because a station whose `annual_mwh` was forgotten looks like one."""
    plants = [station for station in region.stations if station.is_plant]
    if stated := [plant.name for plant in plants if plant.technology]:
        yield f"plants, which have no annual_mwh and get no file: {', '.join(stated)}"
    for plant in plants:
        if not plant.technology:
            yield (
                f"{plant.name} has no annual_mwh, so it counts as a solar plant and gets no file; "
                "give its annual_mwh if it is a station, or else its technology"
            )


def _list_assumed_plants(
    region: Region, meters: Meters, factors: Mapping[str, float]
) -> Iterator[str]:
    for station in region.stations:
        is_stated = station.solar_w or station.technology or station.name in factors
        if not is_stated and (meters.stations_w.get(station.name, np.zeros(1)) < 0.0).any():
            yield (
                f"{station.name} feeds in, which counts as free of carbon; give its pv_kw or its "
                "technology"
            )
