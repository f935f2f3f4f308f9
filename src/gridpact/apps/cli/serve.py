"""`gridpact serve`: pages for members, office, auditors and visitors."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.commands import Passphrase, key_for_pages
from gridpact.apps.cli.office.send import PASSWORD_HELP, mail_password
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from gridpact.apps.web.server import Place
    from gridpact.apps.web.site import Site

ONLY_HERE = (
    "Only this computer can open that address. Members need HTTPS and --url; see "
    "`gridpact manual serving`."
)


def serve(
    what: Annotated[
        Path | None,
        typer.Argument(help="Folder of a community or a validator, or a scenario to simulate."),
    ] = None,
    demo: Annotated[
        bool, typer.Option("--demo", help="Serve a simulated village that trades live.")
    ] = False,
    speed: Annotated[
        int,
        typer.Option(min=1, max=3600, help="Simulation speed; 60 runs one market hour per minute."),
    ] = 60,
    begin: Annotated[
        int,
        typer.Option(
            min=0, max=23, help="Hour of the first day at which the live simulation starts."
        ),
    ] = 8,
    host: Annotated[
        str,
        typer.Option(
            help="Address to listen on. The default is reachable from this computer only."
        ),
    ] = "127.0.0.1",
    port: Annotated[int, typer.Option(min=1, max=65_535, help="TCP port to listen on.")] = 8420,
    url: Annotated[
        str, typer.Option(help="Public URL of the web app, if it runs behind a reverse proxy.")
    ] = "",
    proxy: Annotated[
        list[str] | None,
        typer.Option(help="IP address of a trusted reverse proxy, such as 127.0.0.1. Repeatable."),
    ] = None,
    certificate: Annotated[
        Path | None,
        typer.Option(help="TLS certificate file, to serve HTTPS without a proxy. Requires --key."),
    ] = None,
    key: Annotated[
        Path | None, typer.Option(help="Private key file of the TLS certificate.")
    ] = None,
    passphrase_file: Passphrase = None,
    mail_password_file: Annotated[Path | None, typer.Option(help=PASSWORD_HELP)] = None,
) -> None:
    """Run the web app, in which members see their energy and check their invoices.

    Example: `gridpact serve sonnfeld`, `gridpact serve --demo`
    """
    from gridpact.apps.web.server import Place
    from gridpact.apps.web.server import serve as serve_site
    from gridpact.apps.web.sites import open_site
    from gridpact.node.duty_key import has_duties
    from gridpact.node.replica.settings import NODE

    place = Place(host, port, url, tuple(proxy or ()), certificate, key)
    place.check()
    if demo == (what is not None):
        raise InputError(
            [Problem("serve", "give either a community's folder, a scenario or --demo")]
        )
    place.check_port()
    if what is not None and (homes := sorted(what.glob(f"*/{NODE}"))):
        text = f"holds several validators; name one of them, such as {homes[0].parent}"
        raise InputError([Problem(str(what), text)])
    if what is not None and has_duties(what):
        _serve_node(what, place, passphrase_file, mail_password_file)
        return
    if what is not None and (what / NODE).is_file():
        site = open_site(what)
        typer.echo(f"{site.name}, beside {what.name}: {place.address}")
        serve_site(site, place)
        return
    if what is not None and what.is_dir():
        office_key = key_for_pages(what, passphrase_file)
        site = open_site(what, office_key, mail_password(mail_password_file))
        _announce(site, place)
        serve_site(site, place)
        return
    if what is not None:
        _serve_scenario(what, speed, begin, place)
        return
    from gridpact.apps.demo.server import serve_demo

    serve_demo(place, speed, begin, typer.echo)


def _announce(site: Site, place: Place) -> None:
    """Print a community's address, and the office's invitation if it has no account yet."""
    from gridpact.apps.web.addresses import is_local
    from gridpact.apps.web.server import first_invitation

    typer.echo(f"{site.name}: {place.address}")
    if is_local(place.address):
        typer.echo(ONLY_HERE)
    if invitation := first_invitation(site):
        typer.echo(f"choose the office's password: {place.address}{invitation}")


def _serve_node(
    folder: Path, place: Place, passphrase_file: Path | None, mail_password_file: Path | None
) -> None:
    """Serve a folder that has duties; on the embedded engine, also run them."""
    from contextlib import nullcontext
    from dataclasses import replace

    from gridpact.apps.cli.validators.duties import build_service
    from gridpact.apps.web.health import health_route
    from gridpact.apps.web.server import serve as serve_site
    from gridpact.apps.web.sites import open_site
    from gridpact.community.office import SETTINGS
    from gridpact.node.replica.settings import NODE

    office_key, is_validator = None, (folder / NODE).is_file()
    if (folder / SETTINGS).is_file():
        office_key = key_for_pages(folder, passphrase_file)
        if office_key is None and not is_validator:
            typer.echo("Without it, the office's agents send no orders either.")
        site = open_site(folder, office_key, mail_password(mail_password_file))
        _announce(site, place)
    else:
        site = open_site(folder)
        typer.echo(f"{site.name}, beside {folder.name}: {place.address}")
    service = build_service(folder, office_key)
    # A validator's duties run in `gridpact node`, and each key is used by one process only.
    with nullcontext() if is_validator else service.in_background():
        serve_site(replace(site, parts=[*site.parts, health_route(service)]), place)


def _serve_scenario(file: Path, speed: int, begin: int, place: Place) -> None:
    """Serve a live market for a scenario file."""
    from functools import partial

    from gridpact.apps.web.demo.scenario_site import live_site
    from gridpact.apps.web.server import serve as serve_site
    from gridpact.simulation.live import RunningClock
    from gridpact.simulation.scenario import load_scenario

    clock_at = partial(RunningClock, speed=speed)
    site = live_site(file.with_suffix(".live"), load_scenario(file), clock_at, begin)
    typer.echo(f"{site.name} trades: {place.address}")
    serve_site(site, place)
