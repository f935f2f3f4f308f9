"""Reading the scenario keys of the request market."""

from typing import TYPE_CHECKING

from gridpact.core.units import PERMILLE
from gridpact.markets.requests.rules import DEFAULT_RULES, GATES_MAX, RequestRules
from gridpact.markets.requests.settings import RequestConfig
from gridpact.simulation.scenario.market_settings import SettingsReader

if TYPE_CHECKING:
    from gridpact.energy.tables.toml_table import TableReader

OF_ORDERS = ("orders_per_slot", "sealed_deposit_micro", "settlement")
OF_QUOTES = ("quoting", "shade_max_percent")


class RequestSettings(SettingsReader):
    """Reader of the `[market]` keys for the suggested price and the members' offers."""

    any_prices = True

    def market(self, market: TableReader, agents: TableReader) -> RequestConfig:
        """Read the parameters of the suggested price and of the agents."""
        market.refuse(OF_ORDERS, "members request energy and place no orders")
        agents.refuse(OF_QUOTES, "members price their offers around the suggested price")
        spread_permille = market.integer("offer_spread_permille", 0, PERMILLE, default=0)
        return RequestConfig(
            rules=read_rules(market),
            offer_spread_permille=spread_permille if market.has("offer_spread_permille") else None,
            energy_weight_percent=market.integer("energy_weight_percent", 0, 100, default=0),
            spill=market.boolean("spill", default=False),
        )


def read_rules(market: TableReader) -> RequestRules:
    """Read the keys that scenarios and communities share."""
    defaults = DEFAULT_RULES
    return RequestRules(
        defaults.tie,
        market.integer("recent_gates", 1, GATES_MAX, default=defaults.recent_gates),
        market.integer("scarcity_percent", 0, 100, default=defaults.scarcity_percent),
        defaults.fee_payer,
    )
