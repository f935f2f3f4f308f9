"""`trace`: trace carbon from sources to loads through solved power flows."""

from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, cast

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json, print_rows, progress_bar
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from gridpact.energy.carbon.io.flow_series import FlowSeries
    from gridpact.energy.carbon.series import TracedPart

SHOWN_MAX = 40
"""Maximum number of rows printed per table; `--json` includes all."""
TABLES = {
    "buses": ("bus", "t_per_mwh"),
    "sources": ("source", "kind", "bus", "p_mw", "t_per_h"),
    "loads": ("load", "kind", "bus", "p_mw", "t_per_h"),
    "branches": ("branch", "p_from_mw", "loss_mw", "t_per_mwh", "loss_t_per_h"),
}
"""Tables printed for a single snapshot, with their columns."""
HEADINGS = {
    "t_per_mwh": "g CO2/kWh",
    "p_mw": "MW",
    "t_per_h": "t CO2/h",
    "p_from_mw": "MW",
    "loss_mw": "MW lost",
    "loss_t_per_h": "t CO2/h lost",
}
"""Printed names of the columns with a unit."""


def trace(
    file: Annotated[
        str,
        typer.Argument(
            help="Power flows to trace: solved flows (.json, .jsonl), pandapower JSON, a CSV "
            "folder, or a network such as csv:FOLDER or pgm:FILE."
        ),
    ],
    factor: Annotated[
        list[str] | None,
        typer.Option(
            help="Emission factor of a source, as ID=t/MWh, ID=LOW..HIGH or ID=technology. ID may "
            "also be import or generation. Repeatable."
        ),
    ] = None,
    imports: Annotated[
        Path | None,
        typer.Option(
            help="Carbon intensity of grid imports over time: a published series with the unit in "
            "its header, start,mg_per_kwh, or a folder of such files."
        ),
    ] = None,
    injections: Annotated[
        Path | None,
        typer.Option(
            help="Load and generation per bus over time (CSV): "
            "start,bus,load_mw,load_mvar,generated_mw. With --stations: an export of your meters, "
            "or a folder of exports."
        ),
    ] = None,
    stations: Annotated[
        Path | None,
        typer.Option(
            help="Table of a grid operator's stations: station,bus,annual_mwh,pv_kw,technology. "
            "Stations without a meter are estimated."
        ),
    ] = None,
    settings: Annotated[
        list[str] | None,
        typer.Option(
            "--set",
            metavar="KEY=VALUE",
            help="With --stations: a detail that the meters' export does not state, such as "
            "unit=mw or time_zone=UTC. Repeatable.",
        ),
    ] = None,
    at: Annotated[
        str | None, typer.Option(help="Start time of a single snapshot, such as 2024-06-01T12:00Z.")
    ] = None,
    meters: Annotated[
        str,
        typer.Option(
            help="Metering of buses with both load and generation: gross (the load draws the bus's "
            "mix) or net (local generation serves it first)."
        ),
    ] = "gross",
    hours: Annotated[
        float | None, typer.Option(help="Duration of a single snapshot, in hours. Default: 1.")
    ] = None,
    out: Annotated[
        Path | None,
        typer.Option(
            help="Folder for CSV tables of buses, loads, sources and branches; with --stations, "
            "for each station's file."
        ),
    ] = None,
    plot: Annotated[
        Path | None,
        typer.Option(
            help="Folder for an HTML report with time series, a map and the flows; with "
            "--stations, with each station's curve."
        ),
    ] = None,
    as_json: Json = False,
) -> None:
    """Trace carbon emissions from sources to buses, loads and losses through power flows.

    Example: `gridpact market trace flow.json`, `gridpact market trace year.jsonl --out out/carbon`
    or `gridpact market trace csv:grid --injections loads.csv --factor import=0.4`
    """
    from gridpact.energy.carbon.io.flow_series import Intensities, parse_factor
    from gridpact.energy.carbon.io.intensity_series import read_intensity_series
    from gridpact.energy.carbon.io.solved_flow_reference import load_flow_series, parse_read_options

    factors = dict(parse_factor(text) for text in factor or [])
    options = parse_read_options(meters, injections, at, hours)
    if stations is not None:
        from gridpact.apps.cli.energy.trace_stations import report_stations
        from gridpact.apps.cli.simulation.init import profile_keys
        from gridpact.energy.carbon.stations.inputs import load_inputs
        from gridpact.energy.carbon.stations.tracing import trace_stations

        keys = profile_keys(settings or [])
        with progress_bar("tracing", quiet=as_json) as report:
            inputs = load_inputs(file, stations, options, imports, factors, keys)
            traced = trace_stations(inputs.region, inputs.meters, inputs.import_t_per_mwh, report)
        report_stations(traced, inputs.notes, out, plot, as_json=as_json)
        return
    if settings:
        message = "describes the meters of --stations; add that option, or leave this one out"
        raise InputError([Problem("--set", message)])
    import_intensity = None if imports is None else read_intensity_series(imports)
    with progress_bar("tracing", quiet=as_json):
        series = load_flow_series(file, options, Intensities(factors, import_intensity))
        with ExitStack() as open_files:
            result = _trace_to_outputs(file, series, out, plot, open_files)
    result["left_out"] = list(series.left_out)
    if as_json:
        print_json(result)
        return
    if not series.many:
        _print_snapshot(result)
    else:
        from gridpact.simulation.reports.carbon.summary import summary_lines

        typer.echo("\n".join(summary_lines(result)))
    for element in series.left_out:
        typer.echo(f"left out: {element}")
    for name in ("out", "page"):
        if name in result:
            typer.echo(f"{'tables' if name == 'out' else 'page'} written to {result[name]}")


