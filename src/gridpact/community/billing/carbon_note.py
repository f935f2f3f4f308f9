"""The note on the carbon of a member's consumption, and on the certificates retired for it."""

from __future__ import annotations

from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.billing.member_carbon import Footprint, compute_footprint
from gridpact.core.model.certificates import DailyUse
from gridpact.core.text.translation import Energy, Message, join_messages
from gridpact.core.units import UG_PER_KG
from gridpact.ledger.certificates.keys import use_key
from gridpact.ledger.settlement.carbon import covered_wh

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.invoicing.types import Day
    from gridpact.community.office import Office


def note_carbon(
    office: Office, member: str, days: Sequence[Day], *, has_estimates: bool = False
) -> Message | None:
    """Return an invoice's note on carbon and certificates, or None if neither is known.

    Args:
        has_estimates: whether some readings were not measured, so that their carbon is estimated.
    """
    energies = [(day.day, day.community_wh, day.grid_wh) for day in days]
    footprint = compute_footprint(
        office.view, member, energies, office.settings.grid_co2_mg_per_kwh
    )
    if footprint and has_estimates:
        footprint = footprint._replace(is_estimated=True, is_market_based_estimated=True)
    carbon = _state_footprint(footprint) if footprint else None
    uses = [office.value(use_key(member, str(day.day)), DailyUse) for day in days]
    if not any(uses):
        return carbon
    covered = [covered_wh(use.used_wh, use.retired_wh) for use in uses if use]
    certificates = Message(
        "Green certificates retired: {energy} of {total}.",
        energy=Energy(sum(retired_wh for retired_wh, _ in covered)),
        total=Energy(sum(map(sum, covered))),
    )
    return join_messages(" ", carbon, certificates) if carbon else certificates


def _state_footprint(footprint: Footprint) -> Message:
    mass = _to_kg(footprint.mass_ug)
    if footprint.market_based_ug is None:
        if footprint.is_estimated:
            return Message("CO2 of your consumption: {mass} kg estimated.", mass=mass)
        return Message("CO2 of your consumption: {mass} kg traced.", mass=mass)
    market: Decimal | Message = _to_kg(footprint.market_based_ug)
    if footprint.is_market_based_estimated:
        market = Message("about {number}", number=market)
    if footprint.is_estimated:
        return Message(
            "CO2 of your consumption: {mass} kg estimated, {market} kg market-based.",
            mass=mass,
            market=market,
        )
    return Message(
        "CO2 of your consumption: {mass} kg traced, {market} kg market-based.",
        mass=mass,
        market=market,
    )


def _to_kg(mass_ug: int) -> Decimal:
    return round(Decimal(mass_ug) / UG_PER_KG, 1)
