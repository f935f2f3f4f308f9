"""Scenario settings of the request market."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.markets.requests.rules import DEFAULT_RULES, RequestRules

if TYPE_CHECKING:
    from gridpact.core.model import Scenario

SPREAD_PERMILLE = 50
"""Default scatter of offers in version 1 of a scenario. Real members' offers have none."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RequestConfig:
    """`Scenario.settings` of a request market: the rules and the agents' parameters."""

    rules: RequestRules = DEFAULT_RULES
    """Genesis rules of the market; `tie` and `fee_payer` are copied from the scenario."""
    offer_spread_permille: int | None = None
    """Standard deviation of offers around the suggested price; None for the version's default."""
    energy_weight_percent: int = 0
    """Weight of a member's energy in its own price. At 0, buyers request at their limit."""
    spill: bool = False
    """Whether generation that was offered but not sold is curtailed."""


def get_request_config(scenario: Scenario) -> RequestConfig:
    """Return a scenario's request settings, or the defaults if it uses another market."""
    return scenario.settings if isinstance(scenario.settings, RequestConfig) else RequestConfig()


def get_spread_permille(scenario: Scenario) -> int:
    """Return the standard deviation of a scenario's offers, relative to the suggested price."""
    stated = get_request_config(scenario).offer_spread_permille
    default = SPREAD_PERMILLE if scenario.version == 1 else 0
    return default if stated is None else stated
