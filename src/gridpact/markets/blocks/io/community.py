"""The rules that a community chooses for its block market when it is founded."""

from typing import TYPE_CHECKING, cast

from msgspec.structs import replace

from gridpact.markets.blocks.terms import BlockRules

if TYPE_CHECKING:
    from gridpact.energy.tables.toml_table import TableReader
    from gridpact.ledger.rules.genesis import Market


def read_community_rules(market: Market, table: TableReader) -> Market:
    """Return the market with the given limit on a member's orders."""
    default = cast("BlockRules", market.rules).orders_per_slot
    limit = table.integer("orders_per_slot", 1, 1000, default=default)
    return replace(market, rules=BlockRules(limit))
