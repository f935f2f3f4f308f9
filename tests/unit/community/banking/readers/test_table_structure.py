"""The header, columns, accounts, directions and balances of tables in unusual shapes."""

from datetime import date

import pytest
from tests.unit.community.banking.readers.test_table import ADA, OTHER, OWN, cents, read

from gridpact.community.banking.readers.cells import Row, read_csv_rows
from gridpact.community.banking.readers.columns import find_layout
from gridpact.community.banking.readers.options import ReadOptions
from gridpact.core.errors import InputError

DAY = "15.07.2026"


def split(text):
    return read_csv_rows(text.replace("|", "\n"), "s.csv")


def list_faulty_lines(text, **options):
    with pytest.raises(InputError) as error:
        read(text, **options)
    return [problem.where.removeprefix("s.csv") for problem in error.value.problems]


@pytest.mark.parametrize(
    ("text", "rows"),
    [
        ('"SEP=;"|\ufeffa; "b;c";="007"|;;|d  e;f', {2: ("a", "b;c", "007"), 4: ("d e", "f")}),
        ('a;"b|c";d|e;f', {1: ("a", "b c", "d"), 3: ("e", "f")}),
        (f'a;"b|{DAY};c";d', {1: ("a", "b"), 2: (DAY, 'c"', "d")}),
        (f'a;"b|"{DAY}";c;d', {1: ("a", "b"), 2: (DAY, "c", "d")}),
        (f'a;"b|{DAY};c"', {1: ("a", f"b {DAY};c")}),
        (f'a; "b;c"d|{DAY};e', {1: ("a", "b;cd"), 2: (DAY, "e")}),
        (f"a;b|c;d|{DAY},12", {1: ("a;b",), 2: ("c;d",), 3: (DAY, "12")}),
        ("a\tb|c\td", {1: ("a", "b"), 2: ("c", "d")}),
    ],
)
def test_a_text_is_split_into_rows_with_their_line_numbers(text, rows):
    assert split(text) == [Row(f"s.csv:{line}", cells) for line, cells in rows.items()]


def test_one_cell_cannot_be_both_date_and_amount():
    rows = [Row("", cells) for cells in (("46218",), ("46218", "1"), (DAY, DAY), ("1", "2"))]
    assert [row.has_date_and_amount for row in rows] == [False, True, False, False]
    assert Row("", ("a", "", "b")).text == "a | b"


@pytest.mark.parametrize(
    ("text", "header_line", "roles"),
    [
        ("Datum;Betrag|Datum;Text;Betrag", 2, {"date": [0], "text": [1], "amount": [2]}),
        ("Datum;Betrag;5|Datum;Betrag", 2, {"date": [0], "amount": [1]}),
        ("Hello|Datum;Soll;Haben", 2, {"date": [0], "debit": [1], "credit": [2], "unused": []}),
        ("Hello|Datum;Netto", 2, {"date": [0], "net": [1], "amount": [1], "unused": []}),
        ("Datum;Brutto;Netto;Soll", 1, {"date": [0], "amount": [1]}),
        (
            "Datum;Soll;Gutschrift;Haben;Belastung",
            1,
            {"date": [0], "debit": [1, 4], "credit": [3, 2], "unused": []},
        ),
        ("Datum;Brutto;Haben;Gutschrift", 1, {"date": [0], "amount": [1]}),
        ("Datum;Brutto;Haben", 1, {"date": [0], "amount": [1]}),
        (
            "Datum;Brutto;Netto;Fee",
            1,
            {"date": [0], "unused": [1], "net": [2], "amount": [2], "fee": [3]},
        ),
        (
            f"Datum;Betrag;Soll;Haben;Netto|{DAY};1;;1;1",
            1,
            {"date": [0], "debit": [2], "credit": [3], "unused": [1, 4]},
        ),
        (f"Datum;Betrag;Soll;Haben|{DAY};1;;", 1, {"date": [0], "amount": [1]}),
        (
            "Datum;Buchungstag;Betrag (usd);Umsatz;Betrag;Betrag in Euro",
            1,
            {"date": [1, 0], "amount": [5, 4, 3, 2]},
        ),
        (
            f"Bank;Ltd|A;B;C;D;E|Note|;{DAY};7;1,50;EUR|{DAY};{DAY};8;2;EUR",
            2,
            {"date": [1], "other_dates": [0, 1], "currency": [4], "amount": [3]},
        ),
        (f"A;B;C|{DAY};-1", 1, {"date": [0], "other_dates": [0], "amount": [1]}),
        (f"A;B;C;D|{DAY};-1", None, {"date": [0], "other_dates": [0], "amount": [1]}),
        (f"A;1|{DAY};1.5|{DAY};2", None, {"date": [0], "other_dates": [0], "amount": [1]}),
        (f"A;B;;;;|{DAY};-1;;;;", None, {"date": [0], "other_dates": [0], "amount": [1]}),
        (f"A;B;C;;;|{DAY};-1;;;;", 1, {"date": [0], "other_dates": [0], "amount": [1]}),
        (
            f"Datum;A;B;C|{DAY};-1;EUR;EUR|;;;",
            1,
            {"date": [0], "currency": [2], "amount": [1]},
        ),
    ],
)
def test_columns_get_their_roles_by_name_or_else_by_content(text, header_line, roles):
    rows = split(text)
    layout = find_layout(rows, "s.csv", ReadOptions())
    assert {key: value for key, value in layout.roles.items() if key != "unnamed_amount"} == roles
    assert layout.header == (rows[header_line - 1] if header_line else None)
    assert [*layout.preamble, *filter(None, [layout.header]), *layout.body] == rows


