"""Members and their metering points."""

import re
from collections import Counter
from collections.abc import Container, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import date
from itertools import count, pairwise
from typing import Literal

import msgspec

from gridpact.community.invoicing.tax_profile import DEFAULT_STATUS
from gridpact.community.invoicing.types import Mandate, Party
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE
from gridpact.ledger.days.types import WHOLE_PERCENT

State = Literal["requested", "awaiting consent", "active", "refused", "left"]
GroupSteps = tuple[tuple[date, str], ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Holding:
    """A row of the table: a member's metering point, with its terms from a first to a last day."""

    point: str
    """Grid operator's metering point id, or the member's name if the table has no such ids."""
    state: State = "active"
    takes: bool = True
    gives: bool = True
    first_day: date = FIRST_DATE
    last_day: date = LAST_DATE
    percent: int = WHOLE_PERCENT
    """Participation factor: the percentage of the point's energy that counts for the community."""
    share_ppm: int = 0
    """Share of the community's generation, for keys with fixed shares."""
    tariff: str = ""
    price_micro_per_kwh: int | None = None
    """Price of shared energy, or None for the price of the tariff."""

    @property
    def takes_part(self) -> bool:
        """Whether the metering point is billed, which requires the state `active` or `left`."""
        return self.state in {"active", "left"}


@dataclass(frozen=True, slots=True)
class Member:
    """A member with its metering points and its details for invoices and payments."""

    party: Party
    holdings: tuple[Holding, ...]
    """Metering points that take part on some days."""
    mandate: Mandate | None = None
    """The direct debit mandate, or None if the member pays by transfer."""
    vat: str = DEFAULT_STATUS
    """The latest VAT status. `vat_timeline` has the status of every day."""
    outside: tuple[Holding, ...] = ()
    """Metering points that do not take part: requested, awaiting consent or refused."""
    account_holder: str = ""
    """Name on the bank account; empty if it is the member's own."""
    mandate_last_used: date | None = None
    """Day of the mandate's last direct debit before the community used gridpact."""
    plant_w: int = 0
    """Total power of a seller's plants in an organiser's market; 0 if it is not stated."""
    is_household: bool = True
    """Whether a seller is a household; a supplier's duties then apply from a smaller plant size."""
    vat_steps: tuple[tuple[date, str], ...] = ()
    """Each VAT status with its first day, in order; empty if the status never changes."""
    is_own: bool = False
    """Whether this is the community itself, which shares energy but has no documents or account."""
    group_steps: GroupSteps = ()
    """Each change of the fee group with its first day, in order. An empty name is no group."""

    @property
    def name(self) -> str:
        """The member's name, as printed on invoices."""
        return self.party.name

    @property
    def points(self) -> tuple[Holding, ...]:
        """All metering points of the member, whether they take part or not."""
        return (*self.holdings, *self.outside)

    @property
    def vat_timeline(self) -> str | dict[date, str]:
        """The VAT status, or the statuses by first day, of which the first is `FIRST_DATE`."""
        return dict(self.vat_steps) or self.vat

    @property
    def vat_statuses(self) -> list[str]:
        """Each VAT status that the member has on any day."""
        return list(dict.fromkeys(status for _, status in self.vat_steps)) or [self.vat]

    def get_vat_status(self, day: date) -> str:
        """Return the VAT status of a day."""
        started = (status for first_day, status in reversed(self.vat_steps) if first_day <= day)
        return next(started, self.vat)

    def with_vat_timeline(self, timeline: str | Mapping[date, str]) -> Member:
        """Return the member with other VAT statuses. The first also applies before its day."""
        dated = [(FIRST_DATE, timeline)] if isinstance(timeline, str) else sorted(timeline.items())
        # Equal timelines must compare as equal, so steps that change nothing are dropped.
        steps = [(FIRST_DATE, dated[0][1])]
        steps += (step for (_, before), step in pairwise(dated) if step[1] != before)
        return replace(self, vat=steps[-1][1], vat_steps=tuple(steps) if steps[1:] else ())

    @property
    def group_timeline(self) -> str | dict[date, str]:
        """The fee group, or the groups by first day, of which the first is `FIRST_DATE`."""
        steps = {FIRST_DATE: ""} | dict(self.group_steps)
        return steps if len(steps) > 1 else steps[FIRST_DATE]

    def get_group(self, day: date) -> str:
        """Return the fee group of a day, or "" if the member has none."""
        return next((name for start, name in reversed(self.group_steps) if start <= day), "")

    def with_groups(self, groups: Mapping[date, str]) -> Member:
        """Return the member with other fee groups by first day."""
        pairs = pairwise([(date.min, ""), *sorted(groups.items())])
        return replace(self, group_steps=tuple(new for old, new in pairs if new[1] != old[1]))

    def with_number(self, number: str) -> Member:
        """Return the member with a member number, which is also the default mandate reference."""
        mandate = self.mandate
        if mandate and not mandate.reference:
            mandate = replace(mandate, reference=number)
        return replace(self, party=replace(self.party, id=number), mandate=mandate)


class Person(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A member with its permanent pseudonym and its key on the ledger."""

    id: str
    public_key: str
    """Public key in hexadecimal; empty after erasure."""
    sealed_key: str
    """The key's seed in Base64, sealed for the office; empty if only the member has the key."""
    member: Member

    @property
    def is_forgotten(self) -> bool:
        """Whether the member was erased, which leaves only its id and member number."""
        return not self.public_key


def normalize_number(number: str) -> str:
    """Return a member number for comparison; spreadsheets drop the zeros of "007"."""
    return re.sub(r"^0+(?=\d)", "", drop_zero_decimals(number).casefold())


def drop_zero_decimals(text: str) -> str:
    """Return an identifier that a program has saved as a decimal number without the decimals.

    >>> [drop_zero_decimals(text) for text in ("6280.0", "11,00", "1.000", "1.10")]
    ['6280', '11', '1.000', '1.10']
    """
    # With more than 15 digits, a floating-point number may have been rounded.
    return re.sub(r"^(\d{1,15})[.,]00?$", r"\1", text)


def find_shared_names(parties: Iterable[Party]) -> set[str]:
    """Return the names that occur with more than one member number."""
    counts = Counter(name for name, _ in {(party.name, party.id) for party in parties})
    return {name for name, members in counts.items() if members > 1}


def label_member(name: str, number: str, shared_names: Container[str]) -> str:
    """Return a member's name, with the member number if another member has that name too."""
    return f"{name} (no. {number})" if name in shared_names else name


def count_unused_numbers(used: Iterable[str]) -> Iterator[str]:
    """Yield the member numbers after the highest numeric one in use."""
    numeric = (int(number) for number in used if re.fullmatch(r"[0-9]{1,18}", number))
    return map(str, count(max(numeric, default=0) + 1))


def key_of(point: str) -> str:
    """Return a metering point or another cell without punctuation and case, for comparison."""
    return re.sub(r"[\W_]", "", point.casefold())
