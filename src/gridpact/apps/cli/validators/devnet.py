"""`validator devnet`: a network of validators on this machine, with a live table."""

import asyncio
from collections.abc import Mapping
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.output import print_json
from gridpact.apps.cli.validators.chains import COMMAND, chains_of, run_chains, run_networks
from gridpact.consensus.engines import ENGINES, NETWORK_ENGINES, REPLICA_ENGINES, VALIDATORS_MAX
from gridpact.core.errors import GridpactError, InputError, Problem, install
from gridpact.core.output_files import is_unused, record_outputs, replace_output

if TYPE_CHECKING:
    from rich.console import Console
    from rich.table import Table

    from gridpact.core.model import Scenario
    from gridpact.node.devnet import Devnet
    from gridpact.node.rpc import NodeStatus

ENGINE = "raft"
VALIDATORS = 3
"""Default number of validators in a new network."""
BUILT_IN = "built-in"
"""Value of `--trade` that selects the built-in scenario."""
REFRESH_S = 1.0
"""Interval between table refreshes."""


def devnet(
    context: typer.Context,
    out: Annotated[
        Path, typer.Option(help="Folder of the network; it is created if necessary.")
    ] = Path("out/devnet"),
    engine: Annotated[
        str, typer.Option(help=f"Consensus engine: {', '.join(NETWORK_ENGINES)}.")
    ] = ENGINE,
    validators: Annotated[
        int, typer.Option(help=f"Number of validators, up to {VALIDATORS_MAX}.")
    ] = VALIDATORS,
    chains: Annotated[
        int,
        typer.Option(
            help="Number of communities, each with a child chain anchored on a parent chain."
        ),
    ] = 0,
    trade: Annotated[
        str | None,
        typer.Option(
            help=f"With --chains: simulate this scenario (`{BUILT_IN}` or a TOML file) in each "
            "community, and trace the carbon."
        ),
    ] = None,
    replace: Annotated[
        bool,
        typer.Option("--replace", help="Replace a test network in --out. Other files are kept."),
    ] = False,
    trace: Annotated[
        bool,
        typer.Option("--trace", help="Record each validator's events for `gridpact lab replay`."),
    ] = False,
    seconds: Annotated[
        float | None, typer.Option(help="Stop after this many seconds. Default: run until Ctrl-C.")
    ] = None,
    as_json: Annotated[
        bool, typer.Option("--json", help="Print one JSON object at the end instead of the table.")
    ] = False,
) -> None:
    """Run a test network of validators on this machine, with a live status table.

    Its keys are unprotected and its participants are simulated, so use it only for testing. An
    existing network resumes with its original settings. To send it orders, run
    `gridpact lab load-test` in another terminal.

    Example: `gridpact validator devnet --validators 4 --engine weighted-raft`
    """
    from gridpact.lab.load import find_network, load_network, require_test_network

    explicit = _get_explicit_options(context)
    if chains or (out / "master").is_dir():
        problems = _check_options(engine, validators, seconds)
        if trace:
            problems.append(Problem("--trace", "cannot be combined with --chains"))
        if problems:
            raise InputError(problems)
        chosen = engine if "engine" in explicit else ""
        scenario = _load_scenario(trade)
        communities = chains_of(out, chosen, validators, chains, scenario, replace=replace)
        _note_unused_scores(next(iter(communities.slaves.values())).engine)
        run_chains(communities, seconds, scenario, quiet=as_json)
        return
    # Refuses a folder of anything else, so that --replace never deletes one.
    existing = None if is_unused(out) else find_network(out)
    network = None if replace else existing
    problems = _check_options(engine, validators, seconds)
    if trade is not None:
        problems.append(Problem("--trade", "requires --chains"))
    if not problems and network is not None:
        problems = _find_conflicts(network, out, explicit)
    chosen = engine if network is None else network.engine
    if trace and chosen not in REPLICA_ENGINES:
        text = f"supports only these engines: {', '.join(REPLICA_ENGINES)}"
        problems.append(Problem("--trace", text))
    elif trace and network is not None and not network.traces:
        text = (
            f"{out} was created without --trace; set `trace` to true in each of its node.json files"
        )
        problems.append(Problem("--trace", text))
    if problems:
        raise InputError(problems)
    if network is None:
        if existing is not None:
            require_test_network(existing)
            # A running validator changes its folder, which would then be kept.
            record_outputs(out, COMMAND, existing.homes.values())
        with replace_output(out, COMMAND, folders=["*"]) as aside:
            load_network(aside, chosen, validators, trace=trace)
        network = find_network(out)
    _note_unused_scores(network.engine)
    _run(network, seconds, quiet=as_json)


def _note_unused_scores(engine: str) -> None:
    """Say that a test network has no scores, if its engine's name promises them."""
    if ENGINES[engine].named_after_scores:
        typer.echo(f"! votes are equal: {engine} uses no scores in a test network", err=True)