@pytest.mark.parametrize(
    "text",
    [
        "",
        "Datum;Text",
        "Text;Betrag|a;1,00",
        f"Datum;Betrag;Betrag|{DAY};1,00;2,00",
        f"{DAY};1,00;2,00",
        f"{DAY};4711",
        f"Datum;A;B|{DAY};1,00;7|{DAY};n/a;8",
    ],
)
def test_uncertain_columns_reject_the_whole_file(text):
    assert list_faulty_lines(text) == [""]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (f"Datum;Betrag;Art|{DAY};1;+|{DAY};2;-", [100, -200]),
        (f"Datum;Betrag;Art|{DAY};1;Soll", [-100]),
        (f"Datum;Betrag;S/H|{DAY};1;S", [-100]),
        (f"Datum;Betrag;|{DAY};1;S", [-100]),
        (f"Datum;Betrag;Art|{DAY};+1;S", [100]),
        (f"Datum;Betrag;|{DAY};+1;-", [100]),
        (f"Datum;Betrag;S/H|{DAY};1;H|{DAY};-2;S", [100, -200]),
        (f"Datum;Betrag|{DAY};-1|{DAY};0,00", [-100]),
        ("Datum;Betrag;Art" + "".join(f"|{DAY};1;w{word}" for word in "abcdefghi"), None),
        (f"{DAY};;1,00", None),
        (f"{DAY};1,00;", None),
        (f"Datum;Wert|{DAY};1,00", None),
        (f"Datum;Betrag;Art|{DAY};1;0", None),
        (f"Datum;Betrag;S/H|{DAY};1;R 17", None),
        (f"Datum;Betrag;Von;An|{DAY};1;{OWN};{ADA}|{DAY};2;{ADA};{OWN}", None),
        (f"Datum;Betrag;S/H;Art|{DAY};1;S;in|{DAY};2;H;out", None),
    ],
)
def test_a_direction_is_certain_or_else_asked_for(text, expected):
    if expected:
        assert cents(text) == cents(text, direction="out") == expected
    else:
        assert list_faulty_lines(text) == [":1" if text.startswith(DAY) else ":2"]


