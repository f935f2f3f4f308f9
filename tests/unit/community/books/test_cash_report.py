"""The cash report leads from the opening to the closing balance, and is checked against the bank.

The community of `conftest.py` has statements without balances: -2.78 on 16 December 2024, and
-4.66 on 2 January 2025.
"""

import csv
import io
from datetime import date

import pytest
from tests.support.community_folder import join, with_sender
from tests.unit.community.books.conftest import MEMBERS
from tests.unit.community.books.test_year import read_pdf

from gridpact.community.actions.corrections.past_periods import LockYear
from gridpact.community.office import Office

SAVINGS = "AT611904300234573202"


def import_camt(community, opening, first, last, *rows, account=""):
    """Import a statement from its opening cents, its first and last day, and days with cents."""

    def write_amount(cents):
        side = "DBIT" if cents < 0 else "CRDT"
        return f'<Amt Ccy="EUR">{abs(cents) / 100:.2f}</Amt><CdtDbtInd>{side}</CdtDbtInd>'

    ends = ("OPBD", opening, first), ("CLBD", opening + sum(cents for _, cents in rows), last)
    parts = [
        f"<Bal><Tp><CdOrPrtry><Cd>{code}</Cd></CdOrPrtry></Tp>{write_amount(cents)}"
        f"<Dt><Dt>{day}</Dt></Dt></Bal>"
        for code, cents, day in ends
    ]
    parts += (
        f"<Ntry>{write_amount(cents)}<Sts><Cd>BOOK</Cd></Sts><BookgDt><Dt>{day}</Dt></BookgDt>"
        f"<AddtlNtryInf>Entry of {cents}</AddtlNtryInf></Ntry>"
        for day, cents in rows
    )
    iban = account or Office.open(community.folder).settings.sender.iban.replace(" ", "")
    (path := community.folder.parent / "statement.xml").write_text(
        '<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.08"><BkToCstmrStmt><Stmt>'
        f"<Id>{last}</Id><Acct><Id><IBAN>{iban}</IBAN></Id></Acct>{''.join(parts)}"
        "</Stmt></BkToCstmrStmt></Document>"
    )
    community.run("bank import", path, *(("--account", account) if account else ()))


def enter(community, day, text, *options):
    (path := community.folder.parent / "balances.csv").write_text(text, "utf-8")
    return community.call("opening", path, "--date", day, *options)


def read_cash(community, year):
    """Return the report, after checking the sum that a cash auditor checks."""
    cash = community.json("books", year)["cash"]
    income, expenses = (sum(row["cents"] for row in cash[side]) for side in ("income", "expenses"))
    assert (income, expenses) == (cash["income_cents"], cash["expenses_cents"])
    assert cash["opening_cents"] + income - expenses == cash["closing_cents"]
    return cash


def read_accounts(community, year):
    """Return each account's balances, and its difference at the year's end if that is known."""
    return [
        (
            row["opening_cents"],
            row["closing_cents"],
            row["difference_cents"] if row["is_closing_checked"] else None,
        )
        for row in read_cash(community, year)["accounts"]
    ]


def list_rows(cash, side):
    return [tuple(row.values()) for row in cash[side]]


@pytest.fixture
def new(empty):
    empty.run("init", "--name", "Sonnfeld", "--unsealed")
    settings = empty.folder / "community.toml"
    settings.write_text(with_sender(settings.read_text("utf-8")), "utf-8")
    join(Office.open(empty.folder), MEMBERS)
    return empty


def test_the_first_statement_opens_the_account(new, tmp_path):
    import_camt(new, 50000, "2024-12-01", "2024-12-31", ("2024-12-15", -42727))
    assert read_accounts(new, 2024) == [(50000, 7273, 0)]
    assert read_accounts(new, 2023) == []
    assert read_accounts(new, 2025) == [(7273, 7273, None)]
    text = new.run("books", 2024, "--out", tmp_path / "books")
    assert " ".join(text.split()).count("Bank account €500.00") == 2  # with the trial balance
    assert "Endsaldo 72,73 €" in read_pdf(tmp_path / "books/result.pdf")


