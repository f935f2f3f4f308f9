"""The figures of a money summary, and the sentences that name their comparison prices."""

from dataclasses import dataclass
from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.tariffs.prices import cents_text
from gridpact.core.text.translation import Message, join_messages

if TYPE_CHECKING:
    from collections.abc import Collection
    from datetime import date
    from fractions import Fraction


@dataclass(frozen=True, slots=True)
class MeanPrice:
    """Prices weighted by their energy."""

    energy_wh: Fraction | int = 0
    amount_nano: Fraction | int = 0

    @classmethod
    def weigh(cls, energy_wh: Fraction | int, price_micro_per_kwh: int) -> MeanPrice:
        """Return the part of a mean that some energy at one price makes up."""
        return cls(energy_wh, energy_wh * price_micro_per_kwh)

    def __add__(self, other: MeanPrice) -> MeanPrice:
        return MeanPrice(self.energy_wh + other.energy_wh, self.amount_nano + other.amount_nano)


@dataclass(frozen=True, slots=True)
class Saving:
    """A gain against buying and selling the same energy without the community, with VAT."""

    energy_cents: int = 0
    """The gain on the energy alone; negative for a loss."""
    fees_cents: int = 0
    """Fees and all other items that exist only in the community; positive if the member pays."""
    periods: frozenset[tuple[date, date]] = frozenset()
    """First and last day of each invoiced period. Without any, the fees are not known."""
    retail_micro_per_kwh: frozenset[int] = frozenset()
    """The prices that the bought energy was compared with."""
    feed_in_micro_per_kwh: frozenset[int] = frozenset()
    network_fee_micro_per_kwh: frozenset[int] = frozenset()
    """The parts of the retail prices that are due in the community too, and so are not saved."""
    bought_wh: int = 0
    """The energy from members, without corrections of earlier periods."""
    cost_nano: int = 0
    """The cost of `bought_wh` with VAT and the network fee."""
    network_fee_cents: int = 0
    """The network fee on the invoiced energy, with corrections of earlier periods."""
    has_mean_prices: bool = False
    """Whether some comparison prices are daily means of prices by time of day."""
    retail_mean: MeanPrice = MeanPrice()
    """The retail prices of `bought_wh`."""
    feed_in_mean: MeanPrice = MeanPrice()
    corrections_cents: int = 0
    """The part of `cents` that corrects the savings of periods before each document's own."""

    @property
    def price_micro_per_kwh(self) -> int | None:
        """The mean price of energy from members with all charges; None without any."""
        return self.cost_nano // self.bought_wh if self.bought_wh > 0 else None

    @property
    def cents(self) -> int:
        """The saving after all known fees."""
        return self.energy_cents - self.fees_cents

    @property
    def is_taken_back(self) -> bool:
        """Whether one period's `cents` are negative only because of corrections, and so no loss.

        A leaver's refund, for example, takes back the saving on energy that was not his.
        """
        return len(self.periods) == 1 and self.corrections_cents <= self.cents < 0

    @property
    def is_loss(self) -> bool:
        """Whether the member would have done better without the community."""
        return self.cents < 0 and not self.is_taken_back

    @property
    def basis(self) -> Message:
        """The words that belong beside the amount."""
        return Message("after fees") if self.periods else Message("before fees")

    def __add__(self, other: Saving) -> Saving:
        return Saving(
            self.energy_cents + other.energy_cents,
            self.fees_cents + other.fees_cents,
            self.periods | other.periods,
            self.retail_micro_per_kwh | other.retail_micro_per_kwh,
            self.feed_in_micro_per_kwh | other.feed_in_micro_per_kwh,
            self.network_fee_micro_per_kwh | other.network_fee_micro_per_kwh,
            self.bought_wh + other.bought_wh,
            self.cost_nano + other.cost_nano,
            self.network_fee_cents + other.network_fee_cents,
            self.has_mean_prices or other.has_mean_prices,
            self.retail_mean + other.retail_mean,
            self.feed_in_mean + other.feed_in_mean,
            self.corrections_cents + other.corrections_cents,
        )

    def describe(self, unit: str) -> list[Message]:
        """Name the invoiced days and the comparison prices, in a unit such as `ct/kWh`."""
        notes = []
        if self.periods:
            first, last = min(self.periods)[0], max(self.periods)[1]
            notes.append(Message("Invoiced for {first} to {last}.", first=first, last=last))
        if prices := self.retail_micro_per_kwh:
            price = _name_mean(prices, self.retail_mean, unit, is_mean=self.has_mean_prices)
            notes.append(
                Message("Compared with {price} from a supplier, with all charges.", price=price)
            )
        if any(prices := self.network_fee_micro_per_kwh):
            notes.append(
                Message(
                    "Of that, {price} for the grid are deducted, because they are due on "
                    "neighbours' energy too.",
                    price=_name_prices(prices, unit),
                )
            )
        if prices := self.feed_in_micro_per_kwh:
            price = _name_mean(prices, self.feed_in_mean, unit, is_mean=self.has_mean_prices)
            notes.append(Message("Compared with {price} for feed-in, without VAT.", price=price))
        if self.has_mean_prices:
            notes.append(Message("Each kWh is compared with the price for its time of day."))
        return notes