@pytest.mark.parametrize(
    "text",
    [
        *(f"Datum;Betrag;Art|{DAY};1;{cell}" for cell in ("Booked", "R 17", "")),
        f"Datum;Betrag;Payee|{DAY};1;A|{DAY};1;B",
        "Datum;Betrag" + f"|{DAY};1" * 3,
        *(f"Datum;Betrag;{title}" + f"|{DAY};1;" * 4 for title in ("Zweck", "IBAN", "Account")),
        *(f"Datum;Betrag;{title}" + f"|{DAY};1;" * 4 for title in ("Payer", "Saldo")),
        f"Datum;Betrag;Payer;Payee|{DAY};1;A;Us|{DAY};1;B;Us",
        f"Datum;Betrag;Saldo|{DAY};1;50,00",
        f"{DAY};R 17;1,00",
    ],
)
def test_a_stated_direction_overrides_the_default(text):
    assert cents(text) == [100] * text.count(DAY)
    assert cents(text, direction="out") == [-100] * text.count(DAY)


@pytest.mark.parametrize(
    "text",
    [
        f"Datum;Betrag|{DAY};1|{DAY};-2",
        f"Datum;Betrag;Art;Status|{DAY};1;a;Booked|{DAY};-2;a;Pending",
        f"Datum;Betrag;Saldo|{DAY};1;50,00|16.07.2026;1;51,00",
    ],
)
def test_signs_and_a_rising_balance_outrank_a_stated_direction(text):
    assert cents(text, direction="out") == cents(text)
    assert cents(text)[0] == 100


def test_money_in_is_rejected_if_the_balance_falls():
    text = f"Datum;Betrag;Saldo|{DAY};1;50,00|16.07.2026;1;49,00"
    assert cents(text, direction="out") == [-100, -100]
    assert list_faulty_lines(text, direction="in") == [":2"]


def test_debit_marks_must_be_in_one_column_that_no_payer_can_write():
    rows = [f"{DAY};1;{word};Ud;Ud;Ud;Ud" for word in ("Ind", "Ud", "Køb")]
    text = "|".join(["Datum;Betrag;Typ;Zweck;Name;Payer;Payee", *rows])
    assert cents(text, debit_mark="UD, køb,") == [100, -100, -100]
    assert list_faulty_lines(text, debit_mark="Ud,Salg") == [":2"]
    assert list_faulty_lines(text.replace("Zweck", "Art"), debit_mark="Ud") == [":2"]
    assert cents(f"Datum;Betrag;Typ|{DAY};+1;Ud", debit_mark="Ud") == [100]


@pytest.mark.parametrize(
    "rows", [f"{DAY};;-0,01", f"{DAY};1;1", f"{DAY};0,01;|{DAY};-0,01;", f"{DAY};x;"]
)
def test_a_debit_or_credit_that_may_be_a_reversal_is_rejected(rows):
    assert list_faulty_lines(f"Datum;Soll;Haben|{DAY};-;1|{rows}") == [f":{3 + rows.count('|')}"]


@pytest.mark.parametrize(
    ("text", "ibans"),
    [
        (f"Datum;Betrag;Account;A|{DAY};-1;{OWN};{ADA}", [ADA]),
        (f"Datum;Betrag;A;B|{DAY};-1;{OWN};{ADA}|{DAY};1;{OTHER};{OWN}", [ADA, OTHER]),
        (f"Datum;Betrag;Account;A;B|{DAY};-1;{OWN};{ADA};{OTHER}", [""]),
        ("Datum;Betrag;IBAN" + f"|{DAY};-1;{ADA}" * 3, [ADA] * 3),
        ("Datum;Betrag;A" + f"|{DAY};-1;{ADA}" * 2, [""] * 2),
        (f"A;Datum;Betrag|{ADA};{DAY};-1|{OTHER};{DAY};-1", [""] * 2),
        (f"Konto;{OTHER};{OWN}|Datum;Betrag|{DAY};-1", [""]),
        ("Datum;Betrag;A" + f"|{DAY};-1;{ADA}" * 3, None),
        (f"Datum;Betrag;IBAN;A|{DAY};-1;{ADA};|{DAY};-1;{ADA};{ADA}", None),
        (f"Datum;Betrag;A;B|{DAY};-1;{ADA};{OTHER}|{DAY};1;{OTHER};{ADA}", None),
    ],
)
def test_an_iban_is_the_counterpartys_or_reveals_another_account(text, ibans):
    if ibans:
        assert [row.iban for row in read(text).rows] == ibans
    else:
        assert list_faulty_lines(text)[0] == ":2"


