"""`replay`: replay recorded validator traces in the simulator."""

import sys
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import EXIT_FAILED_CHECK, print_json, progress_bar

if TYPE_CHECKING:
    from gridpact.lab.simulator.replay import Replay, TraceResult


def replay(
    traces: Annotated[
        list[Path],
        typer.Argument(metavar="HOME_OR_TRACE", help="Folders of validators, or trace files."),
    ],
    as_json: Json = False,
) -> None:
    """Replay validators' recorded events, and check that they lead to the same state.

    `gridpact validator devnet --trace` records them. With the traces of a whole network, all of the
    simulator's invariants are checked too.

    Example: `gridpact lab replay out/devnet`
    """
    from gridpact.lab.simulator.replay import replay as play_again
    from gridpact.lab.simulator.replay import trace_files

    with progress_bar("replaying", quiet=as_json):
        result = play_again([file for path in traces for file in trace_files(path)])
    if as_json:
        print_json(_encode_replay(result))
    else:
        _print_replay(result)
    if not result.is_good:
        sys.exit(EXIT_FAILED_CHECK)


def _encode_replay(result: Replay) -> dict[str, object]:
    return {
        "traces": [
            {
                "trace": trace.where,
                "name": trace.name,
                "events": trace.events,
                "decisions": trace.decisions,
                "last_height": trace.height,
                "state_hash": trace.state.hex(),
                "ending": trace.ending,
                "same": not trace.difference,
                "difference": trace.difference,
                "release": trace.release,
            }
            for trace in result.traces
        ],
        "decisions": len(result.decided),
        "violation": result.violation,
        "unwatched": result.unwatched,
    }


def _print_replay(result: Replay) -> None:
    for trace in result.traces:
        typer.echo(
            f"{trace.where}: {trace.events:,} events, {trace.decisions:,} decisions up to "
            f"height {trace.height:,}, state {trace.state.hex()[:16]}, {_describe_outcome(trace)}"
        )
    if result.violation:
        typer.echo(f"violation: {result.violation}")
    else:
        typer.echo(f"all agree on {len(result.decided):,} decisions")
    if result.unwatched:
        typer.echo(f"other properties were not checked to the end: {result.unwatched}")
    elif not result.violation:
        typer.echo("every property that the simulator checks held at every step")


def _describe_outcome(trace: TraceResult) -> str:
    if trace.difference and not trace.is_faulty:
        return (
            f"recorded by gridpact {trace.release}, and the same until this release behaves "
            f"differently: {trace.difference}. Use that release to replay the rest"
        )
    verdict = f"differs: {trace.difference}" if trace.difference else "same as recorded"
    return verdict if trace.ending == "closed" else f"{verdict} ({trace.ending})"
