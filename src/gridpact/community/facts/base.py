"""The interface of a kind of billed fact, and the loop that compares its values by day.

A fact is a kind with a key: `vat:m3` is the VAT status of the member `m3`, and `fees` has no key.
Other packages pass such names on, and leave every decision about a fact to its kind.
"""

from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from datetime import date
from typing import TYPE_CHECKING, ClassVar, NamedTuple

from gridpact.community.billing.series import Series
from gridpact.community.database.answers import encode_by_day
from gridpact.community.database.ended_holdings import EndedHoldings
from gridpact.community.database.period_facts import PeriodFacts
from gridpact.community.facts.descriptions import Part
from gridpact.community.member_types import Member
from gridpact.community.members.timeline import Entry
from gridpact.community.readings.day_prices import DayPrices, describe_by_day
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.database.timeline import Value
    from gridpact.community.findings import Finding
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.community.settings import Settings
    from gridpact.community.tariffs.steps import TariffSteps
    from gridpact.core.text.translation import Parameter


class Sides[V](NamedTuple):
    """The two values of a fact on one day."""

    billed: V
    present: V


class Comparison[V](NamedTuple):
    """A fact's values on the days of a period."""

    key: str
    subject: Message
    by_day: Mapping[date, Sides[V]]
    unused_days: frozenset[date] = frozenset()
    """The days on which nobody is billed by the fact."""


@dataclass(frozen=True)
class Difference[V]:
    """A fact whose present value is not the billed one on some days of a period."""

    kind: FactKind[V]
    key: str
    period: str
    subject: Message
    billed: str
    present: str
    """Both sides in the notation of `FactKind.write`."""
    by_day: Mapping[date, Sides[V]]
    unused_days: frozenset[date] = frozenset()

    @property
    def fact(self) -> str:
        """The name by which commands and stored answers refer to the fact."""
        return self.kind.name_fact(self.key)

    @property
    def member(self) -> str:
        """The id of the member whom the fact concerns, if any."""
        return self.key if self.kind.is_personal else ""

    @property
    def values(self) -> str:
        """The typed values that an answer covers, as JSON."""
        return encode_by_day(self.kind.find_changes(self.by_day))


@dataclass(kw_only=True)
class Adoption:
    """The records that change when periods get the present values of some facts."""

    facts: dict[str, PeriodFacts] = field(default_factory=dict)
    """The facts of the closed ones among these periods."""
    prices: dict[date, DayPrices] = field(default_factory=dict)
    """The new common prices of open and ended days."""
    tariffs: dict[str, TariffSteps] = field(default_factory=dict)
    """The tariffs that change."""
    holdings: dict[str, EndedHoldings] = field(default_factory=dict)
    """Members' metering points on ended days."""


class Scope(NamedTuple):
    """The members and the days that the timeline covers."""

    office: Office
    people: list[Person]
    """The members that are not erased."""
    days: list[date]
    """The settled days."""
    priced_days: list[date]
    """The settled days that are billed at the community's own prices."""


