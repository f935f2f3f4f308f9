"""`community meter`: the key with which a member's device signs its readings."""

import re
from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import Folder, Passphrase
from gridpact.apps.cli.office.runner import Accept, Runner
from gridpact.core.errors import InputError, Problem


def meter(
    command: typer.Context,
    folder: Folder,
    member: Annotated[str, typer.Argument(help="Name or number of the member.")],
    server: Annotated[
        str | None, typer.Option(metavar="URL", help="Address of the community's web app.")
    ] = None,
    output: Annotated[
        Path, typer.Option("--output", "-o", help="Device file to write; it holds the new key.")
    ] = Path("device.toml"),
    revoke: Annotated[
        bool, typer.Option("--revoke", help="Revoke the device's key without issuing another.")
    ] = False,
    passphrase_file: Passphrase = None,
    accept: Accept = None,
) -> None:
    """Issue a key to a member's new or replaced meter device, or revoke it.

    The previous key stops working. A last day in the member table ends the meter itself.

    Example: `gridpact community meter sonnfeld Ada --server https://energy.example.org`
    """
    from gridpact.community.actions.trading.member_devices import IssueMeterKey, RevokeMeterKey
    from gridpact.community.members.directory import person_named, read_people

    if revoke == (server is not None):
        raise InputError([Problem("meter", "give either --server or --revoke")])
    if server is not None and not re.fullmatch(r"https?://[!-.0-~][!-~]*", server):
        text = f"{server!r} is not a URL; write it like https://energy.example.org"
        raise InputError([Problem("--server", text)])
    runner = Runner(command, folder, passphrase_file, accept=accept)
    runner.office.require_trading()
    person = person_named(read_people(folder), member, member)
    if server is None:
        runner.run(RevokeMeterKey(person))
        typer.echo(f"the device of {person.member.name} can no longer report")
    else:
        runner.run(IssueMeterKey(person, server, output))
        typer.echo(f"{output}: move it to the meter computer of {person.member.name}")
