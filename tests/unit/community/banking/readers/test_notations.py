"""Amounts, dates, words and account numbers as banks write them."""

from datetime import date

import pytest

from gridpact.community.banking.readers.amounts import (
    Amount,
    cents_of,
    currencies_of,
    find_decimal_mark,
    parse_amount,
)
from gridpact.community.banking.readers.dates import ORDERS, parse_booking_date, parse_date
from gridpact.community.banking.readers.options import (
    ReadOptions,
    parse_iban,
    reference_or_empty,
)
from gridpact.community.banking.readers.vocabulary import normalize_word

OWN = "AT611904300234573201"


@pytest.mark.parametrize(
    ("text", "amount"),
    [
        ("'-1\u2019200.50", Amount("1'200.50", -1, "")),
        ("\u2212 1\xa0200,50  eur", Amount("1 200,50", -1, "EUR")),
        ("Fr. 12.50 CR", Amount("12.50", 1, "FR.")),
        ("kr 12", Amount("12", 0, "KR")),
        ("(9.90)", Amount("9.90", -1, "")),
        ("EUR 12 CHF", None),
        ("-12 CR", None),
        ("12 apples", None),
    ],
)
def test_an_amount_is_split_into_number_sign_and_currency(text, amount):
    assert parse_amount(text) == amount


@pytest.mark.parametrize(
    ("text", "mark", "cents"),
    [
        ("1.234.567", ",", 123_456_700),
        ("1,234,567", ".", 123_456_700),
        ("1.234,5", ",", 123_450),
        ("1,234,567.80", ".", 123_456_780),
        ("1.250", "", 125_000),
        ("12", "", 1200),
        (",05", ",", 5),
        ("0.1200", ".", 12),
        ("0.1201", ".", None),
        ("0.121", ".", None),
    ],
)
def test_the_decimal_mark_follows_from_the_separators(text, mark, cents):
    assert (parse_amount(text).decimal_mark, cents_of(text)) == (mark, cents)


def test_a_file_has_a_decimal_mark_only_if_its_amounts_agree():
    assert find_decimal_mark(map(parse_amount, ["1.250", "3", "2,50"])) == ","
    assert find_decimal_mark(map(parse_amount, ["2.50", "2,50"])) == ""
    assert find_decimal_mark([]) == ""


def test_a_symbol_can_stand_for_several_currencies():
    assert [currencies_of(unit) for unit in ("CHF", "¥", "?")] == [["CHF"], ["JPY", "CNY"], []]


@pytest.mark.parametrize(
    "text",
    [
        "20260304",
        "20260304120000",
        "2026-03-04T10:00:00Z",
        "2026 03 04",
        "4 Mar 2026",
        "04-MRZ-26",
        "4 März 2026",
        "4 mars 2026",
        "4 marzo 2026",
        "4 maart 2026",
        "March 4, 2026",
        "Mar 04 26",
        "46085",
        "46085,75",
    ],
)
def test_a_certain_date_is_the_same_in_every_order(text):
    assert parse_booking_date(text) == dict.fromkeys(ORDERS, date(2026, 3, 4))


@pytest.mark.parametrize(
    ("name", "month"),
    [("Jänner", 1), ("févr", 2), ("maggio", 5), ("agosto", 8), ("Sep", 9), ("diciembre", 12)],
)
def test_month_names_are_read_in_several_languages(name, month):
    assert parse_date(f"4 {name} 2026")["dmy"] == date(2026, month, 4)


@pytest.mark.parametrize(
    ("text", "readings"),
    [
        ("04-03-26", {"dmy": "2026-03-04", "mdy": "2026-04-03", "ymd": "2004-03-26"}),
        ("04/03/26", {"dmy": "2026-03-04", "mdy": "2026-04-03"}),
        ("04.03.26", {"dmy": "2026-03-04"}),
        ("03.14.26", {"mdy": "2026-03-14"}),
        ("04 03 26", {}),
        ("31 Feb 2026", {}),
        ("1969-03-04", {}),
        ("46085", {}),
    ],
)
def test_the_separator_limits_the_orders_of_an_uncertain_date(text, readings):
    assert {order: str(day) for order, day in parse_date(text).items()} == readings


def test_spellings_of_a_word_are_equal():
    assert {normalize_word(word) for word in ("Währung:", "WAEHRUNG", "wahrung")} == {"wahrung"}
    assert normalize_word("Soll/Haben_Gebuehr Poel") == "soll haben gebuhr pol"


@pytest.mark.parametrize(
    ("account", "is_own"),
    [
        ("at61 1904 3002 3457 3201 EUR", True),
        ("19043/000234573201", True),
        ("BANK/19043/2345-73201", True),
        ("1", True),
        ("345732", True),
        ("34573", False),
        ("4711", True),
        ("4712", False),
        ("DE00000234573201", False),
        ("19043/000", False),
        ("XXXX", False),
    ],
)
def test_an_account_is_recognized_by_its_iban_or_national_number(account, is_own):
    assert ReadOptions(own_iban=OWN, account="47 11").owns(account) is is_own


def test_placeholders_and_wrong_check_digits_are_dropped():
    texts = (None, "notprovided", "NONREF", " a \n b ")
    assert list(map(reference_or_empty, texts)) == ["", "", "", "a b"]
    assert parse_iban("at61 1904 3002 3457 3201") == OWN
    assert parse_iban("AT621904300234573201") == parse_iban("AT61-1904-3002-3457-3201") == ""
