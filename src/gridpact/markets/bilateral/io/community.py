"""The rules that a community chooses for its bilateral market when it is founded."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.core.units import PERMILLE
from gridpact.ledger.rules.genesis import PAPER_SCORING, Market
from gridpact.markets.bilateral.io.settings import read_rules

if TYPE_CHECKING:
    from gridpact.energy.tables.toml_table import TableReader

TOLERANCE_PERMILLE = 250
"""Share of a day's contracts that a household may miss without a fine, as forecasts often do."""


def read_community_rules(market: Market, table: TableReader) -> Market:
    """Return the market with the given rules, and with defaults that suit households."""
    tolerance = table.integer("tolerance_permille", 0, PERMILLE, default=TOLERANCE_PERMILLE)
    # If both forecasts were too high, neither party has lost anything through the other.
    rules = read_rules(table, joint_default="free")
    return replace(market, rules=rules, scores=replace(PAPER_SCORING, tolerance_permille=tolerance))
