"""`community allowances`: choose a scheme of carbon allowances, and show members' figures."""

from dataclasses import asdict
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.commands import Folder, Passphrase
from gridpact.apps.cli.office.runner import Accept, Runner
from gridpact.apps.cli.office.trading.market_options import parse_assignments
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json, print_rows
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from gridpact.community.actions.founding import Founding
    from gridpact.community.views.trading.allowances import CycleSummary, Position, SchemeSummary
    from gridpact.operations.view import LedgerView

_MASSES = ("allocated", "carried", "bought", "sold", "emitted", "surplus")
_AMOUNTS = ("paid", "fine", "refunded", "share")


def allowances(
    command: typer.Context,
    folder: Folder,
    member: Annotated[
        str, typer.Argument(help="Show all cycles of this member: name, number or e-mail address.")
    ] = "",
    changes: Annotated[
        list[str] | None,
        typer.Option(
            "--set",
            metavar="KEY=VALUE",
            help="Term to change: per_day in kg and per_kwh in g of CO2; fine in cents per kg; "
            "fine_max per member and cycle; trading_days; cycle (month, quarter or off); "
            "emissions (market or location); policy (trading or personal). Repeatable.",
        ),
    ] = None,
    passphrase_file: Passphrase = None,
    as_json: Json = False,
    accept: Accept = None,
) -> None:
    """Show members' carbon allowances, emissions and fines, or start, change or end the scheme.

    New terms hold from the next cycle. With several validators, they become a proposal.

    Example: `gridpact community allowances sonnfeld --set per_day=2.5 --set fine=10`
    """
    from gridpact.apps.cli.validators.proposals import print_proposals
    from gridpact.community.actions.trading.allowances import ChangeAllowances
    from gridpact.community.office import LEDGER, command_line
    from gridpact.community.views.trading.allowances import summarize_scheme
    from gridpact.node.candidacy import require_started
    from gridpact.operations.view import read_ledger

    if changes and member:
        raise InputError([Problem("MEMBER", "the terms hold for all members; leave it out")])
    proposal = None
    if changes:
        runner = Runner(command, folder, passphrase_file, quiet=as_json, accept=accept)
        proposal = runner.run(ChangeAllowances(parse_assignments(changes))).result
    if proposal and not as_json:
        print_proposals([proposal])
    require_started(folder)
    with read_ledger(folder / LEDGER) as view:
        scheme, currency = summarize_scheme(view), view.genesis.currency
        rows = _list_rows(folder, view, scheme, member) if scheme else []
    if as_json:
        print_json({"proposal": proposal and proposal.number, **_encode(scheme, rows, currency)})
    elif scheme is not None:
        _print(scheme, rows, currency)
    elif not changes:
        example = command_line("allowances", folder, "--set", "per_day=2.5")
        typer.echo(
            f"no carbon allowances; a market that allocates carbon starts them with `{example}`"
        )


def check_first_terms(folder: Path, founding: Founding, per_day: str | None) -> Iterator[Problem]:
    """Report why a new community cannot start with the allowances of `init --allowances`."""
    from gridpact.community.governance.allowance_terms import DEFAULT_TERMS, change_allowance_terms
    from gridpact.community.office import command_line

    if per_day is None:
        return
    try:
        if not change_allowance_terms(DEFAULT_TERMS, {"per_day": per_day}).per_day_g:
            yield Problem("--allowances", "nobody would get any; give kg of CO2, such as 2.5")
    except InputError as error:
        yield from (Problem("--allowances", problem.message) for problem in error.problems)
    if founding.grid_g_per_kwh is None:
        yield Problem("--allowances", "are counted against allocated carbon; add --carbon")
    if founding.consortium.list_founders():
        later = command_line("allowances", folder, "--set", f"per_day={per_day}")
        text = f"need the validators' approval; leave it out, and run `{later}` once they run"
        yield Problem("--allowances", text)


def start_scheme(folder: Path, per_day: str | None) -> list[str]:
    """Give a new community the allowances of `init --allowances`, and describe them."""
    from gridpact.community.actions.trading.allowances import propose_allowances

    if per_day is None:
        return []
    return [str(line) for line in propose_allowances(folder, {"per_day": per_day}).changes[1:]]


