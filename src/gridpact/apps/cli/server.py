"""`gridpact server`: run communities and validators as services of this machine."""

from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.options import Json

Name = Annotated[str, typer.Argument(help="Short name on this server, such as sonnfeld.")]


def add(
    command: typer.Context,
    name: Name,
    url: Annotated[
        str, typer.Option(help="Public HTTPS address. It is needed only the first time.")
    ] = "",
    stores_passphrase: Annotated[
        bool | None,
        typer.Option(
            "--store-passphrase/--forget-passphrase",
            help="Store the passphrase encrypted, so that a restart needs no unlocking. It comes "
            "from GRIDPACT_PASSPHRASE or a prompt.",
        ),
    ] = None,
) -> None:
    """Give a community its user, folder, services and address, and print the link to its setup.

    With options of `community init`, it founds the community at once. A consortium's office gives
    `--name`, `--market`, and one `--validator` for each partner, and gets NAME.genesis.json.
    The partners reach its validator at the host of `--url`, unless you give `--host`.

    For an existing name, it checks the folder, applies the options and starts the services again.

    Example: `gridpact server add sonnfeld --url https://sonnfeld.example.org`
    """
    from gridpact.apps.server.communities import add_community

    for line in add_community(name, url, command.args, stores_passphrase, _ask_passphrase):
        typer.echo(line)


def _ask_passphrase(is_new: bool) -> bytes:
    import sys

    from gridpact.apps.cli.office.commands import ask, ask_twice
    from gridpact.node.signer.keyfile import find_passphrase

    prompt = ask_twice if is_new and sys.stdin.isatty() else ask
    return find_passphrase("the office's new key" if is_new else "the key", None, prompt) or b""


def apply(
    command: typer.Context,
    name: Annotated[str, typer.Argument(help="Name of your validator, unique in the community.")],
    host: Annotated[
        str, typer.Option(help="Host name or address at which the other validators reach it.")
    ],
) -> None:
    """Create a partner's validator, write NAME.candidate, and print its fingerprint.

    Further options, such as `--port` and `--engine`, go to `community candidate`.

    Example: `gridpact server apply werk --host werk.example.org`
    """
    from gridpact.apps.server.consortium import apply_for_seat

    for line in apply_for_seat(name, host, command.args):
        typer.echo(line)


def join(
    command: typer.Context,
    name: Annotated[str, typer.Argument(help="Name that you gave to `server apply`.")],
    genesis: Annotated[
        Path, typer.Option(exists=True, dir_okay=False, help="Genesis file from the office.")
    ],
) -> None:
    """Start a partner's validator as a service, and print the chain hash to compare.

    Further options go to `community join`.

    Example: `gridpact server join werk --genesis sonnfeld.genesis.json`
    """
    from gridpact.apps.server.consortium import join_consortium

    for line in join_consortium(name, genesis, command.args):
        typer.echo(line)


def run(
    name: Name,
    words: Annotated[list[str], typer.Argument(help="The command, without `gridpact`.")],
) -> None:
    """Run any gridpact command as the user of a community or a validator.

    The command runs in /var/lib/gridpact-NAME, where the folder is called NAME and new files
    appear. It gets a read-only copy of each file of yours that you name. It uses the stored
    passphrase, unless GRIDPACT_PASSPHRASE gives another, and the server's address for links.

    Example: `gridpact server run werk validator doctor werk`
    """
    from gridpact.apps.server import PUBLIC_URL
    from gridpact.apps.server.consortium import find_option
    from gridpact.apps.server.instance import require_instance
    from gridpact.apps.server.passphrases import load_passphrase
    from gridpact.apps.server.services import check_copy_target
    from gridpact.apps.server.users import run_gridpact
    from gridpact.core.errors import GridpactError

    instance = require_instance(name)
    if words[:2] == ["community", "copy"]:
        check_copy_target(instance, find_option(words, "--to"))
    variables = {PUBLIC_URL: instance.read_settings().get("URL", "")}
    try:
        variables |= load_passphrase(instance)
    except GridpactError:  # The command may need none, and can still ask for it.
        remedy = f"gridpact server add {name} --store-passphrase"
        typer.echo(f"! The stored passphrase does not open the key. Run `{remedy}`.", err=True)
    raise typer.Exit(run_gridpact(instance, words, **variables))


def remove(name: Name) -> None:
    """Stop a community or a validator, and delete its address and stored passphrase.

    Its folder and its user stay, and `server add` brings it back.

    Example: `gridpact server remove sonnfeld`
    """
    from gridpact.apps.server.communities import remove_community

    for line in remove_community(name):
        typer.echo(line)


def list_(as_json: Json = False) -> None:
    """List the communities and validators with version, health, last copy and open questions.

    Example: `gridpact server list`
    """
    from gridpact.apps.cli.output import print_json
    from gridpact.apps.server.overview import format_overview, read_overview

    rows = read_overview()
    if as_json:
        print_json({"communities": rows})
    else:
        typer.echo("\n".join(format_overview(rows)))


def update() -> None:
    """Back up, migrate and check each community, and start those that pass. The package runs it.

    Example: `gridpact server update`
    """
    from gridpact.apps.server.communities import update_communities

    for line in update_communities():
        typer.echo(line)
