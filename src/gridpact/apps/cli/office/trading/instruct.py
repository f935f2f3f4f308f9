"""`community instruct`: the standing instructions of a member's agent."""

from typing import Annotated

import typer

from gridpact.apps.cli.instructions import (
    Changes,
    InstructionsFile,
    apply_changes,
    print_instructions,
)
from gridpact.apps.cli.office.commands import Folder, Passphrase, open_office
from gridpact.apps.cli.office.runner import Accept, Runner
from gridpact.apps.cli.options import Json


def instruct(
    command: typer.Context,
    folder: Folder,
    member: Annotated[str, typer.Argument(help="Name, number or e-mail address of the member.")],
    changes: Changes = None,
    file: InstructionsFile = None,
    passphrase_file: Passphrase = None,
    as_json: Json = False,
    accept: Accept = None,
) -> None:
    """Show or change the standing instructions by which a member's agent trades.

    In a market with an order book, a change of limits or a pause also withdraws the open orders.

    Example: `gridpact community instruct sonnfeld "Ada Moser" --set sell_above=12`
    """
    from gridpact.community.actions.trading.member_devices import ReplaceInstructions
    from gridpact.community.members.directory import person_named, read_people
    from gridpact.community.trading.agents import read_instructions

    runner = (
        Runner(command, folder, passphrase_file, quiet=as_json, accept=accept)
        if changes or file
        else None
    )
    office = runner.office if runner else open_office(folder)
    person = person_named(read_people(folder), member, "MEMBER")
    given = {} if file else read_instructions(office, person)
    if runner:
        table = apply_changes(given, file, changes or ())
        runner.run(ReplaceInstructions(person, table))
        given = read_instructions(office, person)
    print_instructions(office.market.mechanism, given, as_json=as_json)
