"""Members' fee groups, which are recorded when a period is closed."""

from datetime import date
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.community.facts.base import Adoption, Comparison, Difference, FactKind, Scope, Sides
from gridpact.community.facts.descriptions import Part, ShownValue
from gridpact.community.member_types import GroupSteps, Member
from gridpact.community.members.fee_groups import NO_GROUP, format_groups
from gridpact.community.members.timeline import Entry, find_since, find_start
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.settings import Settings
    from gridpact.core.text.translation import Parameter


class FeeGroups(FactKind[GroupSteps]):
    """The facts `group:ID`: a member's groups up to a day, as a fee can be for earlier days."""

    name = "group"
    is_personal = True

    def read(self, billing: BillingFacts, period: str) -> Iterator[Comparison[GroupSteps]]:
        recorded = billing.get(period).groups
        days = billing.list_days(period)
        for member_id in filter(billing.people.__contains__, recorded):
            member = billing.people[member_id].member
            billed = _clip(recorded[member_id], days[-1])
            present = _clip(member.group_steps, days[-1])
            if billed != present and _changes_fees(billing, member_id, period):
                by_day = {day: Sides(_clip(billed, day), _clip(present, day)) for day in days}
                yield Comparison(member_id, _name_subject(member), by_day)

    def adopt(
        self, plan: Adoption, billing: BillingFacts, item: Difference[GroupSteps], today: date
    ) -> None:
        recorded = plan.facts[item.period]
        groups = recorded.groups | {item.key: billing.people[item.key].member.group_steps}
        plan.facts[item.period] = replace(recorded, groups=groups, are_fees_final=False)

    def describe(
        self, settings: Settings, item: Difference[GroupSteps], day: date
    ) -> Iterator[Part]:
        names = (steps[-1][1] if steps else "" for steps in item.by_day[day])
        billed, present = (ShownValue(name or Message("no group")) for name in names)
        yield Part((item.fact,), item.subject, billed, present)

    def write(self, values: Mapping[date, GroupSteps]) -> str:
        return format_groups(values[max(values)]) or NO_GROUP

    def list_entries(self, scope: Scope) -> Iterator[Entry]:
        settings = scope.office.settings
        if not (first_days := [min(fee.amount) for fee in settings.fees.values() if fee.group]):
            return
        # No group is on the ledger, so it needs a first day only once a group's fee is invoiced.
        invoiced = sorted(day for p in scope.office.issued_periods() for day in settings.days_of(p))
        for person in scope.people:
            member = person.member
            since = find_since(invoiced, max(min(first_days), find_start(member.holdings)))
            name = self.name_fact(person.id)
            yield Entry(
                name,
                _name_subject(member),
                member.group_timeline,
                since,
                fact=name,
                member=person.id,
            )

    def describe_entry(
        self, value: float | str | None, currency: str, statuses: Mapping[str, Message]
    ) -> Parameter:
        return str(value) if value else Message("no group")

    def date_member(self, member: Member, steps: Mapping[date, str]) -> Member:
        return member.with_groups(steps)


FEE_GROUPS = FeeGroups()


def _name_subject(member: Member) -> Message:
    return Message("Fee group of {name}", name=member.name)


def _clip(steps: GroupSteps, last_day: date) -> GroupSteps:
    return tuple((day, name) for day, name in steps if day <= last_day)


def _changes_fees(billing: BillingFacts, member_id: str, period: str) -> bool:
    """Return whether a member's present groups would change its billed or its present fees."""
    old = billing.get_billed_member(member_id, period)
    new = old.with_groups(dict(billing.people[member_id].member.group_steps))
    return any(
        billing.sum_missing_fees(member_id, period, old, fees)
        != billing.sum_missing_fees(member_id, period, new, fees)
        for fees in (billing.get(period).fees, billing.get_present(period).fees)
    )
