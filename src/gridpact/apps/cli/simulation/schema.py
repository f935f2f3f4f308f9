"""`schema`: print the JSON schema of scenario files for editors."""

from importlib import resources

import typer


def schema() -> None:
    """Print the JSON schema of scenario files, for editors that complete and check keys.

    Example: `gridpact schema > scenario.schema.json`
    """
    file = resources.files("gridpact").joinpath("data", "scenario.schema.json")
    typer.echo(file.read_text(encoding="utf-8"), nl=False)
