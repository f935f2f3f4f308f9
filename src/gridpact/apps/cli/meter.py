"""`meter`: the smart meter gateway, which runs on a small computer beside the meter."""

import asyncio
import gc
import signal
from contextlib import closing, suppress
from importlib import resources
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.instructions import (
    Changes,
    InstructionsFile,
    apply_changes,
    print_instructions,
)
from gridpact.apps.cli.meter_investment import (
    FileOptions,
    check_options,
    describe_earnings,
    is_settings_file,
    replay_files,
    replay_last_year,
    replay_member,
)
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json, program
from gridpact.apps.cli.schedule import print_schedule
from gridpact.apps.cli.votes import Back, Ballot, print_vote, read_ballot
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from gridpact.apps.client.member import MemberClient
    from gridpact.apps.meter.settings import Meter
    from gridpact.apps.meter.store import MeterStore

meter = typer.Typer(
    name="meter",
    help="Read a smart meter, store its readings and send them, signed, to the market.",
    no_args_is_help=True,
)
Settings = Annotated[
    Path, typer.Argument(metavar="FILE", help="The settings file, usually meter.toml.")
]


@meter.command()
def init(file: Settings) -> None:
    """Create a settings file with comments, ready to edit.

    Example: `gridpact meter init meter.toml`
    """
    from gridpact.core.files import OWNER_ONLY, write_durably

    template = resources.files("gridpact").joinpath("data", "templates", "meter", "meter.toml")
    text = template.read_text("utf-8")
    if file.with_name("device.toml").exists():
        text = text.replace('#device = "device.toml"', 'device = "device.toml"')
    try:
        write_durably(file, text.encode(), OWNER_ONLY)  # It may later hold a password.
    except FileExistsError as error:
        text = "already exists. Edit it, or name another file."
        raise InputError([Problem(str(file), text)]) from error
    except OSError as error:
        raise InputError([Problem(str(file), f"cannot be written: {error.strerror}")]) from error
    typer.echo(f"Created {file}. Describe your meter in its [source] table.")
    typer.echo(f"next: {program()} meter run {file}")


@meter.command()
def run(file: Settings) -> None:
    """Read the meter and send signed readings to the market, until Ctrl-C or SIGTERM.

    Example: `gridpact meter run meter.toml`
    """
    from gridpact.apps.meter.service import run_meter
    from gridpact.apps.meter.settings import read_meter

    config = read_meter(file, signing=True)
    # Python's default. `main` makes collections rare for the sake of ledgers, but each HTTP
    # response is a reference cycle, and a thousand of them would wait here with their bodies.
    gc.set_threshold(700, 10, 10)

    async def run_until_terminated() -> None:
        task = asyncio.create_task(run_meter(config, typer.echo))
        with suppress(NotImplementedError):  # Event loops on Windows have no signal handlers.
            asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, task.cancel)
        await task

    try:
        asyncio.run(run_until_terminated())
    except KeyboardInterrupt, asyncio.CancelledError:
        typer.echo("Stopped. All readings are stored.")


@meter.command()
def status(file: Settings) -> None:
    """Show whether the program is running, its last reading and its current problems.

    The exit code is 1 if the program is not running or has a problem.

    Example: `gridpact meter status meter.toml`
    """
    from rich.console import Console
    from rich.table import Table
    from rich.text import Text

    from gridpact.apps.client.addresses import cut_at_login
    from gridpact.apps.meter.health import describe_status
    from gridpact.apps.meter.service import is_running
    from gridpact.apps.meter.settings import read_meter

    config = read_meter(file)
    table = Table.grid(padding=(0, 2))
    table.add_column(style="bold", no_wrap=True)
    table.add_column(overflow="fold")
    with _open_store(config, file) as store:
        running = is_running(config.keep)
        is_healthy = running and not store.get_problems()
        has_market = config.device is not None
        for label, text in describe_status(
            store, config.zone, is_running=running, has_market=has_market
        ):
            table.add_row(label, Text(cut_at_login(text)))
    Console(highlight=False).print(table)
    if not is_healthy:
        raise typer.Exit(1)


@meter.command()
def show(file: Settings) -> None:
    """Show today's energy, a forecast for 24 hours, standby power and costs.

    Example: `gridpact meter show meter.toml`
    """
    from rich.console import Console

    from gridpact.apps.meter.overview import compute_overview
    from gridpact.apps.meter.settings import read_meter
    from gridpact.apps.meter.terminal import OverviewPage

    config = read_meter(file)
    settings, device = config.settings, config.device
    with _open_store(config, file) as store:
        # Use the last reading's market time, which differs from system time in a demonstration.
        now_s = store.last_s()
        if not now_s:
            text = f"has no reading yet. To see why, run: {program()} meter status {file}"
            raise InputError([Problem(str(config.keep), text)])
        overview = compute_overview(
            store, settings.prices, config.zone, config.limits.length_s, now_s
        )
    title = device.device if device else "Your meter"
    Console(highlight=False).print(
        OverviewPage(overview, config.zone, title, settings.currency, device is not None)
    )


