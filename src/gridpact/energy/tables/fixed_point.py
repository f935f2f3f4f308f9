"""Decimal text to whole Wh, exactly: no float between the file and the ledger.

A number is an integer of 128 bits in units of 10^-24. Such integers add up without rounding, so
that the sixty values of an hour are rounded once, as their sum, and 0.08 kWh a minute are not sixty
times a tenth of a Wh too much. What a text has after the 24th decimal is rounded half to even
before anything else.
"""

from __future__ import annotations

import re
from decimal import Decimal
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.quantize import whole_from_decimal

if TYPE_CHECKING:
    from collections.abc import Iterable
    from fractions import Fraction

    import polars as pl

    from gridpact.core.quantize import IntArray

DECIMALS = 24
ONE = 10**DECIMALS
"""What a number of one is held as."""
_LONGEST = 26
"""Characters of a text that surely has no more than 24 decimals."""
_NUMBER = re.compile(r"[+-]?(\d{1,40}(\.\d{0,40})?|\.\d{1,40})([eE][+-]?\d{1,2})?", re.ASCII)
_GROUPS = r"[+-]?[1-9]\d{0,2}(?:([%s' \u2019\u00a0\u202f])\d{3})(?:\1\d{3})*(?:%s\d*)?"
_GROUPED = {
    ".": re.compile(_GROUPS % (",", "[.]"), re.ASCII),
    ",": re.compile(_GROUPS % (".", ","), re.ASCII),
}
"""Numbers whose thousands are set apart."""
SAMPLE = 5_000
"""Values that mostly tell which sign is the decimal point."""


def parse(texts: pl.Series, point: str) -> tuple[pl.Series, IntArray]:
    """Read the numbers that are written plainly, as digits with at most one decimal point.

    Blanks around them do not matter.

    Returns:
        the numbers, and the indices of the texts that need a second look, where they are nothing.
    """
    if point == ",":
        # A point is no decimal point here: such a text is not plain.
        texts = texts.str.replace_all("[.]", "?").str.replace(",", ".", literal=True)
    numbers = _plain(texts)
    odd = numbers.is_null().arg_true()
    if len(odd):
        numbers = numbers.scatter(odd, _plain(texts.gather(odd).str.strip_chars()))
    return numbers, numbers.is_null().arg_true().to_numpy().astype(np.int64)


def _plain(texts: pl.Series) -> pl.Series:
    """Read digits with at most one decimal point; nothing where there is more."""
    import polars as pl

    numbers = texts.cast(pl.Decimal(38, DECIMALS), strict=False).to_physical()
    return numbers.set(texts.str.len_bytes() > _LONGEST, None)


def parse_odd(text: str, point: str) -> int | None:
    """Read the number that a text stands for in any usual notation; None for no number.

    >>> parse_odd(" +1.234,5 ", ",") == 1234 * ONE + ONE // 2
    True
    """
    stripped = text.strip()
    if grouped := _GROUPED[point].fullmatch(stripped):
        stripped = stripped.replace(grouped[1], "")
    if point == ",":
        if "." in stripped:
            return None
        stripped = stripped.replace(",", ".")
    if not _NUMBER.fullmatch(stripped):
        return None
    value = Decimal(stripped)
    # Whatever is beyond all meters is the same to everybody.
    return whole_from_decimal(min(max(value, Decimal(-(10**13))), Decimal(10**13)), ONE, 1)


def whole_number(text: str) -> int | None:
    """Read a whole number in any form that has all its digits; None for others.

    >>> [whole_number(text) for text in ("+7", "1 000", "1000.0", "2.40000E+05")]
    [7, 1000, 1000, 240000]

    `1.7E+12` is what is left of a longer number, and `1.000` may be a thousand.

    >>> [whole_number(text) for text in ("1.7E+12", "1.000", "0.5")]
    [None, None, None]
    """
    if len(text) <= _LONGEST and text.isascii() and text.isdecimal():
        return int(text)
    stripped = text.replace(" ", "").replace(",", ".")
    if not _NUMBER.fullmatch(stripped):
        return None
    value = Decimal(stripped)
    decimals = -value.as_tuple().exponent  # type: ignore[operator]  # of a finite number
    is_whole = decimals >= 0 and decimals != len("000") and value == value.to_integral_value()
    return int(value) if is_whole else None


def decimal_point(columns: Iterable[pl.Series]) -> str | None:
    """Find out whether a file writes 0.5 or 0,5; None when its numbers can be read both ways.

    1,234 alone may be one and a bit or a thousand and more; any other number of the file, such as
    0,987 or 12,5, tells.
    """
    import polars as pl

    signs = set()
    for column in columns:
        for values in (column.head(SAMPLE), column):
            marks = [m for m in ".," if values.str.contains(m, literal=True).any()]
            if not marks:
                continue
            told = values.filter(values.str.contains("[.,]")).unique(maintain_order=True)
            clear = told.filter(~told.str.contains(r"^\s*[+-]?[1-9]\d{0,2}[.,]\d{3}\s*$"))
            if len(clear):
                text = clear[0]
                last = text[max(text.rfind(","), text.rfind("."))]
                return last if text.count(last) == 1 else ",."[last == ","]
            if values is column:
                whole = values.str.strip_chars().cast(pl.Int64, strict=False).drop_nulls()
                if (whole > 100).any():
                    # 987 beside 1.234: the sign sets thousands apart.
                    return ",."[marks[0] == ","]
                signs.add(marks[0])
    return None if signs == {","} else "."


def above(numbers: pl.Series, limit: int) -> pl.Series:
    """Tell which numbers are above a limit, which is held as they are."""
    import polars as pl

    return (numbers > pl.Series([limit], dtype=pl.Int128)).fill_null(value=False)


def sums(numbers: pl.Series, bounds: IntArray) -> pl.Series:
    """Add up numbers from each bound to the next; the last part goes to the end."""
    import polars as pl

    if len(bounds) == len(numbers):
        return numbers
    # Differences of running totals are right even where the totals pass 128 bits.
    total = pl.concat([pl.Series([0], dtype=pl.Int128), numbers.cum_sum()], rechunk=True)
    return total.gather(np.append(bounds[1:], len(numbers))) - total.gather(bounds)


def whole_wh(numbers: pl.Series, factor: Fraction) -> IntArray:
    """Numbers times `factor`, rounded half to even, once and exactly.

    Args:
        numbers: sums of at most 1440 values.
        factor: Wh in one unit of the file.

    >>> from fractions import Fraction
    >>> import polars as pl
    >>> numbers, _ = parse(pl.Series(["0.5015", "0.5025", "0.50250000000001"]), ".")
    >>> whole_wh(numbers, Fraction(1000)).tolist()
    [502, 502, 503]
    """
    import polars as pl

    unit = pl.lit(ONE * factor.denominator, dtype=pl.Int128)
    product = pl.col("n") * pl.lit(factor.numerator, dtype=pl.Int128)
    divided = (
        numbers.alias("n")
        .to_frame()
        .select(
            whole=(product // unit).cast(pl.Int64),
            below=(product % unit * 2 < unit),
            half=(product % unit * 2 == unit),
        )
    )
    whole: IntArray = divided["whole"].to_numpy()
    down = divided["below"].to_numpy() | (divided["half"].to_numpy() & (whole % 2 == 0))
    rounded: IntArray = whole + ~down
    return rounded
