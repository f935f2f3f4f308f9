"""`lab consensus`: the consensus fuzzer."""

import sys
from collections.abc import Sequence
from dataclasses import asdict, replace
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import EXIT_FAILED_CHECK, print_json, progress_bar
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from gridpact.lab.simulator import Report, Request
    from gridpact.lab.simulator.orders import Orders

ALL_SEEDS = "0:100"
SEEDS_MAX = 10_000_000
SHOWN_MAX = 20
"""Maximum number of findings printed per category; `--json` includes all."""


def simulate(
    protocol: Annotated[
        str,
        typer.Argument(
            help="Protocol to test: raft, weighted-raft, flexible-raft, pbft, improved-pbft, "
            "sdbft, score-dpos, ea-dpos, dpos, chains (a parent chain with 8 child chains), "
            "seats (pbft with validators that join and leave) or keys (and rotate their keys)."
        ),
    ],
    profile: Annotated[
        str,
        typer.Option(help="Protocol variant: hardened, or paper (our reading of the publication)."),
    ] = "hardened",
    seeds: Annotated[
        str, typer.Option(help="Range of random seeds as A:B, excluding B.")
    ] = ALL_SEEDS,
    faults: Annotated[
        str | None, typer.Option(help="Comma-separated kinds of faults to inject, or none.")
    ] = None,
    keep: Annotated[
        str | None,
        typer.Option(
            help="Comma-separated numbers of the fault schedule's actions to keep, or none."
        ),
    ] = None,
    stop_ms: Annotated[
        int | None,
        typer.Option(min=1, help="End all faults after this many simulated milliseconds."),
    ] = None,
    twins: Annotated[
        bool,
        typer.Option(
            "--twins", help="Run one voter twice with the same key, so that it equivocates."
        ),
    ] = False,
    rollbacks: Annotated[
        bool,
        typer.Option(
            "--rollbacks",
            help="Restore one of four validators from an older copy, while another is Byzantine.",
        ),
    ] = False,
    seats: Annotated[
        bool,
        typer.Option(
            "--seats", help="Admit and remove validators, and change their weights and keys."
        ),
    ] = False,
    orders: Annotated[
        int | None,
        typer.Option(
            min=0,
            help="Instead of random seeds, explore every ordering of up to this many events. Only "
            "for Byzantine protocols such as pbft and sdbft.",
        ),
    ] = None,
    as_json: Json = False,
) -> None:
    """Test a consensus protocol under simulated faults, checking its invariants at every step.

    Example: `gridpact lab consensus weighted-raft --seeds 0:500`
    """
    if orders is not None:
        others = {"--seeds": seeds != ALL_SEEDS, "--faults": faults is not None}
        others |= {"--keep": keep is not None, "--stop-ms": stop_ms is not None, "--twins": twins}
        others |= {"--rollbacks": rollbacks, "--seats": seats}
        _explore_orderings(
            protocol, profile, orders, [name for name, is_set in others.items() if is_set], as_json
        )
        return
    from gridpact.lab.simulator import simulate as run_seeds

    request, first, end = _parse_request(protocol, profile, seeds, faults, keep, stop_ms, twins)
    if rollbacks:
        request = _add_rollbacks(request)
    if seats:
        request = _add_seats(request)
    with progress_bar("simulating", quiet=as_json) as progress:
        report = run_seeds(request, first, end, progress=progress)
    if as_json:
        print_json(_encode_report(report))
    else:
        _print_report(report)
    if report.violations or report.liveness_failures:
        sys.exit(EXIT_FAILED_CHECK)


def _explore_orderings(
    protocol: str, profile: str, depth: int, others: list[str], as_json: bool
) -> None:
    """Explore every ordering of events up to a depth.

    Raises:
        InputError: the protocol is unsupported, or an option applies only to seeded runs.
    """
    from gridpact.consensus.raft import Profile
    from gridpact.lab.simulator.orders import explore
    from gridpact.lab.simulator.schedule import TOLERATES_BYZANTINE

    problems = [
        Problem(name, "applies only to random runs; omit it with --orders") for name in others
    ]
    problems += _check_names(protocol, TOLERATES_BYZANTINE, profile)
    if problems:
        raise InputError(problems)
    with progress_bar("trying orders", quiet=as_json) as progress:
        report = explore(protocol, Profile(profile), depth, progress)
    if as_json:
        print_json(_encode_orderings(report))
    else:
        _print_orderings(report)
    if report.violations or report.liveness_failures:
        sys.exit(EXIT_FAILED_CHECK)


