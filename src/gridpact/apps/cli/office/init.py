"""`community init` and `community candidate`: found a community, alone or with other validators."""

from __future__ import annotations

import re
import shlex
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.instructions import parse_value
from gridpact.apps.cli.office.commands import Folder, Passphrase, SharingKey, ask_twice, tell_code
from gridpact.core.errors import InputError, Problem
from gridpact.core.registry import MARKETS

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.trading.creation import Founding
    from gridpact.ledger.rules.genesis import Genesis

_TRADING, _VALIDATORS = "Trading", "Validators"
_SHARING_KEYS = ("dynamic", "static", "static-then-dynamic")


def init(
    command: typer.Context,
    folder: Folder,
    name: Annotated[str, typer.Option(help="Name of the community, as invoices show it.")],
    key: SharingKey = "dynamic",
    time_zone: Annotated[
        str, typer.Option(help="IANA time zone in which the community's days begin.")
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
        str | None, typer.Option(help="Country with an included tax profile: AT (default) or DE.")
    ] = None,
    tax_profile: Annotated[
        Path | None, typer.Option(help="Your own tax profile, which sets country and currency.")
    ] = None,
    market: Annotated[
        str, typer.Option(help=f"Market of the community: {', '.join(MARKETS)}.")
    ] = "sharing",
    start: Annotated[
        datetime | None,
        typer.Option(
            formats=["%Y-%m-%d"],
            help="First trading day. Default: tomorrow.",
            rich_help_panel=_TRADING,
        ),
    ] = None,
    slot_minutes: Annotated[
        int, typer.Option(help="Length of a slot; it divides an hour.", rich_help_panel=_TRADING)
    ] = 15,
    readings: Annotated[
        str,
        typer.Option(
            help="Readings that are billed: the grid operator's files, or members' devices.",
            metavar="files|devices",
            rich_help_panel=_TRADING,
        ),
    ] = "files",
    term: Annotated[
        list[str] | None,
        typer.Option(
            metavar="KEY=VALUE",
            help="A price or time, such as retail=30; see `community terms`.",
            rich_help_panel=_TRADING,
        ),
    ] = None,
    rule: Annotated[
        list[str] | None,
        typer.Option(
            metavar="KEY=VALUE",
            help="A permanent rule of the market design, such as fine_permille=500.",
            rich_help_panel=_TRADING,
        ),
    ] = None,
    certificates: Annotated[
        str | None,
        typer.Option(
            metavar="SCHEME",
            help="Issue green certificates: granular, eu-go or cn-gec.",
            rich_help_panel=_TRADING,
        ),
    ] = None,
    carbon: Annotated[
        float | None,
        typer.Option(
            metavar="GRAMS",
            help="Allocate carbon, with this much CO2 per kWh from the grid.",
            rich_help_panel=_TRADING,
        ),
    ] = None,
    grid: Annotated[
        str | None,
        typer.Option(
            metavar="MODEL",
            help="Trace carbon on a grid model, such as pandapower:FILE or csv:FOLDER.",
            rich_help_panel=_TRADING,
        ),
    ] = None,
    rehearsal: Annotated[
        str | None,
        typer.Option(
            metavar="stepped|SPEED",
            help="Rehearse on a clock that moves only with `gridpact community advance`, or at "
            "this many times real speed.",
            rich_help_panel=_TRADING,
        ),
    ] = None,
    validator: Annotated[
        list[Path] | None,
        typer.Option(
            metavar="FILE",
            help="A fellow validator's file from `community candidate`. The first one becomes "
            "the standby operator.",
            rich_help_panel=_VALIDATORS,
        ),
    ] = None,
    local_validators: Annotated[
        int | None,
        typer.Option(
            min=2,
            max=16,
            help="Create this many validators on this machine, for a trial.",
            rich_help_panel=_VALIDATORS,
        ),
    ] = None,
    engine: Annotated[
        str | None,
        typer.Option(
            help="Engine. Default: the candidates', or pbft.", rich_help_panel=_VALIDATORS
        ),
    ] = None,
    host: Annotated[
        str,
        typer.Option(help="Address at which fellows reach this node.", rich_help_panel=_VALIDATORS),
    ] = "127.0.0.1",
    port: Annotated[
        int,
        typer.Option(
            min=1, max=65_535, help="Port on which they connect.", rich_help_panel=_VALIDATORS
        ),
    ] = 7101,
) -> None:
    """Create a community's folder with a settings file, signing keys and an empty ledger.

    Members share energy by a key, unless --market names a market in which they trade.

    Example: `gridpact community init sonnfeld --name "Energiegemeinschaft Sonnfeld"`
    """
    from gridpact.community.invoicing.tax_profile import get_shipped_profile, read_profile
    from gridpact.community.office import KEY, SETTINGS, command_line, create
    from gridpact.community.office_key import new_code
    from gridpact.community.settings import SHARING, example
    from gridpact.core.model.certificate_schemes import SCHEMES
    from gridpact.markets.sharing.rules import KEYS
    from gridpact.node.signer.keyfile import find_passphrase

    problems = list(_find_unused_options(command, is_trading=market != SHARING))
    if key not in _SHARING_KEYS:
        problems.append(Problem("--key", f"{key!r} is not one of: {', '.join(_SHARING_KEYS)}"))
    profile = read_profile(tax_profile) if tax_profile else get_shipped_profile(country or "AT")
    if country not in {None, profile.country}:
        text = f"{country!r} differs from {profile.country} in the tax profile; leave it out"
        problems.append(Problem("--country", text))
    if certificates not in {None, *SCHEMES}:
        text = f"{certificates!r} is not one of: {', '.join(SCHEMES)}"
        problems.append(Problem("--certificates", text))
    founding = None
    if market != SHARING:
        from gridpact.community.trading.creation import Founding
        from gridpact.community.trading.validators import Consortium
        from gridpact.node.candidacy import read_candidate

        candidates = [read_candidate(path) for path in validator or ()]
        local_fellows = (local_validators or 1) - 1
        default_engine = "pbft" if local_fellows else "embedded"
        if candidates:
            default_engine = candidates[0].engine
        founding = Founding(
            mechanism=market,
            first_day=start.date() if start else None,
            slot_minutes=slot_minutes,
            terms={"readings": readings} | parse_assignments(term or ()),
            rules={k: parse_value(text) for k, text in parse_assignments(rule or ()).items()},
            rehearsal_speed=_parse_speed(rehearsal),
            grid_g_per_kwh=carbon,
            grid=grid or "",
            consortium=Consortium(engine or default_engine, candidates, local_fellows, host, port),
        )
        problems += founding.list_problems()
    if problems:
        raise InputError(problems)
    passphrase = None
    if not unsealed:
        passphrase = find_passphrase("the office's new key", passphrase_file, ask_twice)
    elif passphrase_file is not None:
        typer.echo("! --unsealed stores the key without a passphrase; --passphrase-file is ignored")

    def finish(aside: Path) -> None:
        if passphrase is not None:
            tell_code(folder, new_code(aside / KEY, passphrase))

    settings = example(
        name,
        time_zone,
        language,
        profile,
        own_profile=tax_profile is not None,
        market=market,
        certificates=certificates or "",
    )
    if founding is None:
        create(folder, settings, KEYS[key], passphrase, finish, tax_profile)
    else:
        from gridpact.community.trading.creation import create_trading_community

        arguments = folder, settings, founding, passphrase, finish, tax_profile
        for line in _describe(folder, founding, create_trading_community(*arguments)):
            typer.echo(line)
    typer.echo(
        f"{folder}: edit {folder / SETTINGS}, then `{command_line('members', folder, 'FILE')}`"
    )


