"""What a scenario says of a market of requests."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.markets.requests.rules import DEFAULT_RULES, RequestRules

if TYPE_CHECKING:
    from gridpact.core.model import Scenario

SPREAD_PERMILLE = 50


@dataclass(frozen=True, slots=True, kw_only=True)
class Requesting:
    """`Scenario.settings` where members request energy. Besides the rules it is for simulations."""

    rules: RequestRules = DEFAULT_RULES
    """`tie` and `fee_payer` are those of the scenario."""
    offer_spread_permille: int = SPREAD_PERMILLE
    """Standard deviation of offers around the suggested price."""
    spill: bool = False
    """Whether a plant is turned down for what it offered and nobody bought."""


def requesting_of(scenario: Scenario) -> Requesting:
    """Return the settings of a scenario; the usual ones for one of another market."""
    return scenario.settings if isinstance(scenario.settings, Requesting) else Requesting()