def _check_names(protocol: str, protocols: Sequence[str], profile: str) -> list[Problem]:
    """Validate the names of a protocol and its profile, and return the problems."""
    from gridpact.consensus.raft import Profile

    problems = []
    profiles = [known.value for known in Profile]
    if protocol not in protocols:
        problems.append(Problem("simulate", f"{protocol!r} is not one of: {', '.join(protocols)}"))
    if profile not in profiles:
        problems.append(Problem("--profile", f"{profile!r} is not one of: {', '.join(profiles)}"))
    return problems


def _parse_request(
    protocol: str,
    profile: str,
    seeds: str,
    faults: str | None,
    keep: str | None,
    stop_ms: int | None,
    twins: bool,
) -> tuple[Request, int, int]:
    """Return the request and the range of seeds.

    Raises:
        InputError: the options are invalid; lists all problems.
    """
    from gridpact.consensus.raft import Profile
    from gridpact.lab.simulator import KINDS, ONE_PROFILE, PROTOCOLS, Request
    from gridpact.lab.simulator.schedule import CHAINS_NAME, KEYS_NAME, SEATS_NAME

    problems = _check_names(protocol, (*PROTOCOLS, CHAINS_NAME, SEATS_NAME, KEYS_NAME), profile)
    if protocol in ONE_PROFILE and profile != Profile.HARDENED.value:
        text = f"{protocol} has one profile, {Profile.HARDENED.value}; leave --profile out"
        problems.append(Problem("--profile", text))
    first, end = _parse_seed_range(seeds, problems)
    kinds = None if faults is None else _split_names(faults)
    problems += [
        Problem("--faults", f"{kind!r} is not one of: {', '.join(KINDS)}")
        for kind in kinds or ()
        if kind not in KINDS
    ]
    kept = None if keep is None else _split_names(keep)
    problems += [
        Problem("--keep", f"{number!r} is not an action number; give numbers from 0, or none")
        for number in kept or ()
        if not number.isdecimal()
    ]
    if problems:
        raise InputError(problems)
    numbers = None if kept is None else tuple(int(number) for number in kept)
    return Request(protocol, Profile(profile), kinds, numbers, stop_ms, twins), first, end


def _add_rollbacks(request: Request) -> Request:
    """Return the request with rollbacks; raise InputError if it cannot have them."""
    from gridpact.consensus.raft import Profile
    from gridpact.lab.simulator.rollbacks import GUARDED

    if request.protocol not in GUARDED or request.profile is not Profile.HARDENED or request.twins:
        text = f"needs one of {', '.join(GUARDED)}, without --profile and --twins"
        raise InputError([Problem("--rollbacks", text)])
    return replace(request, rollbacks=True)


def _add_seats(request: Request) -> Request:
    """Return the request with changes of validators; raise InputError if it cannot have them."""
    from gridpact.consensus.raft import Profile
    from gridpact.lab.simulator.schedule import SEAT_ENGINES

    is_engine = request.protocol in SEAT_ENGINES and request.profile is Profile.HARDENED
    if not is_engine or request.rollbacks:
        text = f"needs one of {', '.join(SEAT_ENGINES)}, without --profile and --rollbacks"
        raise InputError([Problem("--seats", text)])
    return replace(request, seats=True)


def _parse_seed_range(seeds: str, problems: list[Problem]) -> tuple[int, int]:
    first, colon, end = seeds.partition(":")
    if not (colon and first.isdecimal() and end.isdecimal() and first.isascii() and end.isascii()):
        problems.append(Problem("--seeds", f"{seeds!r} is not A:B with whole numbers, as in 0:100"))
        return 0, 0
    if not int(first) < int(end):
        problems.append(Problem("--seeds", f"{seeds!r} is empty; the end must be above the start"))
    elif int(end) - int(first) > SEEDS_MAX:
        problems.append(Problem("--seeds", f"{seeds!r} is more than {SEEDS_MAX} seeds"))
    return int(first), int(end)


