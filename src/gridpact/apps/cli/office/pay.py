"""`community pay`: files for the bank, and what the bank booked."""

from __future__ import annotations

from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.commands import Folder, Passphrase, open_key, open_office
from gridpact.community import clock
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from gridpact.community.office import Office
    from gridpact.community.payments.bookings import Booked


def pay(
    command: typer.Context,
    folder: Folder,
    files: Annotated[
        list[Path] | None, typer.Argument(help="What the bank booked: CAMT.053, CSV or XLSX.")
    ] = None,
    meant: Annotated[
        list[str] | None,
        typer.Option("--for", help="What a row pays, also one that is booked on another document."),
    ] = None,
    ignored: Annotated[
        list[str] | None,
        typer.Option("--ignore", help="Row for no document, as `pay` names it: statement.csv:7."),
    ] = None,
    waived: Annotated[
        list[str] | None,
        typer.Option("--write-off", help="Reference of which a few cents stay open for good."),
    ] = None,
    missing: Annotated[
        Path | None,
        typer.Option("--not-at-bank", help="Lost or refused file, to be written anew by `pay`."),
    ] = None,
    passphrase_file: Passphrase = None,
) -> None:
    """Book the bank's statements; without one, write files for direct debits and payouts.

    Example: `gridpact community pay sonnfeld statement.xml`
    """
    from gridpact.community.office import command_line
    from gridpact.community.payments.bookings import book, write_off

    by_hand = [f"--for {one}" for one in meant or ()]
    by_hand += [f'--ignore "{one}"' for one in ignored or ()]
    if by_hand and not files:
        again = f"{command_line('pay', folder, 'STATEMENT')} {' '.join(by_hand)}"
        raise InputError([Problem(by_hand[0], f"name the statement too: {again}")])
    if sum(map(bool, (files, waived, missing))) > 1:
        text = "give either a statement, --write-off or --not-at-bank"
        raise InputError([Problem("pay", text)])
    office = open_office(folder, command)
    today = clock.today(office.settings)
    if waived:
        gone = write_off(office, waived, open_key(office, passphrase_file), today)
        texts = (f"{abs(cents) / 100:.2f} EUR of {one}" for one, cents in gone.items())
        typer.echo(f"written off: {', '.join(texts) or 'nothing'}")
    elif missing:
        _take_back(office, missing.name)
    elif files:
        key = open_key(office, passphrase_file)
        rows = dict(one.rpartition("=")[::2] for one in meant or () if "=" in one)
        named = [one for one in meant or () if "=" not in one]
        found = book(office, files, key, today, named, ignored or (), rows)
        _print(found, command_line("pay", folder, *files))
    else:
        _prepare(office)


def _prepare(office: Office) -> None:
    """Write direct debits and payouts, and print the sums of each file."""
    from gridpact.community.payments.batches import prepare

    written, left_out = prepare(office, datetime.now().astimezone())
    for problem in left_out:
        typer.echo(f"! {problem}")
    for path, what in written.items():
        typer.echo(f"send to the bank: {path}: {what}")
    if not written:
        typer.echo("no file was written" if left_out else "nothing to collect or to pay")


def _take_back(office: Office, file: str) -> None:
    """Withdraw a file that the bank did not execute, and print the next step."""
    from gridpact.community.office import command_line
    from gridpact.community.payments.batches import take_back

    payments, outdated = take_back(office, file)
    typer.echo(f"taken back: {file}: {payments}")
    again = command_line("pay", office.folder)
    typer.echo(f"Do not send this file. `{again}` writes a new one, with new ids.")
    for number, period in outdated:
        typer.echo(f"! {number} says that this money is under way. To correct it, run")
        typer.echo(f"  {command_line('cancel', office.folder, number)}")
        typer.echo(f"  {command_line('close', office.folder, period)}")


def _print(found: Booked, again: str) -> None:
    """Print the rows that fit no document, and count the others.

    Args:
        again: the command that read them.
    """
    from gridpact.core.text.amounts import counted

    for left in found.unmatched:
        near = ", ".join(f"{one.reference} of {one.member.name}" for one in left.candidates)
        amount = f"{left.row.cents / 100:,.2f} EUR on {left.row.day}"
        typer.echo(f"! {left.row.place}: {amount} fits no document; nearest: {near or 'none'}")
        text = "".join(sign if sign.isprintable() else " " for sign in left.row.text)
        typer.echo(f"  {text}")  # whoever transfers money can write anything
    if found.unmatched:
        typer.echo(f"say what one is for: {again} --for REFERENCE")
        typer.echo(f'or set it aside: {again} --ignore "{found.unmatched[0].row.place}"')
    for old, new in found.moved:
        before, now = (
            " and ".join(name for name, _ in one.parts) or "no document" for one in (old, new)
        )
        amount = f"{old.row.cents / 100:,.2f} EUR on {old.row.day}"
        typer.echo(f"{amount}: moved from {before} to {now}")
    for reference in found.kept:
        typer.echo(f"{reference} has a payment of these files already; to move another one there:")
        typer.echo(f'  {again} --for "FILE:LINE={reference}"')
    booked = sum(bool(one.parts) for one in found.payments)
    aside = f"{len(found.payments) - booked} set aside, " * (booked < len(found.payments))
    typer.echo(f"{counted(booked, 'payment')} booked, {aside}{found.known} known before")