class FactKind[V](ABC):
    """A kind of billed fact, whose value on one day has the type `V`."""

    name: ClassVar[str]
    is_personal: ClassVar[bool] = False
    """Whether its keys are members' ids."""
    is_energy: ClassVar[bool] = False
    """Whether it decides single days' amounts for energy, unlike a period's fees or VAT."""
    covers_only_ended_days: ClassVar[bool] = False
    """Whether open days follow a change at once, without a question."""
    first_day_note: ClassVar[Message | None] = None
    """A remark on the effect of naming a first day."""

    def name_fact(self, key: str) -> str:
        """Return the name of the fact with a key."""
        return f"{self.name}:{key}" if key else self.name

    # Comparing

    @abstractmethod
    def read(self, billing: BillingFacts, period: str) -> Iterator[Comparison[V]]:
        """Yield the billed and the present values of a period's facts that may differ."""

    def normalize(self, value: V, day: date) -> object:
        """Return the part of a value that decides amounts. Answers store it, so its form stays."""
        return value

    def find_changes(self, by_day: Mapping[date, Sides[V]]) -> dict[date, Sides[object]]:
        """Return the normalized values of the days on which they differ."""
        changes = {}
        for day, sides in by_day.items():
            billed, present = (self.normalize(value, day) for value in sides)
            if billed != present:
                changes[day] = Sides(billed, present)
        return changes

    def compare(self, comparisons: Iterable[Comparison[V]], period: str) -> Iterator[Difference[V]]:
        """Yield a difference for each fact whose values differ on any day."""
        for key, subject, by_day, unused_days in comparisons:
            if changes := self.find_changes(by_day):
                shown = {day: by_day[day] for day in changes} if self.is_energy else by_day
                billed = self.write({day: sides.billed for day, sides in shown.items()})
                present = self.write({day: sides.present for day, sides in shown.items()})
                yield Difference(self, key, period, subject, billed, present, shown, unused_days)

    # Asking

    def may_differ(self, billing: BillingFacts, period: str) -> bool:
        """Return False to spare every status a slow `read`."""
        return True

    def changes_amounts(self, billing: BillingFacts, item: Difference[V]) -> bool:
        """Return whether a difference is worth a question."""
        return True

    def depends_on(self, billing: BillingFacts, item: Difference[V], entry: Entry) -> bool:
        """Return whether the missing first day of an entry can change or remove a difference."""
        if entry.fact != item.fact:
            return False
        # Energy is corrected by day, so a time window that begins in May cannot reach April.
        last_day = billing.office.settings.days_of(item.period)[1]
        return not self.is_energy or (entry.since or date.min) <= last_day

    def list_points(self, billing: BillingFacts, item: Difference[V]) -> set[str]:
        """Return the metering points whose other differences need the same answer."""
        return set()

    # Adopting

    @abstractmethod
    def adopt(
        self, plan: Adoption, billing: BillingFacts, item: Difference[V], today: date
    ) -> None:
        """Change a plan so that the difference's period is billed by the present values."""

    def is_used_by(self, key: str, series: Series) -> bool:
        """Return whether a correction or a replacement of a series' documents checks a fact."""
        return self.is_energy and not series.issuer

    def changes_input_vat(self, key: str) -> bool:
        """Return whether a fact decides if the community can deduct the VAT of credit notes."""
        return False

    def require_agreed_settings(self, office: Office, period: str) -> None:
        """Raise InputError if `read` ignores an edit until the validators agree to it."""

    def require_agreement(self, office: Office, item: Difference[V]) -> None:
        """Raise InputError if billing a difference needs a vote of the validators first."""

    # Describing

    @abstractmethod
    def describe(self, settings: Settings, item: Difference[V], day: date) -> Iterator[Part]:
        """Yield the values of which a fact consists on one day, for people."""

    def write(self, values: Mapping[date, V]) -> str:
        """Write one side in the released notation of `correct --json` and of 0.4.0's answers."""
        return describe_by_day((day, self.write_value(value)) for day, value in values.items())

    def write_value(self, value: V) -> str:
        """Write one day's value for `write`."""
        return str(value)

    # First days

    @abstractmethod
    def list_entries(self, scope: Scope) -> Iterator[Entry]:
        """Yield the values that the settings or the member table may leave undated."""

    def describe_entry(
        self, value: float | str | None, currency: str, statuses: Mapping[str, Message]
    ) -> Parameter:
        """Describe an entry's value on one day. `statuses` has the labels of VAT statuses."""
        return str(value)

    def date_member(self, member: Member, steps: Mapping[date, str]) -> Member:
        """Return a member with the values of its entry by first day."""
        raise NotImplementedError

    def date_rows(self, person: Person, earlier: Mapping[str, tuple[Value, date]]) -> Person:
        """Divide a member's rows, given each entry's accepted value and the new one's first day."""
        raise NotImplementedError

    def check_dated(self, office: Office) -> list[Finding]:
        """Return the findings on a value that has just got its first day."""
        return []