def _load_scenario(source: str | None) -> Scenario | None:
    """Load the scenario that the communities will trade.

    Raises:
        InputError: it is invalid, lacks the data for tracing or has a fuel, or scipy is missing.
    """
    from gridpact.simulation.scenario import builtin_scenario, load_scenario

    if source is None:
        return None
    scenario = builtin_scenario() if source == BUILT_IN else load_scenario(Path(source))
    tables = {"[network]": scenario.network, "[carbon]": scenario.carbon}
    problems = []
    if missing := [name for name, table in tables.items() if table is None]:
        text = f"{source} lacks the tables for carbon tracing; add {' and '.join(missing)}"
        problems.append(Problem("--trade", text))
    if scenario.has_fuels:
        text = (
            f"{source} has a plant with a fuel, but tracing across chains gives all plants one "
            "factor; remove the fuel, or run the scenario on one chain with `gridpact run`"
        )
        problems.append(Problem("--trade", text))
    if find_spec("scipy") is None:
        problems.append(Problem("--trade", f"tracing carbon needs scipy; {install('outsourcing')}"))
    if problems:
        raise InputError(problems)
    return scenario


def _get_explicit_options(context: typer.Context) -> dict[str, object]:
    """Return only the options that were given explicitly."""
    sources = {name: context.get_parameter_source(name) for name in context.params}
    typed = [name for name, source in sources.items() if source and source.name != "DEFAULT"]
    return {name: context.params[name] for name in typed}


def _check_options(engine: str, validators: int, seconds: float | None) -> list[Problem]:
    """Return the problems with options that are invalid for any network."""
    problems = []
    if engine not in NETWORK_ENGINES:
        known = ", ".join(NETWORK_ENGINES)
        problems.append(Problem("--engine", f"{engine!r} is not one of: {known}"))
    if not 1 <= validators <= VALIDATORS_MAX:
        problems.append(Problem("--validators", f"{validators} is not in 1..{VALIDATORS_MAX}"))
    if seconds is not None and not seconds > 0:
        problems.append(Problem("--seconds", f"{seconds} must be above 0"))
    return problems


def _find_conflicts(network: Devnet, out: Path, wanted: Mapping[str, object]) -> list[Problem]:
    """Return the problems with options that conflict with the existing network."""
    problems = []
    if wanted.get("engine", network.engine) != network.engine:
        text = f"{out} uses the engine {network.engine}; omit --engine, or add --replace"
        problems.append(Problem("--engine", text))
    if wanted.get("validators", len(network.homes)) != len(network.homes):
        text = (
            f"the number of validators in {out} is {len(network.homes)}; omit --validators, "
            "or add --replace"
        )
        problems.append(Problem("--validators", text))
    return problems


def _run(network: Devnet, seconds: float | None, *, quiet: bool) -> None:
    """Run the network until it is stopped or no validator is left.

    Raises:
        GridpactError: validators stopped unexpectedly; the message gives the reasons.
    """
    from rich.console import Console

    statuses: dict[str, NodeStatus | None] = {}
    console = Console(stderr=quiet, quiet=quiet)
    stopped = asyncio.run(run_networks([network], _watch(network, seconds, statuses, console)))
    if quiet:
        print_json(
            {
                name: status and {"height": status.height, "record_hash": status.record.hex()}
                for name, status in statuses.items()
            }
        )
    else:
        if not console.is_terminal:
            console.line()  # `Live` ends the last line of its table on terminals only
        console.print("stopped; start it again with the same command")
    if stopped:
        raise GridpactError("\n".join(stopped))


async def _watch(
    network: Devnet,
    seconds: float | None,
    statuses: dict[str, NodeStatus | None],
    console: Console,
) -> None:
    """Show a running network, and keep the last status of each validator."""
    from rich.live import Live

    await (await network.connect()).close()
    if not console.is_terminal:
        console.print(f"{len(network.homes)} validators are up; `kill` stops them")
    async with asyncio.timeout(seconds):
        with Live(console=console, auto_refresh=False) as live:
            while network.running:
                before = dict(statuses)
                for name in network.homes:
                    statuses[name] = await network.status(name)
                live.update(_build_table(network, statuses, before), refresh=True)
                await asyncio.sleep(REFRESH_S)


def _build_table(
    network: Devnet,
    statuses: Mapping[str, NodeStatus | None],
    before: Mapping[str, NodeStatus | None],
) -> Table:
    from rich.table import Table

    engines = {status.engine for status in statuses.values() if status is not None}
    title = f"{', '.join(sorted(engines)) or 'starting'} · {len(statuses)} validators"
    table = Table(title=title, title_justify="left", box=None, pad_edge=False)
    for name in ("validator", "role"):
        table.add_column(name)
    for name in ("term", "height", "blocks/s", "waiting"):
        table.add_column(name, justify="right")
    table.add_column("record")
    for name, status in statuses.items():
        if status is None:
            up = name in network.running
            table.add_row(name, "starting" if up else "down", "", "", "", "", "")
            continue
        last = before.get(name)
        rate = "" if last is None else f"{(status.height - last.height) / REFRESH_S:.0f}"
        role = "validator"
        if status.leader or status.term:  # CometBFT's validators name neither
            role = "leader" if status.leader == name else "follower"
        table.add_row(
            name,
            role,
            str(status.term or ""),
            f"{status.height:,}",
            rate,
            f"{status.waiting:,}",
            status.record.hex()[:16],
        )
    return table
