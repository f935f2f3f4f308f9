"""`devnet --chains`: communities with a ledger each, and the parent chain that anchors them."""

import asyncio
import signal
from collections import Counter
from collections.abc import Coroutine, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING

import typer

from gridpact.apps.cli.output import print_json
from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.output_files import record_outputs, replace_output, require_output_folder

if TYPE_CHECKING:
    from rich.console import Console
    from rich.table import Table

    from gridpact.core.model import Scenario, SlotResult
    from gridpact.lab.chains import Communities
    from gridpact.node.devnet import Devnet
    from gridpact.node.rpc import NodeStatus
    from gridpact.simulation.outsourcing.jobs import OutsourcedRun

COMMAND = "devnet"
"""Name of a test network in the list of output files."""
TRACE = "trace"
"""Folder for the output of carbon tracing, beside the chains."""
REFRESH_S = 2.0
"""Interval between anchoring rounds and table refreshes."""


def chains_of(
    out: Path,
    engine: str,
    validators: int,
    chains: int,
    scenario: Scenario | None = None,
    *,
    replace: bool,
) -> Communities:
    """Return the networks in a folder, creating them if necessary.

    Args:
        out: the folder.
        engine: engine for new communities; empty selects the default.
        validators: number of validators of each new chain.
        chains: number of communities; 0 keeps the existing number.
        scenario: the scenario to trade, which requires new chains.
        replace: whether to first remove the existing networks, and nothing else.

    Raises:
        InputError: the folder holds a different number of communities, or unrelated files.
    """
    from gridpact.lab.chains import (
        CHAINS_MAX,
        MASTER,
        SLAVE_ENGINE,
        Communities,
        find_communities,
        make_communities,
    )
    from gridpact.lab.load import find_network, require_test_network

    existing = find_communities(out)
    count = chains or (len(existing.slaves) if existing is not None else 0)
    if not 1 <= count <= CHAINS_MAX:
        raise InputError([Problem("--chains", f"{count} is not in 1..{CHAINS_MAX}")])
    if existing is not None and not replace:
        if count != len(existing.slaves):
            text = (
                f"the number of communities in {out} is {len(existing.slaves)}; omit --chains, or "
                "add --replace"
            )
            raise InputError([Problem("--chains", text)])
        if scenario is not None:
            text = f"{out} already has chains, but trading needs new ones; add --replace"
            raise InputError([Problem("--trade", text)])
        return existing
    if existing is None:
        require_output_folder(out)
    else:
        # A folder of this name without the encrypted packages of a tracing job is the user's.
        replaced = {out / TRACE} if any((out / TRACE).glob("*/*.box")) else set()
        for network in existing.networks.values():
            require_test_network(network)
            replaced.update(network.homes.values())
        # A running validator changes its folder, which would then be kept.
        record_outputs(out, COMMAND, replaced)
    with replace_output(out, COMMAND, folders=["*/*"]) as aside:
        made = make_communities(aside, engine or SLAVE_ENGINE, validators, count, scenario)
    slaves = {name: find_network(out / name) for name in made.slaves}
    return Communities(out, find_network(out / MASTER), slaves)


@dataclass
class _ChainsStatus:
    """Figures of all chains for the table on the terminal."""

    anchored: dict[str, int] = field(default_factory=dict)
    """Height of the last anchored block, by community."""
    statuses: dict[str, NodeStatus | None] = field(default_factory=dict)
    """Status of the first validator of each chain."""
    slots: Counter[str] = field(default_factory=Counter)
    """Number of traded slots, by community."""
    traded_wh: Counter[str] = field(default_factory=Counter)
    planned: int = 0
    """Slots that each community trades."""
    trace: OutsourcedRun | None = None

    def add(self, community: str, done: int, planned: int, slot: SlotResult) -> None:
        """Record a traded slot."""
        self.slots[community], self.planned = done, planned
        self.traded_wh[community] += slot.traded_wh

    def progress(self) -> str:
        """Describe the slowest community's progress in steps of 10 %; empty when not trading."""
        if not self.planned or self.trace is not None:
            return ""
        percent = 10 * min(self.slots.values()) // self.planned * 10
        return (
            f"traded {percent} % of {self.planned} slots"
            if percent < 100
            else "closing and tracing"
        )


def run_chains(
    communities: Communities, seconds: float | None, scenario: Scenario | None, *, quiet: bool
) -> None:
    """Run all networks until they are stopped.

    Args:
        communities: the networks, not yet running.
        seconds: stop automatically after this time.
        scenario: trade its days in each community, trace their carbon, and stop.
        quiet: print one JSON object at the end instead of a table.

    Raises:
        GridpactError: a validator stopped unexpectedly.
    """
    from rich.console import Console

    state, console = _ChainsStatus(), Console(stderr=quiet, quiet=quiet)
    watching = _watch(communities, seconds, scenario, state, console)
    stopped = asyncio.run(run_networks(list(communities.networks.values()), watching))
    if quiet:
        print_json(_encode_status(state))
    elif state.trace is not None:
        if not console.is_terminal:
            console.line()  # `Live` ends the last line of its table on terminals only
        _print_trace(communities, state.trace)
    else:
        console.print("stopped; start it again with the same command")
    if stopped:
        raise GridpactError("\n".join(stopped))


