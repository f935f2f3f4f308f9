"""`gridpact serve`: pages for members, office, auditors and visitors."""

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.commands import Passphrase, key_for_pages
from gridpact.apps.cli.office.runner import PasswordFile, read_mail_password
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from collections.abc import Callable

    from gridpact.apps.web.server import Place

ONLY_HERE = (
    "Only this computer can open that address. Members need HTTPS and --url; see "
    "`gridpact manual serving`."
)

_M_ARENA_MAX = -8


def serve(
    what: Annotated[
        Path | None,
        typer.Argument(
            help="Folder of a community, a validator or a run's results, or a scenario to "
            "simulate. A new or empty folder starts the setup of a community in the browser."
        ),
    ] = None,
    demo: Annotated[
        bool,
        typer.Option("--demo", help="Serve a simulated village with five validators."),
    ] = False,
    paper: Annotated[
        str,
        typer.Option(
            metavar="NAME",
            help="Run the demo with the market and engine of a paper: XIONG23, WANG24, SUN23, "
            "CESDT23 or AEPS22.",
        ),
    ] = "",
    no_validators: Annotated[
        bool,
        typer.Option(
            "--no-validators",
            help="Keep the demo's ledger in one process, without a witness, for a small computer.",
        ),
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
    mail_password_file: PasswordFile = None,
) -> None:
    """Run the web app, in which the office works and members see their energy and invoices.

    Example: `gridpact serve sonnfeld`, `gridpact serve --demo`
    """
    from gridpact.apps.web.server import Place

    place = Place(host, port, url, tuple(proxy or ()), certificate, key)
    place.check()
    if paper and not demo:
        raise InputError(
            [Problem("--paper", f"needs the demo; use `gridpact serve --demo --paper {paper}`")]
        )
    if demo == (what is not None):
        raise InputError(
            [Problem("serve", "give either a community's folder, a scenario or --demo")]
        )
    if no_validators and not demo:
        raise InputError([Problem("--no-validators", "applies only to --demo; leave it out")])
    place.check_port()
    if what is None:
        from gridpact.apps.demo.server import serve_demo

        serve_demo(place, speed, begin, typer.echo, has_validators=not no_validators, paper=paper)
    elif what.is_dir() and any(what.iterdir()):
        _serve_folder(what, place, passphrase_file, read_mail_password(mail_password_file))
    # A missing name with a suffix is a mistyped scenario, and not a folder to create.
    elif what.is_dir() or not (what.exists() or what.suffix):
        _serve_wizard(what, place, passphrase_file, read_mail_password(mail_password_file))
    else:
        _serve_scenario(what, speed, begin, place)


def _serve_folder(folder: Path, place: Place, passphrase_file: Path | None, password: str) -> None:
    """Serve a community, a validator or the results of a simulation."""
    from gridpact.apps.sites.folder import open_site
    from gridpact.apps.web.duties import add_duties
    from gridpact.apps.web.framework.addresses import is_local
    from gridpact.apps.web.server import first_invitation
    from gridpact.apps.web.server import serve as serve_site
    from gridpact.community.office import SETTINGS
    from gridpact.node.candidacy import CANDIDATE
    from gridpact.node.membership.settings import NODE

    # A validator's own folder can have those of its retired predecessors.
    is_single = any((folder / name).is_file() for name in (SETTINGS, NODE, CANDIDATE))
    if not is_single and (homes := sorted(folder.glob(f"*/{NODE}"))):
        text = f"holds several validators; name one of them, such as {homes[0].parent}"
        raise InputError([Problem(str(folder), text)])
    _limit_heaps()
    office_key = key_for_pages(folder, passphrase_file) if (folder / SETTINGS).is_file() else None
    site = add_duties(open_site(folder, office_key, password))
    if site.folder.community is None:
        typer.echo(f"{site.name}, beside {folder.name}: {place.address}")
    else:
        typer.echo(f"{site.name}: {place.address}")
        if is_local(place.address):
            typer.echo(ONLY_HERE)
        if office_key is None and site.folder.has_market and not (folder / NODE).is_file():
            typer.echo("Without the passphrase, the office's agents send no orders either.")
        if invitation := first_invitation(site):
            typer.echo(f"choose the office's password: {place.address}{invitation}")
    if not (folder / NODE).is_file():
        serve_site(site, place)
        return
    # A site belongs to one ledger, so it is opened again when the validators have moved.
    while serve_site(site, place, is_outdated=_watch_chain(folder)):
        community = site.folder.community
        if community is not None and community.jobs.can_write:
            office_key = community.jobs.require_key()
        site = add_duties(open_site(folder, office_key, password))


def _watch_chain(folder: Path) -> Callable[[], bool]:
    """Return a test of whether a validator has finished a move since this call."""
    from gridpact.community.actions.succession.switch import STAGING
    from gridpact.community.office import is_moving
    from gridpact.node.membership.layout import GENESIS

    first = (folder / GENESIS).read_bytes()

    def has_moved() -> bool:
        is_new = (folder / GENESIS).read_bytes() != first
        return is_new and not (is_moving(folder) or (folder / STAGING).exists())

    return has_moved


def _limit_heaps() -> None:
    """Let all threads share two heaps, since a heap for each would keep much freed memory."""
    import ctypes
    import platform

    if platform.libc_ver()[0] == "glibc":
        ctypes.CDLL(None).mallopt(_M_ARENA_MAX, 2)


def _serve_wizard(folder: Path, place: Place, passphrase_file: Path | None, password: str) -> None:
    """Serve the setup or the restore of a community, and then that community."""
    from gridpact.apps.sites.folder import open_site
    from gridpact.apps.web.duties import add_duties
    from gridpact.apps.web.server import build_app, run_app
    from gridpact.apps.web.setup.app import SetupApp
    from gridpact.apps.web.setup.wizard import Wizard, check_new_folder
    from gridpact.node.signer.keyfile import find_passphrase

    check_new_folder(folder)
    passphrase = find_passphrase("", passphrase_file, None)
    if passphrase == b"":
        text = "is empty; choose one, or leave it out to enter it in the browser"
        raise InputError([Problem("passphrase", text)])
    wizard = Wizard(folder.resolve(), passphrase)
    app = SetupApp(
        wizard,
        place.hosts,
        lambda key: build_app(add_duties(open_site(wizard.folder, key, password)), place),
    )
    typer.echo(
        f"There is no community in {folder} yet. Set one up or restore one with this private link:"
    )
    typer.echo(f"{place.address}{wizard.link}")
    run_app(app, place)


def _serve_scenario(file: Path, speed: int, begin: int, place: Place) -> None:
    """Serve a live market for a scenario file."""
    from functools import partial

    from gridpact.apps.api.version_notice import note_old_version
    from gridpact.apps.sites.scenario import live_site
    from gridpact.apps.web.server import serve as serve_site
    from gridpact.simulation.live import RunningClock
    from gridpact.simulation.scenario import load_scenario

    clock_at = partial(RunningClock, speed=speed)
    scenario = load_scenario(file)
    note_old_version(scenario.version, scenario.name)
    site = live_site(file.with_suffix(".live"), scenario, clock_at, begin)
    typer.echo(f"{site.name} trades: {place.address}")
    serve_site(site, place)