def _list_rows(
    folder: Path, view: LedgerView, scheme: SchemeSummary, member: str
) -> list[tuple[str, str, Position]]:
    """Return id, name and figures: of one member in all cycles, or of all in the latest two."""
    from gridpact.community.members.directory import person_named, read_people
    from gridpact.community.office import SETTINGS
    from gridpact.community.views.trading.allowances import read_position

    names = {name: name for name in view.list_names("metering/")}
    if (folder / SETTINGS).is_file():  # Other validators know members only by their ids.
        people = read_people(folder)
        people = [person_named(people, member, "MEMBER")] if member else people
        names = {person.id: person.member.name for person in people}
    elif member:
        if member not in names:
            raise InputError([Problem("MEMBER", f"{member!r} is no member's id, such as m1")])
        names = {member: member}
    return [
        (member_id, name, position)
        for cycle in reversed(scheme.cycles if member else scheme.cycles[:2])
        for member_id, name in names.items()
        if (position := read_position(view, cycle, member_id))
    ]


def _encode(
    scheme: SchemeSummary | None, rows: Sequence[tuple[str, str, Position]], currency: str
) -> dict[str, object]:
    from gridpact.community.governance.allowance_terms import format_allowance_terms

    return {
        "currency": currency,
        "terms": [
            {"first_day": str(item.first_day), **format_allowance_terms(item.terms)}
            for item in (scheme.terms if scheme else ())
        ],
        "cycles": [
            {
                "cycle": cycle.number,
                "state": cycle.state,
                "first_day": str(cycle.first_day),
                "last_day": str(cycle.last_day),
                "counted_day": cycle.counted_day and str(cycle.counted_day),
                "closes": cycle.closes and cycle.closes.isoformat(),
            }
            for cycle in (reversed(scheme.cycles) if scheme else ())
        ],
        "price_micro_per_g": scheme and scheme.price_micro,
        "members": [
            {"member": member_id, "name": name, **asdict(position)}
            | {"cycle": position.cycle.number, "surplus_g": position.surplus_g}
            for member_id, name, position in rows
        ],
    }


def _print(scheme: SchemeSummary, rows: Sequence[tuple[str, str, Position]], currency: str) -> None:
    from decimal import Decimal

    from gridpact.community.governance.allowance_terms import format_allowance_terms

    for item in scheme.terms:
        values = format_allowance_terms(item.terms) if item.terms.cycle_months else {"cycle": "off"}
        typer.echo(f"from {item.first_day}: {' '.join(f'{k}={v}' for k, v in values.items())}")
    if scheme.current is not None:
        typer.echo(_describe_cycle(scheme.current))
    if scheme.price_micro is not None:
        typer.echo(f"last price: {scheme.price_micro / 10:g} cents per kg")
    if not rows:
        return
    table = [["member", "cycle", *_MASSES, *_AMOUNTS]]
    for _, name, position in rows:
        masses = (Decimal(getattr(position, f"{key}_g")).scaleb(-3) for key in _MASSES)
        amounts = (Decimal(getattr(position, f"{key}_nano")).scaleb(-9) for key in _AMOUNTS)
        cells = [*(f"{kg:.3f}" for kg in masses), *(f"{amount:.2f}" for amount in amounts)]
        table.append([name, str(position.cycle.number), *cells])
    print_rows(table)
    typer.echo(f"in kg of CO2, and {currency} before VAT")
    if scheme.current is not None:
        typer.echo(
            f"the fine of cycle {scheme.current.number} is due only if the shortfall remains"
        )


def _describe_cycle(cycle: CycleSummary) -> str:
    progress = f"counted up to {cycle.counted_day}" if cycle.counted_day else "no day is final yet"
    if cycle.closes is not None:
        progress = f"members can trade until {cycle.closes:%Y-%m-%d %H:%M}"
    return f"cycle {cycle.number}, {cycle.first_day} to {cycle.last_day}: {progress}"
