"""Integer units whose products are exact, and divisions with explicit rounding.

| quantity | unit | name ends in |
|---|---|---|
| energy | Wh | `_wh` |
| power | W | `_w` |
| price | micro-currency per kWh | `_micro_per_kwh` |
| money | nano-currency | `_nano` |
| time of market | seconds since 1970-01-01 UTC | `_s` |

price x energy is money without a remainder: micro/kWh x Wh = micro/1000 = nano.
Numbers are Python ints here. The encoding takes signed 64 bits and rejects values beyond that.
"""

from collections.abc import Sequence

from gridpact.core.errors import InvariantError, invariant

INT64_MIN = -(2**63)
INT64_MAX = 2**63 - 1

QUANTITY_MAX = 2**31 - 1
"""Largest price (micro/kWh) and largest energy (Wh) of one order, reading or tariff.

Their product stays below 2^62, so one payment always fits the wire and compiled code cannot
wrap."""
MG_PER_KWH_MAX = 3_000_000
"""Highest plausible carbon intensity of electricity, equal to 3 t/MWh."""

NANO_PER_CURRENCY = 10**9
MICRO_PER_CURRENCY = 10**6
NANO_PER_CENT = 10_000_000
MICRO_PER_CENT = 10_000
NANO_PER_MICRO = 1000
WH_PER_KWH = 1000
W_PER_KW = 1000
W_PER_MW = 10**6
PICO_PER_NANO = 1000
PICO_PER_CURRENCY = 10**12
SECONDS_PER_MINUTE = 60
SECONDS_PER_HOUR = 3_600
SECONDS_PER_DAY = 86_400
MINUTES_PER_DAY = 1_440
MS_PER_S = 1000
MS_PER_DAY = 86_400_000
UWH_PER_WH = 10**6
UWH_PER_KWH = 10**9
UG_PER_G = 10**6
UG_PER_KG = 10**9
PERMILLE = 1000
"""Number of permille in 100 %."""
PPM = 10**6
"""Number of parts per million in 100 %."""
PPB = 10**9
"""Number of parts per billion in 100 %."""


def fits_int64(value: int) -> bool:
    """Return whether `value` fits a signed 64-bit integer.

    >>> fits_int64(2**63 - 1), fits_int64(2**63)
    (True, False)
    """
    return INT64_MIN <= value <= INT64_MAX


def money_nano(price_micro_per_kwh: int, energy_wh: int) -> int:
    """Return price times energy, exactly, in nano-currency.

    >>> money_nano(250_000, 1_000)  # 0.25 per kWh x 1 kWh = 0.25
    250000000
    """
    return price_micro_per_kwh * energy_wh


def floor_divide(numerator: int, denominator: int) -> int:
    """Divide and round towards minus infinity; `denominator` > 0."""
    if denominator <= 0:  # `invariant` would format its message in every call
        raise InvariantError(f"floor_divide by {denominator}")
    return numerator // denominator


def ceil_divide(numerator: int, denominator: int) -> int:
    """Divide and round towards plus infinity; `denominator` > 0."""
    if denominator <= 0:
        raise InvariantError(f"ceil_divide by {denominator}")
    return -(-numerator // denominator)


def split_by_largest_remainder(total: int, weights: Sequence[int]) -> list[int]:
    """Split `total` into integer parts in proportion to `weights`, so that they sum to `total`.

    Each part is the floor of its exact share. The remaining units go to the largest remainders,
    with ties in input order. If all weights are zero, `total` must be zero too.

    >>> split_by_largest_remainder(10, [1, 1, 1])
    [4, 3, 3]

    Raises:
        InvariantError: a negative total or weight, or weights that are all zero.
    """
    invariant(total >= 0, f"split of the negative total {total}")
    invariant(min(weights, default=0) >= 0, "split by a negative weight")
    # These two cases cover most intervals of a community: night, and enough energy for all.
    if total == 0:
        return [0] * len(weights)
    weight_sum = sum(weights)
    if total == weight_sum:
        return list(weights)
    invariant(weight_sum > 0, f"{total} to split, but all weights are zero")
    parts = [total * weight // weight_sum for weight in weights]
    leftover = total - sum(parts)
    if leftover == 0:
        return parts
    remainders = [total * weight % weight_sum for weight in weights]
    # The sort is stable, also in reverse, so ties stay in input order.
    by_remainder = sorted(range(len(weights)), key=remainders.__getitem__, reverse=True)
    for i in by_remainder[:leftover]:
        parts[i] += 1
    return parts


def split_half_unit(price_sum_micro_per_kwh: int, energy_wh: int) -> tuple[int, int, int]:
    """Return the payment at the midpoint of two prices, which are passed as their exact sum.

    Returns:
        (buyer pays, seller gets, market fund gets) in nano; the buyer pays the ceiling of a
        half unit, the seller gets the floor, the fund the rest, so the three always balance.

    >>> split_half_unit(3, 1)
    (2, 1, 1)

    Source: [WANG24], section 3.2.2, price (Ps + Pb) / 2. Ours: the half unit.
    """
    doubled = price_sum_micro_per_kwh * energy_wh
    paid, received = ceil_divide(doubled, 2), floor_divide(doubled, 2)
    return paid, received, paid - received
