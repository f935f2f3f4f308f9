"""Transactions and state of supply contracts.

The public body of each transaction names only the market; the terms are in the private payload.
All days are local dates in ISO format, which sort as text.
"""

from datetime import date, timedelta
from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Hash, Name, PositiveQuantity, Quantity, Text, Wire
from gridpact.core.model.certificates import Flag
from gridpact.ledger.days.types import Day

WHOLE_PPM = 10**6
"""The share that stands for all of a plant's feed-in."""
NOTICE_DAYS_MAX = 366
REQUEST_DAYS = 14
"""Days within which the other party can agree to end a contract; longer if it ends later."""
OPEN_END = "2199-12-31"
"""The last day of a contract without a fixed term, and the latest day that is accepted."""
CONTRACTS_MAX = 2000
"""Maximum number of offers and contracts of one seller, including those that have ended."""
CHANGES_MAX = 200
"""Maximum number of price changes of one contract, and likewise of its endings."""
REASON_LENGTH_MAX = 500

Reason = Annotated[str, Meta(max_length=REASON_LENGTH_MAX)]
"""The seller's reason for a new price, in any language; it may be empty."""


class SupplyTerms(Wire, frozen=True):
    """The terms that a seller offers and a buyer accepts."""

    plant: Name
    """The seller's metering point."""
    share_ppm: Annotated[int, Meta(ge=1, le=WHOLE_PPM)]
    """The share of the plant's feed-in that the buyer can use in each interval."""
    price_micro_per_kwh: Quantity
    """The price without VAT; 0 for a gift."""
    first_day: Day
    last_day: Day
    notice_days: Annotated[int, Meta(ge=0, le=NOTICE_DAYS_MAX)]
    """Notice period in whole days, counted from the day after notice is given."""
    buyer: Text
    """The only member who may accept; empty for an offer to anybody."""
    through_organiser: Flag
    """1 if the buyer pays the organiser, which pays the seller; 0 if it pays the seller."""
    clauses: Name
    """Name and version of the contract text."""


class SupplyStep(Wire, frozen=True):
    """The public body of every transaction on a supply contract."""

    market: Name


class ShareOffer(Wire, frozen=True):
    """Offers a share of a plant's feed-in."""

    signed_day: Day
    terms: SupplyTerms


class ContractStep(Wire, frozen=True):
    """Identifies an offer or contract. As a payload of its own, it withdraws an open offer."""

    signed_day: Day
    seller: Name
    number: PositiveQuantity


class ShareAcceptance(ContractStep, frozen=True):
    """Accepts an offer. It repeats the terms, so that the buyer's signature covers them."""

    terms: SupplyTerms
    point: Name
    """The buyer's metering point."""
    first_day: Day


class PriceNotice(ContractStep, frozen=True):
    """Announces a new price, in place of any price that was announced for that day or later."""

    first_day: Day
    price_micro_per_kwh: Quantity
    reason: Reason


class EndNotice(ContractStep, frozen=True):
    """Ends a contract after a day. The day before its first day cancels it altogether."""

    last_day: Day
    by_agreement: Flag
    """1 to waive the notice period, which takes effect once both parties have signed the day."""


class Signature(Wire, frozen=True):
    """Reference to the transaction with which a party offered, accepted or changed a contract."""

    party: Name
    day: Day
    transaction: Hash


class PriceChange(Wire, frozen=True):
    """A price that applies from a day on."""

    first_day: Day
    price_micro_per_kwh: Quantity
    reason: Reason
    signature: Signature


class Ending(Wire, frozen=True):
    """A last day of supply, with the signature of the party that asked for it or agreed to it."""

    last_day: Day
    signature: Signature


class SupplyContract(Wire, frozen=True):
    """An open offer, or the contract that it became."""

    number: PositiveQuantity
    """Position among the seller's offers; a number is never reused."""
    terms: SupplyTerms
    offered: Signature
    first_day: Day
    """The days of supply: those of the terms, shortened by a late acceptance or an ending."""
    last_day: Day
    accepted: Signature | None
    point: Text
    """The buyer's metering point; empty until the offer is accepted."""
    price_changes: list[PriceChange]
    """The announced prices, in the order of their first days."""
    endings: list[Ending]
    """The terminations that took effect; a mutually agreed one has a record for each party."""
    end_request: Ending | None
    """An ending by agreement that the other party has not signed yet."""

    @property
    def seller(self) -> str:
        """The member who made the offer."""
        return self.offered.party

    @property
    def buyer(self) -> str:
        """The member who accepted; before that, the addressee, or "" for anybody."""
        return self.accepted.party if self.accepted else self.terms.buyer

    @property
    def id(self) -> str:
        """The contract's identifier in its market, such as `m12.3`."""
        return f"{self.seller}.{self.number}"

    def supplies_on(self, day: str) -> bool:
        """Return whether the contract is accepted and covers a day."""
        return self.accepted is not None and self.first_day <= day <= self.last_day

    def get_end_request(self, day: str) -> Ending | None:
        """Return the request to end the contract, if the other party can still agree on this day.

        It lapses, because a late signature would cancel energy that was supplied meanwhile.
        """
        if (request := self.end_request) is None:
            return None
        lapses_after = max(request.last_day, add_days(request.signature.day, REQUEST_DAYS))
        return request if day <= lapses_after else None

    def get_price(self, day: str) -> int:
        """Return the price on a day, in millionths of the currency per kWh."""
        prices = (c.price_micro_per_kwh for c in reversed(self.price_changes) if c.first_day <= day)
        return next(prices, self.terms.price_micro_per_kwh)


class Supplies(Wire, frozen=True):
    """A seller's offers and contracts, in the order of their numbers."""

    offered: PositiveQuantity
    """The number of offers so far, including withdrawn ones."""
    contracts: list[SupplyContract]


def supply_key(seller: str, market: str) -> str:
    """Return the state key of a seller's offers and contracts."""
    return f"supply/{seller}/{market}"


def add_days(day: str, days: int) -> str:
    """Return the date that is a number of days later."""
    return (date.fromisoformat(day) + timedelta(days=days)).isoformat()
