"""The output that `community schedule` and `meter schedule` share."""

from datetime import datetime
from typing import TYPE_CHECKING

import msgspec
import typer

from gridpact.apps.cli.output import print_json
from gridpact.core.units import SECONDS_PER_HOUR, WH_PER_KWH

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import tzinfo

    from gridpact.operations.agents.dispatch import Dispatch


def print_schedule(entries: Sequence[Dispatch], zone: tzinfo, *, as_json: bool) -> None:
    """Print one line per entry, with its energy and mean power."""
    if as_json:
        print_json({"schedule": msgspec.to_builtins(entries)})
        return
    if not entries:
        typer.echo("Nothing is scheduled. Entries appear when a slot or day has been cleared.")
    for entry in entries:
        start, end = (datetime.fromtimestamp(at_s, zone) for at_s in (entry.start_s, entry.end_s))
        energy_kwh = entry.energy_wh / WH_PER_KWH
        power_kw = energy_kwh * SECONDS_PER_HOUR / (entry.end_s - entry.start_s)
        typer.echo(
            f"{start:%Y-%m-%d %H:%M}-{end:%H:%M}  {entry.action:<13}"
            f"{energy_kwh:9.3f} kWh{power_kw:9.3f} kW"
        )
