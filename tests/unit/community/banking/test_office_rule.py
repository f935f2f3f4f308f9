"""The office books on two of reference, IBAN and amount, and finds rows that it has read before."""

from dataclasses import replace
from datetime import date, timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.unit.community.banking.books import IBANS, document, member

from gridpact.community.banking import BankRow, Batch, BatchItem, Payment, match
from gridpact.community.banking.duplicates import find_duplicates
from gridpact.community.banking.matching import Matcher, accept_two_of_three

DAY = date(2027, 2, 15)
DOCUMENTS = [
    document("2027-0007", member(1), 1007, reference="RF4120270007"),
    document("2027-0131", member(2), 1131),
    document("2027-0215", member(3), 2500, kind="self_billed"),
]
FIRST, SECOND, CREDIT = (each.reference for each in DOCUMENTS)
BATCH = Batch("20270215-0a1b2c", DAY, (BatchItem(FIRST, 1007, "M1"), BatchItem(SECOND, 1131, "M2")))
STRANGER = "AT641904300234573244"


def row(cents, text, days=0, **fields):
    return BankRow(DAY + timedelta(days), cents, text, **fields)


@pytest.mark.parametrize(
    ("bank_row", "parts"),
    [
        (row(1007, "rf41 2027 0007"), {FIRST: 1007}),
        (row(1007, "Rechnung 2027/0007", iban=STRANGER), {FIRST: 1007}),
        (row(500, "2027-0007", iban=IBANS[0]), {FIRST: 500}),
        (row(1007, "Strom", iban=IBANS[0]), {FIRST: 1007}),
        (row(1007, f"{IBANS[0]} Strom bis 2027-01-31"), {FIRST: 1007}),
        (row(-2550, "2027-0215", charge_cents=-50), {CREDIT: -2500}),
        (row(-1307, "2027-0007", reason="AM04"), {FIRST: -1007}),
        (row(2138, BATCH.id, days=30), {FIRST: 1007, SECOND: 1131}),
        (row(2138, "Sammler", days=1), {FIRST: 1007, SECOND: 1131}),
        (row(500, "2027-0007"), None),
        (row(500, "Strom", iban=IBANS[0]), None),
        (row(1007, "Strom"), None),
        (row(1007, "2027-0007", iban=IBANS[1]), None),
        (row(1007, f"2027-0007 {IBANS[0]}", iban=IBANS[1]), None),
        (row(1007, "RF42 2027 0007"), None),
        (row(1007, "am 15.02.2027 00:07"), None),
        (row(1131, "bis 20270131"), None),
        (row(-1307, "2027-0007"), None),
        (row(-48_000, "2027-0007", iban=IBANS[0]), None),
        (row(-48_000, "2027-0215", iban=IBANS[2]), None),
        (row(2138, "Spende", iban=STRANGER), None),
        (row(2138, "Sammler", days=30), None),
    ],
)
def test_two_of_three_must_agree_and_none_may_contradict(bank_row, parts):
    payment = Matcher(DOCUMENTS, [], [BATCH]).match(bank_row, accept_two_of_three)
    assert (payment and dict(payment.parts)) == parts


PAID = row(1007, "2027-0007", iban=IBANS[0])
TOTAL = row(2138, BATCH.id)
PARTS = [row(1007, "2027-0007"), row(1131, "2027-0131")]


@pytest.mark.parametrize(
    ("earlier", "rows", "expected"),
    [
        ([PAID], [PAID, PAID], ["known", "new"]),
        ([PAID], [row(1007, "SVWZ+RF4120270007", bank_id="1")], ["known"]),
        ([replace(PAID, bank_id="1")], [replace(PAID, bank_id="2")], ["new"]),
        ([replace(PAID, bank_id="1")], [row(1007, "Re 2027-0007", bank_id="X")], ["ask"]),
        ([PAID], [replace(PAID, iban=STRANGER)], ["new"]),
        ([PAID], [row(1007, "2027-0131")], ["new"]),
        ([PAID], [row(1007, "Gutschrift")], ["ask"]),
        ([PAID], [row(1007, "Gutschrift"), PAID], ["new", "known"]),
        ([PAID], [row(1007, "Valuta 2027-0007", days=1)], ["ask"]),
        ([PAID], [replace(PAID, day=DAY + timedelta(1))], ["new"]),
        ([row(-420, "Entgelt")], [row(-420, "805 Entgelt Februar")], ["known"]),
        ([row(-420, "Entgelt")], [row(-420, "Porto")], ["ask"]),
        ([TOTAL], [row(2138, f"Sammler {BATCH.id}", days=9)], ["known"]),
        ([TOTAL], PARTS, ["known", "known"]),
        ([TOTAL], PARTS[:1], ["ask"]),
        ([TOTAL], [row(1007, "2027-0007", days=9, batch_id=BATCH.id)], ["known"]),
        ([TOTAL], [TOTAL, PARTS[0]], ["known", "new"]),
        (PARTS, [TOTAL], ["known"]),
        (PARTS[:1], [TOTAL], ["ask"]),
    ],
)
def test_rows_are_known_new_or_in_doubt(earlier, rows, expected):
    scanner = Matcher(DOCUMENTS, [], [BATCH]).scanner
    findings = find_duplicates(rows, dict(enumerate(map(Payment, earlier))), scanner)
    verdicts = {index: "known" if hit.is_certain else "ask" for index, hit in findings.items()}
    assert [verdicts.get(index, "new") for index in range(len(rows))] == expected


def test_match_takes_neither_a_date_nor_a_batch_id_for_a_reference():
    parts = [replace(part, text=f"{BATCH.id} | {part.text}") for part in PARTS]
    matches = match([*parts, row(5, "bis 2027-01-31")], DOCUMENTS, [], [BATCH])
    assert dict(payment.parts[0] for payment in matches.payments) == {FIRST: 1007, SECOND: 1131}
    assert len(matches.unmatched) == 1
    assert match([TOTAL], DOCUMENTS, matches.payments, [BATCH]).known == 1


def test_match_tells_files_of_one_name_apart_but_not_the_parts_of_an_entry():
    file = [replace(PAID, place=place) for place in ("a.xml:2", "a.xml:2.2")]
    matches = match(file * 2, DOCUMENTS)
    assert (len(matches.payments), matches.known) == (2, 2)


@given(
    st.lists(st.tuples(st.integers(0, 2), st.sampled_from([500, 1007]), st.integers(0, 1))),
    st.lists(st.tuples(st.integers(0, 2), st.integers(0, 2), st.booleans()), max_size=5),
)
def test_overlapping_downloads_in_two_formats_yield_each_transaction_once(transfers, downloads):
    scanner, stored, covered = Matcher(DOCUMENTS, [], []).scanner, {}, set()
    for first, last, is_camt in downloads:
        rows = [
            row(cents, f"Ustrd {DOCUMENTS[payer].number}", day, bank_id=f"B{n}", iban=IBANS[payer])
            if is_camt
            else row(cents, f"Gutschrift | {DOCUMENTS[payer].number}", day)
            for n, (day, cents, payer) in enumerate(transfers)
            if first <= day <= last
        ]
        covered.update(range(first, last + 1))
        findings = find_duplicates(rows, stored, scanner)
        for index, bank_row in enumerate(rows):
            if index not in findings or not findings[index].is_certain:
                stored[len(stored)] = Payment(bank_row)
    expected = [(DAY + timedelta(day), cents) for day, cents, _ in transfers if day in covered]
    assert sorted((each.row.day, each.row.cents) for each in stored.values()) == sorted(expected)
