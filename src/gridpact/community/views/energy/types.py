"""The values that pages get from the history."""

from collections.abc import Iterable, Mapping
from datetime import date
from enum import IntEnum
from typing import NamedTuple

from msgspec import Struct
from msgspec.structs import astuple


class Totals(Struct, frozen=True, gc=False):
    """Sums over members and days. Amounts are as on the ledger: without VAT and monthly fees."""

    import_wh: int = 0
    """Energy drawn at the meter, from members and from the grid."""
    export_wh: int = 0
    bought_wh: int = 0
    """The part of the import that came from members."""
    sold_wh: int = 0
    own_solar_wh: int = 0
    """Consumption covered behind the meter. Only a simulation's carbon statements reveal it."""
    paid_nano: int = 0
    """Amount paid for `bought_wh`."""
    earned_nano: int = 0
    grid_paid_nano: int = 0
    """Amount paid for grid energy; 0 where members keep their own supplier."""
    grid_earned_nano: int = 0
    fees_nano: int = 0
    """Network and handling fees, penalties and premiums; + = the member pays."""
    saved_nano: int = 0
    """Gain against the retail price and the feed-in tariff. An office's pages use `MoneyView`."""
    days: int = 0
    """Number of summed days, counted once for each member."""
    estimated_days: int = 0
    """Number of those days with an estimated or provisional reading."""
    retail_excess_nano: int = 0
    """Value of `bought_wh` at the retail price of each slot, less that at the day's standing price.

    It includes VAT. Only a market's price windows and a member's binding prices cause any.
    """
    network_fee_excess_nano: int = 0
    """The same difference for the network fee within the retail price."""
    feed_in_excess_nano: int = 0
    """The same difference for `sold_wh` at the feed-in price, without VAT."""
    own_price_days: int = 0
    """Number of days whose energy is compared with the member's binding prices."""
    network_fee_nano: int = 0
    """The network fee on `bought_wh`, even if billed elsewhere; set only on a partner's server."""
    uncompared_days: int = 0
    """Number of days without a known saving and network fee, because only the office has them."""
    transfer_nano: int = 0
    """The part of `earned_nano` that is no sale: a bargain's transfers in slots without one."""
    penalty_nano: int = 0
    """The part of `fees_nano` that is damages, fines and lost deposits, less those received."""
    certificates_nano: int = 0
    """The part of `fees_nano` that is green certificates bought, less those sold."""
    allowances_nano: int = 0
    """The same part for carbon allowances."""

    @property
    def grid_import_wh(self) -> int:
        """The part of the import that came from the grid."""
        return self.import_wh - self.bought_wh

    @property
    def grid_export_wh(self) -> int:
        """The part of the export that went to the grid."""
        return self.export_wh - self.sold_wh

    @property
    def balance_nano(self) -> int:
        """Sum of all amounts; + = the member receives it."""
        income_nano = self.earned_nano + self.grid_earned_nano
        return income_nano - self.paid_nano - self.grid_paid_nano - self.fees_nano


def add_totals(totals: Iterable[Totals]) -> Totals:
    """Return the sum of any number of totals."""
    return Totals(*map(sum, zip(*map(astuple, totals), strict=True)))


def sum_by_month(days: Mapping[date, Totals]) -> dict[date, Totals]:
    """Return the totals of each month that has any, by its first day."""
    months: dict[date, list[Totals]] = {}
    for day, totals in days.items():
        months.setdefault(day.replace(day=1), []).append(totals)
    return {month: add_totals(totals) for month, totals in months.items()}


class MeteredEnergy(NamedTuple):
    """The energy that one metering point has drawn and fed in."""

    import_wh: int = 0
    export_wh: int = 0


class SlotQuality(IntEnum):
    """Reliability of a slot's readings, from best to worst."""

    MEASURED = 0
    SUBSTITUTE = 1
    """A final substitute value of the grid operator."""
    PROVISIONAL = 2
    """A value that the grid operator will replace."""
    ESTIMATED = 3


class Slot(NamedTuple):
    """Energy and money of a member or of the community in one slot; fields are as in `Totals`."""

    start_s: int
    end_s: int
    import_wh: int
    export_wh: int
    bought_wh: int
    sold_wh: int
    own_solar_wh: int
    paid_nano: int
    earned_nano: int
    quality: SlotQuality
    traded_bought_wh: int = 0
    """The part of `bought_wh` from a member's own trades. Sums of members lack these four parts."""
    traded_sold_wh: int = 0
    traded_paid_nano: int = 0
    traded_earned_nano: int = 0

    @property
    def price_micro_per_kwh(self) -> int | None:
        """Mean price of `bought_wh`, without VAT and fees; None if nothing was bought."""
        return self.paid_nano // self.bought_wh if self.bought_wh else None

    @property
    def sale_price_micro_per_kwh(self) -> int | None:
        """Mean price of `sold_wh`, without VAT and fees; None if nothing was sold."""
        transfer_nano = 0 if self.traded_sold_wh else self.traded_earned_nano
        return (self.earned_nano - transfer_nano) // self.sold_wh if self.sold_wh else None