@meter.command(context_settings={"allow_extra_args": True})
def invest(
    command: typer.Context,
    file: Annotated[
        Path,
        typer.Argument(
            metavar="FILES...",
            help="A meter's settings file, downloaded meter files, or a community's folder.",
        ),
    ],
    battery_kwh: Annotated[float, typer.Option(help="Usable capacity of a new battery.")] = 0,
    battery_kw: Annotated[
        float | None,
        typer.Option(help="Power of the battery. Default: half its capacity per hour."),
    ] = None,
    efficiency: Annotated[
        float, typer.Option(help="Round-trip efficiency of the battery, in percent.")
    ] = 90,
    plant_kw: Annotated[float, typer.Option(help="Peak power of additional solar panels.")] = 0,
    annual_yield: Annotated[
        float, typer.Option("--yield", help="Annual generation of the panels, in kWh per kW.")
    ] = 1000,
    cost: Annotated[float | None, typer.Option(help="Total cost, after any subsidy.")] = None,
    member: Annotated[
        str | None, typer.Option(help="The community's member, by name or number.")
    ] = None,
    retail: Annotated[
        float | None, typer.Option(help="For files: cents per kWh that you pay, with all taxes.")
    ] = None,
    feed_in: Annotated[
        float | None, typer.Option(help="For files: cents per kWh that you get for feed-in.")
    ] = None,
    currency: Annotated[
        str | None, typer.Option(help="For files: the currency. Default: EUR.")
    ] = None,
    time_zone: Annotated[
        str | None, typer.Option(help="For files: your time zone. Default: Europe/Berlin.")
    ] = None,
    meters: Annotated[
        list[str] | None, typer.Option("--meter", help="For files with several meters: yours.")
    ] = None,
    settings: Annotated[
        list[str] | None,
        typer.Option("--set", metavar="KEY=VALUE", help="For files: a detail such as unit=wh."),
    ] = None,
    as_json: Json = False,
) -> None:
    """Estimate what a battery or more solar panels would earn, from your last year's readings.

    Example: `gridpact meter invest readings.csv --retail 32 --feed-in 8 --plant-kw 5 --cost 7000`
    """
    from gridpact.apps.meter.investment import Investment

    sizes = {"battery-kwh": battery_kwh, "battery-kw": battery_kw, "plant-kw": plant_kw}
    money = {"cost": cost, "retail": retail, "feed-in": feed_in}
    check_options(sizes | money | {"efficiency": efficiency, "yield": annual_yield})
    power_kw = battery_kw or battery_kwh / 2
    investment = Investment(battery_kwh, power_kw, efficiency / 100, plant_kw, annual_yield)
    options = FileOptions(retail, feed_in, currency, time_zone, meters, settings)
    files = [file, *map(Path, command.args)]
    if member is not None:
        options.require_none("a community has its own prices and readings")
        earnings, currency = replay_member(investment, files, member)
    elif len(files) == 1 and is_settings_file(file):
        from gridpact.apps.meter.settings import read_meter

        options.require_none("a meter has its own settings")
        config = read_meter(file)
        with _open_store(config, file) as store:
            earnings = replay_last_year(investment, store, config)
        currency = config.settings.currency
    else:
        earnings, currency = replay_files(investment, files, options), currency or "EUR"
    if as_json:
        years = None if cost is None else earnings.compute_payback_years(cost)
        print_json(earnings._asdict() | {"payback_years": years})
    else:
        typer.echo("\n".join(describe_earnings(earnings, cost, currency)))


@meter.command()
def key(
    file: Annotated[Path, typer.Argument(help="The key file to create, usually member.key.")],
    passphrase_file: Annotated[
        Path | None, typer.Option(help="File with a passphrase that encrypts the key.")
    ] = None,
) -> None:
    """Create a member's own signing key, and print the public key for the community's office.

    Example: `gridpact meter key member.key`
    """
    from gridpact.node.signer.keyfile import find_passphrase, new_key

    passphrase = find_passphrase(str(file), passphrase_file, None) if passphrase_file else None
    public_key = new_key(file, passphrase)
    typer.echo(f"Created {file}. Keep it private, because anyone who has it can trade for you.")
    typer.echo(f"Give this public key to your community's office:\n{public_key.hex()}")


