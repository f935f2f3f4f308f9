"""`allowances`: show carbon cycle results, overall or for one member, and write proofs."""

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json, print_rows
from gridpact.apps.cli.proofs.audit import open_ledger, write_proof
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from gridpact.core.codec import Wire
    from gridpact.node import LedgerStore

NOW = 2**63
"""Sort key that places current holdings after every cycle."""
FLOWS = ("allocated", "carried", "surrendered", "cancelled", "lapsed", "banked")
"""Columns of the table of cycles, by the names that `Flows` gives them."""


def allowances(
    ledger: Annotated[Path, typer.Argument(help="A ledger folder, or the folder of a run.")],
    member: Annotated[
        str, typer.Option(help="Show this participant's statements and holdings.")
    ] = "",
    scheme: Annotated[str, typer.Option(help="Show only this allowance scheme.")] = "",
    cycle: Annotated[
        int, typer.Option(help="Show only the cycle with this number; 0 shows all.")
    ] = 0,
    output: Annotated[
        Path | None,
        typer.Option(
            "-o", "--output", help="Write a proof of the member's latest statement to this file."
        ),
    ] = None,
    as_json: Json = False,
) -> None:
    """Show each carbon cycle's allocated, surrendered and banked allowances, and its fines.

    With --member, it shows one participant's statements and current holdings. Add -o to write the
    latest statement as a proof that `verify` checks offline.

    Example: `gridpact ledger allowances out/village` or
    `gridpact ledger allowances out/village --member h0-a-008 -o allowances.proof`
    """
    from gridpact.ledger.app.proof_values import with_genesis
    from gridpact.node import prove_state

    if output is not None and not member:
        raise InputError([Problem("-o", "a proof covers one member's statement; add --member")])
    with open_ledger(ledger) as store:
        entries = _select_entries(store, member, scheme, cycle)
        if output is not None:
            proof = with_genesis(prove_state(store, _last_statement(entries)), store.genesis)
            write_proof(proof, store.last_filled(), output)
            return
        currency = store.genesis.currency
    if as_json:
        from gridpact.apps.cli.proofs.statement_text import plain

        print_json({"currency": currency, "entries": {key: plain(value) for key, value in entries}})
    elif member:
        _print_statements(entries, currency)
    else:
        _print_cycles(entries, currency)


def _select_entries(
    store: LedgerStore, member: str, scheme: str, cycle: int
) -> list[tuple[str, Wire]]:
    """Return the requested cycles, or a member's statements and holdings.

    They are sorted by scheme, then chronologically.

    Raises:
        InputError: nothing matches.
    """
    kinds = ("allowance-statement", "allowances") if member else ("allowance-cycle",)
    matches = []
    for key, entry in (item for kind in kinds for item in store.read_entries(only=kind)):
        _, *names = key.split("/")
        if member and names.pop(0) != member:
            continue
        number = int(names[1]) if len(names) > 1 else NOW
        if scheme in ("", names[0]) and cycle in (0, number):
            matches.append(((names[0], number), key, entry.value))
    if not matches:
        whose = f"allowance of {member!r}" if member else "carbon cycle"
        message = (
            f"this ledger has no {whose} with that scheme and cycle; omit --scheme and "
            "--cycle to see all"
        )
        raise InputError([Problem("allowances", message)])
    return [(key, value) for _, key, value in sorted(matches, key=lambda row: row[0])]


def _last_statement(entries: list[tuple[str, Wire]]) -> str:
    """Return the key of the last closed cycle's statement.

    Raises:
        InputError: no cycle is closed.
    """
    closed = [key for key, _ in entries if key.startswith("allowance-statement/")]
    if not closed:
        text = (
            "no cycle is closed, so there is no statement yet; `ledger prove --state` proves "
            "current holdings"
        )
        raise InputError([Problem("-o", text)])
    return closed[-1]


def _print_statements(entries: list[tuple[str, Wire]], currency: str) -> None:
    from gridpact.apps.cli.proofs.statement_text import print_allowances, print_holding
    from gridpact.ledger.allowances.types import AllowanceHolding, AllowanceStatement

    for key, value in entries:
        if isinstance(value, AllowanceStatement):
            print_allowances(key, value, currency)
        elif isinstance(value, AllowanceHolding):
            print_holding(key, value)


def _print_cycles(entries: list[tuple[str, Wire]], currency: str) -> None:
    from gridpact.apps.cli.proofs.exact_text import money
    from gridpact.ledger.allowances.types import Cycle

    rows = [["scheme", "cycle", "from", "to", "state", *FLOWS, "missing", f"fines {currency}"]]
    for key, value in entries:
        if isinstance(value, Cycle):
            _, scheme, number = key.split("/")
            flows = [str(getattr(value.flows, name)) for name in FLOWS]
            fines = money(value.fines_nano).removeprefix("+")
            state = value.state.name.lower()
            days = [value.first_day, value.last_day]
            rows.append([scheme, number, *days, state, *flows, str(value.missing), fines])
    print_rows(rows)
