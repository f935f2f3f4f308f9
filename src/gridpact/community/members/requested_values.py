"""The fields that each kind of change request covers, and the values that approval gives them."""

from datetime import date

from gridpact.community.member_types import Member
from gridpact.community.members.change_requests import ChangeRequest, Kind
from gridpact.community.members.fields import Fields, format_details
from gridpact.community.members.sites import Site
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import LAST_DATE

KEYS: dict[Kind, tuple[str, ...]] = {
    "address": ("street", "postcode", "town", "country"),
    "email": ("email",),
    "bank": ("iban", "bic", "holder", "signed", "mandate"),
    "notice": ("to",),
}
KIND_LABELS: dict[Kind, Message] = {
    "address": Message("Postal address"),
    "email": Message("E-mail address"),
    "bank": Message("Bank account", context="change request"),
    "notice": Message("Notice of termination", context="membership"),
}


def find_last_day(member: Member) -> date | None:
    """Return the membership's last day: `LAST_DATE` if it is open, None if it never began."""
    return max((row.last_day for row in member.points if row.state != "refused"), default=None)


def check_last_day(member: Member, day: date, today: date) -> Message | None:
    """Return the error for a last day before the first. A future member may still withdraw."""
    first_day = min((holding.first_day for holding in member.holdings), default=date.min)
    if day < min(first_day, today):
        return Message("Enter a last day that is not before the first day.")
    return None


def read_values(member: Member, kind: Kind) -> dict[str, str]:
    """Return a member's present values of the fields that a kind of request covers."""
    last_day = find_last_day(member)
    fields = format_details(member, Site())
    fields["to"] = "" if last_day in {None, LAST_DATE} else str(last_day)
    return {key: fields[key] for key in KEYS[kind]}


def is_same_holder(member: Member, fields: Fields) -> bool:
    """Return whether fields name the present holder of a member's account."""
    old, new = (
        (holder or member.name).casefold().split()
        for holder in (member.account_holder, fields["holder"])
    )
    return old == new


def resolve_values(request: ChangeRequest, member: Member) -> dict[str, str]:
    """Return the values that approval gives a member, whom the office may have changed meanwhile.

    An empty mandate reference is filled in when the member is stored. Resolving again after that
    gives the stored values, so an interrupted approval creates no second mandate.
    """
    if not request.consent:
        return request.new
    agreed, present = str(request.received.date()), read_values(member, "bank")
    if present["signed"] in {request.new["signed"], agreed} and is_same_holder(member, request.new):
        return request.new | {key: present[key] for key in ("signed", "mandate")}
    return request.new | {"signed": agreed, "mandate": ""}


def is_in_effect(request: ChangeRequest, member: Member) -> bool:
    """Return whether a member's records already are as requested."""
    if request.kind == "notice":
        return (find_last_day(member) or date.min) <= date.fromisoformat(request.new["to"])
    return resolve_values(request, member) == read_values(member, request.kind)