def test_the_currency_beside_the_amount_counts():
    text = f"Datum;Währung;Text;Währung;Betrag;Währung|{DAY};USD;a;USD;-1;eur"
    assert cents(f"Limit;5 USD|{text}") == [-100]
    assert list_faulty_lines(f"Limit;5 USD|Datum;Betrag|{DAY};-1") == [":1"]
    assert list_faulty_lines(f"Datum;Betrag;Währung|{DAY};-1;EUR|{DAY};-1;usd") == [":3"]


def test_the_text_and_the_name_of_a_row():
    statement = read(
        "Datum;Payer;Payee;Zweck;Reference;End to end id;Nr;Betrag;Währung;Text"
        f"|{DAY};Ada;Us;June;rate;E1;17;0,01;EUR;Ada|{DAY};Us;Ben;;b;NOTPROVIDED;;-0,01;EUR;"
    )
    assert (statement.name, statement.balance_checked) == ("s.csv", False)
    assert [(row.name, row.remittance, row.end_to_end_id, row.text) for row in statement.rows] == [
        ("Ada", "June rate", "E1", "Ada | Us | June | rate | E1 | 17"),
        ("Ben", "b", "", "Us | Ben | b"),
    ]


@pytest.mark.parametrize("title", ["Fee", "Saldo", "Lastschrift Ursprungsbetrag"])
def test_any_money_column_can_settle_the_decimal_mark(title):
    assert cents(f"Datum;Betrag;{title}|{DAY};-1.250;0,00") == [-125_000]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (f"Datum;Betrag;Fee;Saldo|{DAY};-1,00;;1.000|{DAY};-1.000;1.000;-1.000", -200_000),
        (f"Datum;Betrag;Fee;Saldo|{DAY};-1;-;10|{DAY};-2;-1;7", -300),
        (f"Datum;Soll;Haben|{DAY};;1.00|{DAY};1.250;", -125),
        (f"Datum;Betrag|{DAY};1.00|{DAY};-1.250", -125),
    ],
)
def test_fees_and_the_decimal_mark_apply_to_every_amount(text, expected):
    assert cents(text)[-1] == expected


@pytest.mark.parametrize(
    ("opening", "closing", "is_checked"),
    [
        ("Anfangssaldo;5,00;S", "Endsaldo;-6,00", True),
        ("Anfangssaldo;-;5,00", "Kontostand am 16.07.2026;4,00;EUR;H", True),
        ("20260714;Anfangssaldo;7;0,00;5,00", "Endsaldo;4", True),
        ("Anfangssaldo;1,00", "Endsaldo;0,00", True),
        ("Anfangssaldo;5,00;6,00", "Endsaldo;9,00", False),
        ("Anfangssaldo;5,00|Anfangssaldo;6,00", "Endsaldo;9,00", False),
        ("Anfangssaldo;5,00", "Endsaldo;8,00|Endsaldo;9,00", False),
        ("Anfangssaldo;5,00", "Saldo;9,00|Printed today", False),
        ("Anfangssaldo;5,00", "Summe;9,00", False),
    ],
)
def test_only_one_certain_pair_of_balances_is_checked(opening, closing, is_checked):
    statement = read(f"{opening}|Datum;Text;Betrag|{DAY};a;-1,00|{closing}")
    assert ([row.cents for row in statement.rows], statement.balance_checked) == (
        [-100],
        is_checked,
    )


@pytest.mark.parametrize(
    ("steps", "is_checked"),
    [
        ("-1;9|-2;", False),
        ("-1;9|-2;7", True),
        ("-1;|-1;9|-2;|-3;4", True),
        ("-2;0|-1;2|-3;-3|-4;-7", True),
    ],
)
def test_running_balances_may_have_gaps_or_any_order(steps, is_checked):
    text = "Datum;Betrag;Saldo" + f"|{steps}".replace("|", f"|{DAY};")
    assert read(text).balance_checked is is_checked


