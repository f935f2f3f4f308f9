"""Options and output that `community vote` and `meter vote` share."""

from typing import Annotated

import typer

from gridpact.apps.cli.output import print_json

Back = Annotated[
    str | None,
    typer.Option(
        metavar="VALIDATOR",
        help='The one validator for which the member\'s score counts; "" withdraws the choice.',
    ),
]
Ballot = Annotated[
    list[str] | None,
    typer.Option(
        metavar="VALIDATORS",
        help='The validators to elect, separated by commas; "" withdraws the ballot.',
    ),
]


def read_ballot(texts: list[str] | None) -> list[str] | None:
    """Return the names that the `--ballot` options give, or None without the option.

    >>> read_ballot(["b, a", "b"]), read_ballot([""])
    (['a', 'b'], [])
    """
    if texts is None:
        return None
    return sorted({name.strip() for text in texts for name in text.split(",")} - {""})


def print_vote(backed: str, ballot: list[str], *, as_json: bool) -> None:
    """Print a member's choices."""
    if as_json:
        print_json({"backs": backed or None, "ballot": ballot})
    else:
        typer.echo(f"backs: {backed or '-'}\nballot: {', '.join(ballot) or '-'}")
