"""Scenario settings of the bilateral market."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.markets.bilateral.rules import DEFAULT_RULES, BilateralRules

if TYPE_CHECKING:
    from gridpact.core.model import Scenario

CONTRACT_PERCENT = 80


@dataclass(frozen=True, slots=True)
class BilateralConfig:
    """`Scenario.settings` of a bilateral market."""

    rules: BilateralRules = DEFAULT_RULES
    contract_percent: int = CONTRACT_PERCENT
    """Share of its forecast that a simulated member is willing to contract."""


def get_bilateral_config(scenario: Scenario) -> BilateralConfig:
    """Return a scenario's bilateral settings, or the defaults if it uses another market."""
    return (
        scenario.settings if isinstance(scenario.settings, BilateralConfig) else BilateralConfig()
    )
