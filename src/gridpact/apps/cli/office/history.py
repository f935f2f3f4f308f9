"""`community history`: the changes and their authors."""

from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import Folder, open_office
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json


def history(
    folder: Folder,
    member: Annotated[str, typer.Option(help="Show only the requests about this member.")] = "",
    as_json: Json = False,
) -> None:
    """List the changes of a community with their time, author and outcome, the oldest first.

    Example: `gridpact community history sonnfeld --member "Ada Moser"`
    """
    from gridpact.community.views.history import describe_outcome, list_requests

    rows = list_requests(open_office(folder), member)[::-1]
    if as_json:
        requests = [
            {
                "number": row.number,
                "time": row.time.isoformat(),
                "channel": row.channel,
                "author": row.author,
                "action": row.action,
                "member": row.member or None,
                "state": row.state,
                "title": str(row.title),
                "summary": str(describe_outcome(row)),
                "findings": [finding.to_json() for finding in row.findings],
            }
            for row in rows
        ]
        print_json({"requests": requests})
        return
    for row in rows:
        title = f"{row.title} ({row.member})" if row.member else row.title
        line = f"{row.time:%Y-%m-%d %H:%M}  {row.author} ({row.channel})  {title}: "
        line += str(describe_outcome(row))
        # Users have typed parts of it, and a terminal would obey their control characters.
        typer.echo("".join(sign if sign.isprintable() else " " for sign in line))
    if not rows:
        typer.echo("No change is recorded yet.")
