"""`meter`: the smart meter gateway, which runs on a small computer beside the meter."""

from __future__ import annotations

import asyncio
import sys
from contextlib import closing
from importlib import resources
from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.output import program
from gridpact.core.errors import InputError, Problem

meter = typer.Typer(
    name="meter",
    help="Read a smart meter, keep each quarter of an hour, and sign it for the market.",
    no_args_is_help=True,
)
Settings = Annotated[Path, typer.Argument(metavar="FILE", help="Its settings, meter.toml.")]


@meter.command()
def init(file: Settings) -> None:
    """Write commented settings, to edit.

    Example: `gridpact meter init meter.toml`
    """
    from gridpact.core.files import OWNER_ONLY, write_durably

    template = resources.files("gridpact").joinpath("data", "templates", "meter", "meter.toml")
    text = template.read_text("utf-8")
    if file.with_name("device.toml").exists():
        text = text.replace('#device = "device.toml"', 'device = "device.toml"')
    try:
        write_durably(file, text.encode(), OWNER_ONLY)  # it may hold a password
    except FileExistsError as error:
        text = "is there; edit it, or name another file"
        raise InputError([Problem(str(file), text)]) from error
    except OSError as error:
        raise InputError([Problem(str(file), f"cannot be written: {error.strerror}")]) from error
    typer.echo(f"{file}: name your broker and topic in it\nnext: {program()} meter run {file}")


@meter.command()
def run(file: Settings) -> None:
    """Read the meter until Ctrl-C, and send signed readings to the market.

    Example: `gridpact meter run meter.toml`
    """
    from gridpact.apps.meter.service import Runner
    from gridpact.apps.meter.settings import read_meter

    settings = read_meter(file, signing=True)

    async def go() -> None:
        await Runner(settings, tell).run()

    def tell(line: str) -> None:
        sys.stdout.write(f"{line}\n")
        sys.stdout.flush()

    try:
        asyncio.run(go())
    except KeyboardInterrupt:
        tell("stopped; all that was read is kept")


@meter.command()
def show(file: Settings) -> None:
    """Show today's energy, a forecast for 24 hours, standby power and costs.

    Example: `gridpact meter show meter.toml`
    """
    from rich.console import Console

    from gridpact.apps.meter.overview import overview
    from gridpact.apps.meter.settings import read_meter
    from gridpact.apps.meter.store import Kept
    from gridpact.apps.meter.terminal import Page

    found = read_meter(file)
    if not found.keep.exists():
        text = f"nothing is kept yet; say: {program()} meter run {file}"
        raise InputError([Problem(str(found.keep), text)])
    with closing(Kept(found.keep, found.limits)) as kept:
        # Use the last reading's market time, which differs from system time in a demonstration.
        now_s = kept.last_s()
        seen = overview(kept, found.settings.prices, found.zone, found.limits.length_s, now_s)
    name = found.device.device if found.device else "Your meter"
    Console(highlight=False).print(
        Page(seen, found.zone, name, found.settings.currency, found.device is not None)
    )