def _trace_to_outputs(
    file: str, series: FlowSeries, out: Path | None, plot: Path | None, open_files: ExitStack
) -> dict[str, object]:
    """Trace carbon through a time series in chunks, and pass each to the requested outputs."""
    from gridpact.energy.carbon.series import trace_series
    from gridpact.simulation.reports.carbon.page import CarbonRecord, write_carbon_page
    from gridpact.simulation.reports.carbon.summary import CarbonSummary
    from gridpact.simulation.reports.carbon.tables import carbon_files

    tables = None
    if out is not None:
        tables = open_files.enter_context(carbon_files(out, stores=bool(series.stores)))
    record = None if plot is None else CarbonRecord(series.network, series.hours)
    summary = CarbonSummary(series.network, series.hours)
    last = None
    for part in trace_series(series.network, series.parts, series.stores, series.hours):
        last = part
        summary.add(part)
        if tables is not None:
            tables.add(part)
        if record is not None:
            record.add(part)
    if series.many or last is None:
        result = summary.json(file, series.expected_snapshots)
    else:
        result = _encode_snapshot(file, last, series.hours)
        whole = summary.json(file)
        result |= {name: whole[name] for name in ("stores", "gaining_branches")}
    if out is not None:
        result["out"] = str(out)
    if plot is not None and record is not None:
        result["page"] = str(write_carbon_page(plot, record))
    return result


def _encode_snapshot(file: str, part: TracedPart, hours: float) -> dict[str, object]:
    """Return the results of a single snapshot, with None for elements without flow."""
    from gridpact.energy.carbon import allocate
    from gridpact.simulation.reports.carbon.summary import rows_of
    from gridpact.simulation.reports.carbon.tables import frames_of

    frames = frames_of(part)
    frames["branches"] = frames["branches"].drop("p_to_mw")
    result: dict[str, object] = {"file": file}
    result |= {name: rows_of(frames[name]) for name in TABLES}
    result["residual_t_per_h"] = float(part.low.residual_t_per_h[0])
    if (part.low.source_t_per_h == part.high.source_t_per_h).all():
        allocation = allocate(part.low, hours)
        names = ("generated_ug", "imported_ug", "consumed_ug", "lost_ug")
        result["allocation"] = {
            name: getattr(allocation, name)
            for name in (*names, "stored_ug", "exported_ug", "residual_ug")
        }
    return result


def _print_snapshot(result: dict[str, object]) -> None:
    for name, columns in TABLES.items():
        rows = result[name]
        shown = [row for row in rows if row.get("p_mw", 1.0) != 0.0]  # type: ignore[attr-defined]
        cells = ([_format_cell(row, column) for column in columns] for row in shown[:SHOWN_MAX])
        print_rows([[HEADINGS.get(column, column) for column in columns], *cells])
        if len(shown) > SHOWN_MAX:
            typer.echo(f"  and {len(shown) - SHOWN_MAX} more; --json has all")
        typer.echo()
    if "allocation" in result:
        _print_balance(cast("dict[str, int]", result["allocation"]))
    from gridpact.simulation.reports.carbon.summary import gaining_lines

    for line in gaining_lines(result["gaining_branches"]):  # type: ignore[arg-type]
        typer.echo(line)


def _print_balance(masses_ug: dict[str, int]) -> None:
    """Print where the snapshot's carbon came from and where it went, in one suitable unit."""
    largest_ug = max(masses_ug.values())
    units = (("t", 10**12), ("kg", 10**9))
    unit, unit_ug = next((pair for pair in units if largest_ug >= pair[1]), ("g", 10**6))
    rows = [
        [name.removesuffix("_ug").replace("residual", "unaccounted"), f"{mass_ug / unit_ug:,.2f}"]
        for name, mass_ug in masses_ug.items()
    ]
    print_rows([["balance", f"{unit} CO2"], *rows])


def _format_cell(row: dict[str, object], column: str) -> str:
    value = row[column]
    if value is None:
        return "-"
    if not isinstance(value, float):
        return str(value)
    bounds = [bound for bound in (value, row.get(f"{column}_max")) if isinstance(bound, float)]
    if column == "t_per_mwh":
        return "..".join(f"{1000 * bound:.1f}" for bound in bounds)
    # A street's powers are kilowatts, so small values get more decimals.
    return "..".join(f"{bound:.{6 if 0 < abs(bound) < 0.05 else 2}f}" for bound in bounds)
