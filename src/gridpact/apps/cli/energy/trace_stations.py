"""`trace --stations`: a grid operator's stations, from its few meters to files and a page."""

from typing import TYPE_CHECKING, Any

import typer

from gridpact.apps.cli.output import print_json, print_rows
from gridpact.core.text.amounts import count_text, counted
from gridpact.simulation.reports.carbon.station_files import write_station_files
from gridpact.simulation.reports.carbon.station_summary import (
    describe_period,
    list_gaps,
    summarize_stations,
)

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.energy.carbon.stations.tracing import StationCarbon

EXTREMES_SHOWN = 5
"""Number of stations that a long list shows at each end."""


def report_stations(
    result: StationCarbon,
    notes: Sequence[str],
    out: Path | None,
    plot: Path | None,
    *,
    as_json: bool,
) -> None:
    """Write the stations' files and page if they are asked for, and print the summary."""
    summary = summarize_stations(result)
    summary["notes"] = list(notes)
    if out is not None:
        summary["out"] = str(write_station_files(out, result))
    if plot is not None:
        from gridpact.simulation.reports.carbon.station_page import write_station_page

        has_files = out is not None and out.resolve() == plot.resolve()
        summary["page"] = str(write_station_page(plot, result, has_files=has_files))
    if as_json:
        print_json(summary)
        return
    for note in notes:
        typer.echo(note)
    stations = counted(len(result.stations), "station")
    typer.echo(f"{stations}, {describe_period(result)}")
    typer.echo(
        f"{count_text(summary['traced_slots'])} of {counted(summary['slots'], 'slot')} traced; "
        f"{100 * result.estimated_share:.0f} % of the consumption is estimated"
    )
    _print_means(summary["stations"])
    for line in list_gaps(result):
        typer.echo(line)
    if "out" in summary:
        typer.echo(f"{counted(len(result.stations), 'file')} written to {summary['out']}")
    else:
        typer.echo("--out FOLDER writes a file for each station")
    if "page" in summary:
        typer.echo(f"page written to {summary['page']}")


def _print_means(stations: Sequence[dict[str, Any]]) -> None:
    columns = ("incoming", "street", "import")
    ranked = sorted(stations, key=lambda station: station["incoming_g_per_kwh"] or 0)
    rows = [
        [station["station"], *(_format_mean(station[f"{name}_g_per_kwh"]) for name in columns)]
        for station in ranked
    ]
    hidden = len(rows) - 2 * EXTREMES_SHOWN
    if hidden > 1:
        rows[EXTREMES_SHOWN:-EXTREMES_SHOWN] = [[f"({hidden} more)", "...", "...", "..."]]
    print_rows([["mean g/kWh", *columns], *rows])


def _format_mean(grams: int | None) -> str:
    return "-" if grams is None else str(grams)
