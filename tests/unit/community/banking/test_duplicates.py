"""Which bank rows count as read before, and what a row's text names."""

from dataclasses import replace
from datetime import date, timedelta

import pytest
from tests.unit.community.banking.books import COMMUNITY, IBANS, document, member

from gridpact.community.banking.duplicates import find_duplicates
from gridpact.community.banking.items import BankRow, Batch, BatchItem, Payment, open_items
from gridpact.community.banking.mentions import Scanner

DAY = date(2026, 6, 15)
PAIR = Batch("B-PAIR", DAY, (BatchItem("R-101", 100, "M-1"), BatchItem("R-102", 200, "M-2")))
SINGLE = Batch("B-SINGLE", DAY, (BatchItem("R-103", 700, "M-3"),))
NUMBERS = "R-101", "R-102", "R-103", "GR-103", "2026-0615", "1-2-3", "1-234", "12-34"
ITEMS = open_items(document(number, member(1), 100) for number in NUMBERS)
ACCOUNTS = (IBANS[0], "m1"), (IBANS[1], "m2")


def make_scanner():
    return Scanner(ITEMS, [PAIR, SINGLE], ACCOUNTS, COMMUNITY.iban)


def row(cents, text="", days=0, **fields):
    return BankRow(DAY + timedelta(days), cents, text, **fields)


def compare(earlier, rows):
    """Return for each row its likeness and the index of its original, or None."""
    payments = {key: old if isinstance(old, Payment) else Payment(old) for key, old in earlier}
    findings = find_duplicates(rows, payments, make_scanner())
    return [
        f"{found.likeness.name} {found.original}" if (found := findings.get(index)) else None
        for index in range(len(rows))
    ]


