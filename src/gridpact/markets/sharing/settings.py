"""What a scenario says of its community, and the rules that it means for the ledger."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from gridpact.core.units import QUANTITY_MAX
from gridpact.markets.sharing.rules import (
    ALWAYS_S,
    MIDDLE,
    WHOLE_PERCENT,
    Participation,
    Share,
    SharingKey,
    SharingRules,
)

if TYPE_CHECKING:
    from gridpact.core.model import Scenario


@dataclass(frozen=True, slots=True, kw_only=True)
class Agreement:
    """`Scenario.settings` where members share; everything by participant."""

    key: SharingKey = SharingKey.DYNAMIC
    price_micro_per_kwh: int = MIDDLE
    shares_ppm: Mapping[str, int] = field(default_factory=dict)
    pairs_ppm: Mapping[str, Mapping[str, int]] = field(default_factory=dict)
    """Of key PAIRS: shares of each plant's energy."""
    percents: Mapping[str, int] = field(default_factory=dict)
    """Participation; who is not named takes part with everything."""
    priorities: Mapping[str, int] = field(default_factory=dict)
    """Of key PRIORITY; who is not named comes last."""


def agreement_of(scenario: Scenario) -> Agreement:
    """Return the settings of a scenario; the dynamic key for one of another market."""
    return scenario.settings if isinstance(scenario.settings, Agreement) else Agreement()


def rules_of(scenario: Scenario) -> SharingRules:
    """Write the rules, which name meters, for the genesis file."""
    agreed = agreement_of(scenario)
    meters = {member.participant_id: member.meter_id for member in scenario.members}
    participations = [
        Participation(
            meter,
            0,
            ALWAYS_S,
            agreed.percents.get(name, WHOLE_PERCENT),
            agreed.priorities.get(name, QUANTITY_MAX),
        )
        for name, meter in meters.items()
        if name in agreed.percents or name in agreed.priorities
    ]
    by_plant = {"": agreed.shares_ppm} if agreed.shares_ppm else {}
    by_plant |= {meters[plant]: shares for plant, shares in agreed.pairs_ppm.items()}
    shares = [
        Share(meters[name], plant, 0, ALWAYS_S, share_ppm)
        for plant, shares in by_plant.items()
        for name, share_ppm in shares.items()
    ]
    return SharingRules(agreed.key, agreed.price_micro_per_kwh, participations, shares)