def _find_unused_options(command: typer.Context, *, is_trading: bool) -> Iterator[Problem]:
    """Report options that were given and would have no effect."""
    for option in command.command.params:
        source = command.get_parameter_source(option.name or "")
        if source is None or source.name == "DEFAULT":
            continue
        if option.name == "key" and is_trading:
            yield Problem("--key", "applies only to sharing; leave it out")
        elif getattr(option, "rich_help_panel", None) in {_TRADING, _VALIDATORS} and not is_trading:
            yield Problem(option.opts[0], "applies only if members trade; add --market auction")
        elif option.name in {"host", "port"} and not command.params["validator"]:
            yield Problem(option.opts[0], "applies only with --validator; leave it out")
        elif option.name == "readings":
            readings = command.params["readings"]
            if (
                parse_assignments(command.params["term"] or ()).get("readings", readings)
                != readings
            ):
                yield Problem("--readings", "contradicts --term readings; give only one of them")


def parse_assignments(texts: Sequence[str]) -> dict[str, str]:
    """Split `KEY=VALUE` arguments, or raise InputError."""
    if wrong := [text for text in texts if "=" not in text]:
        raise InputError([Problem(text, "write KEY=VALUE, such as retail=30") for text in wrong])
    pairs = (text.split("=", 1) for text in texts)
    return {key.strip().replace("-", "_"): value.strip() for key, value in pairs}