@pytest.mark.parametrize(
    ("rows", "booked", "skipped"),
    [
        (f"{DAY};Total;;;-1", [2], {}),
        (";Total;;;-1", [], {2: "no_transaction"}),
        (f"{DAY};a;;;-1|Printed today;by;bank", [2], {3: "no_transaction"}),
        (f"{DAY};a;;;-1|Note;1,00", [2], {3: "no_transaction"}),
        (f"{DAY};a;;;-1|;note|{DAY};b;;;-1", [2, 4], {3: "no_transaction"}),
        (f"{DAY};a;;;0|Offen;a;;;-1", [], {2: "no_transaction", 3: "not_executed"}),
        (f"{DAY};a;;vorgemerkt;-1|{DAY};a;;storniert;-1", [3], {2: "not_executed"}),
        (f"{DAY};Saldo;;X1;-1", [], {2: "no_transaction"}),
        (f"{DAY};a;;Giro;-1|{DAY};b;;Giro;-1|{DAY};Saldo;;Giro;-2", [2, 3], {4: "no_transaction"}),
        (f"{DAY};a;;Giro;-1|{DAY};Saldo;;Giro;-2", [2, 3], {}),
        (f"{DAY};a;Ada;;-1|{DAY};b;Ada;;-1|{DAY};Saldo;Ada;;-2", [2, 3, 4], {}),
    ],
)
def test_a_row_is_a_transaction_unless_it_certainly_is_none(rows, booked, skipped):
    statement = read(f"Datum;Text;Name;Art;Betrag|{rows}")
    assert [row.place for row in statement.rows] == [f"s.csv:{line}" for line in booked]
    assert [(row.place, row.kind) for row in statement.skipped] == [
        (f"s.csv:{line}", kind) for line, kind in skipped.items()
    ]


@pytest.mark.parametrize(
    ("text", "line"),
    [
        (f"{DAY};1,00|Datum;Betrag|{DAY};-1", 1),
        (f"Datum;Betrag|garbled;|{DAY};-1", 2),
        (f"{DAY};-1|garbled;|{DAY};-1", 2),
        (f"Datum;Text;Betrag|{DAY};a;-1|;a;;1,00;b", 3),
        (f"Datum;Text;Betrag|{DAY};a;-1|;{DAY};;1,00", 3),
        ("Datum;Text;Betrag|soon;a;some", 2),
        (f"Datum;Betrag|{DAY};-1;a", 2),
        (f"Datum;Betrag;Fee|{DAY};-1;some", 2),
        (f"Datum;Betrag;Fee|{DAY};-1;|{DAY};-1;0,50", 3),
        (f"Datum;Betrag;Fee;Saldo|{DAY};-1;;9|{DAY};-2;1;0", 3),
        (f"Datum;Betrag;Saldo|{DAY};-1;9|{DAY};-2;|{DAY};-3;5", 4),
        *((f"Datum;Betrag;{title}|{DAY};-1;|{DAY};-1", 3) for title in ("Saldo", "S/H", "Status")),
        (f"Datum;Soll;Haben|{DAY};1;|{DAY};1", 3),
        (f"Datum;Haben;Soll|{DAY};1;|{DAY};1", 3),
    ],
)
def test_a_row_that_may_be_a_damaged_transaction_is_rejected(text, line):
    assert list_faulty_lines(text) == [f":{line}"]


def test_a_short_row_may_lack_only_texts():
    assert cents(f"Datum;Betrag;Text|{DAY};-1;a|{DAY};-2") == [-100, -200]
    assert cents(f"Heading|{DAY};-1") == [-100]


def test_a_running_balance_is_read_with_the_decimal_mark_of_the_file():
    text = f"Datum;Betrag;Saldo|{DAY};-1,00;1.251|{DAY};-1,00;1.250"
    assert read(text).balance_checked


