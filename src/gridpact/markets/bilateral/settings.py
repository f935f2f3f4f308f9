"""Scenario settings of the bilateral market."""

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from msgspec import structs

from gridpact.core.model import Quoting
from gridpact.markets.bilateral.agents.pricing import AGENT_CONTRACT_PERCENT
from gridpact.markets.bilateral.rules import COMMUNITY_RULES, DEFAULT_RULES, BilateralRules

if TYPE_CHECKING:
    from gridpact.core.model import Scenario

CONTRACT_PERCENT = 80
"""Default of `contract_percent` in version 1."""


@dataclass(frozen=True, slots=True)
class BilateralConfig:
    """`Scenario.settings` of a bilateral market."""

    rules: BilateralRules = DEFAULT_RULES
    contract_percent: int | None = None
    """Share of its forecast that a simulated member contracts; None leaves it to the version."""
    omits_joint_default: bool = field(default=False, compare=False)
    """Whether the scenario leaves `joint_default` to its version."""


def get_bilateral_config(scenario: Scenario) -> BilateralConfig:
    """Return a scenario's bilateral settings, or the defaults if it uses another market."""
    config = scenario.settings
    if not isinstance(config, BilateralConfig):
        config = BilateralConfig(omits_joint_default=True)
    if scenario.version > 1 and config.omits_joint_default:
        joint_default = COMMUNITY_RULES.penalties.joint_default
        penalties = structs.replace(config.rules.penalties, joint_default=joint_default)
        return replace(config, rules=structs.replace(config.rules, penalties=penalties))
    return config


def get_contract_percent(scenario: Scenario) -> int:
    """Return the share of its forecast that a simulated member contracts."""
    default = AGENT_CONTRACT_PERCENT if scenario.version > 1 else CONTRACT_PERCENT
    given = get_bilateral_config(scenario).contract_percent
    return default if given is None else given


def negotiates(scenario: Scenario) -> bool:
    """Return whether members haggle over quotes, which real members' agents do not."""
    has_strategy = any(m.agent.quoting is not Quoting.SCARCITY for m in scenario.members)
    return scenario.version == 1 or has_strategy
