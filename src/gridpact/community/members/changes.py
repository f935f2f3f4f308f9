"""Descriptions of the changes in a member table, and warnings for the treasurer."""

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.ledger_days import list_ended_days
from gridpact.community.member_types import key_of
from gridpact.community.members.vat_statuses import format_statuses
from gridpact.community.tariffs.prices import cents_text
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message, Plain, join_messages, verbatim
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from gridpact.community.member_types import Holding, Member, Person
    from gridpact.community.office import Office
    from gridpact.community.settings import Settings

DIRECTION_ADDED = "direction_added"
"""The code of the warning that settled days lack the readings of a point's new direction."""
_PARTY_FIELDS = (
    *("street", "post_code", "town", "country", "email"),
    *("iban", "bic", "vat_id", "tax_number"),
)

_ADD_MANUAL_ROW = verbatim(
    "They stay as billed. If the change is meant for them too, refund or charge the difference "
    "with `gridpact community row add`."
).in_browser(
    Message(
        "They stay as billed. If the change is meant for them too, refund or charge the "
        "difference with a manual row under Billing → Corrections."
    )
)


def describe_differences(before: Member, after: Member) -> str:
    """Describe changes of name, metering points and other columns, each preceded by "; "."""
    parts = [f"{before.name} before"] if before.name != after.name else []
    old, new = _index_points(before), _index_points(after)
    for key, holdings in (old | new).items():
        point = holdings[0].point
        for was, now in zip(old.get(key, ()), new.get(key, ()), strict=False):
            old_terms = _describe_terms(was)
            changes = [
                f"{label}{old_terms[label]} before, {value} now"
                for label, value in _describe_terms(now).items()
                if value != old_terms[label]
            ]
            if changes:
                parts.append(f"{point}: {', '.join(changes)}")
        if added := len(new.get(key, ())) - len(old.get(key, ())):
            subject = "row" if key in old and key in new else "metering point"
            parts.append(f"{subject} {'added' if added > 0 else 'removed'}: {point}")
    old_details = _list_details(before)
    if labels := [key for key, value in _list_details(after).items() if value != old_details[key]]:
        parts.append(f"other {', '.join(labels)}")
    if bool(before.mandate) != bool(after.mandate):
        parts.append(f"pays by {'direct debit' if after.mandate else 'transfer'} now")
    if after.vat_steps and after.vat_steps != before.vat_steps:
        parts.append(format_statuses(after, {}))  # The rows may imply a day that nobody meant.
    return "".join(f"; {part}" for part in parts)


def _index_points(member: Member) -> dict[str, list[Holding]]:
    points = defaultdict(list)
    for holding in sorted(member.points, key=lambda holding: holding.first_day):
        points[key_of(holding.point)].append(holding)
    return dict(points)


def _list_details(member: Member) -> dict[str, object]:
    return {name.replace("_", " "): getattr(member.party, name) for name in _PARTY_FIELDS} | {
        "member number": member.party.id,
        "account holder": member.account_holder,
        "mandate": (member.mandate, member.mandate_last_used),
        "VAT status": member.vat_timeline,
        "fee group": member.group_steps,
        "plant": member.plant_w,
        "household status": member.is_household,
        "owner (community or member)": member.is_own,
    }


def _describe_terms(holding: Holding) -> dict[str, object]:
    price = holding.price_micro_per_kwh
    directions = {"consumption": holding.takes, "generation": holding.gives}
    return {
        "": holding.state,
        "first day ": "none" if holding.first_day == FIRST_DATE else holding.first_day,
        "last day ": "none" if holding.last_day == LAST_DATE else holding.last_day,
        "tariff ": holding.tariff or "none",
        "price ": "none" if price is None else f"{cents_text(price)} ct/kWh",
        "participation ": f"{holding.percent} %",
        "share ": f"{holding.share_ppm / 10_000:g} %",
        "direction ": " and ".join(name for name, applies in directions.items() if applies),
    }


def warn_about_past_days(
    office: Office, before: Mapping[str, Member], people: Sequence[Person], asked: Collection[str]
) -> Iterator[Message | Problem]:
    """Warn about changes to members' metering points that cannot be applied to past days.

    Args:
        asked: the ids of the members whose ended days a question covers.
    """
    final_days = list_ended_days(office)
    open_days = office.open_days()
    for person in people:
        old, new = before[person.id].holdings if person.id in before else (), person.member.holdings
        if old == new or person.id in asked:
            continue
        if days := [day for day in final_days if _list_terms(old, day) != _list_terms(new, day)]:
            yield _describe_unapplied_change(person.member.name, days)
    directions = defaultdict(list)
    for member in before.values():
        for holding in member.holdings:
            directions[key_of(holding.point)].append(holding)
    for person in people:
        for holding in person.member.holdings:
            if any(
                (holding.takes > was.takes or holding.gives > was.gives)
                and any(_is_held(holding, day) and _is_held(was, day) for day in open_days)
                for was in directions[key_of(holding.point)]
            ):
                text = Message(
                    "{point} has a new direction. Import its meter files again, so that it is "
                    "billed for the settled days too.",
                    point=holding.point,
                )
                yield Problem("", text, DIRECTION_ADDED)


def _describe_unapplied_change(name: str, days: Sequence[date]) -> Message:
    """Say that a member's change misses ended days, and how to bill the difference."""
    text = Message(
        "The change to {name} is not applied to the days from {first} to {last}, because "
        "they can no longer be corrected.",
        name=name,
        first=days[0],
        last=days[-1],
    )
    return join_messages(" ", text, _ADD_MANUAL_ROW)


def _is_held(holding: Holding, day: date) -> bool:
    return holding.first_day <= day <= holding.last_day


def _list_terms(holdings: Sequence[Holding], day: date) -> set[tuple[object, ...]]:
    return {
        (key_of(holding.point), holding.takes, holding.gives, holding.percent, holding.share_ppm)
        for holding in holdings
        if _is_held(holding, day)
    }


def describe_billing(settings: Settings, members: Sequence[Member]) -> Iterator[Message]:
    """Say how many members are debited, and which tariffs are spare. Neither is a mistake."""
    debited = [member for member in members if member.mandate]
    if debited and not settings.general_profile.sepa:
        yield Message("mandates are not used: in this country, all members pay by bank transfer")
    elif debited and settings.sender.creditor_id:
        yield Message(
            "{debited} of {members} members pay by direct debit",
            debited=Plain(len(debited)),
            members=Plain(len(members)),
        )
    tariffs = {holding.tariff for member in members for holding in member.holdings}
    if spare := sorted(settings.tariffs.keys() - tariffs):
        yield Message("tariffs that no member has: {tariffs}", tariffs=", ".join(spare))
