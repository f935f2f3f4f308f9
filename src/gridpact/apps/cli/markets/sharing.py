"""`clear sharing`: allocate metered energy by a key and compare with the DSO's allocation."""

import sys
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import (
    EXIT_FAILED_CHECK,
    print_json,
    print_rows,
    warn_of_unused_columns,
    zone_from,
)
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from datetime import tzinfo

    from gridpact.markets.sharing.io.allocations import Allocations, Difference
    from gridpact.markets.sharing.io.energies import Energies
    from gridpact.markets.sharing.rules import SharingRules

HOURLY = "hourly"
"""Name of the dynamic key applied to hourly totals."""


def clear_sharing(
    file: Annotated[
        Path,
        typer.Argument(
            help="Metered consumption and feed-in (CSV); see `gridpact manual sharing`."
        ),
    ],
    key: Annotated[
        str,
        typer.Option(
            help="Allocation key: dynamic, static, static-then-dynamic, priority, pairs, or hourly "
            "(dynamic on hourly totals)."
        ),
    ] = "dynamic",
    terms: Annotated[
        Path | None,
        typer.Option(help="Each meter's share, participation factor and dates of validity (CSV)."),
    ] = None,
    time_zone: Annotated[
        str, typer.Option(help="Time zone of times without an offset, such as Europe/Vienna.")
    ] = "UTC",
    output: Annotated[
        Path | None,
        typer.Option("-o", "--output", help="CSV, .xlsx or .parquet file for the allocations."),
    ] = None,
    against: Annotated[
        Path | None,
        typer.Option(
            help="Compare with another allocation (CSV), such as the grid operator's, and list the "
            "differences."
        ),
    ] = None,
    tolerance_wh: Annotated[
        int, typer.Option(min=0, help="Ignore differences of up to this many Wh.")
    ] = 0,
    as_json: Json = False,
) -> None:
    """Allocate metered feed-in to consumers by a sharing key, without orders.

    With `--against`, the exit code is 1 if there are differences.

    Example: `gridpact market clear sharing meters.csv --key static --terms terms.csv -o
    allocated.csv`
    """
    from gridpact.markets.sharing.io.allocations import (
        allocate,
        by_hour,
        differences,
        read_allocation,
        read_metered,
        write_allocations,
    )

    zone = zone_from(time_zone)
    metered = read_metered(file, zone)
    warn_of_unused_columns(file, metered.unused_columns)
    rules = _build_rules(key, terms, metered, zone)
    allocations = allocate(rules, by_hour(metered) if key == HOURLY else metered)
    if output is not None:
        write_allocations(output, allocations)
    mismatches = []
    if against is not None:
        theirs = read_allocation(against, zone)
        warn_of_unused_columns(against, theirs.unused_columns)
        mismatches = list(differences(allocations, theirs, tolerance_wh))
    if as_json:
        print_json(
            {"file": str(file), "key": key, **_summarize(allocations)}
            | (
                {}
                if against is None
                else {"differences": [mismatch._asdict() for mismatch in mismatches]}
            )
        )
    else:
        _print_meters(allocations)
        if output is not None:
            typer.echo(f"allocations written to {output}")
        if against is not None:
            _print_differences(against, mismatches)
    if mismatches:
        sys.exit(EXIT_FAILED_CHECK)


def _build_rules(key: str, terms: Path | None, metered: Energies, zone: tzinfo) -> SharingRules:
    """Build the sharing rules from the key and the community's terms.

    Raises:
        InputError: the key, terms and meters are inconsistent; lists all problems.
    """
    from gridpact.markets.sharing.io.allocations import shares_over_time
    from gridpact.markets.sharing.io.terms import Terms, list_unnamed_meters, read_terms
    from gridpact.markets.sharing.rules import (
        KEYS,
        MIDDLE,
        WITH_SHARES,
        SharingKey,
        SharingRules,
        rule_problems,
    )

    if key not in (*KEYS, HOURLY):
        names = ", ".join((*KEYS, HOURLY))
        raise InputError([Problem("--key", f"{key!r} is not one of: {names}")])
    sharing_key = KEYS.get(key, SharingKey.DYNAMIC)
    sharing_terms = Terms([], []) if terms is None else read_terms(terms, zone)
    shares = [*sharing_terms.shares, *shares_over_time(metered)]
    rules = SharingRules(sharing_key, MIDDLE, sharing_terms.participations, shares)
    where = metered.file if terms is None else terms.name
    problems = [Problem(where, message) for message in rule_problems(rules)]
    if sharing_key in WITH_SHARES and not shares:
        problems.append(
            Problem("--key", f"{key} needs shares; give --terms with a column share_percent")
        )
    if terms is not None:
        problems += [
            Problem(terms.name, f"has no row for {meter}, which appears in {metered.file}; add one")
            for meter in list_unnamed_meters(sharing_terms, metered.meters)
        ]
    if problems:
        raise InputError(problems)
    return rules


def _summarize(allocations: Allocations) -> dict[str, Any]:
    """Return the totals over all intervals, overall and per meter."""
    names = ("import_wh", "allocated_wh", "export_wh", "surplus_wh")
    sums = [getattr(allocations, name).sum(axis=0).tolist() for name in names]
    return {
        "intervals": len(allocations.metered.labels),
        "shared_intervals": int(allocations.allocated_wh.any(axis=1).sum()),
        **dict(zip(names, map(sum, sums), strict=True)),
        "meters": {
            meter: dict(zip(names, row, strict=True))
            for meter, *row in zip(allocations.metered.meters, *sums, strict=True)
        },
    }


def _print_meters(allocations: Allocations) -> None:
    """Print a line for each meter and one for all, in kWh."""
    from gridpact.core.text.amounts import counted, kwh_text, percent_text
    from gridpact.core.text.formatting import NO_BREAK

    summary = _summarize(allocations)
    rows = [["meter", "kWh taken", "allocated", "share", "kWh fed in", "surplus"]]
    for meter, sums in (*summary["meters"].items(), ("all", summary)):
        taken_wh, allocated_wh = sums["import_wh"], sums["allocated_wh"]
        rows.append(
            [
                meter,
                kwh_text(taken_wh),
                kwh_text(allocated_wh),
                percent_text(allocated_wh, taken_wh).replace(NO_BREAK, " "),
                kwh_text(sums["export_wh"]),
                kwh_text(sums["surplus_wh"]),
            ]
        )
    print_rows(rows)
    shared = counted(summary["shared_intervals"], "interval")
    typer.echo(f"energy was shared in {shared} of {summary['intervals']}")


def _print_differences(against: Path, mismatches: list[Difference]) -> None:
    """Print every difference, in Wh."""
    from gridpact.core.text.amounts import counted

    if mismatches:
        rows = [["start", "meter", "what", "ours", against.name]]
        for mismatch in mismatches:
            sides = ("no row" if wh is None else f"{wh} Wh" for wh in mismatch[3:])
            rows.append([*mismatch[:3], *sides])
        print_rows(rows)
    typer.echo(f"{against}: {counted(len(mismatches), 'difference')}")
