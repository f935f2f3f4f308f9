"""Bank tables: every row is accounted for, and an ambiguous file leads to a question."""

from datetime import date, timedelta

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from gridpact.community.banking.readers.cells import read_csv_rows
from gridpact.community.banking.readers.options import ReadOptions
from gridpact.community.banking.readers.table import read_table
from gridpact.community.banking.statements import read_statements
from gridpact.core.errors import InputError

OWN, ADA, OTHER = "AT611904300234573201", "AT821904300234573211", "DE89370400440532013000"


def read(text, **options):
    rows = read_csv_rows(text.replace("|", "\n"), "s.csv")
    statement = read_table(rows, "s.csv", ReadOptions(own_iban=OWN, **options))
    places = [row.place for row in (*statement.rows, *statement.skipped)]
    assert len(set(places)) == len(places) >= len(rows) - 1  # Only a header may be missing.
    return statement


def cents(text, **options):
    return [row.cents for row in read(text, **options).rows]


@pytest.mark.parametrize(
    "text",
    [
        "Datum;Betrag;Soll/Haben|15.07.2026;12,00;Haben|16.07.2026;18,00;Soll",
        "Datum;Af Bij;Bedrag (EUR)|20260715;Bij;12,00|20260716;Af;18,00",
        f'15-07-2026,{OWN},"12,00",Credit,Ada|16-07-2026,{OWN},"18,00",Debet,Cleo',
        "Buchungstag;Umsatz; |15.07.2026;12,00;H|16.07.2026;18,00;S",
        "Date,Debit,Credit|15 Jul 2026,,12.00|16 Jul 2026,-18.00,",
        "Date,Amount|2026-07-15,12.00 CR|2026-07-16,18.00 DR",
        "Date,Amount|7/15/26,€12|7/16/26,(€18)",
        "Datum;Betrag|46218;12|46219;18-",
        'Datum;Text;Betrag|15.07.2026;"a|b";12,00|16.07.2026;"say "hi" to Ada";-18,00',
    ],
)
def test_reads_directions_and_dates_in_many_notations(text):
    rows = [(row.day, row.cents) for row in read(text).rows]
    assert rows == [(date(2026, 7, 15), 1200), (date(2026, 7, 16), -1800)]


@pytest.mark.parametrize(
    ("text", "answer", "expected"),
    [
        ("Date,Amount,Typ|2026-07-15,12,Ind|2026-07-16,18,Ud", {"debit_mark": "Ud"}, [1200, -1800]),
        ("Date,Amount,Type|2026-07-15,12,Transfer", {"direction": "in"}, [1200]),
        ("Date,Amount,S/H|2026-07-15,12,|2026-07-16,18,S", {"debit_mark": "S"}, [1200, -1800]),
        ("Date,Uttag,Insättning|2026-07-15,12.00,", {"direction": "out"}, [-1200]),
        ("Date,Amount,S/H|2026-07-15,12,S|2026-07-16,-18,H", {"direction": "out"}, [-1200, 1800]),
        (
            "Date,Card Member,Amount|2026-07-15,A,12|2026-07-16,A,-18",
            {"direction": "out"},
            [-1200, 1800],
        ),
        (
            "Date,Payer,Payee,Amount|2026-07-15,A,B,12|2026-07-16,C,D,18",
            {"direction": "in"},
            [1200, 1800],
        ),
        ("Date,Amount|2026-07-15,18|2026-07-16,+12", {"direction": "out"}, [-1800, 1200]),
        ("Date,Amount" + "|2026-07-15,18" * 4, {"direction": "out"}, [-1800] * 4),
        (
            f"Datum;Von;An;Betrag|15.07.26;{ADA};{OTHER};12|16.07.26;{OTHER};;-18",
            {"account": OTHER},
            [1200, -1800],
        ),
        ("Date;Amount|2026-07-15;1.250", {"decimal_mark": "comma"}, [125_000]),
        ("Date;Amount|2026-07-15;1.250", {"decimal_mark": "point"}, [125]),
        ("Date,Amount,Fee|2026-07-15,-18.00,0.50", {"fees": "separate"}, [-1850]),
        ("Date,Amount,Fee|2026-07-15,-18.00,0.50", {"fees": "included"}, [-1800]),
        (f"Auftragskonto,Datum,Betrag|{OTHER},2026-07-15,12", {"account": OTHER}, [1200]),
        (f"Konto;{OTHER}|Datum;Betrag|2026-07-15;12", {"account": OTHER}, [1200]),
        (f"{OTHER};Ada;15.07.2026;+12,00", {"account": OTHER}, [1200]),
    ],
)
def test_a_question_names_the_option_that_answers_it(text, answer, expected):
    with pytest.raises(InputError, match="--" + next(iter(answer)).replace("_", "-")):
        read(text)
    assert cents(text, **answer) == expected


