"""The details that a member's documents will need, checked when the member is entered."""

from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.members.fields import LABELS
from gridpact.core.text.translation import Message, join_messages

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.community.invoicing.tax_profile import TaxProfile
    from gridpact.community.invoicing.types import Party
    from gridpact.community.member_types import Member
    from gridpact.community.settings import Settings


def describe_obstacles(
    member: Member, settings: Settings, *, allows_reverse_charge: bool
) -> Iterator[Message]:
    """Yield the reasons for which `close` would reject every document for a member's feed-in."""
    profile = settings.general_profile
    if not member.is_own and any(holding.gives for holding in member.holdings):
        texts = (
            text
            for status in member.vat_statuses
            if status in profile.vat
            for text in _check_status(member.party, status, profile, allows_reverse_charge)
        )
        yield from dict.fromkeys(texts)


def _check_status(
    party: Party, status: str, profile: TaxProfile, allows_reverse_charge: bool
) -> Iterator[Message]:
    vat = profile.get_vat(status, "standard", date.max, "en")
    if vat.category == "O":
        return
    requirements = profile.list_requirements([vat], 1, date.max)
    names = [name for item in requirements if item.stops for name in item.seller]
    missing = [name for name in dict.fromkeys(names) if not getattr(party, name)]
    if not (party.vat_id or party.tax_number or "tax_number" in missing):
        missing.append("tax_number")
    if missing:
        labels = (LABELS.get(name.replace("post_code", "postcode"), name) for name in missing)
        yield Message(
            "{name} feeds in as a business. No period with its energy can be closed until you "
            "enter: {fields}.",
            name=party.name,
            fields=join_messages(", ", *labels),
        )
    if vat.category == "AE" and not allows_reverse_charge:
        yield Message(
            "{name} has the VAT status {status}, which needs a reseller with a VAT id as the "
            "buyer. No period with its energy can be closed until you change the status or, if "
            "the community buys the energy, enter its VAT id.",
            name=party.name,
            status=status,
        )
