"""Conversion of floats and decimal text to ledger integers, which happens only here.

All functions round half to even and never overflow. NaN, infinities and out-of-range values are
rejected with their index and value.
"""

from collections.abc import Sequence
from decimal import Decimal
from itertools import starmap
from struct import Struct

import numpy as np
from numpy.typing import NDArray

from gridpact.core.errors import GridpactError, invariant
from gridpact.core.units import PPM, QUANTITY_MAX, SECONDS_PER_HOUR, WH_PER_KWH

FloatArray = NDArray[np.float64]
IntArray = NDArray[np.int64]

FLOAT_EXACT_MAX = 2**53
"""Above this, a float64 cannot distinguish neighbouring integers."""


class QuantizeError(GridpactError):
    """A float cannot be converted to an integer because it is not finite or out of range."""

    def __init__(self, name: str, index: int, value: float, low: int, high: int) -> None:
        self.name, self.index, self.value, self.low, self.high = name, index, value, low, high
        super().__init__(
            f"{name}[{index}] is {value!r} after scaling; allowed: a number from {low} to {high}"
        )


def round_half_even(values: FloatArray, *, name: str, low: int, high: int) -> IntArray:
    """Round `values` to the nearest integers, with ties to even.

    Args:
        values: any shape, already in the target unit.
        name: what the values are, for the message.
        low: smallest result allowed, >= -2^53.
        high: largest result allowed, <= 2^53.

    Raises:
        QuantizeError: the first value, in C order, that is NaN, infinite or out of range.

    >>> round_half_even(np.array([0.5, 1.5, -0.4]), name="energy_wh", low=0, high=10).tolist()
    [0, 2, 0]
    """
    invariant(-FLOAT_EXACT_MAX <= low <= high <= FLOAT_EXACT_MAX, f"range {low}..{high}")
    rounded = np.rint(values)
    # NaN compares false with everything, so the negation flags it too.
    bad = ~((rounded >= low) & (rounded <= high))
    if bad.any():
        index = int(np.flatnonzero(bad)[0])
        raise QuantizeError(name, index, float(np.ravel(values)[index]), low, high)
    return rounded.astype(np.int64)


def round_unbounded(values: FloatArray, *, name: str) -> list[int]:
    """Round `values` to integers of any size, with ties to even, for sums outside the ledger.

    Raises:
        QuantizeError: a value is NaN or infinite.

    >>> round_unbounded(np.array([2.5, 1e19]), name="mass_ug")
    [2, 10000000000000000000]
    """
    # Every float beyond 2^53 is an integer already, so only the others need rounding and a check.
    is_large = np.isfinite(values) & (np.abs(values) > FLOAT_EXACT_MAX)
    small = np.where(is_large, 0.0, values)
    rounded = round_half_even(small, name=name, low=-FLOAT_EXACT_MAX, high=FLOAT_EXACT_MAX)
    return list(map(int, np.where(is_large, values, rounded).tolist()))


def stack_rows(rows: Sequence[Sequence[int]]) -> IntArray:
    """Return equally long lists of integers as a read-only array, three times as fast as numpy.

    >>> stack_rows([[1, 2], [3, 4]]).tolist()
    [[1, 2], [3, 4]]
    """
    pack = Struct(f"{len(rows[0])}q").pack
    return np.frombuffer(b"".join(starmap(pack, rows)), np.int64).reshape(len(rows), len(rows[0]))


def wh_from_mean_kw(power_kw: FloatArray, interval_s: int) -> IntArray:
    """Convert an interval's mean power in kW to integer Wh in the range 0..2^31-1.

    Raises:
        QuantizeError: NaN, infinite, negative or too large.

    >>> wh_from_mean_kw(np.array([1.0]), 900).tolist()
    [250]
    """
    scaled = np.asarray(power_kw, dtype=np.float64) * (WH_PER_KWH * interval_s / SECONDS_PER_HOUR)
    return round_half_even(scaled, name="energy_wh", low=0, high=QUANTITY_MAX)


def ppm_from_relative(shares: FloatArray) -> IntArray:
    """Convert shares of a nominal value to millionths that fit signed 32 bits.

    Raises:
        QuantizeError: NaN, infinite or beyond 32 bits.

    >>> ppm_from_relative(np.array([0.25, -0.0000015])).tolist()
    [250000, -2]
    """
    scaled = np.asarray(shares, dtype=np.float64) * PPM
    return round_half_even(scaled, name="share_ppm", low=-(2**31), high=2**31 - 1)


def divide_half_even(numerator: int, denominator: int) -> int:
    """Divide and round to the nearest integer, with ties to even; `denominator` > 0.

    >>> [divide_half_even(n, 2) for n in (1, 3, 5, -1, -3)]
    [0, 2, 2, 0, -2]
    """
    invariant(denominator > 0, f"divide_half_even by {denominator}")
    quotient, remainder = divmod(numerator, denominator)
    twice = 2 * remainder
    if twice > denominator or (twice == denominator and quotient % 2 == 1):
        return quotient + 1
    return quotient


def whole_from_decimal(value: Decimal, numerator: int, denominator: int) -> int:
    """Return `value` x numerator / denominator, computed exactly and rounded half to even.

    Decimal text must not pass through a float: 0.5015 kWh is exactly 501.5 Wh and becomes 502,
    while the float product is 501.49999999999994 and would become 501.

    Args:
        value: finite number whose exponent the caller has bounded.
        numerator: numerator of the unit conversion factor.
        denominator: denominator of that factor, > 0.

    >>> whole_from_decimal(Decimal("0.5015"), 1000, 1)
    502
    """
    top, bottom = value.as_integer_ratio()
    return divide_half_even(top * numerator, bottom * denominator)
