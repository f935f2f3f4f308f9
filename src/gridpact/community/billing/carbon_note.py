"""The note on the carbon of a member's consumption, and on the certificates retired for it."""

from dataclasses import replace
from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.billing.grid_factor import read_grid_factor
from gridpact.community.billing.member_carbon import Footprint, compute_footprint
from gridpact.core.model.certificates import DailyUse
from gridpact.core.text.translation import Energy, Message, Translator, join_messages
from gridpact.core.units import UG_PER_KG
from gridpact.ledger.certificates.keys import use_key
from gridpact.ledger.settlement.carbon import covered_wh

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.invoicing.types import Day, Document
    from gridpact.community.office import Office


def note_carbon(
    office: Office, member: str, days: Sequence[Day], *, has_estimates: bool = False
) -> Message | None:
    """Return an invoice's note on carbon and certificates, or None if neither is known.

    Args:
        has_estimates: whether some readings were not measured, so that their carbon is estimated.
    """
    energies = [(day.day, day.community_wh, day.grid_wh) for day in days]
    footprint = compute_footprint(office.view, member, energies, read_grid_factor(office))
    if footprint and has_estimates:
        footprint = footprint._replace(is_estimated=True, is_market_based_estimated=True)
    # A document states the carbon of its whole period, or none.
    carbon = _state_footprint(footprint) if footprint and not footprint.unknown_days else None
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


def restore_earlier_wording(document: Document) -> Document:
    """Return a draft with the note on carbon that releases up to 0.7.0 wrote, to find its hash."""
    translator, mark = Translator(document.language), "\0"
    head, _, tail = translator.render(_state_grid_part(mark)).partition(mark)
    notes = tuple(
        translator.render(_state_estimate(note.removeprefix(head).removesuffix(tail)))
        if note.startswith(head) and note.endswith(tail)
        else note
        for note in document.notes
    )
    return replace(document, notes=notes)


def _state_grid_part(mass: Decimal | str) -> Message:
    return Message("CO2 of your energy from the grid: {mass} kg estimated.", mass=mass)


def _state_estimate(mass: Decimal | str) -> Message:
    return Message("CO2 of your consumption: {mass} kg estimated.", mass=mass)


def _state_footprint(footprint: Footprint) -> Message:
    mass = _to_kg(footprint.mass_ug)
    if footprint.is_grid_only:
        return _state_grid_part(mass)
    if footprint.market_based_ug is None:
        if footprint.is_estimated:
            return _state_estimate(mass)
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