def test_asks_for_the_date_order_unless_a_date_decides_it():
    text = "Date,Value date,Amount|03/04/2026,03/04/2026,-1"
    with pytest.raises(InputError, match=r"dmy \(2026-04-03\), --date-order mdy \(2026-03-04\)"):
        read(text)
    assert read(text, date_order="mdy").rows[0].day == date(2026, 3, 4)
    assert read(text + "|05/04/2026,13/04/2026,-1").rows[0].day == date(2026, 4, 3)


def test_an_answer_does_not_override_a_certain_file():
    text = "Datum;Betrag;S/H|16.07.2026;1.250;S|17.07.2026;2,50;H"
    assert cents(text, direction="in", decimal_mark="point") == [-125_000, 250]


def test_rejects_an_unknown_answer(tmp_path):
    with pytest.raises(InputError, match=r"--direction: 'up' is not allowed"):
        read_statements(tmp_path / "s.csv", direction="up")


def test_lists_each_row_that_moves_no_money():
    statement = read(
        "Anfangssaldo;100,00|Datum;Name;Zweck;Betrag;Status|15.07.2026;Ada;Saldo;12,00;Gebucht|"
        "15.07.2026;Ben;pending;6,00;Gebucht|;Cleo;x;-18,00;REVERTED|17.07.2026;Ben;x;6,00;Pending|"
        "18.07.2026;Bank;Notice;0,00;Gebucht|;;Summe;18,00;|Endsaldo;118,00|Printed today"
    )
    assert [row.cents for row in statement.rows] == [1200, 600]
    kinds = {int(row.place.removeprefix("s.csv:")): row.kind for row in statement.skipped}
    assert kinds == dict.fromkeys((1, 7, 8, 9, 10), "no_transaction") | dict.fromkeys(
        (5, 6), "not_executed"
    )
    assert statement.balance_checked


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("Datum;Text;Betrag|15.07.2026;a;1,00|16.07.2026;b; c;2,00", ":3: The row has 4 fields"),
        ("Datum;Text;Betrag|15.07.2026;a;1,00|16.07.2026;b", ":3: The row has 2 fields"),
        ("Datum;Text;Betrag|15.07.2026;a;1,00|;b;2,00", ":3: '' is not a date"),
        ("Datum;Text;Betrag|15.07.2026;a;1,00|16.07.2026;b;", ":3: '' is not an amount"),
        ('Datum;Text;Betrag|15.07.2026;"a;1,00|16.07.2026;b";2,00', ":2: The row has 2 fields"),
        ("Date,Name,Memo,Note,Amount|2026:07:15,Ada,x,-7.80", ":2: The row has 4 fields"),
        ("Datum;Betrag|15.07.2026;1,00|16.07.2026;2,005", ":3: '2,005' is not an amount"),
        ("Datum;Betrag|15.07.2026;1|Datum;Betrag|16.07.2026;2", ":3: .* several tables"),
        ("Date,Amount,Status|2026-07-15,-1,Held", ":2: The status 'Held' is unknown"),
        ("Date,Amount|13/07/2026,1|07/14/2026,2", ":3: .* another order"),
        ("Date,Debit,Credit|2026-07-15,1,|2026-07-16,-1,", ":3: .* certain direction"),
        ("Datum;Betrag;Währung|15.07.2026;1,00;CHF", ":2: The currency is 'CHF'"),
        ("Datum;Betrag (CHF)|15.07.2026;1,00", ":2: The currency is 'CHF'"),
        ("Date,Amount|2026-07-15,-$1.00", ":2: The currency is"),
        ("Währung;CHF|Datum;Betrag|15.07.2026;1,00", ":1: The currency is 'CHF'"),
        ("Anfangssaldo;1,00|Datum;Betrag|15.07.2026;1,00|Endsaldo;3,00", ":4: The opening balance"),
        (
            "Date,Amount,Balance|2026-07-15,12,112|2026-07-16,18,94|2026-07-17,7,101",
            "does not follow",
        ),
    ],
)
def test_rejects_a_file_with_the_row_at_fault(text, error):
    with pytest.raises(InputError, match=error):
        read(text)


