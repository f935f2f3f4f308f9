"""`community init` and `community candidate`: found a community, alone or with other validators."""

import os
from dataclasses import replace
from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import (
    Folder,
    Passphrase,
    SharingKey,
    ask_twice,
    print_recovery_code,
)
from gridpact.apps.cli.office.trading import market_options as options
from gridpact.apps.cli.office.trading.allowances import check_first_terms, start_scheme
from gridpact.apps.server import MANAGED
from gridpact.core.errors import InputError, Problem
from gridpact.core.registry import MARKETS

_SHARING_KEYS = ("dynamic", "static", "static-then-dynamic")


def init(
    command: typer.Context,
    folder: Folder,
    name: Annotated[str, typer.Option(help="Name of the community, as invoices show it.")],
    key: SharingKey = "dynamic",
    time_zone: Annotated[
        str,
        typer.Option(
            help="IANA time zone in which the community's days begin. A tax profile that names "
            "one replaces the default."
        ),
    ] = "Europe/Vienna",
    language: Annotated[str, typer.Option(help="Language of invoices, such as de or en.")] = "de",
    passphrase_file: Passphrase = None,
    unsealed: Annotated[
        bool,
        typer.Option(
            "--unsealed",
            help="Store the key without a passphrase. Anyone who can read the folder can then "
            "sign.",
        ),
    ] = False,
    country: Annotated[
        str | None,
        typer.Option(help="Country with an included tax profile: AT (default), CH or DE."),
    ] = None,
    tax_profile: Annotated[
        Path | None, typer.Option(help="Your own tax profile, which sets country and currency.")
    ] = None,
    market: Annotated[
        str, typer.Option(help=f"Market of the community: contracts, {', '.join(MARKETS)}.")
    ] = "sharing",
    start: options.Start = None,
    slot_minutes: options.SlotMinutes = 15,
    readings: options.Readings = "files",
    term: options.Terms = None,
    rule: options.Rules = None,
    certificates: options.Certificates = None,
    carbon: options.Carbon = None,
    allowances: options.Allowances = None,
    grid: options.Grid = None,
    grid_limits: options.GridLimits = False,
    rehearsal: options.Rehearsal = None,
    validator: options.Validators = None,
    local_validators: options.LocalValidators = None,
    engine: options.Engine = None,
    voting: options.Voting = "fixed",
    witness: options.Witness = None,
    host: options.Host = "127.0.0.1",
    port: options.Port = 7101,
) -> None:
    """Create a community's folder with a settings file, signing keys and an empty ledger.

    Members share energy by a key, unless --market names a market in which they trade. With
    --market contracts, they sell to each other by contract, and you are the organiser.

    Example: `gridpact community init sonnfeld --name "Energiegemeinschaft Sonnfeld"`
    """
    from gridpact.community.actions.backups.office_key import new_code
    from gridpact.community.actions.founding import create_community
    from gridpact.community.invoicing.tax_profile import get_shipped_profile, read_profile
    from gridpact.community.office import KEY, SETTINGS, command_line
    from gridpact.community.settings import CONTRACTS, example
    from gridpact.markets.sharing import rules
    from gridpact.node.signer.keyfile import find_passphrase

    problems = list(options.check_options(command, market))
    if market == CONTRACTS and "key" in options.list_given(command):
        problems.append(
            Problem("--key", "has no effect, as contracts set the shares; leave it out")
        )
    elif key not in _SHARING_KEYS:
        problems.append(Problem("--key", f"{key!r} is not one of: {', '.join(_SHARING_KEYS)}"))
    profile = read_profile(tax_profile) if tax_profile else get_shipped_profile(country or "AT")
    if country not in {None, profile.country}:
        text = f"{country!r} differs from {profile.country} in the tax profile; leave it out"
        problems.append(Problem("--country", text))
    founding = options.read_founding(command, market)
    problems += founding.list_problems()
    if founding.mode.has_market:
        problems += check_first_terms(folder, founding, allowances)
    if problems:
        raise InputError(problems)
    passphrase = None
    if not unsealed:
        passphrase = find_passphrase("the office's new key", passphrase_file, ask_twice)
    elif passphrase_file is not None:
        typer.echo("! --unsealed stores the key without a passphrase; --passphrase-file is ignored")

    def finish(aside: Path) -> None:
        if passphrase is not None:
            print_recovery_code(folder, new_code(aside / KEY, passphrase))

    source = command.get_parameter_source("time_zone")
    if source is not None and source.name == "DEFAULT":
        time_zone = profile.local.time_zone or time_zone
    settings = example(
        name,
        time_zone,
        language,
        profile,
        own_profile=tax_profile is not None,
        market=market,
        certificates=certificates or "",
    )
    founding = replace(founding, key=rules.KEYS[key])
    genesis = create_community(folder, settings, founding, passphrase, finish, tax_profile)
    if founding.has_node:
        validators = options.describe_validators(founding.consortium)
        nodes = options.describe_nodes(folder, founding.consortium, genesis)
        scheme = start_scheme(folder, allowances)
        for line in (*options.describe_market(genesis), *scheme, *validators, *nodes):
            typer.echo(line)
    if MANAGED in os.environ:
        return
    if rehearsal is None:
        choose = command_line("copy", folder, "--to", "ADDRESS")
        typer.echo(f"keep an encrypted copy on another disk or a WebDAV server: `{choose}`")
    typer.echo(
        f"{folder}: edit {folder / SETTINGS}, then `{command_line('members', folder, 'FILE')}`"
    )
