"""Exact conversion of decimal text to integer Wh, without floating point.

Numbers are 128-bit integers in units of 10^-24, which add without rounding. The sixty values of an
hour are therefore rounded once, as a sum, and rounding errors do not accumulate. Digits beyond the
24th decimal are first rounded half to even.
"""

import re
from decimal import Decimal
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.quantize import whole_from_decimal
from gridpact.energy.tables.dictionary_text import split_distinct

if TYPE_CHECKING:
    from collections.abc import Iterable
    from fractions import Fraction

    import polars as pl

    from gridpact.core.quantize import IntArray

DECIMALS = 24
ONE = 10**DECIMALS
"""Fixed-point representation of 1."""
_LONGEST = 26
"""Length up to which a number's text cannot exceed 24 decimals, and so needs no rounding."""
_NUMBER = re.compile(r"[+-]?(\d{1,40}(\.\d{0,40})?|\.\d{1,40})([eE][+-]?\d{1,2})?", re.ASCII)
_GROUP_MARKS = {".": ",' \u2019\u00a0\u202f", ",": ".' \u2019\u00a0\u202f"}
"""Thousands separators, by decimal mark."""
_GROUPED = {
    point: "|".join(
        rf"[+-]?[1-9][0-9]{{0,2}}(?:[{mark}][0-9]{{3}})+(?:[{point}][0-9]*)?" for mark in marks
    )
    for point, marks in _GROUP_MARKS.items()
}
"""Patterns of numbers with thousands separators, by decimal mark."""
SAMPLE = 5_000
"""Number of leading values that usually suffices to detect the decimal mark."""


def parse(texts: pl.Series, point: str) -> tuple[pl.Series, IntArray]:
    """Parse a plain or encoded column in bulk, ignoring surrounding spaces and thousands marks.

    Returns:
        The numbers, and the indices of the other texts, whose numbers are null. `parse_number`
        reads those of them that are numbers in a rare notation.
    """
    import polars as pl

    if isinstance(texts.dtype, pl.Categorical):
        distinct, codes = split_distinct(texts)
        numbers = _parse_texts(distinct, point).gather(codes)
    else:
        numbers = _parse_texts(texts, point)
    return numbers, numbers.is_null().arg_true().to_numpy().astype(np.int64)


def _parse_texts(texts: pl.Series, point: str) -> pl.Series:
    numbers = _parse_plain(texts, point)
    others = numbers.is_null().arg_true()
    if len(others):
        stripped = texts.gather(others).str.strip_chars()
        ungrouped = stripped.str.replace_all(f"[{_GROUP_MARKS[point]}]", "")
        cleaned = ungrouped.zip_with(stripped.str.contains(f"^(?:{_GROUPED[point]})$"), stripped)
        numbers = numbers.scatter(others, _parse_plain(cleaned, point))
    return numbers


def _parse_plain(texts: pl.Series, point: str) -> pl.Series:
    """Parse digits with at most one decimal mark; any other text gives null."""
    import polars as pl

    if point == ",":
        # With a decimal comma, a text that contains a point is not a plain number.
        texts = texts.str.replace_all("[.]", "?").str.replace(",", ".", literal=True)
    numbers = texts.cast(pl.Decimal(38, DECIMALS), strict=False).to_physical()
    return numbers.set(texts.str.len_bytes() > _LONGEST, None)


def parse_number(text: str, point: str) -> int | None:
    """Parse a number in any common notation; return None if the text is not a number.

    >>> parse_number(" +1.234,5 ", ",") == 1234 * ONE + ONE // 2
    True
    """
    stripped = text.strip()
    if re.fullmatch(_GROUPED[point], stripped):
        stripped = re.sub(f"[{_GROUP_MARKS[point]}]", "", stripped)
    if point == ",":
        if "." in stripped:
            return None
        stripped = stripped.replace(",", ".")
    if not _NUMBER.fullmatch(stripped):
        return None
    value = Decimal(stripped)
    # Clamp the value, since anything beyond the range of meters is treated alike.
    return whole_from_decimal(min(max(value, Decimal(-(10**13))), Decimal(10**13)), ONE, 1)


def whole_number(text: str) -> int | None:
    """Parse an integer in any unambiguous notation; return None for other texts.

    >>> [whole_number(text) for text in ("+7", "1 000", "1000.0", "2.40000E+05")]
    [7, 1000, 1000, 240000]

    `1.7E+12` has lost digits in a spreadsheet, and `1.000` may mean one or a thousand.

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
    """Detect a file's decimal mark (0.5 or 0,5); return None if it is ambiguous.

    In 1,234 the comma may be a decimal mark or a thousands separator. Any other number in the file,
    such as 0,987 or 12,5, resolves this.
    """
    import polars as pl

    signs = set()
    for cells in columns:
        column = split_distinct(cells)[0] if isinstance(cells.dtype, pl.Categorical) else cells
        for values in (column.head(SAMPLE), column):
            marks = [m for m in ".," if values.str.contains(m, literal=True).any()]
            if not marks:
                continue
            marked = values.filter(values.str.contains("[.,]")).unique(maintain_order=True)
            clear = marked.filter(~marked.str.contains(r"^\s*[+-]?[1-9]\d{0,2}[.,]\d{3}\s*$"))
            if len(clear):
                text = clear[0]
                last = text[max(text.rfind(","), text.rfind("."))]
                return last if text.count(last) == 1 else ",."[last == ","]
            if values is column:
                whole = values.str.strip_chars().cast(pl.Int64, strict=False).drop_nulls()
                if (whole > 100).any():
                    # Values such as 987 next to 1.234 show that the mark separates thousands.
                    return ",."[marks[0] == ","]
                signs.add(marks[0])
    return None if signs == {","} else "."


def confirm_decimal_point(columns: Iterable[pl.Series], expected: str) -> str:
    """Return a format's decimal mark, unless a file's leading numbers prove the other one.

    A file with decimal commas has points once it is saved as a workbook, and its 1.079 is not 1079.
    """
    import polars as pl

    other = ",."[expected == ","]
    proof = rf"^\s*[+-]?(0[{other}]\d+|\d+[{other}](\d\d?|\d{{4,}}))\s*$"
    is_proved = False
    for column in columns:
        values = column.head(SAMPLE).cast(pl.String)
        if values.str.contains(expected, literal=True).any():
            return expected
        is_proved = is_proved or values.str.contains(proof).any()
    return other if is_proved else expected


def above(numbers: pl.Series, limit: int) -> pl.Series:
    """Return a mask of the numbers above a limit, which is in the same fixed-point units."""
    import polars as pl

    return (numbers > pl.Series([limit], dtype=pl.Int128)).fill_null(value=False)


def sums(numbers: pl.Series, bounds: IntArray) -> pl.Series:
    """Sum consecutive segments of `numbers`; each starts at an index in `bounds`."""
    import polars as pl

    if len(bounds) == len(numbers):
        return numbers
    # Differences of running totals stay correct even if the totals overflow 128 bits.
    total = pl.concat([pl.Series([0], dtype=pl.Int128), numbers.cum_sum()], rechunk=True)
    return total.gather(np.append(bounds[1:], len(numbers))) - total.gather(bounds)


def whole_wh(numbers: pl.Series, factor: Fraction) -> IntArray:
    """Multiply numbers by `factor` exactly, then round half to even.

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