@pytest.mark.parametrize(
    ("rows", "options", "day"),
    [
        ("03/04/2026;a;-1|13/04/2026;Total;", {}, date(2026, 4, 3)),
        ("03/04/2026;a;-1|04/13/2026;Total;", {}, date(2026, 3, 4)),
    ],
)
def test_other_rows_settle_the_order_of_day_and_month(rows, options, day):
    assert read(f"Date;Text;Amount|{rows}", **options).rows[0].day == day


def test_a_skipped_row_is_reported_with_its_text():
    (skipped,) = read(f"Datum;Text;Betrag|{DAY};a;-1|Printed today;by;bank").skipped
    assert (skipped.place, skipped.text) == ("s.csv:3", "Printed today | by | bank")


@pytest.mark.parametrize("title", ["Umsatztext", "Verwendungszweck", "Details", "Text;"])
def test_the_last_column_may_be_spread_over_several_fields(title):
    rows = f"{DAY};12,00;Ada;4711;RF18;x|{DAY};-6,00;Ben;;June"
    statement = read(f"Datum;Betrag;{title}|{rows}")
    assert [(row.cents, row.text) for row in statement.rows] == [
        (1200, "Ada 4711 RF18 x"),
        (-600, "Ben June"),
    ]


@pytest.mark.parametrize(
    "text",
    [
        "Date,Amount,Text|2026-07-15,-1.00,a|2026-07-15,-12,50,Ada",
        "Date,Amount,Text|2026-07-15,-1.00,a|2026-07-15,-1,250.00,Ada",
        f"Datum;Name;Betrag;Text|{DAY};a;-1,00;b|{DAY};Top;5,10;-2,00;b",
        f"Datum;Name;Art;Soll;Haben;Text|{DAY};a;;1,00;;b|{DAY};a;b;;2,00;;c",
        f"Datum;Betrag;Saldo|{DAY};-1,00;5,00|{DAY};-1,00;4,00;a",
    ],
)
def test_surplus_fields_that_may_have_shifted_an_amount_are_rejected(text):
    assert list_faulty_lines(text) == [":3"]


HOLD, RELEASE = "Account Hold for Open Authorization", "Reversal of General Account Hold"


@pytest.mark.parametrize(
    ("rows", "expected"),
    [
        ("a;Pending;-5;A;|b;Completed;5;B;A", []),
        (f"{RELEASE};Completed;5;B;|{HOLD};Pending;-5;A;", []),
        (f"{HOLD};Pending;-5;A;|{RELEASE};Completed;5;B;|{RELEASE};Completed;5;C;", [500]),
        (f"{HOLD};Pending;-5;A;|Payment;Completed;5;B;", [500]),
        (f"Payment;Pending;-5;;|{RELEASE};Completed;5;;", [500]),
        ("a;Pending;-5;A;|b;Completed;-5;B;A|c;Completed;4;C;A", [-500, 400]),
        ("a;Denied;-5;A;|b;Completed;5;B;A", [500]),
    ],
)
def test_a_pending_row_and_its_release_cancel_out(rows, expected):
    header = "Date;Type;Status;Amount;Transaction ID;Reference Txn ID"
    statement = read(header + f"|{rows}".replace("|", f"|{DAY};"))
    assert [row.cents for row in statement.rows] == expected
    assert len(statement.skipped) == rows.count("|") + 1 - len(expected)


def test_a_running_balance_includes_a_hold_but_no_memo():
    rows = (
        f"|Authorization;Pending;-5;20;Memo|{HOLD};Pending;-5;15;Debit|Payment;Completed;-5;10;Debit"
        f"|{RELEASE};Completed;5;15;Credit|Authorization;Completed;-5;15;Memo"
    )
    statement = read(
        "Date;Type;Status;Amount;Balance;Balance Impact" + rows.replace("|", f"|{DAY};")
    )
    assert [(row.place, row.cents) for row in statement.rows] == [("s.csv:4", -500)]
    assert [(item.opening_cents, item.closing_cents) for item in statement.balances] == [
        (2000, 1500)
    ]
