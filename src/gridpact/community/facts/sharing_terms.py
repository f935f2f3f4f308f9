"""Metering points' fixed shares and participation factors.

They decide how energy is divided. Open days follow a change at once, and an ended day has no
readings left to divide. So they need a first day, but leave no difference to bill.
"""

from decimal import Decimal
from typing import TYPE_CHECKING, ClassVar

from gridpact.community.facts.base import Adoption, Comparison, Difference, FactKind, Scope
from gridpact.community.members.point_terms import FACTOR, SHARE, PointTerm
from gridpact.community.members.timeline import Entry, list_point_entries
from gridpact.community.readings.day_prices import first_unbilled_day
from gridpact.core.text.translation import Message
from gridpact.markets.sharing.days.participation import get_sharing_key
from gridpact.markets.sharing.rules import WITH_SHARES

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from datetime import date

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.database.timeline import Value
    from gridpact.community.facts.descriptions import Part
    from gridpact.community.member_types import Person
    from gridpact.community.settings import Settings
    from gridpact.core.text.translation import Parameter

_NOTE = Message(
    "Until you answer, it holds for earlier days too. If you name an invoiced day, the next "
    "documents correct all members' energy from that day, except on days that have ended."
)


class _SharingTerms(FactKind[float]):
    """A percentage of each metering point."""

    term: ClassVar[PointTerm]
    is_personal = True
    first_day_note = _NOTE

    def read(self, billing: BillingFacts, period: str) -> Iterator[Comparison[float]]:
        return iter(())

    def adopt(
        self, plan: Adoption, billing: BillingFacts, item: Difference[float], today: date
    ) -> None:
        """Adopt nothing, because `read` yields no difference."""

    def describe(self, settings: Settings, item: Difference[float], day: date) -> Iterator[Part]:
        return iter(())

    def describe_entry(
        self, value: float | str | None, currency: str, statuses: Mapping[str, Message]
    ) -> Parameter:
        return Message("{number} {unit}", number=Decimal(f"{value:g}"), unit="%")

    def date_rows(self, person: Person, earlier: Mapping[str, tuple[Value, date]]) -> Person:
        return self.term.date_rows(person, earlier)


class FixedShares(_SharingTerms):
    """The facts `share:ID`, which only a key with fixed shares has."""

    name = "share"
    term = SHARE

    def list_entries(self, scope: Scope) -> Iterator[Entry]:
        office = scope.office
        if get_sharing_key(office.genesis, office.market) not in WITH_SHARES:
            return
        days = list(filter(office.is_shared, scope.days))
        likely_day = _find_latest_joining(scope)
        for person in scope.people:
            subject = Message("Fixed share of {name}", name=person.member.name)
            for entry in list_point_entries(SHARE, person, subject, days):
                yield entry._replace(fact=self.name_fact(person.id), likely_day=likely_day)


class ParticipationFactors(_SharingTerms):
    """The facts `factor:ID`."""

    name = "factor"
    term = FACTOR

    def list_entries(self, scope: Scope) -> Iterator[Entry]:
        for person in scope.people:
            subject = Message("Participation factor of {name}", name=person.member.name)
            for entry in list_point_entries(FACTOR, person, subject, scope.days):
                yield entry._replace(fact=self.name_fact(person.id))


def _find_latest_joining(scope: Scope) -> date | None:
    """Return the first day of the newest point with a share, for which others usually make room."""
    if not scope.days:
        return None
    unbilled = first_unbilled_day(scope.office)
    starts = (
        rows[0].first_day
        for person in scope.people
        for rows in SHARE.group_rows(person).values()
        if rows[0].share_ppm
    )
    return max((day for day in starts if day > scope.days[0] and day >= unbilled), default=None)


FIXED_SHARES = FixedShares()
PARTICIPATION_FACTORS = ParticipationFactors()
