"""Tables under meaningless titles are read by their numbers, or else lead to a question."""

from datetime import date, timedelta
from itertools import accumulate
from random import Random

import pytest
from tests.unit.community.banking.readers.test_table import cents, read

from gridpact.community.banking.readers.mapping import ColumnQuestionError
from gridpact.core.errors import InputError

DAY, NEXT = "15.07.2026", "16.07.2026"


def invent_table(rng, amounts, *, has_balance=True, is_signed=False):
    """Return a table with shuffled columns, its days and cents, and the mapping of its columns."""
    days = [
        date(2026, 7, 1) + timedelta(days=n) for n in sorted(rng.choices(range(9), k=len(amounts)))
    ]
    marks, is_pair = rng.choice([",.", ".,", "'."]), rng.random() < 0.7

    def write(value):
        return f"{value / 100:,.2f}".translate(str.maketrans(",.", marks))

    columns = {
        "date": [f"{day:%d.%m.%Y}" for day in days],
        "text": [f"Payment {n}" for n in range(len(days))],
        "counter": [str(n + 1) for n in range(len(days))],
        "account": ["4711"] * len(days),
    }
    if is_pair:
        columns["credit"] = [write(value) if value > 0 else "" for value in amounts]
        columns["debit"] = [
            write(value if is_signed else -value) if value < 0 else "" for value in amounts
        ]
    else:
        columns["amount"] = [write(value) for value in amounts]
    if has_balance:
        totals = accumulate(amounts, initial=rng.randint(-(10**5), 10**6))
        columns["balance"] = [write(total) for total in totals][1:]
    roles, step = rng.sample(sorted(columns), len(columns)), rng.choice([1, -1])
    rows = [";".join(cells) for cells in zip(*map(columns.get, roles), strict=True)][::step]
    header = ";".join(f"Zq{letter}" for letter in "abcdefg"[: len(roles)])
    known = {"date", "credit", "debit", "amount"}
    mapping = "\n".join(f"{n}={role}" for n, role in enumerate(roles, 1) if role in known)
    return "|".join([header, *rows]), list(zip(days, amounts, strict=True))[::step], mapping


def list_entries(text, **options):
    return [(row.day, row.cents) for row in read(text, **options).rows]


def test_a_running_balance_finds_the_columns_in_any_order():
    for rng in map(Random, range(100)):
        amounts = [sign * rng.randint(1, 10**6) for sign in (rng.choice([1, -1]), 1, -1, 1, -1)]
        text, entries, _ = invent_table(rng, amounts, is_signed=rng.random() < 0.5)
        assert list_entries(text) == entries, text
        assert read(text).balance_checked


def test_a_table_is_read_correctly_or_else_after_a_question():
    """Few rows with equal amounts, such as membership fees, often fit several readings."""
    asked = 0
    for rng in map(Random, range(200)):
        amounts = rng.choices([5000, 5000, -5000, 10000, -1234], k=rng.randint(1, 5))
        options = {"has_balance": rng.random() < 0.7, "is_signed": rng.random() < 0.3}
        text, entries, mapping = invent_table(rng, amounts, **options)
        try:
            assert list_entries(text) == entries, text
        except InputError as error:
            asked += 1
            assert "--column" in str(error) or "--direction" in str(error), text  # noqa: PT017
            assert list_entries(text, columns=mapping, direction="in") == entries, text
    assert 25 < asked < 150


@pytest.mark.parametrize(
    "rows",
    [
        f"{DAY};5,00;;105,00|{DAY};5,00;;110,00|{DAY};5,00;;115,00",  # or debits, newest first
        f"{DAY};5,00;;|{NEXT};;7,00;",  # Nothing tells the direction.
        f"{DAY};5,00;;100,00|{DAY};;7,00;105,00|{NEXT};2,00;;98,00",  # the balance before each row
    ],
)
def test_asks_unless_exactly_one_reading_fits(rows):
    with pytest.raises(ColumnQuestionError):
        read(f"A;B;C;D|{rows}")


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (f"A;B;C|{DAY};;5,00|{DAY};-7,00;", [500, -700]),
        (f"A;B;Gutschrift|{DAY};;5,00|{DAY};7,00;", [500, -700]),
        (f"Datum;B;C;Betrag|{DAY};;5,00;|{DAY};-7,00;;", [500, -700]),
        (f"A;B;C;D|{DAY};5,00;;95,00|{NEXT};7,00;;88,00", [-500, -700]),
        (f"A;B;C;D;E|{DAY};S;5,00;;95,00|{NEXT};H;7,00;;102,00", [-500, 700]),
        (f"A;B;C;;;;;|{DAY};a;-5,00;;;;;", [-500]),
    ],
)
def test_signs_names_and_marks_give_the_direction(text, expected):
    assert cents(text) == expected


def test_a_balance_that_contradicts_a_name_or_a_mapping_is_not_overruled():
    rows = f"{DAY};1,00;;101,00|{DAY};5,00;;106,00|{NEXT};;7,00;99,00"
    with pytest.raises(ColumnQuestionError):
        read(f"A;Soll;C;D|{rows}")
    with pytest.raises(ColumnQuestionError, match="does not follow"):
        read(f"A;B;C;D|{rows}", columns="B=debit\nC=credit")


def test_a_missing_row_is_reported_under_unknown_titles_too():
    rows = ["1,00;;1,00", ";2,00;-1,00", "4,00;;3,00", "8,00;;11,00", "3,00;;20,00"]
    with pytest.raises(InputError, match=":6: The balance"):
        read("A;B;C;D" + "".join(f"|{DAY};{row}" for row in rows))