def test_payments_are_listed_by_purpose_with_their_vat(community):
    community.import_statement(
        *("20.12.2024;Software;-12,00", "21.12.2024;Abhebung;-30,00"),
        *("22.12.2024;Wer?;5,00", "23.12.2024;Darlehen;100,00"),
    )
    community.run("entry categorize", "E5", "Software", "--vat", "20")
    community.run("entry categorize", "E6", "Transfer", "--neutral")
    community.run("entry categorize", "E8", "Loan", "--neutral")
    community.run("entry add", "Transfer", "--income", "30", "--neutral", "--date", "2024-12-21")
    community.run("entry add", "Postage", "--cost", "2", "--date", "2024-12-22")
    community.run("entry add", "Mistake", "--cost", "9", "--date", "2024-12-22")
    community.run("entry reverse", "C3")
    community.run("bank write-off", "2025-0006", "--accept", "large_write_off")
    first, second = read_cash(community, 2024), read_cash(community, 2025)
    assert list_rows(first, "income") == [
        ("invoices", "", 586),
        ("neutral", "Loan", 10000),
        ("suspense", "", 500),
    ]
    assert list_rows(first, "expenses") == [
        ("credit_notes", "", 864),
        ("other_costs", "Postage", 200),
        ("other_costs", "Software", 1200),
    ]
    assert (list_rows(second, "income"), second["expenses"]) == ([("invoices", "", -466)], [])
    assert second["opening_cents"] == first["closing_cents"] == 8822


def test_without_balances_nothing_is_claimed_until_the_treasurer_enters_them(community):
    assert not read_cash(community, 2024)["accounts"][0]["is_opening_known"]
    assert read_accounts(community, 2024) == [(0, -278, None)]
    enter(community, "2024-12-31", "Bankkonto;97,00")
    assert read_accounts(community, 2024) == [(9978, 9700, None)]  # It would always agree.
    assert read_cash(community, 2024)["accounts"][0]["calculated_from"] == "2024-12-31"
    enter(community, "2024-10-31", "Bank account;100\nAda Moser;3")
    assert read_accounts(community, 2024) == [(10000, 9722, -22)]
    assert community.json("account", "m1", 2024)["lines"][0]["cents"] == 300
    enter(community, "2024-12-31", "Bank account;97.22")
    assert read_accounts(community, 2024) == [(10000, 9722, 0)]
    enter(community, "2024-12-31", "Bank account;")
    assert read_accounts(community, 2024) == [(10000, 9722, None)]


@pytest.mark.parametrize(
    "text", ["Bank;1.250", "Bank;1\nBankkonto;2", "Cash;-1", "Bank;1\nEve;2", f"{SAVINGS};1"]
)
def test_a_wrong_line_changes_nothing(community, text):
    assert enter(community, "2024-10-31", text).code == 2
    assert read_accounts(community, 2024) == [(0, -278, None)]


def test_a_dry_run_and_a_locked_year_take_no_balance(community):
    assert enter(community, "2024-10-31", "Bank;1", "--dry-run").code == 0
    assert enter(community, "2025-02-02", "Bank;1").code == 2
    community.run("lock", 2024)
    assert "year_locked" in enter(community, "2024-10-31", "Bank;1").err
    assert read_accounts(community, 2024) == [(0, -278, None)]


def test_a_later_statement_gives_the_opening_balance_by_calculation(community):
    import_camt(community, 9256, "2025-01-20", "2025-01-31", ("2025-01-25", 100))
    assert read_accounts(community, 2024) == [(10000, 9722, None)]
    assert read_cash(community, 2024)["accounts"][0]["calculated_from"] == "2025-01-24"


def test_an_earlier_statement_moves_the_opening_balance_and_a_gap_shows(new):
    import_camt(new, 50000, "2024-12-01", "2024-12-31", ("2024-12-15", -1000))
    import_camt(new, 20000, "2024-10-01", "2024-10-31", ("2024-10-15", 7000))
    assert read_accounts(new, 2024) == [(20000, 26000, 23000)]
    import_camt(new, 27000, "2024-11-01", "2024-11-30", ("2024-11-15", 23000))
    assert read_accounts(new, 2024) == [(20000, 49000, 0)]


@pytest.mark.parametrize(
    ("statement", "expected"),
    [
        ((400, "2024-12-21", "2025-01-20", ("2024-12-28", 7), ("2025-01-05", 9)), (407, 0)),
        ((400, "2025-01-10", "2025-01-20", ("2025-01-15", 9)), (400, 0)),
        ((450, "2025-01-10", "2025-01-20", ("2025-01-15", 9)), (400, None)),
        ((450, "2025-01-01", "2025-01-20", ("2025-01-15", 9)), (400, 50)),
    ],
    ids=["across New Year", "no entry between", "a gap around New Year", "a gap in December"],
)
def test_the_balance_at_new_year_follows_from_the_next_statement(new, statement, expected):
    import_camt(new, 500, "2024-12-01", "2024-12-20", ("2024-12-15", -100))
    assert read_cash(new, 2024)["accounts"][0]["checked_on"] == "2024-12-20"
    assert read_accounts(new, 2024) == [(500, 400, None)]
    import_camt(new, *statement)
    assert read_accounts(new, 2024) == [(500, *expected)]


