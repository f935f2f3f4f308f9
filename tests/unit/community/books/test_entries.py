"""Other income and costs reach the result once, and unassigned money stays visible."""

from datetime import date

import pytest


def summarize(community):
    report = community.json("books", 2025)
    other = {row["category"]: row["cents"] for row in report["rows"] if "other" in row["account"]}
    assert sum(row["closing_cents"] for row in report["balances"]) == 0
    return other, report["result_cents"] - 4764, report["vat_payable_cents"] - 953


def test_a_cash_entry_is_added_recategorized_and_reversed(community):
    community.run("entry add", "Postage", "--cost", "12,50", "--vat", "20")
    assert summarize(community) == ({"Postage": -1042}, -1042, -208)
    assert "same day" in community.call("entry add", "Postage", "--cost", "12.5").err
    community.run("entry categorize", "C1", "Office", "--vat", "10")
    assert summarize(community) == ({"Office": -1136}, -1136, -114)
    community.run("entry categorize", "C1", "Loan", "--neutral")
    assert summarize(community) == ({}, 0, 0)
    community.run("entry categorize", "C1", "Office", "--vat", "10")
    assert community.json("entry reverse", "C1")["entries"][0]["state"] == "reversed"
    assert summarize(community) == ({}, 0, 0)
    assert "already reversed" in community.call("entry reverse", "C1").err


def test_an_entry_of_a_locked_year_keeps_its_category(community):
    community.run("entry add", "Postage", "--cost", "12,50")
    community.today = date(2026, 1, 20)
    community.run("lock", "2025", "--accept", "statement_needed")
    assert community.call("entry categorize", "C1", "Office").code == 2
    assert summarize(community)[0] == {"Postage": -1250}


def test_a_bank_entry_is_in_suspense_until_it_has_a_category(community):
    community.import_statement("20.01.2025;Förderung;+600,00", "21.01.2025;Software;-600,00")
    report = community.json("books", 2025)
    assert (report["suspense_entries"], report["suspense_cents"]) == (2, 0)
    assert "2 bank entries" in community.run("books", 2025)
    assert summarize(community) == ({}, 0, 0)
    community.run("entry categorize", "E5", "Grants")
    community.run("entry categorize", "E6", "Software", "--vat", "20")
    assert summarize(community) == ({"Grants": 60000, "Software": -50000}, 10000, -10000)
    assert "incomplete" not in community.run("books", 2025)
    community.run("bank undo", "E6")
    assert summarize(community) == ({"Grants": 60000}, 60000, 0)
    assert community.json("books", 2025)["suspense_cents"] == -60000
    entry = community.json("entry list")["entries"][-1]
    assert (entry["state"], entry["category"]) == ("unassigned", "")


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("entry add", "Rent", "--cost", "1.250"), "not a positive amount"),
        (("entry add", "Rent", "--cost", "0"), "not a positive amount"),
        (("entry add", "Rent", "--cost", "1", "--income", "1"), "either"),
        (("entry add", "Rent", "--cost", "1", "--date", "2025-02-02"), "future"),
        (("entry add", " ", "--cost", "1"), "Give a category"),
        (("entry add", "Rent", "--cost", "1", "--vat", "20", "--neutral"), "no VAT"),
        (("entry categorize", "E1", "Rent"), "pays an invoice"),
        (("entry categorize", "E99", "Rent"), "not found"),
        (("entry reverse", "E1"), "Only cash"),
    ],
)
def test_a_rejected_entry_changes_nothing(community, arguments, message):
    before = (community.folder / "office.sqlite").read_bytes()
    outcome = community.call(*arguments)
    assert (outcome.code, outcome.out) == (2, "")
    assert message in outcome.err
    assert (community.folder / "office.sqlite").read_bytes() == before