def _parse_speed(text: str | None) -> int | None:
    if text is None or text == "stepped":
        return None if text is None else 0
    if not re.fullmatch("[1-9][0-9]{0,8}", text):
        raise InputError([Problem("--rehearsal", f"{text!r} is neither stepped nor a speed")])
    return int(text)


def _describe(folder: Path, founding: Founding, genesis: Genesis) -> Iterator[str]:
    """Describe the new market, and the commands that start its nodes."""
    from gridpact.community.office import node_command
    from gridpact.community.trading.terms import format_terms, warn_of_low_prices
    from gridpact.community.trading.validators import locate_local_validators
    from gridpact.ledger.app.genesis_files import genesis_hash

    terms, consortium = genesis.terms[0], founding.consortium
    kind = "market" if genesis.rehearsal is None else "rehearsal"
    yield (
        f"{founding.mechanism} {kind} from {terms.first_day}, "
        f"in slots of {founding.slot_minutes} min"
    )
    yield "terms: " + " ".join(f"{key}={value}" for key, value in format_terms(terms).items())
    yield "prices are in cents per kWh"
    yield from (f"! {warning}" for warning in warn_of_low_prices(terms))
    if founding.grid_g_per_kwh is not None:
        yield f"carbon: {founding.grid_g_per_kwh:g} g of CO2 per kWh from the grid"
    node = node_command(folder, genesis)
    if consortium.candidates:
        yield f"chain {genesis_hash(genesis).hex()}"
        yield f"send {folder / 'genesis.json'} to the fellow validators"
        yield "each runs `gridpact join FOLDER --genesis genesis.json` and `gridpact node FOLDER`"
        yield "start your own validator before you admit members:"
        yield f"  {node}"
    elif consortium.local_fellows:
        fellows = locate_local_validators(folder if folder.name else folder.resolve())
        yield "start the validators before you admit members:"
        yield f"  {node}"
        for fellow in genesis.validators[1:]:
            yield "  " + shlex.join(["gridpact", "node", str(fellows / fellow.party)])
    else:
        yield f"once members are admitted, `{node}` runs the market"


def candidate(
    folder: Annotated[Path, typer.Argument(help="Folder to create for your validator.")],
    name: Annotated[str, typer.Option(help="Name of your validator, unique in the community.")],
    output: Annotated[
        Path, typer.Option("--output", "-o", help="Public file to write for the others.")
    ],
    host: Annotated[
        str, typer.Option(help="Host name or address at which the other validators reach it.")
    ] = "127.0.0.1",
    port: Annotated[
        int,
        typer.Option(
            min=1, max=65_535, help="Port on which they connect; CometBFT takes the next too."
        ),
    ] = 7101,
    engine: Annotated[str, typer.Option(help="Consensus engine of the network.")] = "pbft",
    replace: Annotated[
        bool,
        typer.Option(
            "--replace",
            help="Set aside the folder's lost or removed validator, and keep its other files.",
        ),
    ] = False,
) -> None:
    """Create all keys of a validator, and the public file with which it applies for a seat.

    The file goes to `community init --validator`, or later to `proposal new --admit`. The private
    keys stay in the folder.

    Example: `gridpact community candidate node --name werk --host 10.0.0.2 -o werk.candidate`
    """
    from gridpact.community.trading.validators import create_candidate
    from gridpact.node.candidacy import write_candidate

    write_candidate(output, create_candidate(folder, name, engine, host, port, replace=replace))
    typer.echo(f"{output}: send it to the office, or to a validator of a running network")
    typer.echo(f"with their genesis file, run `gridpact join {folder} --genesis genesis.json`")
