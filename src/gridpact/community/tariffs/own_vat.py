"""VAT on a member's own retail prices: its supplier's bill has them with, the ledger without."""

from collections.abc import Callable

from msgspec.structs import replace

from gridpact.core.units import PERMILLE, ceil_divide, floor_divide
from gridpact.ledger.rules.own_prices import OwnPrices

_ENTERED_STEP_MICRO = 10
"""People enter prices in such steps, so rounding up to one undoes the rounding of `remove_vat`."""


def remove_vat(gross_micro_per_kwh: int, vat_permille: int) -> int:
    """Return a price without VAT, rounded down so that with VAT it never exceeds the supplier's."""
    return floor_divide(gross_micro_per_kwh * PERMILLE, PERMILLE + vat_permille)


def restore_vat(net_micro_per_kwh: int, vat_permille: int) -> int:
    """Return the price that a member has entered, given the result of `remove_vat`.

    >>> restore_vat(remove_vat(285_000, 190), 190)
    285000
    """
    gross_nano = net_micro_per_kwh * (PERMILLE + vat_permille)
    return _ENTERED_STEP_MICRO * ceil_divide(gross_nano, PERMILLE * _ENTERED_STEP_MICRO)


def convert_retail(
    record: OwnPrices, convert: Callable[[int, int], int], vat_permille: int
) -> OwnPrices:
    """Return a record with `remove_vat` or `restore_vat` applied to each retail price.

    Feed-in prices stay as they are, because they are entered without VAT.
    """

    def apply(price: int | None) -> int | None:
        return None if price is None else convert(price, vat_permille)

    if (time_of_day := record.time_of_day) is not None:
        windows = tuple(
            replace(window, retail_micro_per_kwh=apply(window.retail_micro_per_kwh))
            for window in time_of_day.windows
        )
        time_of_day = replace(time_of_day, windows=windows)
    retail = apply(record.retail_micro_per_kwh)
    return replace(record, retail_micro_per_kwh=retail, time_of_day=time_of_day)