@pytest.mark.parametrize(
    ("old", "new", "likeness"),
    [
        (row(5, "a"), row(5, "a"), "SAME"),
        (row(5, "a"), row(6, "a"), None),
        (row(5, "a", balance_cents=0), row(5, "a", balance_cents=0), "SAME"),
        (row(5, "a"), row(5, "a", balance_cents=5), "SAME"),
        (row(5, "a", balance_cents=0), row(5, "a", balance_cents=5), "POSSIBLE"),
        (row(5, "R-101", balance_cents=0), row(5, "R-101", balance_cents=5), "POSSIBLE"),
        (row(5, "a", bank_id="1"), row(5, "b", bank_id="1"), "SAME"),
        (row(5, "a", bank_id="1"), row(5, "a", bank_id="2"), None),
        (row(5, "a 1", bank_id="1"), row(5, "a 2", bank_id="2"), None),
        (row(5, "a", bank_id="1"), row(5, "b", bank_id="2"), "POSSIBLE"),
        (row(5, "a", bank_id="1"), row(5, "a"), "SAME"),
        (row(5, "R-101 B-PAIR", bank_id="1"), row(5, "B-PAIR R-101", bank_id="2"), "SAME"),
        (row(5, "R-101 B-PAIR", bank_id="1"), row(5, "R-101", bank_id="2"), "POSSIBLE"),
        (row(5, "R-101 B-PAIR", bank_id="1"), row(5, "B-PAIR", bank_id="2"), "POSSIBLE"),
        (row(5, "R-101 one"), row(5, "R-101 two"), "SAME"),
        (row(5, "R-101"), row(5, "R-102"), None),
        (row(5, "R-101"), row(5, "rent"), "POSSIBLE"),
        (row(5, "rent"), row(5, IBANS[0]), "POSSIBLE"),
        (row(5, "rent for June"), row(5, "rent"), "SAME"),
        (row(5, "rent"), row(5, "rent for June"), "SAME"),
        (row(5, "rent June"), row(5, "june, rent"), "SAME"),
        (row(5, "rent"), row(5, "gift"), "ANONYMOUS"),
        (row(5, "rent"), row(5, "a"), "ANONYMOUS"),
        (row(5, f"{IBANS[0]} rent"), row(5, f"{IBANS[0]} gift"), "SAME"),
        (row(5, "rent", iban="X"), row(5, "gift", iban="X", remittance="a"), "SAME"),
        (
            row(5, "rent", iban="X", remittance="a"),
            row(5, "gift", iban="X", remittance="b"),
            "ANONYMOUS",
        ),
        (row(5, "a", iban="X"), row(5, "a", iban="Y"), None),
        (row(5, "a", iban="X"), row(5, "a"), "SAME"),
        (row(5, IBANS[0]), row(5, IBANS[1]), None),
        (row(5, "R-101 a"), row(5, "R-101 b", 4), "POSSIBLE"),
        (row(5, "R-101 a"), row(5, "R-101 b", -4), "POSSIBLE"),
        (row(5, "R-101 a"), row(5, "R-101 b", 5), None),
        (row(5, "R-101 a"), row(5, "R-101 a", 1), None),
        (row(5, f"R-101 {IBANS[0]}"), row(5, f"R-101 {IBANS[1]}", 1), None),
        (row(5, f"{IBANS[0]} a"), row(5, f"{IBANS[0]} b", 1), "POSSIBLE"),
        (row(5, "a", iban="X"), row(5, "b", 1, iban="X"), "POSSIBLE"),
        (row(5, "a"), row(5, "b", 1), None),
        (row(5, "R-101", bank_id="1"), row(5, "R-101", 1, bank_id="1"), "POSSIBLE"),
        (row(5, "R-101 a", bank_id="1"), row(5, "R-101 b", 1, bank_id="2"), None),
        (row(5, "R-101 a", bank_id="1"), row(5, "R-101 b", 1), "POSSIBLE"),
        (row(300, "total"), row(300, "sum", 1), "POSSIBLE"),
        (row(300, "total"), row(300, "B-PAIR", 1), "COVERED"),
        (row(300, "B-PAIR", bank_id="1"), row(300, "B-PAIR", bank_id="2"), "SAME"),
        (Payment(row(300), (("R-101", 300),)), row(300, "B-PAIR", 1), None),
        (Payment(row(300, days=-90), batch="B-PAIR"), row(300, "B-PAIR"), "COVERED"),
        (row(300, days=-90, batch_id="B-PAIR"), row(300, "B-PAIR"), "COVERED"),
        (row(300, "B-PAIR", -40), row(300, "B-PAIR"), "COVERED"),
        (row(300, "B-PAIR", 41), row(300, "B-PAIR"), None),
    ],
)
def test_two_rows_are_the_same_money_or_not(old, new, likeness):
    assert compare([(7, old)], [new]) == [likeness and f"{likeness} 7"]


@pytest.mark.parametrize(
    ("weaker", "stronger", "new"),
    [
        (row(5, "rent"), row(5, "rent", bank_id="1"), row(5, "rent", bank_id="1")),
        (row(5, "R-101 a"), row(5, "R-101 b"), row(5, "R-101 b")),
        (row(5, "a", bank_id="1"), row(5, "R-101 b"), row(5, "R-101", bank_id="1")),
        (row(5, "rent June"), row(5, "a", bank_id="1"), row(5, "rent", bank_id="1")),
        (row(5, "rent"), row(5, f"{IBANS[0]} gift"), row(5, f"{IBANS[0]} rent")),
    ],
)
def test_the_best_evidence_chooses_the_original(weaker, stronger, new):
    assert compare(enumerate([weaker, stronger]), [new]) == ["SAME 1"]


