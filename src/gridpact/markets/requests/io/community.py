"""The rules that a community chooses for its request market when it is founded."""

from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.markets.requests.io.settings import read_rules

if TYPE_CHECKING:
    from gridpact.energy.tables.toml_table import TableReader
    from gridpact.ledger.rules.genesis import Market


def read_community_rules(market: Market, table: TableReader) -> Market:
    """Return the market with the given parameters of the suggested price."""
    return replace(market, rules=read_rules(table))