@meter.command()
def rotate(
    file: Settings,
    member: Annotated[
        bool, typer.Option("--member", help="Replace the member's own key, not the device's.")
    ] = False,
) -> None:
    """Replace the device's key, or the member's own, while the meter keeps running.

    Example: `gridpact meter rotate meter.toml`
    """
    from gridpact.apps.meter.device_key import rotate_device_key
    from gridpact.apps.meter.settings import read_meter

    config = read_meter(file)
    if member:
        public_key = _connect(config, file).rotate_key()
    elif config.device is None:
        raise InputError([Problem(str(file), "has no `device`, so the meter has no key")])
    else:
        public_key = asyncio.run(rotate_device_key(file.parent / config.settings.device))
    typer.echo(f"The market has the new key {public_key.hex()}.")
    typer.echo("It has replaced the old one in its file. Replace any copies of that file.")


@meter.command()
def instruct(
    file: Settings, changes: Changes = None, source: InstructionsFile = None, as_json: Json = False
) -> None:
    """Show or change the standing instructions of a member who holds their own key.

    `--set` also takes the prices of the member's own supplier: `supplier_retail` with all taxes,
    `supplier_feed_in`, and `supplier_time_of_day`. `--from` leaves these as they are.

    Example: `gridpact meter instruct meter.toml --set supplier_retail=32`
    """
    from gridpact.apps.meter.settings import read_meter
    from gridpact.operations.agents.contract import load_agent
    from gridpact.operations.agents.instructions import encode_instructions

    config = read_meter(file)
    client, orders = _connect(config, file), config.settings.orders
    account = client.fetch_account()
    price_changes = [change for change in changes or () if change.startswith("supplier_")]
    other_changes = [change for change in changes or () if change not in price_changes]
    table = apply_changes(account.instructions, source, other_changes)
    if price_changes:
        if other_changes or source:  # A wrong instruction must not leave the prices changed.
            encode_instructions(load_agent(account.mechanism).instructions, table)
        prices = apply_changes(client.fetch_supplier_prices(), None, price_changes)
        if day := client.replace_supplier_prices(prices):
            typer.echo(f"The change of your supplier's prices holds from {day}.", err=True)
        else:
            text = "They have no effect until the community sets the term supplier_prices=own."
            typer.echo(f"Your supplier's prices are signed. {text}", err=True)
    if other_changes or source:
        client.replace_instructions(table)
        account = client.fetch_account()
    prices = client.fetch_supplier_prices()
    print_instructions(account.mechanism, account.instructions, prices, as_json=as_json)
    if orders is not None and orders.as_instructions():
        typer.echo(f"The prices in {file} take precedence over these.", err=True)


@meter.command()
def vote(file: Settings, back: Back = None, ballot: Ballot = None, as_json: Json = False) -> None:
    """Show or change your ballot, and the validator for which your score counts.

    Example: `gridpact meter vote meter.toml --back stadtwerke`
    """
    from gridpact.apps.meter.settings import read_meter

    client = _connect(read_meter(file), file)
    if back is not None:
        client.back_validator(back)
    if (names := read_ballot(ballot)) is not None:
        client.cast_ballot(names)
    print_vote(*client.fetch_vote(), as_json=as_json)


@meter.command()
def schedule(file: Settings, as_json: Json = False) -> None:
    """Show when to run your battery, generator or loads, in the markets `microgrid` and `blocks`.

    Example: `gridpact meter schedule meter.toml`
    """
    from gridpact.apps.meter.settings import read_meter
    from gridpact.operations.agents.contract import require_schedule

    config = read_meter(file)
    account = _connect(config, file).fetch_account()
    require_schedule(account.mechanism)
    print_schedule(account.schedule, config.zone, as_json=as_json)


def _connect(config: Meter, file: Path) -> MemberClient:
    """Return a client that signs with the member's own key."""
    from gridpact.apps.client.member import MemberClient

    device, orders = config.device, config.settings.orders
    if device is None or orders is None:
        text = (
            "needs `device`, and `key` in the table [orders]; see `gridpact manual trading-agent`"
        )
        raise InputError([Problem(str(file), text)])
    passphrase_file = file.parent / orders.passphrase_file if orders.passphrase_file else None
    return MemberClient(device.server, device.owner, file.parent / orders.key, passphrase_file)


def _open_store(config: Meter, file: Path) -> closing[MeterStore]:
    """Open the store of a meter that has already run."""
    from gridpact.apps.meter.store import MeterStore

    if not config.keep.exists():
        text = f"does not exist yet. First run: {program()} meter run {file}"
        raise InputError([Problem(str(config.keep), text)])
    return closing(MeterStore(config.keep, config.limits))
