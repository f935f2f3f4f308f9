"""`community schedule`: a member's trades and plant operation that result from clearing."""

from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import Folder, open_office
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.schedule import print_schedule


def schedule(
    folder: Folder,
    member: Annotated[str, typer.Argument(help="Name, number or e-mail address of the member.")],
    as_json: Json = False,
) -> None:
    """Show when a member is to run its battery, generator or loads, in `microgrid` and `blocks`.

    Example: `gridpact community schedule sonnfeld "Ada Moser"`
    """
    from gridpact.community.members.directory import person_named, read_people
    from gridpact.community.office import LEDGER
    from gridpact.operations.agents.contract import list_schedule, require_schedule
    from gridpact.operations.view import read_ledger

    office = open_office(folder, None)
    require_schedule(office.market.mechanism)
    person = person_named(read_people(folder), member, "MEMBER")
    with read_ledger(folder / LEDGER) as view:
        entries = list_schedule(view, person.id, office.now_s())
    print_schedule(entries, office.settings.zone, as_json=as_json)
