"""The table of members' amounts that `import` and `try` print."""

from typing import TYPE_CHECKING

import typer

from gridpact.core.text.amounts import fixed
from gridpact.core.units import WH_PER_KWH

if TYPE_CHECKING:
    from gridpact.community.readings.checks.amounts import Comparison

HEAD = ("kWh of", "days", "consumption", "usual", "feed-in", "usual")


def print_amounts(comparison: Comparison) -> None:
    """Print each member's energy beside the usual amount, with `!` after an outlier."""
    if not comparison.amounts:
        return
    rows = [
        (
            amount.member,
            str(amount.days),
            *_format_pair(amount.consumption_wh, amount.usual_consumption_wh),
            *_format_pair(amount.feed_in_wh, amount.usual_feed_in_wh),
        )
        for amount in comparison.amounts
    ]
    marks = [" !" if amount.outlier else "" for amount in comparison.amounts]
    name_width, *widths = (max(map(len, column)) for column in zip(HEAD, *rows, strict=True))
    typer.echo()
    for (name, *cells), mark in zip([HEAD, *rows], ["", *marks], strict=True):
        numbers = (cell.rjust(width) for cell, width in zip(cells, widths, strict=True))
        typer.echo(("  ".join([name.ljust(name_width), *numbers]) + mark).rstrip())
    if comparison.note:
        typer.echo(str(comparison.note))
    typer.echo()


def _format_pair(energy_wh: int, usual_wh: int | None) -> tuple[str, str]:
    """Format an amount and its usual value; both are blank for a direction that is not in use."""
    if not energy_wh and not usual_wh:
        return "", ""
    usual = "n/a" if usual_wh is None else fixed(usual_wh, WH_PER_KWH, 1)
    return fixed(energy_wh, WH_PER_KWH, 1), usual
