"""Goal: text becomes whole Wh as on paper, however many digits it has and however many are summed.

Method: against Decimal with room for every digit.
"""

from decimal import Decimal
from fractions import Fraction

import numpy as np
import polars as pl
import pytest
from hypothesis import given
from hypothesis import strategies as st

from gridpact.core.quantize import divide_half_even
from gridpact.energy.tables.fixed_point import (
    ONE,
    decimal_point,
    parse,
    parse_number,
    sums,
    whole_wh,
)

FACTORS = [Fraction(1), Fraction(1000), Fraction(250), Fraction(1, 60), Fraction(50, 3)]

digits = st.text("0123456789", min_size=1, max_size=9)
decimals = st.text("0123456789", max_size=16)
plain = st.builds(lambda whole, part: f"{whole}.{part}" if part else whole, digits, decimals)


def dumb(texts: list[str], factor: Fraction) -> int:
    """The sum in Wh, rounded once."""
    total = sum((Fraction(Decimal(text)) for text in texts), Fraction(0)) * factor
    return divide_half_even(total.numerator, total.denominator)


@given(st.lists(plain, min_size=1, max_size=60), st.sampled_from(FACTORS))
def test_sums_are_rounded_once_and_exactly(texts: list[str], factor: Fraction) -> None:
    numbers, odd = parse(pl.Series(texts), ".")
    assert odd.tolist() == []
    half = len(texts) // 2
    bounds = np.array([0, half] if half else [0])
    expected = [dumb(texts[:half], factor), dumb(texts[half:], factor)] if half else [
        dumb(texts, factor)
    ]  # fmt: skip
    assert whole_wh(sums(numbers, bounds), factor).tolist() == expected


@given(st.lists(st.one_of(plain, st.text(max_size=6)), min_size=1, max_size=30))
def test_whatever_is_not_plain_is_reported(texts: list[str]) -> None:
    numbers, odd = parse(pl.Series(texts), ".")
    for index in set(range(len(texts))) - set(odd.tolist()):
        assert Fraction(numbers[index], ONE) == Fraction(Decimal(texts[index]))


@pytest.mark.parametrize(
    "text",
    ["", " ", "1.2.3", "1,2", "0x1", "nan", "\u0661", "1\n2", "1_0", "0." + "1" * 25],
)
def test_not_plain(text: str) -> None:
    _, odd = parse(pl.Series(["1", text, "2"]), ".")
    assert odd.tolist() == [1]


def test_blanks_around_plain_numbers() -> None:
    numbers, odd = parse(pl.Series(["1", " 1.5 ", "\u00a02"]), ".")
    assert numbers.to_list() == [ONE, 3 * ONE // 2, 2 * ONE]
    assert not len(odd)


@pytest.mark.parametrize(
    ("text", "point", "value"),
    [
        (" 1.5 ", ".", "1.5"),
        ("+.5", ".", "0.5"),
        ("5.", ".", "5"),
        ("1,5", ",", "1.5"),
        ("1.5", ",", None),
        ("1.234,5", ",", "1234.5"),
        ("1,234,567.5", ".", "1234567.5"),
        ("1\u202f234,5", ",", "1234.5"),
        ("1'234.5", ".", "1234.5"),
        ("1,23,456", ".", None),
        ("1,5", ".", None),
        ("1e-3", ".", "0.001"),
        ("1e999", ".", None),
        ("nan", ".", None),
        ("", ".", None),
        ("7." + "0" * 23 + "15", ".", "7." + "0" * 23 + "2"),
    ],
)
def test_odd_but_readable(text: str, point: str, value: str | None) -> None:
    found = parse_number(text, point)
    assert found == (None if value is None else int(Fraction(Decimal(value)) * ONE))


@pytest.mark.parametrize(
    ("texts", "point"),
    [
        (["0,228", "1,234"], ","),
        (["1.234", "0.987"], "."),
        (["1.234", "987"], ","),  # thousands of Wh
        (["1.234", "2"], "."),
        (["1.234,5"], ","),
        (["1,234.5"], "."),
        (["1.234.567"], ","),
        (["1.234", "2.345"], "."),
        (["1,234", "2,345"], None),
        (["12", "7", ""], "."),
    ],
)
def test_the_file_tells_its_decimal_point(texts: list[str], point: str | None) -> None:
    assert decimal_point([pl.Series(texts)]) == point


def test_a_minute_is_not_rounded_on_its_own() -> None:
    """0.05 kW is 0.83 Wh a minute; rounded each, an hour would have 60 Wh instead of 50."""
    numbers, _ = parse(pl.Series(["0.05"] * 60), ".")
    total = sums(numbers, np.array([0]))
    assert whole_wh(total, Fraction(1000 * 60, 3600)).tolist() == [50]
