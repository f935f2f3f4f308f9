"""What a scenario says of contracts between two members."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.markets.bilateral.rules import DEFAULT_RULES, BilateralRules

if TYPE_CHECKING:
    from gridpact.core.model import Scenario

CONTRACT_PERCENT = 80


@dataclass(frozen=True, slots=True)
class Dealing:
    """`Scenario.settings` where members sign contracts."""

    rules: BilateralRules = DEFAULT_RULES
    contract_percent: int = CONTRACT_PERCENT
    """How much of what it expects a simulated member dares to contract."""


def dealing_of(scenario: Scenario) -> Dealing:
    """Return the settings of a scenario; the usual ones for one of another market."""
    return scenario.settings if isinstance(scenario.settings, Dealing) else Dealing()