def _split_names(text: str) -> tuple[str, ...]:
    """Split a comma-separated list; `none` gives an empty tuple."""
    return () if text == "none" else tuple(name.strip() for name in text.split(","))


def _encode_report(report: Report) -> dict[str, object]:
    """Return the object of `--json`."""
    return {
        "protocol": report.request.protocol,
        "profile": report.request.profile.value,
        "seeds": [report.first, report.end],
        "messages": report.messages,
        "messages_per_s": report.messages / report.seconds,
        "elections": report.elections,
        "decided": report.decided,
        "acknowledged": report.acknowledged,
        "healed_timeouts_max": report.healed_units_max,
        "violations": list(map(asdict, report.violations)),
        "liveness_failures": list(map(asdict, report.liveness_failures)),
        "outside_model": list(map(asdict, report.outside_model)),
        "rollbacks_detected": report.rollbacks,
        "joins": report.joins,
        "removals": report.removals,
        "rotations": report.rotations,
        "reweightings": report.reweightings,
        "seeds_with_join_and_removal": report.seeds_with_both,
    }


def _print_report(report: Report) -> None:
    request = report.request
    typer.echo(
        f"{request.protocol} ({request.profile.value}), seeds {report.first}:{report.end}: "
        f"{report.messages:,} messages, {report.messages / report.seconds:,.0f}/s, "
        f"{report.elections:,} elections, {report.decided:,} decided, "
        f"{report.acknowledged:,} acknowledged"
    )
    if request.rollbacks:
        typer.echo(f"a rolled-back validator fell silent {report.rollbacks:,} times")
    if report.joins or report.removals:
        typer.echo(
            f"{report.joins:,} validators joined and {report.removals:,} were removed; "
            f"both happened in {report.seeds_with_both:,} seeds"
        )
    if report.rotations:
        typer.echo(f"{report.rotations:,} keys were rotated")
    if report.reweightings:
        typer.echo(f"the weights changed {report.reweightings:,} times")
    for heading, findings in (
        ("violations", report.violations),
        ("no progress after the faults ended", report.liveness_failures),
        ("outside what the protocol tolerates", report.outside_model),
    ):
        if heading == "violations" or findings:
            typer.echo(f"{heading}: {len(findings)}")
        for finding in findings[:SHOWN_MAX]:
            typer.echo(f"  seed {finding.seed}: {finding.property}: {finding.words}")
            typer.echo(f"    {finding.replay}")
            if finding.shrunk:
                typer.echo(f"    {finding.shrunk}")
            for action in finding.schedule:
                typer.echo(f"      {action}")
        if len(findings) > SHOWN_MAX:
            typer.echo(f"  and {len(findings) - SHOWN_MAX} more; --json has all")


def _encode_orderings(report: Orders) -> dict[str, object]:
    """Return the `--json` object, using the same keys as seeded runs where they apply."""
    facts: dict[str, object] = {
        "protocol": report.protocol,
        "profile": report.profile.value,
        "orders": report.depth,
        "states": report.states,
        "beginnings": [
            {
                "name": name,
                "states": search.states,
                "events": search.events,
                "decided_ms_max": search.slowest_ms,
            }
            for name, search in report.found.items()
        ],
    }
    for key, failures in (
        ("violations", report.violations),
        ("liveness_failures", report.liveness_failures),
    ):
        facts[key] = [
            {
                "beginning": name,
                "property": search.rule,
                "words": search.words,
                "replay": report.replay(search),
                "order": list(search.order),
            }
            for name, search in failures.items()
        ]
    return facts


def _print_orderings(report: Orders) -> None:
    typer.echo(
        f"{report.protocol} ({report.profile.value}), every order of up to {report.depth} events: "
        f"{report.states:,} states in {report.seconds:,.0f} s"
    )
    for name, search in report.found.items():
        time = "" if search.rule else f", a new block within {search.slowest_ms:,} ms"
        typer.echo(f"  {name}: {search.states:,} states{time}")
    for heading, failures in (
        ("violations", report.violations),
        ("no new block", report.liveness_failures),
    ):
        if heading == "violations" or failures:
            typer.echo(f"{heading}: {len(failures)}")
        for name, search in failures.items():
            typer.echo(f"  {name}: {search.rule}: {search.words}")
            typer.echo(f"    {report.replay(search)}")
            for event in search.order:
                typer.echo(f"      {event}")