@dataclass(frozen=True, slots=True)
class MoneySummary:
    """A member's money in a range of days. Invoices between members count like all others."""

    member: str
    owed_cents: int
    """The open amounts that the member owes today, whatever the range is."""
    credit_cents: int
    """The open amounts that the member is owed today."""
    paid_cents: int
    """Payments booked in the range, less payouts, refunds and returned debits."""
    saving: Saving
    """The saving in the invoiced periods that lie wholly within the range."""

    @property
    def saved_cents(self) -> int:
        """The saving after fees."""
        return self.saving.cents


@dataclass(frozen=True, slots=True)
class Accrual:
    """A member's amounts on days without an invoice, without VAT and the community's fees."""

    first_day: date
    last_day: date
    bought_wh: int
    bought_cents: int
    sold_wh: int
    sold_cents: int
    other_cents: int
    """A market's grid energy, network fees, premiums and penalties; positive if the member pays."""
    is_estimated: bool
    """Whether some of the readings are estimated or provisional."""
    transfer_cents: int = 0
    """The part of `sold_cents` that is a bargain's transfer, and no sale."""
    penalty_cents: int = 0
    """The part of `other_cents` that is damages and fines."""
    certificates_cents: int = 0
    """The part of `other_cents` that is green certificates bought, less those sold."""
    allowances_cents: int = 0
    """The same part for carbon allowances."""

    @property
    def charges_cents(self) -> int:
        """The rest of `other_cents`: grid energy, and network and handling fees."""
        named_cents = self.penalty_cents + self.certificates_cents + self.allowances_cents
        return self.other_cents - named_cents

    @property
    def cents(self) -> int:
        """The balance; positive if the member pays."""
        return self.bought_cents - self.sold_cents + self.other_cents


def _name_mean(prices: Collection[int], mean: MeanPrice, unit: str, *, is_mean: bool) -> Message:
    """Name the only price, or else the mean in hundredths of a cent, as an invoice does."""
    if (len(prices) == 1 and not is_mean) or mean.energy_wh <= 0:
        return _name_prices(prices, unit)
    price = (mean.amount_nano + 50 * mean.energy_wh) // (100 * mean.energy_wh) * 100
    return Message("a mean of {price}", price=_name_prices([price], unit))


def _name_prices(prices: Collection[int], unit: str) -> Message:
    low, high = (Decimal(cents_text(price)) for price in (min(prices), max(prices)))
    if low == high:
        return join_messages(" ", low, unit)
    return Message("{low} to {high} {unit}", low=low, high=high, unit=unit)
