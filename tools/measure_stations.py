"""Measure the error and the cost of `gridpact market trace --stations`.

    python tools/measure_stations.py error FOLDER [SIMBENCH_CODE ...]    needs the extra simbench
    python tools/measure_stations.py month FOLDER

Both write an operator's files into FOLDER, and run the command on them. `month` also leaves
loads.csv there, with which any release traces the same month from all loads.
"""

import os
import subprocess
import sys
import warnings
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np
import polars as pl

from gridpact.energy.carbon import MeterPolicy, trace
from gridpact.energy.carbon.io.solved_flow_grid import flow_to_trace, node_indices
from gridpact.energy.grid import GridModel, load_network

if TYPE_CHECKING:
    from gridpact.core.model.carbon import FloatArray

GRIDS = ("1-MV-rural--0-sw", "1-MV-semiurb--0-sw", "1-MV-urban--0-sw")
SAMPLE_STEP = 17
"""Every so many quarter hours are traced. It is coprime to 96, so all times of day occur."""
NOISE = 0.25
"""Standard deviation of each station's load and solar output around its profile, per slot."""
COLUMNS = ["station", "bus", "annual_mwh", "pv_kw", "technology"]
COMMAND = [sys.executable, "-m", "gridpact", "market", "trace"]
FILES = ["--stations", "stations.csv", "--injections", "meters.csv", "--imports", "imports.csv"]


def list_starts(count: int) -> list[str]:
    """Return the starts of consecutive quarter hours."""
    starts = np.datetime64("2026-05-31T22:00:00") + np.arange(count) * np.timedelta64(15, "m")
    return [f"{start}Z" for start in starts]


def write_inputs(
    folder: Path, rows: list[Any], meters_mw: dict[str, FloatArray], import_g: FloatArray
) -> None:
    """Write the table of stations, the meters and the intensity of the import."""
    starts = list_starts(len(import_g))
    pl.DataFrame(rows, COLUMNS, orient="row").write_csv(folder / "stations.csv")
    meters = {f"{name} (kW)": 1000 * power for name, power in meters_mw.items()}
    pl.DataFrame({"start": starts, **meters}).write_csv(folder / "meters.csv", float_precision=2)
    milligrams = np.rint(1000 * import_g).astype(np.int64)
    pl.DataFrame({"start": starts, "mg_per_kwh": milligrams}).write_csv(folder / "imports.csv")


def measure_error(folder: Path, code: str) -> None:
    """Compare the stations' files with a trace that knows every load and plant."""
    import pandapower
    import simbench

    folder.mkdir(parents=True, exist_ok=True)
    net = simbench.get_simbench_net(code)
    profiles = simbench.get_absolute_values(net, profiles_instead_of_study_cases=True)
    year_mw = profiles["load", "p_mw"].to_numpy()
    output_mw = profiles["sgen", "p_mw"].to_numpy()[::SAMPLE_STEP].clip(0)
    renewables = net.profiles["renewables"].iloc[::SAMPLE_STEP]
    del net["profiles"]
    pandapower.to_json(net, str(folder / "net.json"))
    model = GridModel(load_network("pandapower:net.json", folder))
    rng = np.random.default_rng(1)
    load, reactive, own, plants = np.zeros((4, len(output_mw), len(model.position)))
    annual_mwh, solar_kw = np.zeros((2, len(model.position)))
    for column, bus_id in enumerate(net.load.bus):
        bus = model.position[f"bus-{bus_id}"]
        noise = rng.normal(1, NOISE, len(load)).clip(0)
        load[:, bus] += noise * year_mw[::SAMPLE_STEP, column]
        reactive[:, bus] += noise * profiles["load", "q_mvar"].to_numpy()[::SAMPLE_STEP, column]
        annual_mwh[bus] += 8760 * year_mw[:, column].mean()
    rows: list[Any] = []
    meters = {}
    for column, plant in enumerate(net.sgen.itertuples()):
        bus = model.position[f"bus-{plant.bus}"]
        if plant.type == "lv_RES":  # The roofs behind a station, which have no meter here.
            own[:, bus] += rng.normal(1, NOISE, len(load)).clip(0) * output_mw[:, column]
            solar_kw[bus] += 1000 * plant.p_mw
            continue
        plants[:, bus] += output_mw[:, column]
        meters[f"plant {column}"] = -output_mw[:, column]
        is_solar = plant.profile.startswith("PV")
        # All of SimBench's plants are renewable, and so have the factor of hydropower.
        kind = (1000 * plant.p_mw, "pv-utility") if is_solar else (0.0, "hydro")
        rows.append((f"plant {column}", f"bus-{plant.bus}", 0.0, *kind))
    solar = renewables.filter(regex="^PV")
    if solar.empty:  # The urban grid has no solar plant, so one roof gets a meter.
        solar = renewables.filter(regex="^lv")
        meters["roof"] = -0.1 * solar.to_numpy()[:, 0]
        rows.append(("roof", "", 0.0, 100.0, "pv-rooftop"))
    # An invented national series, which falls with SimBench's wind and sun.
    wind = renewables.filter(regex="^WP").mean(axis=1).fillna(0.0)
    sun = solar.mean(axis=1)
    import_g = np.rint((520 - 330 * wind - 300 * sun).to_numpy().clip(80))
    flow = model.flow(1e6 * (load - own - plants), 1e6 * reactive)
    meters[flow.external_grid_ids[0]] = flow.p_external_mw[:, 0]
    surplus_w = 1e6 * (plants + (own - load).clip(0))
    solved = flow_to_trace(model.network, flow, surplus_w, MeterPolicy.GROSS)
    factors = np.zeros(solved.p_source_mw.shape)
    factors[:, 0] = import_g / 1000
    at_bus = 1000 * trace(solved, factors).bus_t_per_mwh[:, node_indices(flow)]
    buses = np.flatnonzero(annual_mwh)
    truth = np.where(own > load, 0.0, at_bus)[:, buses]
    rows += [(f"s{bus}", flow.bus_ids[bus], annual_mwh[bus], solar_kw[bus], "") for bus in buses]
    write_inputs(folder, rows, meters, import_g)
    subprocess.run([*COMMAND, "net.json", *FILES, "--out", "public"], cwd=folder, check=True)
    files = (pl.read_csv(folder / f"public/stations/s{bus}.csv") for bus in buses)
    traced = np.column_stack([file[:, 1].cast(pl.Float64).to_numpy() for file in files])
    errors = np.abs(traced - truth)
    print(
        f"{code}: {len(buses)} stations, {len(meters)} meters, {len(truth)} slots, of which "
        f"{np.isnan(traced).all(axis=1).sum()} are empty. Mean error in g/kWh: "
        f"{np.nanmean(errors):.1f}; at the worst station {np.nanmean(errors, axis=0).max():.1f}; "
        f"of the import's intensity {np.nanmean(np.abs(import_g[:, np.newaxis] - truth)):.1f}"
    )