@pytest.mark.parametrize("columns", ["X=date", "B=price", "B=debit", "B=debit\n2=credit", "?"])
def test_an_invalid_mapping_repeats_the_question(columns):
    with pytest.raises(ColumnQuestionError):
        read(f"A;B;C|{DAY};;5,00|{DAY};-7,00;", columns=columns)


def test_proven_columns_are_remembered_for_their_layout_alone():
    mappings = read(f"A;B;C;D|{DAY};1,00;;1,00|{DAY};5,00;;6,00|{NEXT};;2,00;4,00").mappings
    assert cents(f"A;B;C;D|{NEXT};;3,00;1,00", mappings=mappings) == [-300]
    with pytest.raises(ColumnQuestionError):
        read(f"A;C;B;D|{NEXT};;3,00;1,00", mappings=mappings)
    assert not read(f"A;B;C;D|{DAY};5,00;;95,00|{NEXT};7,00;;88,00").mappings
    assert cents(f"Datum;Soll;Haben|{DAY};1,00;", columns="2=credit\n3=debit") == [-100]


def test_the_period_in_every_row_is_not_the_booking_date():
    rows = f"A;B;C;D|01.07.2026;31.07.2026;{DAY};-1,00"
    assert [day.day for day, _ in list_entries(f"{rows}|01.07.2026;31.07.2026;{NEXT};2,00")] == [
        15,
        16,
    ]
    with pytest.raises(ColumnQuestionError):
        read(rows)


def test_a_collective_booking_is_split_only_if_its_parts_add_up():
    for rng in map(Random, range(60)):
        parts = [rng.randint(1, 10**5) for _ in range(rng.randint(2, 5))]
        sign, error = rng.choice([1, -1]), rng.choice([0, 0, 1])
        written, day = rng.choice([1, sign]), rng.choice(["", DAY])
        total = sign * (sum(parts) + error)
        lines = [
            "Datum;Text;Zq;Betrag;Saldo",
            f"{DAY};{'Batch' if error else 'Total 3'};;{total / 100:.2f};{total / 100:.2f}",
            *(f"{day};Payer {part};{written * part / 100:.2f};;" for part in parts),
            f"{NEXT};Fee;;-1.00;{total / 100 - 1:.2f}",
        ]
        split = [(15, sign * part, f"Payer {part}") for part in parts]
        expected = [(15, total, "Batch")] if error else split
        rows = read("|".join(lines)).rows
        assert [(row.day.day, row.cents, row.text) for row in rows] == [
            *expected,
            (16, -100, "Fee"),
        ]


def test_a_single_detail_adds_its_text_to_the_booking():
    (row,) = read(f"Datum;Text;Zq;Betrag|{DAY};Credit;;5,00|;Invoice 7;5,00;").rows
    assert (row.cents, row.text, row.remittance) == (500, "Credit", "Invoice 7")


def test_parts_in_the_amount_column_need_a_running_balance():
    rows = f"Datum;Text;Betrag;Saldo|{DAY};a;5,00;5,00|;b;2,00;|;c;3,00;"
    assert cents(f"{rows}|{NEXT};d;-1,00;4,00") == [200, 300, -100]
    for text in (rows, f"{rows}|{NEXT};d;-1,00;9,00"):
        with pytest.raises(InputError):
            read(text)


def test_a_row_of_totals_is_recognized_by_its_sums():
    rows = f"Datum;Soll;Haben|{DAY};1,00;|{DAY};2,00;|{DAY};;7,00"
    assert cents(f"{rows}|Zq;3,00;7,00") == [-100, -200, 700]
    with pytest.raises(InputError, match=":5:"):
        read(f"{rows}|Zq;4,00;7,00")


def test_a_dated_row_without_an_amount_must_not_hide_money():
    rows = f"Datum;Text;Zq;Betrag;Saldo|{DAY};a;;1,00;1,00|{DAY};note;;;|{DAY};b;;2,00;3,00"
    assert cents(f"{rows}|{DAY};note;;;") == [100, 200]
    with pytest.raises(InputError, match=":5:"):
        read(f"{rows}|{DAY};c;9,00;;")


def test_balance_rows_and_short_notes_need_no_known_words():
    rows = f"Datum;Text;Betrag;Saldo|Zq;;;0,00|{DAY};a;1,00;1,00|{DAY};b;2,00;3,00|{DAY};note"
    assert cents(f"{rows}|Zq;;;3,00") == [100, 200]
    with pytest.raises(InputError, match=":5:"):
        read(rows)


def test_rows_may_share_the_balance_after_the_last_of_them():
    rows = f"Datum;Betrag;Saldo|{DAY};1,00;11,00|{NEXT};2,00;17,00|{NEXT};4,00;17,00"
    assert [item.opening_cents for item in read(rows).balances] == [1000]
    with pytest.raises(InputError, match="does not follow"):
        read(f"{rows}|{NEXT};4,00;17,00")


def test_a_row_in_the_balance_waits_for_its_booking_date():
    statement = read(f"Zq;Buchungstag;Betrag;Saldo|{DAY};{DAY};5,00;15,00|{NEXT};;-2,00;13,00")
    assert [row.cents for row in statement.rows] == [500]
    assert [row.kind for row in statement.skipped] == ["not_executed"]
    assert [(item.opening_cents, item.closing_cents) for item in statement.balances] == [
        (1000, 1500)
    ]


def test_the_last_line_of_a_quoted_text_may_be_a_date():
    assert cents(f'Datum;Text;Soll;Haben|{DAY};"Card|{DAY} 10:35";5,00;') == [-500]