def test_accepts_the_currency_of_the_community():
    assert cents("Datum;Betrag (CHF)|15.07.2026;-1'200.50", currency="CHF") == [-120_050]


@pytest.mark.parametrize(
    "text",
    [
        "Date,Amount,Fee,Balance|2026-07-15,12,0,112|2026-07-16,-18,0.50,93.50",
        "Date,Amount,Fee,Balance|2026-07-15,12,0,112|2026-07-16,-18.50,0.50,93.50",
        "Date,Gross,Fee,Net|2026-07-15,12,0,12|2026-07-16,-18,-0.50,-18.50",
        "Datum;Lastschrift Ursprungsbetrag;Betrag|15.07.26;;12,00|16.07.26;18,00;-18,50",
    ],
)
def test_reports_charges_separately(text):
    assert [(row.cents, row.charge_cents) for row in read(text).rows] == [(1200, 0), (-1850, -50)]


def test_an_iban_in_an_unknown_column_is_not_taken_for_the_counterparty():
    assert read(f"Datum;Betrag;Bezug|15.07.26;-1,00;{OTHER}").rows[0].iban == ""


def test_reads_the_counterparty_and_references():
    (row,) = read(
        "Auftragskonto;Buchungstag;Verwendungszweck;Mandatsreferenz;Kundenreferenz (End-to-End);"
        "Sammlerreferenz;Beguenstigter/Zahlungspflichtiger;Kontonummer/IBAN;Betrag|"
        f"{OWN};15.07.26;{OTHER};M7;NOTPROVIDED;B1;Ada;{ADA.lower()};12,00"
    ).rows
    assert (row.iban, row.name, row.remittance) == (ADA, "Ada", OTHER)
    assert (row.end_to_end_id, row.mandate_id, row.batch_id) == ("", "M7", "B1")


@settings(max_examples=60, derandomize=True, deadline=None)
@given(
    st.lists(st.integers(-10**8, 10**8).filter(bool), min_size=3, max_size=8, unique_by=abs),
    st.sampled_from([",.", ".,", " ,", "'."]),
    st.booleans(),
)  # fmt: skip
def test_running_balances_hold_in_either_order_and_reveal_a_missing_row(amounts, marks, reverse):
    def write(value):
        return f"{value / 100:,.2f}".translate(str.maketrans(",.", marks))

    lines = [
        f"{date(2026, 7, 1) + timedelta(days=i)};{write(amount)};{write(sum(amounts[: i + 1]))}"
        for i, amount in enumerate(amounts)
    ][:: -1 if reverse else 1]
    statement = read("|".join(["Datum;Betrag;Saldo", *lines]))
    assert [row.cents for row in statement.rows] == amounts[:: -1 if reverse else 1]
    assert statement.balance_checked
    if sum(amounts):  # Otherwise the remaining rows form a valid statement in another order.
        with pytest.raises(InputError, match="does not follow"):
            read("|".join(["Datum;Betrag;Saldo", lines[0], *lines[2:]]))


def test_a_summary_above_the_table_is_no_second_table():
    table = "01.07.2026;31.07.2026;99,00|Buchungstag;Text;Umsatz|15.07.2026;a;-1,00"
    assert cents(f"Umsätze ab;Enddatum;Saldo|{table}") == [-100]


def test_short_balance_rows_do_not_set_the_width_of_a_table():
    balances = "01.07.2026;Anfangssaldo;5,00|15.07.2026;a;-1,00;x|31.07.2026;Endsaldo;4,00"
    assert cents(f"Datum;Text;Betrag;Code;Nr|{balances}") == [-100]


def test_a_period_stays_in_the_text_by_which_stored_payments_are_recognized():
    (row,) = read("Datum;Text;Betrag|15.07.2026;01.06.2026 bis 30.06.2026;-1,00").rows
    assert row.text == "01.06.2026 bis 30.06.2026"


def test_a_return_without_a_sign_is_not_taken_for_a_payment():
    table = "Datum;Betrag;Verwendungszweck|15.07.2026;12,00;{} 2026-0001"
    for word in ("Rücklastschrift", "Rückbelastung", "Retoure SEPA-Lastschrift", "Storno incasso"):
        with pytest.raises(InputError):
            read(table.format(word))
    assert cents(table.format("Rücklastschrift"), direction="out") == [-1200]
    assert cents(table.format("Zahlung nach Rücklastschrift")) == [1200]