async def run_networks(
    networks: Sequence[Devnet], watching: Coroutine[None, None, None]
) -> list[str]:
    """Run networks until `watching` finishes or times out, or Ctrl-C or SIGTERM arrives.

    Returns:
        The reasons why validators stopped unexpectedly.
    """
    from gridpact.node.devnet import LOG

    loop, running = asyncio.get_running_loop(), asyncio.current_task()
    if running is not None:  # as Ctrl-C does, also where a shell has started it in the background
        loop.add_signal_handler(signal.SIGTERM, running.cancel)
    for network in networks:
        network.start()
    stopped: list[str] = []
    try:
        await watching
    except KeyboardInterrupt, asyncio.CancelledError, TimeoutError:
        pass
    except GridpactError:
        if not any(network.stopped for network in networks):
            raise
    finally:
        stopped = [
            f"{network.why_stopped(name)}; see {network.homes[name] / LOG}"
            for network in networks
            for name in network.stopped
        ]
        stops = (asyncio.to_thread(network.stop) for network in networks)
        await asyncio.shield(asyncio.gather(*stops))
    return stopped


async def _watch(
    communities: Communities,
    seconds: float | None,
    scenario: Scenario | None,
    state: _ChainsStatus,
    console: Console,
) -> None:
    """Anchor the communities' blocks until a validator stops or all days are traded."""
    from rich.live import Live

    from gridpact.lab.chains import begin_anchoring
    from gridpact.lab.community_days import trace, trade
    from gridpact.simulation.outsourcing.anchorers import until_proved

    master = await communities.master.connect()
    engines = {name: await network.connect() for name, network in communities.slaves.items()}
    anchorers = await begin_anchoring(communities, master)
    if not console.is_terminal:
        console.print(f"{len(engines)} communities and their parent chain are up")
    trading, last_progress = None, ""
    if scenario is not None:
        console.print("trading begins; a day takes minutes")
        trading = asyncio.create_task(trade(engines, scenario, state.add))
    networks = communities.networks
    async with asyncio.timeout(seconds):
        with Live(console=console, auto_refresh=False) as live:
            while state.trace is None and not any(network.stopped for network in networks.values()):
                if trading is not None and trading.done():
                    state.trace = await trace(
                        trading.result(), anchorers, communities.folder / TRACE
                    )
                state.anchored = await anchorers.anchor(whole=state.trace is not None)
                if state.trace is not None:
                    await until_proved(communities.master.ledger())
                for name, network in networks.items():
                    state.statuses[name] = await network.status(next(iter(network.homes)))
                live.update(_build_table(communities, state), refresh=True)
                if not console.is_terminal and state.progress() not in ("", last_progress):
                    last_progress = state.progress()
                    console.print(last_progress)
                await asyncio.sleep(REFRESH_S)
    for engine in (master, *engines.values()):
        await engine.close()


def _build_table(communities: Communities, state: _ChainsStatus) -> Table:
    from rich.table import Table

    title = state.progress() or None
    table = Table(title=title, title_justify="left", box=None, pad_edge=False)
    for name in ("chain", "engine"):
        table.add_column(name)
    traded = ("slots", "kWh traded") if state.slots else ()
    for name in ("validators", "height", "anchored", *traded):
        table.add_column(name, justify="right")
    for name, network in communities.networks.items():
        status = state.statuses.get(name)
        cells = [
            "" if status is None else f"{status.height:,}",
            f"{state.anchored[name]:,}" if name in state.anchored else "",
        ]
        if name in state.slots:
            cells += [str(state.slots[name]), f"{state.traded_wh[name] / 1000:,.1f}"]
        table.add_row(name, network.engine, str(len(network.running)), *cells)
    return table


def _encode_status(state: _ChainsStatus) -> dict[str, object]:
    result: dict[str, object] = {
        "heights": {name: status and status.height for name, status in state.statuses.items()},
        "anchored": state.anchored,
    }
    if state.trace is not None:
        result["traded_wh"] = dict(state.traded_wh)
        result["trace"] = {
            "job": state.trace.key,
            "state": state.trace.job.state.name.lower(),
            "start_s": state.trace.job.terms.first_start_s,
            "load_t_per_h": state.trace.load_t_per_h,
            "loss_t_per_h": state.trace.loss_t_per_h,
        }
    return result


def _print_trace(communities: Communities, run: OutsourcedRun) -> None:
    """Print the tracing result and the commands that check it offline."""
    start = datetime.fromtimestamp(run.job.terms.first_start_s, UTC)
    master = communities.master.ledger().parent
    typer.echo(f"traced the slot of {start:%Y-%m-%d %H:%M} UTC over all chains")
    typer.echo(f"carbon of loads {run.load_t_per_h:.6f} t/h, of losses {run.loss_t_per_h:.6f} t/h")
    typer.echo(f"prove it with: gridpact ledger prove {master} --state {run.key} -o job.proof")
    for network in communities.slaves.values():
        ledger = network.ledger().parent
        typer.echo(f"check a chain with: gridpact ledger audit {ledger} --anchored {master}")
