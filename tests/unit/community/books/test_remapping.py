"""A corrected mapping of a table's columns takes back the entries that the wrong one stored.

Ben owes 215.47 on invoice 2025-0006, and today is 1 February 2025.
"""

from unittest.mock import patch

import pytest
from tests.unit.community.books.test_inbox_statements import list_new_entries, process

HEADER = "Zqa;Zqb;Zqc (EUR);Zqd (EUR)\n"
FIRST = "15.01.2025;Rechnung 2025-0006 A;;215,47\n16.01.2025;Porto;2,00;\n"
SECOND = "17.01.2025;Rechnung 2025-0006 B;;15,47\n"
SWAPPED = "--column", "4=debit", "--column", "3=credit"
RIGHT = "--column", "3=debit", "--column", "4=credit"


def book(community, rows, *options):
    """Import a table, and return the values of the findings by their codes."""
    path = community.folder.parent / "table.csv"
    path.write_text(HEADER + rows)
    findings = community.json("bank import", path, *options)["findings"]
    return {finding["code"]: finding["values"] for finding in findings}


def list_valid_entries(community):
    return [entry for entry in list_new_entries(community) if entry[1] != "void"]


def test_each_file_is_corrected_when_it_is_read_again(community):
    assert "columns_changed" not in book(community, FIRST, *SWAPPED)
    book(community, SECOND)
    findings = book(community, FIRST, *RIGHT)
    # The wrong entry of the second file must not be booked as a return in the meantime.
    assert list_valid_entries(community) == [
        (-1547, "undone"),
        (21547, "booked"),
        (-200, "unmatched"),
    ]
    assert "columns_changed" in findings
    assert findings["entries_misread"]["entries"] == "E5, E6"
    read = findings["columns_read"]
    assert (read["credit"], read["debit"]) == ("4 (Zqd (EUR))", "3 (Zqc (EUR))")

    assert not process(community, a=(HEADER + FIRST + SECOND).encode())["held"]
    expected = [(21547, "booked"), (-200, "unmatched"), (1547, "unmatched")]
    assert list_valid_entries(community) == expected
    assert community.invoices()["2025-0006"]["open_cents"] == 0

    # Under the old mapping, this refund would read like the postage that is stored correctly.
    assert book(community, "16.01.2025;Porto;;2,00\n").keys() == {"columns_read"}
    assert list_valid_entries(community) == [*expected, (200, "unmatched")]


def test_a_payment_that_was_booked_with_the_wrong_column_is_reversed(community):
    rows = "15.01.2025;Rechnung 2025-0006;100,00;215,47\n16.01.2025;Spende;2,00;2,00\n"
    book(community, rows, "--column", "4=amount", "--direction", "in")
    assert community.invoices()["2025-0006"]["open_cents"] == 0
    book(community, rows, "--column", "3=amount", "--direction", "in")
    assert [cents for cents, _ in list_valid_entries(community)] == [200, 10000]
    assert community.invoices()["2025-0006"]["open_cents"] == 21547


def test_the_question_lists_every_column_with_a_value(community, tmp_path):
    path = tmp_path / "table.csv"
    path.write_text(HEADER.replace("Zqb", "Z" * 50) + FIRST)
    lines = community.call("bank import", path).err.splitlines()
    for parts in (("3", "Zqc", "2,00"), ("4", "Zqd", "215,47")):
        assert any(all(part in line for part in parts) for line in lines)


@pytest.mark.parametrize("stored", [(), ("--column", "4=amount")])
def test_balances_that_an_earlier_release_booked_are_taken_back(community, stored):
    rows = "15.01.2025;Spende 1;12;1012,37\n15.01.2025;Spende 2;12;1024,37\n"
    checks = dict.fromkeys(("is_amount_a_balance", "is_amount_uncertain"), lambda *_: False)
    with patch.multiple("gridpact.community.banking.readers.columns", **checks):
        book(community, rows, *stored, "--direction", "in")
    path = community.folder.parent / "table.csv"
    assert "--column" in community.call("bank import", path, "--direction", "in").err
    assert [cents for cents, _ in list_valid_entries(community)] == [101237, 102437]
    book(community, rows, "--column", "3=amount", "--column", "4=balance")
    assert [cents for cents, _ in list_valid_entries(community)] == [1200, 1200]


@pytest.mark.parametrize("header", ["", "Datum;Verwendungszweck;Betrag\n", "Zqa;Zqb;Zqc\n"])
def test_a_stated_direction_replaces_the_entries_of_the_other_one(community, tmp_path, header):
    path = tmp_path / "costs.csv"
    path.write_text(f"{header}15.01.2025;Rechnung 2025-0006;215,47\n16.01.2025;Porto;2,00\n")
    for direction, sign in [("in", 1), ("out", -1), ("in", 1), ("out", -1), ("out", -1)]:
        community.json("bank import", path, "--direction", direction)
        assert [cents for cents, _ in list_valid_entries(community)] == [sign * 21547, sign * 200]
        assert community.invoices()["2025-0006"]["open_cents"] == 21547 * (sign < 0)
    assert "--direction" in community.call("bank import", path).err
    # The same rows in another file may be real refunds.
    community.json("bank import", path.rename(tmp_path / "refunds.csv"), "--direction", "in")
    assert [cents for cents, _ in list_valid_entries(community)] == [-21547, -200, 21547, 200]


@pytest.mark.parametrize(
    ("amounts", "direction", "is_unused"),
    [
        ("2 -3", "out", True),
        ("+2 -3", "out", True),
        ("+2 -3", "in", False),
        ("+2 3", "out", False),
        ("-2", "out", False),
    ],
)
def test_money_received_despite_the_stated_direction_is_asked_about(
    community, tmp_path, amounts, direction, is_unused
):
    path = tmp_path / "statement.csv"
    path.write_text("Datum;Betrag" + "".join(f"\n16.01.2025;{n},00" for n in amounts.split()))
    findings = community.json(
        "bank import", path, "--direction", direction, "--accept", "direction_unused"
    )["findings"]
    assert ("direction_unused" in [item["code"] for item in findings]) == is_unused


def test_a_reversal_with_a_sign_takes_nothing_back(community, tmp_path):
    path = tmp_path / "statement.csv"
    for amount in ("-2,00", "+2,00"):
        path.write_text(f"Datum;Verwendungszweck;Betrag\n16.01.2025;Porto;{amount}\n")
        community.json("bank import", path)
    assert [cents for cents, _ in list_valid_entries(community)] == [-200, 200]
