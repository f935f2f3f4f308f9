"""Short tables with unknown column names are read correctly, at once or after a question."""

from datetime import date, timedelta
from itertools import accumulate
from random import Random

import pytest

from gridpact.community.banking.readers.cells import read_csv_rows
from gridpact.community.banking.readers.mapping import ROLES, ColumnQuestionError
from gridpact.community.banking.readers.options import ReadOptions
from gridpact.community.banking.readers.table import read_table
from gridpact.core.errors import InputError

FEES = "\n".join(f"14.07.2025;Fee {n};12;{1000 + 12 * n},37" for n in (1, 2, 3))
SEEDS = [*range(500), 1909, 1943, 1957, 2955, 3237, 3624]
"""In the last tables, a reference or half of a pair runs like a balance."""


def read(text, **options):
    return read_table(read_csv_rows(text, "s.csv"), "s.csv", ReadOptions(**options))


def invent_table(rng):
    """Return a table, its days and cents, and the right answers by option."""
    count = rng.randint(1, 6)
    sizes = rng.choice(
        [[1200], [1250], [1200, 1400, 2400, 5000], range(100, 30000, 100), range(1, 30000)]
    )
    signs = rng.choice([[1], [-1], [1, -1]])
    amounts = [rng.choice(signs) * rng.choice(sizes) for _ in range(count)]
    offsets = sorted(rng.choices(range(rng.choice([1, 9])), k=count))
    days = [date(2025, 7, 14) + timedelta(days=offset) for offset in offsets]
    mark = rng.choice(",.")
    dropped = rng.choice(["", ".00"])

    def write(cents):
        return f"{cents / 100:.2f}".removesuffix(dropped).replace(".", mark)

    columns = {
        "date": [f"{day:%d.%m.%Y}" for day in days],
        "text": [f"Payment {n}" for n in range(count)],
    }
    form = rng.choice(["signed", "pair", "marks"])
    if form == "pair":
        blank = rng.choice(["", "", write(0)])
        sign = rng.choice([1, -1])
        columns["credit"] = [write(cents) if cents > 0 else blank for cents in amounts]
        columns["debit"] = [write(sign * cents) if cents < 0 else blank for cents in amounts]
    else:
        columns["amount"] = [write(cents if form == "signed" else abs(cents)) for cents in amounts]
    if form == "marks":
        words = rng.choice(["+-", "HS", ("CR", "DR")])
        columns["sign"] = [words[cents < 0] for cents in amounts]
    if rng.random() < 0.6:
        opening = rng.choice([0, 100000, rng.randint(-(10**5), 10**6)])
        columns["balance"] = [write(opening + total) for total in accumulate(amounts)]
    if rng.random() < 0.5:
        first = rng.choice([1, 4711, 900012345])
        step = rng.choice([0, 1, 12])
        columns["reference"] = [str(first + step * n) for n in range(count)]
    roles = rng.sample(sorted(columns), len(columns))
    order = rng.choice([1, -1])
    rows = list(zip(*map(columns.get, roles), strict=True))[::order]
    if rng.random() < 0.5:
        rows.insert(0, [f"Zq{letter}" for letter in "abcdefg"[: len(roles)]])
    answers = {"columns": "\n".join(f"{n}={r}" for n, r in enumerate(roles, 1) if r in ROLES)}
    if min(amounts) * max(amounts) > 0:
        answers["direction"] = "in" if amounts[0] > 0 else "out"
    return "\n".join(map(";".join, rows)), list(zip(days, amounts, strict=True))[::order], answers


def read_and_answer(text, answers):
    """Answer only the questions that are asked; return the entries and the answers given."""
    given = {}
    while True:
        try:
            return [(row.day, row.cents) for row in read(text, **given).rows], given
        except InputError as error:
            option = "direction" if "--direction in" in str(error) else "columns"
            is_question = option == "direction" or isinstance(error, ColumnQuestionError)
            if not is_question or option not in answers.keys() - given.keys():
                return str(error), given
            given[option] = answers[option]


def test_a_short_table_is_read_correctly_or_asked_about():
    asked = 0
    for seed in SEEDS:
        text, expected, answers = invent_table(Random(seed))
        entries, given = read_and_answer(text, answers)
        assert entries == expected, text
        asked += bool(given)
    assert asked < 0.65 * len(SEEDS)


@pytest.mark.parametrize("text", [FEES, FEES.replace("1024", "1124"), FEES.splitlines()[0]])
@pytest.mark.parametrize("columns", [None, "1=date"])
def test_the_balance_is_not_even_suggested_as_the_amount(text, columns):
    with pytest.raises(ColumnQuestionError) as caught:
        read(text, columns=columns)
    assert caught.value.roles == {"date": 0}


@pytest.mark.parametrize("amount", ["12,-", "12,--", "12,\u2013", "12,- €"])
def test_a_dash_stands_for_no_cents(amount):
    answers = {"columns": "3=amount", "direction": "in"}
    entries, _ = read_and_answer(FEES.replace(";12;", f";{amount};"), answers)
    assert [cents for _, cents in entries] == [1200] * 3


@pytest.mark.parametrize("amount", ["12,=", "12 lei", "12,00 Hab."])
@pytest.mark.parametrize("text", [FEES, FEES.splitlines()[0]])
def test_unreadable_amounts_do_not_leave_their_role_to_the_balance(text, amount):
    with pytest.raises(ColumnQuestionError):
        read(text.replace(";12;", f";{amount};"))


def test_a_chosen_column_of_debits_follows_the_stated_direction():
    rows = read("Tag;Text;Raus\n07.12.2026;Porto 1;5", columns="Raus=amount", direction="out").rows
    assert [row.cents for row in rows] == [-500]


@pytest.mark.parametrize("header", ["Tag;Text;Zqa;Zqb", "Datum;Text;Betrag;Saldo"])
@pytest.mark.parametrize("second", [5, 6])
@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize("sign", [1, -1])
def test_unsigned_amounts_are_asked_about_if_the_balance_falls(header, second, order, sign):
    rows = ["17.12.2026;Item 1;5;1055,00", f"18.12.2026;Item 2;{second};{1055 + sign * second},00"]
    text = "\n".join([header, *rows[::order]])
    entries, _ = read_and_answer(text, {"columns": "3=amount", "direction": "out"})
    assert [cents for _, cents in entries[::order]] == [sign * 500, sign * second * 100]


def test_a_remembered_balance_is_asked_about_and_a_remembered_amount_is_not():
    with pytest.raises(ColumnQuestionError):
        read(FEES, mappings=read(FEES, columns="4=amount").mappings)
    mappings = read(FEES, columns="3=amount").mappings
    for text in (FEES, FEES.splitlines()[0]):
        assert {row.cents for row in read(text, mappings=mappings).rows} == {1200}


def test_a_name_is_known_across_a_hyphen_or_a_line_break():
    (row,) = read(
        '"Buchungs-\ntag";Verwendungs-zweck;"Be-\ntrag (EUR)";Zq\n14.07.2025;a;12;7,50'
    ).rows
    assert (row.cents, row.remittance) == (1200, "a")
