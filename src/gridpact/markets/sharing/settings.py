"""Scenario settings of a sharing community, and their conversion to ledger rules."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.days.types import WHOLE_PERCENT, Participation, Share
from gridpact.markets.sharing.rules import ALWAYS_S, MIDDLE, SharingKey, SharingRules

if TYPE_CHECKING:
    from gridpact.core.model import Scenario


@dataclass(frozen=True, slots=True, kw_only=True)
class Agreement:
    """`Scenario.settings` of a sharing community; mappings are by participant."""

    key: SharingKey = SharingKey.DYNAMIC
    price_micro_per_kwh: int = MIDDLE
    shares_ppm: Mapping[str, int] = field(default_factory=dict)
    pairs_ppm: Mapping[str, Mapping[str, int]] = field(default_factory=dict)
    """Shares of each plant's energy, under the key PAIRS."""
    percents: Mapping[str, int] = field(default_factory=dict)
    """Participation factors; members that are not listed participate fully."""
    priorities: Mapping[str, int] = field(default_factory=dict)
    """Ranks under the key PRIORITY; members that are not listed come last."""


def agreement_of(scenario: Scenario) -> Agreement:
    """Return a scenario's sharing settings, or the defaults if it uses another market."""
    return scenario.settings if isinstance(scenario.settings, Agreement) else Agreement()


def rules_of(scenario: Scenario) -> SharingRules:
    """Convert the settings by participant to genesis rules by meter."""
    agreement = agreement_of(scenario)
    meters = {member.participant_id: member.meter_id for member in scenario.members}
    participations = [
        Participation(
            meter,
            0,
            ALWAYS_S,
            agreement.percents.get(name, WHOLE_PERCENT),
            agreement.priorities.get(name, QUANTITY_MAX),
        )
        for name, meter in meters.items()
        if name in agreement.percents or name in agreement.priorities
    ]
    by_plant = {"": agreement.shares_ppm} if agreement.shares_ppm else {}
    by_plant |= {meters[plant]: shares for plant, shares in agreement.pairs_ppm.items()}
    shares = [
        Share(meters[name], plant, 0, ALWAYS_S, share_ppm)
        for plant, shares in by_plant.items()
        for name, share_ppm in shares.items()
    ]
    return SharingRules(agreement.key, agreement.price_micro_per_kwh, participations, shares)
