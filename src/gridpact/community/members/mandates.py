"""Mandate references, of which each mandate needs its own."""

from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.community.database.connection import read_database
from gridpact.community.database.mandates import select_debited_mandates

if TYPE_CHECKING:
    from collections.abc import Collection
    from pathlib import Path

    from gridpact.community.invoicing.types import Mandate
    from gridpact.community.member_types import Member


def read_debited_mandates(folder: Path) -> dict[str, set[Mandate]]:
    """Return the mandates that banks know, by member id."""
    with read_database(folder) as db:
        return select_debited_mandates(db)


def reuses_reference(member: Member, debited: Collection[Mandate]) -> bool:
    """Tell whether a member's mandate is new to the banks, but has an earlier one's reference."""
    mandate, last_used = member.mandate, member.mandate_last_used
    if mandate is None or mandate in debited or (last_used and last_used >= mandate.signed):
        return False
    return any(earlier.reference == mandate.reference for earlier in debited)


def renew_reference(member: Member, debited: Collection[Mandate]) -> Member:
    """Replace a reused mandate reference with the member number and the date of the signature."""
    if not (member.mandate and reuses_reference(member, debited)):
        return member
    reference = f"{member.party.id[:26]}-{member.mandate.signed:%Y%m%d}"  # at most 35 characters
    return replace(member, mandate=replace(member.mandate, reference=reference))