@pytest.mark.parametrize(
    ("total", "parts", "likeness"),
    [
        (row(300), [row(100, "R-101", 4), row(200, "R-102", 4)], "COVERED"),
        (row(300), [row(100, "R-101", 5), row(200, "R-102", 5)], None),
        (row(300), [row(100, "R-101 B-PAIR", 9), row(200, "R-102 B-PAIR", 9)], "COVERED"),
        (row(300), [row(100, "R-101 B-SINGLE", 1), row(200, "R-102 B-SINGLE", 1)], None),
        (row(300), [row(100, "R-101 R-102")], None),
        (row(300), [row(100, "R-101")], "POSSIBLE"),
        (row(300), [row(100, "R-101", 1)], None),
        (row(700), [row(700, "R-103", 1)], "POSSIBLE"),
        (row(700), [row(700, "R-103")], "COVERED"),
        (row(700), [row(700, "R-103", 1, mandate_id="M-3")], "COVERED"),
        (row(9), [row(4, "a"), row(5, "b")], "POSSIBLE_PART"),
        (row(-9), [row(-4, "a"), row(-5, "b")], "POSSIBLE_PART"),
        (row(9, "R-101"), [row(4, "a"), row(5, "b")], None),
        (row(9), [row(4, "a"), row(5, "b", 1)], None),
        (row(9), [row(10, place="f:7"), row(-1, place="f:7.2")], "POSSIBLE_PART"),
        (row(9), [row(10, bank_id="1"), row(-1, bank_id="1")], "POSSIBLE_PART"),
        (row(9), [row(10, batch_id="1"), row(-1, batch_id="1")], "POSSIBLE_PART"),
        (row(9), [row(10, place="f:7"), row(-1, place="f:8")], None),
    ],
)
def test_a_total_and_its_parts_are_found_in_either_order(total, parts, likeness):
    assert compare([(7, total)], parts) == [likeness and f"{likeness} 7"] * len(parts)
    reverse = likeness and likeness.removesuffix("_PART")
    assert compare(enumerate(parts, 3), [total]) == [reverse and f"{reverse} 3"]


def test_of_two_candidates_for_a_part_the_nearer_one_is_taken():
    parts = [row(100, "R-101", 2), row(100, "R-101", 1), row(200, "R-102", 1)]
    assert compare([(7, row(300))], parts) == [None, "COVERED 7", "COVERED 7"]


def test_an_earlier_row_accounts_for_one_row_only():
    assert compare([(7, row(5))], [row(5), row(5)]) == ["SAME 7", None]
    assert compare([(7, row(300))], [row(300, "B-PAIR", 1), row(300, "a")]) == ["COVERED 7", None]
    parts = [row(100, "R-101"), row(200, "R-102"), row(300, "R-103")]
    assert compare([(7, row(300, "B-PAIR"))], parts) == ["COVERED 7", "COVERED 7", None]
    assert compare([(7, row(5))], []) == []


@pytest.mark.parametrize(
    ("text", "references"),
    [
        ("r 102, r101 and R-102", ("R-102", "R-101")),
        ("R - 101", ("R-101",)),
        ("R -- 101", ()),
        ("R-101R-102", ("R-101", "R-102")),
        ("9R-101A", ("R-101",)),
        ("_R-101", ("R-101",)),
        ("AR-101 ZR-101 R-1019", ()),
        ("G R-103", ("GR-103",)),
        ("2026-0615", ("2026-0615",)),
        ("2026-06-15 20260615", ()),
        ("1-2-3 1-234", ()),
    ],
)
def test_a_reference_is_found_only_where_it_is_unmistakable(text, references):
    assert make_scanner().scan(row(1, text)).references == references


def test_a_reference_is_found_in_any_field_but_not_across_fields():
    scan = make_scanner().scan
    bank_row = row(1, "R", remittance="101 R-102", end_to_end_id="R-103", batch_id="b-pair")
    assert scan(bank_row) == (("R-102", "R-103"), set(), {"B-PAIR"})
    assert scan(row(1, IBANS[0], iban=IBANS[1])).members == {"m2"}


@pytest.mark.parametrize(
    ("changes", "batches"),
    [
        ({}, [PAIR]),
        ({"day": DAY + timedelta(5), "iban": COMMUNITY.iban}, [PAIR]),
        ({"day": DAY + timedelta(6)}, []),
        ({"day": DAY - timedelta(1)}, []),
        ({"day": DAY - timedelta(1), "text": "B-PAIR"}, [PAIR]),
        ({"text": "B-SINGLE"}, []),
        ({"text": "R-101"}, []),
        ({"reason": "AM04"}, []),
        ({"iban": "X"}, []),
    ],
)
def test_a_total_belongs_to_a_batch_by_id_or_by_amount_and_date(changes, batches):
    assert make_scanner().find_batches(replace(row(300), **changes)) == batches