def test_two_statements_of_one_day_open_with_the_earlier(new):
    import_camt(new, 500, "2024-12-31", "2024-12-31", ("2024-12-31", -100))
    import_camt(new, 400, "2024-12-31", "2024-12-31", ("2024-12-31", -50))
    assert read_accounts(new, 2024) == [(500, 350, 0)]


def test_each_bank_account_is_checked_by_itself(new):
    import_camt(new, 500, "2024-12-01", "2024-12-31", ("2024-12-15", 100))
    import_camt(new, 100, "2024-12-01", "2024-12-20", ("2024-12-14", -100), account=SAVINGS)
    assert read_accounts(new, 2024) == [(500, 600, 0), (100, 0, None)]
    enter(new, "2024-12-31", f"{SAVINGS};0")
    assert read_accounts(new, 2024) == [(500, 600, 0), (100, 0, 0)]
    assert read_accounts(new, 2025) == [(600, 600, None)]


def test_a_cash_count_shows_a_loss(new):
    new.run("entry add", "Donations", "--income", "50", "--date", "2024-06-01")
    enter(new, "2024-12-31", "Kassa;45")
    assert read_accounts(new, 2024) == [(0, 5000, -500)]
    enter(new, "2023-12-31", "Cash;10")
    assert read_accounts(new, 2024) == [(1000, 6000, -1500)]


def test_an_opening_balance_that_was_entered_by_hand_is_named_until_it_is_undone(new):
    new.run("entry add", "Übertrag", "--income", "500", "--neutral", "--date", "2024-01-01")
    import_camt(new, 50000, "2024-12-01", "2024-12-31", ("2024-12-15", -42727))
    assert read_accounts(new, 2024) == [(50000, 7273, 0), (0, 50000, None)]
    assert read_cash(new, 2024)["possible_duplicate"] == "C1"
    new.run("entry reverse", "C1")
    assert read_cash(new, 2024)["possible_duplicate"] == ""
    import_camt(new, 30000, "2024-11-01", "2024-11-30", ("2024-11-15", 20000))
    assert read_accounts(new, 2024) == [(30000, 7273, 0), (0, 0, None)]
    assert read_accounts(new, 2025) == [(7273, 7273, None)]


def test_a_withdrawal_of_the_whole_opening_balance_is_cash(new):
    import_camt(new, 50000, "2024-12-01", "2024-12-31", ("2024-12-15", -50000))
    new.run("entry categorize", "E1", "Transfer", "--neutral")
    new.run("entry add", "Transfer", "--income", "500", "--neutral", "--date", "2024-12-15")
    assert read_accounts(new, 2024) == [(50000, 0, 0), (0, 50000, None)]
    assert read_cash(new, 2024)["possible_duplicate"] == ""


@pytest.mark.parametrize(("balance", "codes"), [("72.73", []), ("80", ["balance_differs"])])
def test_locking_warns_of_a_year_that_differs_from_the_bank(new, balance, codes):
    import_camt(new, 50000, "2024-12-01", "2024-12-20", ("2024-12-15", -42727))
    new.run("entry categorize", "E1", "Insurance")
    enter(new, "2024-12-31", f"Bank account;{balance}")
    plan = LockYear(2024).plan(Office.open(new.folder), date(2025, 2, 1))
    assert [finding.code for finding in plan.findings] == codes


def test_the_journal_names_documents_and_has_no_english_key(community, tmp_path):
    enter(community, "2025-01-15", "Ada Moser;3")
    community.run("bank write-off", "2025-0006", "--accept", "large_write_off")
    community.run("bank undo", "E5")
    community.run("books", 2025, "--out", tmp_path / "books")
    text = (tmp_path / "books/journal.csv").read_text("utf-8-sig")
    _, *rows = csv.reader(io.StringIO(text), delimiter=";")
    assert all(row[9] for row in rows)
    assert not any(key in text for key in ("reversal", "opening balance", "written off"))
    of_members = [row for row in rows if row[5]]
    assert {row[10] for row in of_members if row[1] == "E4"} == {"2024-0001"}
    assert [row[10] for row in of_members if row[1] == "E5"] == ["2025-0006"] * 2
    assert len({row[9] for row in of_members if row[1] == "E5"}) == 2
