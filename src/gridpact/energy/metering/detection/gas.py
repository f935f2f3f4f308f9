"""Signs of gas in a file of Octopus Energy, which has the same headings as for electricity."""

from typing import TYPE_CHECKING

import polars as pl

from gridpact.core.text.translation import Message
from gridpact.energy.metering.detection.questions import UndecidedError
from gridpact.energy.metering.detection.roles import ANSWERS
from gridpact.energy.metering.detection.vocabulary import Words
from gridpact.energy.metering.profile import Role
from gridpact.energy.metering.rows import load_rows
from gridpact.energy.tables.problems import ProblemLog

if TYPE_CHECKING:
    from gridpact.energy.metering.types import ReadOptions
    from gridpact.energy.tables.table import Table

GAS_PENCE_PER_KWH_MAX = 11
"""From late 2022 to early 2025, Britain capped gas at 5 to 10.3 p, and electricity at over 22 p."""
_GAS = Words(r"\bgas\b", camel_case=True)


def check_for_gas(table: Table, options: ReadOptions) -> None:
    """Ask about a file whose name or prices suggest gas, unless the user has given it a role.

    Raises:
        UndecidedError: they do.
    """
    names = {name.casefold(): name for name in table.header}
    energy, cost = names.get("consumption (kwh)"), names.get("estimated cost inc. tax (p)")
    if not energy or any(key.startswith("columns.") for key in options.settings):
        return
    # Feed-in can be as cheap as gas.
    is_feed_in = options.only_feeds_in and options.only_feeds_in(table.path.stem)
    is_cheap = cost and not is_feed_in and _has_gas_prices(table, energy, cost)
    if is_cheap or table.path.stem in _GAS:
        question = Message("its name or its prices suggest gas; if it is gas, leave the file out")
        roles = (Role.IMPORT, Role.EXPORT)
        raise UndecidedError(question, {ANSWERS[r]: {f"columns.{energy}": r} for r in roles})


def _has_gas_prices(table: Table, energy: str, cost: str) -> bool:
    rows = load_rows(table, [cost], energy, ProblemLog(table.name))
    kwh, pence = (
        rows.columns[name].cast(pl.String).str.strip_chars().cast(pl.Float64, strict=False)
        for name in (energy, cost)
    )
    # Electricity can be as cheap at night, so the dearest interval decides.
    prices = (pence / kwh).filter((kwh > 0) & (pence > 0))
    return len(prices) > 0 and (prices < GAS_PENCE_PER_KWH_MAX).all()
