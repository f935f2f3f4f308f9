"""`route`: compute the network paths of traded energy."""

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json, print_rows
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from collections.abc import Collection

    from gridpact.simulation.runner.paths import RoutedSlot

SHOWN_MAX = 40
"""Maximum number of paths printed; `--json` includes all."""


def route(
    grid: Annotated[str, typer.Argument(help="Network: csv:FOLDER, pandapower:FILE, pgm:FILE.")],
    trades: Annotated[
        Path, typer.Argument(help="Trades of one slot (CSV): trade,seller_bus,buyer_bus,energy_wh.")
    ],
    method: Annotated[
        str,
        typer.Option(
            help="Routing method: greedy (one trade at a time) or optimal (minimum losses)."
        ),
    ] = "greedy",
    slot_length_s: Annotated[
        int, typer.Option(min=1, max=86_400, help="Length of the slot, in seconds.")
    ] = (900),
    outage: Annotated[
        list[str] | None, typer.Option(help="Id of a branch that is out of service. Repeatable.")
    ] = None,
    as_json: Json = False,
) -> None:
    """Route one slot's trades over a network, and report undeliverable energy with the cause.

    Example: `gridpact market route csv:grid trades.csv` or
    `gridpact market route csv:grid trades.csv --outage line-3 --json`
    """
    from gridpact.core.model.routes import RoutingMethod
    from gridpact.energy.grid import load_network
    from gridpact.energy.grid.outages import with_outages
    from gridpact.energy.grid.route_network import route_network
    from gridpact.energy.routing.bus_trades import read_bus_trades
    from gridpact.simulation.runner.paths import route_slot

    methods = {option.name.lower(): option for option in RoutingMethod}
    if method not in methods:
        message = f"{method!r} is not allowed; allowed: {' | '.join(methods)}"
        raise InputError([Problem("--method", message)])
    network = with_outages(load_network(grid, Path()), outage or [])
    buses = {bus.bus_id for bus in network.buses}
    bus_trades = read_bus_trades(trades, buses)
    result = _encode_routing(route_slot(network, bus_trades, methods[method], slot_length_s))
    if as_json:
        print_json({"network": grid, "trades": str(trades), "method": method} | result)
        return
    _print_routing(result, buses, route_network(network).busbars)


def _encode_routing(slot: RoutedSlot) -> dict[str, Any]:
    """Return the routing result as a JSON object."""
    return {
        "paths": [
            {"trade": trade.trade, "energy_wh": part.energy_wh, "branches": part.branches}
            for trade in slot.queue.trades
            for part in trade.paths
        ],
        "undelivered": [
            {
                "trade": shortfall.trade,
                "energy_wh": shortfall.energy_wh,
                "bound_by": shortfall.bound_by,
            }
            for shortfall in slot.undelivered
        ],
        "losses_wh": slot.losses_uwh / 1e6,
        "loading_max_percent": slot.peak.loading_percent if slot.peak else None,
        "loading_max_branch": slot.peak.branch if slot.peak else "",
        "queue_hash": slot.queue_hash.hex(),
    }


def _print_routing(
    result: dict[str, Any], buses: Collection[str], supplied: Collection[str]
) -> None:
    paths = result["paths"]
    rows = [["trade", "Wh", "branches"]]
    rows += [
        [str(path["trade"]), str(path["energy_wh"]), " > ".join(path["branches"]) or "same place"]
        for path in paths[:SHOWN_MAX]
    ]
    print_rows(rows)
    if len(paths) > SHOWN_MAX:
        typer.echo(f"and {len(paths) - SHOWN_MAX} more; --json has all")
    for shortfall in result["undelivered"]:
        constraint = shortfall["bound_by"]
        cut_off = constraint in buses and constraint not in supplied
        reason = f"{constraint} has no path to an external grid" if cut_off else constraint
        typer.echo(
            f"trade {shortfall['trade']}: {shortfall['energy_wh']} Wh cannot be delivered: {reason}"
        )
    typer.echo(f"losses on these paths {result['losses_wh']:.3f} Wh")
    if result["loading_max_branch"]:
        typer.echo(
            f"highest loading by power flow {result['loading_max_percent']:.1f} %, "
            f"{result['loading_max_branch']}"
        )
    typer.echo(f"hash of the paths {result['queue_hash']}")
