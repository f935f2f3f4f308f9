"""Members and their metering points."""

from __future__ import annotations

import re
from dataclasses import dataclass
from datetime import date
from typing import Literal

import msgspec

from gridpact.community.invoicing.tax_profile import DEFAULT_STATUS
from gridpact.community.invoicing.types import Mandate, Party
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE
from gridpact.markets.sharing.rules import WHOLE_PERCENT

State = Literal["requested", "awaiting consent", "active", "refused", "left"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Holding:
    """A row of the table: a member's metering point, with its terms from a first to a last day."""

    point: str
    """As the grid operator writes it; the member's name where the table has no metering points."""
    state: State = "active"
    takes: bool = True
    gives: bool = True
    first_day: date = FIRST_DATE
    last_day: date = LAST_DATE
    percent: int = WHOLE_PERCENT
    """Participation factor: part of its energy that counts for the community."""
    share_ppm: int = 0
    """Share of the community's generation, for keys with fixed shares."""
    tariff: str = ""
    price_micro_per_kwh: int | None = None
    """Price of shared energy; None: the tariff's."""

    @property
    def takes_part(self) -> bool:
        """Tell whether it has days that are billed: it is active or has left."""
        return self.state in {"active", "left"}


@dataclass(frozen=True, slots=True)
class Member:
    """A member with its metering points, and with what its documents need."""

    party: Party
    holdings: tuple[Holding, ...]
    """Metering points that take part on some days."""
    mandate: Mandate | None = None
    """For direct debits; None: the member pays by transfer."""
    vat: str = DEFAULT_STATUS
    """VAT status, for its credit notes."""
    outside: tuple[Holding, ...] = ()
    """Metering points that do not take part: requested, awaiting consent or refused."""
    account_holder: str = ""
    """Name on the bank account; empty if it is the member's own."""
    mandate_last_used: date | None = None
    """Day of the mandate's last direct debit before the community used gridpact."""

    @property
    def name(self) -> str:
        """Return the name on documents."""
        return self.party.name

    @property
    def points(self) -> tuple[Holding, ...]:
        """Return all its metering points, whether they take part or not."""
        return (*self.holdings, *self.outside)


class Person(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A member with its number on the ledger."""

    id: str
    public_key: str
    """Hexadecimal."""
    sealed_key: str
    """Seed of its key, sealed for the office's key, in Base64; empty if only the member has it, or
    was forgotten."""
    member: Member

    @property
    def is_forgotten(self) -> bool:
        """Tell whether the member was forgotten, and only its number is left."""
        return not self.public_key


def key_of(point: str) -> str:
    """Write a metering point or another cell without marks and capitals, to compare it."""
    return re.sub(r"[\W_]", "", point.casefold())