def measure_month(folder: Path) -> None:
    """Time 30 days of 200 stations on ten feeders, which end in wind and gas plants."""
    (folder / "grid").mkdir(parents=True, exist_ok=True)
    rng = np.random.default_rng(1)
    names = [f"Station {feeder + 1}.{place + 1}" for feeder in range(10) for place in range(20)]
    feeds = ["werk" if i % 20 == 0 else names[i - 1] for i in range(len(names))]
    pl.DataFrame({"bus": ["werk", *names], "vn_kv": 20}).write_csv(folder / "grid/buses.csv")
    cable = {"length_km": 0.5, "r_ohm_per_km": 0.2, "x_ohm_per_km": 0.1}
    lines = pl.DataFrame({"line": names, "from_bus": feeds, "to_bus": names, **cable})
    lines.write_csv(folder / "grid/lines.csv")
    (folder / "grid/external_grids.csv").write_text("external_grid,bus\nupstream,werk\n")
    hours = np.arange(30 * 96) / 4
    sun = 0.7 * np.sin((hours - 6) * np.pi / 14 % (24 * np.pi / 14)).clip(0)
    sun *= rng.uniform(0.2, 1, 30).repeat(96)
    wind = (0.3 + 0.25 * np.sin(hours / 19) + 0.2 * np.sin(hours / 7)).clip(0)
    annual_mwh, solar_kw = rng.uniform(300, 1500, 200).round(), rng.uniform(0, 300, 200).round()
    load = np.outer(1 - 0.35 * np.cos(hours * np.pi / 12), annual_mwh / 8760)
    load *= rng.normal(1, NOISE, load.shape).clip(0)
    generated = np.outer(sun, solar_kw / 1000)
    rows: list[Any] = [(n, n, annual_mwh[i], solar_kw[i], "") for i, n in enumerate(names)]
    rows.append(("roof", "", 0.0, 100.0, "pv-rooftop"))
    meters = {names[i]: load[:, i] - generated[:, i] for i in range(0, 200, 20)}
    meters["roof"] = -0.1 * sun
    for bus, technology in ((19, "wind-onshore"), (59, "wind-onshore"), (99, "gas-combined-cycle")):
        output = 4 * wind if technology == "wind-onshore" else 1.0 * (sun < 0.1)
        generated[:, bus] += output
        meters[f"Plant {bus}"] = -output
        rows.append((f"Plant {bus}", names[bus], 0.0, 0.0, technology))
    model = GridModel(load_network("csv:grid", folder))
    net_w = 1e6 * np.pad(load - generated, ((0, 0), (1, 0)))
    meters["upstream"] = model.flow(net_w).p_external_mw[:, 0]
    write_inputs(folder, rows, meters, np.rint(480 - 300 * wind - 250 * sun))
    every_load = {"start": np.repeat(list_starts(len(hours)), 200), "bus": names * len(hours)}
    every_load |= {"load_mw": load.ravel(), "generated_mw": generated.ravel()}
    pl.DataFrame(every_load).write_csv(folder / "loads.csv", float_precision=5)
    all_loads = ["--injections", "loads.csv", "--imports", "imports.csv", "--meters", "net"]
    for options in (
        [*FILES, "--out", "public", "--plot", "public"],
        [*all_loads, "--factor", "generation=0"],
    ):
        child = subprocess.Popen([*COMMAND, "grid", *options], cwd=folder)
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
        print(
            f"{options[0]}: exit code {child.returncode}, "
            f"{usage.ru_utime + usage.ru_stime:.1f} processor seconds, {usage.ru_maxrss // 1024} MB"
        )


if __name__ == "__main__":
    warnings.simplefilter("ignore")  # simbench uses deprecated features of pandas.
    match sys.argv[1:]:
        case ["error", place, *codes]:
            for grid_code in codes or GRIDS:
                measure_error(Path(place) / grid_code, grid_code)
        case ["month", place]:
            measure_month(Path(place))
        case _:
            sys.exit(__doc__)
