"""The balances and sources that an import records, and their comparison with the books."""

from datetime import date

from tests.unit.community.payments.test_reconciliation import add, key_of, row

from gridpact.community.banking.continuity import Discrepancy
from gridpact.community.banking.items import Balances, Statement
from gridpact.community.database.bank import State
from gridpact.community.database.statements import Source
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.payments.statement_balances import (
    StatementRecords,
    list_discrepancies,
    plan_records,
    store_records,
)

OWN, SAVINGS = "AT611904300234573201", "AT026000000001349870"
TODAY = date(2026, 7, 20)


def balances(first, last, closing_cents=100, account=OWN):
    return Balances(account, date(2026, 7, first), date(2026, 7, last), 100, closing_cents)


def statement(stated, *rows):
    """Return a statement from its balances and pairs of a day and an account."""
    bank_rows = tuple(row(1, day=day) for day, _ in rows)
    return Statement("", bank_rows, balances=stated, accounts=tuple(account for _, account in rows))


def test_balances_vouch_for_the_rows_of_their_account_and_days(shared_july):
    rows = [(9, OWN), (9, OWN), (10, OWN), (12, OWN), (13, OWN), (11, SAVINGS), (11, OWN)]
    imports = [
        (statement((balances(10, 12),), *rows), [2, 3, 1, 6, 4, 5, None]),
        (statement((), (12, OWN), (12, OWN)), [6, None]),
    ]
    assert plan_records(shared_july, imports, 2, TODAY) == (
        {balances(10, 12): 6},
        {
            1: Source(OWN, is_stated=True),
            3: Source(OWN, is_stated=False),
            4: Source(OWN, is_stated=False),
            5: Source(SAVINGS, is_stated=False),
            6: Source(OWN, is_stated=True),
        },
    )


def test_balances_of_the_running_month_end_today(shared_july):
    imports = [(statement((balances(1, 31), balances(31, 31))), [])]
    records = plan_records(shared_july, imports, 0, TODAY)
    assert records == ({balances(1, 20): None, balances(20, 20): None}, {})


def test_stored_balances_are_not_planned_again(july):
    store_records(july, StatementRecords({balances(1, 9): None}, {}))
    imports = [(statement((balances(1, 9), balances(10, 12))), [])]
    assert plan_records(july, imports, 0, TODAY) == ({balances(10, 12): None}, {})


def test_entries_of_an_earlier_version_count_for_the_own_account_in_their_order(july):
    books = Reconciliation(july)
    for cents, day in ((7, 12), (9, 10), (2, 10), (40, 2)):
        add(books, State.UNMATCHED, row(cents, day=day))
    books.commit(key_of(july))
    assert list_discrepancies(july) == []
    store_records(july, StatementRecords({}, dict.fromkeys((2, 3), Source(OWN, is_stated=False))))
    # The closing balance may be from before the second entry of its day.
    stated = balances(1, 10, 149), balances(1, 10, 103, SAVINGS)
    store_records(july, StatementRecords(dict.fromkeys(stated), {}))
    assert list_discrepancies(july) == [
        Discrepancy(date(2026, 7, 1), date(2026, 7, 10), 100, 103, booked_cents=100)
    ]
