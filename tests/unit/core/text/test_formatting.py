"""Locale-aware formatting is exact and follows each language's conventions."""

import subprocess
import sys
from datetime import date, time
from decimal import Decimal
from fractions import Fraction

import pytest
from hypothesis import given
from hypothesis import strategies as st

from gridpact.core.text.formatting import ENGLISH, MINUS, NO_BREAK, Formatter

GERMAN = Formatter("de", "AT")
INTEGERS = st.integers(-(10**40), 10**40)


def plain(text):
    return text.replace(NO_BREAK, " ").replace("\N{NARROW NO-BREAK SPACE}", " ").replace(MINUS, "-")


@pytest.mark.parametrize(
    ("language", "amount_nano", "currency", "expected"),
    [
        ("de", 1_234_565_000_000, "EUR", "1.234,57 €"),
        ("en", -1_234_565_000_000, "EUR", "-€1,234.57"),
        ("en", -4_999_999, "EUR", "€0.00"),
        ("nl", -1_500_000_000, "EUR", "€ -1,50"),
        ("fr", 1_234_500_000_000, "EUR", "1 234,50 €"),
        ("en", 1_500_000_000, "CHF", "1.50 CHF"),
        ("de", 1_500_000_000, "JPY", "2 ¥"),
        ("de", 1_500_000_000, "KWD", "1,500 KWD"),
        ("en", 1_500_000_000, "tokens", "1.50 tokens"),
    ],
)
def test_money_follows_language_and_currency(language, amount_nano, currency, expected):
    assert plain(Formatter(language).format_money(amount_nano, currency)) == expected


@given(INTEGERS)
def test_money_keeps_every_digit(amount_nano):
    text = plain(GERMAN.format_money(amount_nano, "EUR", 9)).removesuffix(" €")
    assert int(text.replace(".", "").replace(",", "")) == amount_nano


@given(INTEGERS, st.integers(1, 10**12), st.integers(0, 9))
def test_fractions_round_half_to_even_with_and_without_babel(numerator, denominator, digits):
    text = ENGLISH.format_fraction(numerator, denominator, digits)
    assert text == Formatter("en_GB").format_fraction(numerator, denominator, digits)
    assert Fraction(plain(text).replace(",", "")) == round(Fraction(numerator, denominator), digits)


def test_quantities_are_not_rounded_unless_asked():
    assert plain(GERMAN.format_energy(1_234_500)) == "1.234,5 kWh"
    assert plain(GERMAN.format_energy(1_234_550, 1)) == "1.234,6 kWh"
    assert plain(GERMAN.format_price(1_500_001, "EUR")) == "1,500001 €"
    assert plain(ENGLISH.format_price(1_500_000, "EUR")) == "€1.50"
    assert GERMAN.format_cents_per_kwh(123_456) == "12,3456 ct/kWh"
    assert GERMAN.format_number(Decimal("-0.0"), 2) == "0,00"
    assert ENGLISH.format_number(Decimal("1E+3")) == "1,000"


def test_shares_follow_the_language():
    assert plain(GERMAN.format_percent(-1, 3, 1)) == "-33,3 %"
    assert ENGLISH.format_percent(1, 8) == "12%"


def test_the_country_selects_month_names_but_not_number_formats():
    day = date(2027, 1, 5)
    assert GERMAN.format_date(day) == f"5.{NO_BREAK}Jänner 2027"
    assert plain(Formatter("de", "DE").format_date(day, year=False)) == "5. Januar"
    assert Formatter("de", "ZZ").format_month(day) == "Januar 2027"
    english = Formatter("en", "AT")
    assert plain(english.format_date(day)) == "5 January 2027"
    assert english.format_time(time(13, 5)) == "13:05"
    assert (english.decimal_symbol, GERMAN.decimal_symbol) == (".", ",")


def test_english_numbers_and_messages_do_not_import_babel():
    program = (
        "import sys; from gridpact.core.text.translation import Energy, Message;"
        "str(Message('{count} day {energy}', '{count} days {energy}', count=2, energy=Energy(5)));"
        "sys.exit('babel' in sys.modules)"
    )
    subprocess.run([sys.executable, "-c", program], check=True)
