"""Keys of a scenario file that a market of requests has."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.markets.requests.rules import DEFAULT_RULES, GATES_MAX, RequestRules
from gridpact.markets.requests.settings import SPREAD_PERMILLE, Requesting
from gridpact.simulation.scenario.market_settings import SettingsReader

if TYPE_CHECKING:
    from gridpact.energy.tables.toml_table import TableReader

OF_ORDERS = ("orders_per_slot", "sealed_deposit_micro", "settlement")
OF_QUOTES = ("quoting", "shade_max_percent")
PERMILLE = 1000


class RequestSettings(SettingsReader):
    """[market] with the suggested price, gates, and how members offer."""

    any_prices = True

    def market(self, market: TableReader, agents: TableReader) -> Requesting:
        """Read what the suggested price follows, and how members act on it."""
        market.refuse(OF_ORDERS, "members request energy and place no orders")
        agents.refuse(OF_QUOTES, "members offer around the suggested price")
        usual = DEFAULT_RULES
        rules = RequestRules(
            usual.tie,
            market.integer("recent_gates", 1, GATES_MAX, default=usual.recent_gates),
            market.integer("scarcity_percent", 0, 100, default=usual.scarcity_percent),
            usual.fee_payer,
        )
        return Requesting(
            rules=rules,
            offer_spread_permille=market.integer(
                "offer_spread_permille", 0, PERMILLE, default=SPREAD_PERMILLE
            ),
            spill=market.boolean("spill", default=False),
        )
