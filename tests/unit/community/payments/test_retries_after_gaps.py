"""A member's transfer, a direct debit and its return, in statements that come in any order."""

from datetime import date

import pytest
from tests.support.sepa_office import BEN_IBAN, Run

from gridpact.community.actions.payments.bookings import book
from gridpact.community.office import KEY
from gridpact.community.payments.balances import entries_of
from gridpact.node.signer.keyfile import unlock


def book_file(office, name, text):
    path = office.folder.parent / name
    path.write_text(text, encoding="utf-8")
    book(office, [path], unlock(office.folder / KEY), date(2026, 7, 31))


def book_mt940(office, day, opening_cents, cents, details):
    opening, amount, closing = (
        f"{value // 100},{value % 100:02}"
        for value in (opening_cents, abs(cents), opening_cents + cents)
    )
    lines = [
        ":20:STARTUMS",
        f":25:{office.settings.sender.iban.replace(' ', '')}",
        f":60F:C2607{day}EUR{opening}",
        f":61:2607{day}07{day}{'C' if cents > 0 else 'D'}{amount}NMSCNONREF",
        f":86:{details}",
        f":62F:C2607{day}EUR{closing}",
    ]
    book_file(office, f"{day}.sta", "\n".join(lines))


def send_debit(office):
    cents, reference, _ = next(entry for entry in Run(office, 7, 3).entries() if BEN_IBAN in entry)
    return cents, reference, f"?20EREF+{reference}?21SVWZ+{reference}?31{BEN_IBAN}?32Ben Kern"


@pytest.mark.parametrize("order", [(0, 1, 2), (0, 2, 1), (2, 0, 1)])
@pytest.mark.parametrize("code", ["166", "835"])
def test_a_paid_invoice_is_not_debited_again_in_any_order_of_statements(june, code, order):
    cents, _, details = send_debit(june)
    statements = [
        (15, 0, cents, f"{code}?00GUTSCHRIFT{details}"),
        (17, cents, cents, f"171?00EINZUG{details}"),
        (21, 2 * cents, -cents, f"109?00RUECKLASTSCHRIFT{details}?34906"),
    ]
    for index in order:
        book_mt940(june, *statements[index])
        assert Run(june, 7, 31).entries() == []


def test_a_retry_follows_once_the_missing_statement_is_imported(june):
    cents, reference, details = send_debit(june)
    book_mt940(june, 17, 0, cents, f"171?00EINZUG{details}")
    book_mt940(june, 21, cents + 500, -cents, f"109?00RUECKLASTSCHRIFT{details}?34906")
    held = Run(june, 7, 31)
    assert (held.entries(), "debit_in_statement_gap" in held.codes) == ([], True)
    book_mt940(june, 19, cents, 500, "805?00ABSCHLUSS?20Zinsen")
    assert Run(june, 7, 31).entries() == [(cents, f"{reference}-R2", BEN_IBAN)]


@pytest.mark.parametrize(
    ("details", "is_transfer"),
    [
        ("166?00GUTSCHRIFT?20SVWZ+Strom", True),
        ("171?00EINZUG?20SVWZ+Ueberweisung", False),
        ("/TRTP/SEPA OVERBOEKING/NAME/B KERN/REMI/Stroom", True),
        ("/TRTP/SEPA INCASSO BATCH/PREF/1", False),
    ],
)
def test_mt940_marks_credit_transfers(june, details, is_transfer):
    book_mt940(june, 15, 0, 500, details)
    assert [entry.row.is_transfer for entry in entries_of(june).values()] == [is_transfer]


def test_a_table_marks_credit_transfers_by_their_type_and_not_by_the_payers_text(june):
    rows = [
        "Buchungstag;Buchungstext;Verwendungszweck;Betrag",
        "14.07.2026;GUTSCHR. UEBERWEISUNG;Strom;1,00",
        "15.07.2026;Gutschrift;Überweisung;2,00",
        "16.07.2026;Überweisung;Miete;-3,00",
    ]
    book_file(june, "umsaetze.csv", "\n".join(rows))
    marks = {entry.row.cents: entry.row.is_transfer for entry in entries_of(june).values()}
    assert marks == {100: True, 200: False, -300: False}
