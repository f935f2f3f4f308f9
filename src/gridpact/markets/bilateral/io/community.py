"""The rules that a community chooses for its bilateral market when it is founded."""

from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.core.units import PERMILLE
from gridpact.ledger.rules.genesis import HOUSEHOLD_SCORING, Market
from gridpact.markets.bilateral.io.settings import read_rules
from gridpact.markets.bilateral.rules import COMMUNITY_RULES

if TYPE_CHECKING:
    from gridpact.energy.tables.toml_table import TableReader


def read_community_rules(market: Market, table: TableReader) -> Market:
    """Return the market with the given rules, and with defaults that suit households."""
    scores = HOUSEHOLD_SCORING
    tolerance = table.integer("tolerance_permille", 0, PERMILLE, default=scores.tolerance_permille)
    rules = read_rules(table, COMMUNITY_RULES.penalties.joint_default)
    return replace(market, rules=rules, scores=replace(scores, tolerance_permille=tolerance))
