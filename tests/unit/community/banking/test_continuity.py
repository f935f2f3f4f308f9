"""Statements' balances against each other and against the books."""

from datetime import date, timedelta
from itertools import accumulate, pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st

from gridpact.community.banking.continuity import Discrepancy, Movement, find_discrepancies
from gridpact.community.banking.items import Balances
from gridpact.community.banking.statements import read_statements

OWN, OTHER = "AT611904300234573201", "DE89370400440532013000"


def day(number):
    return date(2026, 7, 1) + timedelta(number - 1)


def stated(first, last, opening, closing):
    return Balances(OWN, day(first), day(last), opening, closing)


def check(statements, *rows):
    movements = [Movement(day(number), cents, is_stated) for number, cents, is_stated in rows]
    return list(find_discrepancies(statements, movements))


@given(
    st.lists(
        st.tuples(st.integers(0, 6), st.sampled_from([-12, -5, 5, 12])), min_size=1, max_size=9
    ),
    st.integers(-50, 50),
    st.data(),
)
def test_complete_books_raise_no_alarm_however_the_statements_are_cut(steps, opening, data):
    """Statements overlap, repeat and end within a day; the other rows come without balances."""
    days = list(accumulate(gap for gap, _ in steps))
    balances = list(accumulate((cents for _, cents in steps), initial=opening))
    row = st.integers(0, len(steps) - 1)
    cuts = data.draw(st.lists(st.tuples(row, row).map(sorted), max_size=5))
    statements = [stated(days[a], days[b], balances[a], balances[b + 1]) for a, b in cuts]
    rows = [(days[n], steps[n][1], any(a <= n <= b for a, b in cuts)) for n in range(len(steps))]
    assert check(statements, *rows) == []


@given(st.lists(st.sampled_from([-12, 5, 12]), min_size=3, max_size=8), st.data())
def test_any_skipped_statement_is_found_even_among_equal_amounts(amounts, data):
    skipped = data.draw(st.integers(1, len(amounts) - 2))
    ends = list(pairwise(accumulate(amounts, initial=100)))
    kept = data.draw(st.permutations([n for n in range(len(amounts)) if n != skipped]))
    rows = [(n, amounts[n], True) for n in sorted(kept)]
    before, after = ends[skipped]
    assert check([stated(n, n, *ends[n]) for n in kept], *rows) == [
        Discrepancy(day(skipped - 1), day(skipped + 1), before, after, before, is_gap=True)
    ]


def test_two_gaps_that_cancel_out_are_both_found():
    statements = [stated(1, 1, 0, 5), stated(10, 10, 105, 110), stated(20, 20, 10, 15)]
    gaps = check(statements, (1, 5, True), (10, 5, True), (20, 5, True))
    assert [item.closing_cents - item.booked_cents for item in gaps] == [100, -100]


def test_a_payment_that_counts_twice_or_not_at_all_is_a_difference():
    month = [stated(1, 31, 100, 124)]
    assert check(month, (1, 12, True), (9, 12, True), (10, 12, False)) == [
        Discrepancy(day(1), day(31), 100, 124, 136)
    ]
    assert check(month, (1, 12, True)) == [Discrepancy(day(1), day(31), 100, 124, 112)]


@pytest.mark.parametrize("number", [6, 15, 20, 24])
def test_a_stray_entry_after_the_opening_balance_is_a_difference(number):
    month = [stated(20, 31, 100, 112)._replace(opened=day(1))]
    rows = sorted([(1, 3, False), (20, 12, True), (number, 99, False)])
    assert [(item.first_day, item.is_gap) for item in check(month, *rows)] == [(day(1), False)]


def test_an_entry_after_the_first_row_is_earlier_only_among_earlier_entries():
    month, rows = [stated(10, 31, 100, 112)], [(10, 12, True), (12, 99, False)]
    assert check(month, *rows) == [Discrepancy(day(10), day(31), 100, 112, 211)]
    assert check(month, (3, 5, False), *rows) == []


def test_an_opening_date_within_the_previous_statement_hides_no_gap():
    statements = [stated(1, 1, 0, 5), stated(10, 10, 105, 110)._replace(opened=day(1))]
    assert [item.is_gap for item in check(statements, (1, 5, True), (10, 5, True))] == [True]


def test_value_dates_raise_no_alarm():
    assert check([stated(1, 31, 100, 112)], (33, 12, False)) == []
    backdated = [stated(10, 10, 100, 112), stated(2, 11, 112, 111)]
    assert check(backdated, (2, -1, True), (10, 12, True)) == []


MT940 = (
    ":20:1\n:25:{}\n:28C:1\n:60F:C260630EUR100,00\n:61:2607020702C12,00NTRFNONREF\n:86:Ada\n"
    ":61:2607030703D5,00NTRFNONREF\n:86:Fee\n:62F:C260703EUR107,00\n"
)
RUNNING = ("02.07.2026;Ada;12,00;112,00", "03.07.2026;Fee;-5,00;107,00")
ROWS = "02.07.2026;Ada;12,00\n03.07.2026;Fee;-5,00"
HEAD = "Buchungsdatum;Text;Betrag;Saldo"


@pytest.mark.parametrize(
    "text",
    [
        MT940.format(OWN),
        "\n".join([HEAD, *RUNNING]),
        "\n".join([HEAD, *RUNNING[::-1]]),
        f"Buchungsdatum;Text;Betrag\n;Anfangssaldo;100,00\n{ROWS}\n;Endsaldo;107,00",
    ],
)
def test_each_format_gives_its_balances(tmp_path, text):
    (path := tmp_path / "statement").write_text(text)
    (statement,) = read_statements(path, own_iban=OWN)
    opened = day(0) if text.startswith(":20:") else date.max
    assert statement.balances == (stated(2, 3, 10_000, 10_700)._replace(opened=opened),)


def test_a_file_with_two_accounts_names_the_account_of_each_row(tmp_path):
    (path := tmp_path / "statement").write_text(
        MT940.format(OTHER) + MT940.format("19043/234573201")
    )
    (statement,) = read_statements(path, own_iban=OWN, account=OTHER)
    assert statement.accounts == (OTHER, OTHER, OWN, OWN)
    assert [item.account for item in statement.balances] == [OTHER, OWN]
