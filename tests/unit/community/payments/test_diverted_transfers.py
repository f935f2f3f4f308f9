"""Incoming money that a decision keeps from its payer's invoice, or that names a credit note."""

from datetime import date

import pytest
from tests.support.sepa_office import ADA_IBAN, BEN_IBAN, NEW_IBAN, SUN_IBAN, edit_members
from tests.unit.apps.web.office_client import clicking, press

from gridpact.community.actions.books.entries import CategorizeEntry
from gridpact.community.actions.payments.bank import BookPayments
from gridpact.community.actions.payments.bookings import book
from gridpact.community.database.bank import State
from gridpact.community.invoicing.references import make_reference
from gridpact.community.office import KEY, Office
from gridpact.community.payments.balances import entries_of
from gridpact.community.views.books.entries import Category
from gridpact.node.signer.keyfile import unlock

TODAY = date(2026, 8, 3)
ADAS, SUNS, BENS = "2026-0001", "2026-0002", "2026-0003"
ROUNDED = f"1,00;Strom;A. M.;{ADA_IBAN}"
"""Ada's transfer for her invoice of 0.96 EUR."""


def write_table(folder, *rows):
    path = folder / "bank.csv"
    lines = (f"{day}.07.2026;{row}" for day, row in enumerate(rows, 17))
    path.write_text("\n".join(["Datum;Betrag;Verwendungszweck;Partnername;IBAN", *lines]))
    return path


def list_warned(office, action):
    findings = action.plan(office, TODAY).findings
    return [item.values["number"] for item in findings if item.code == "transfer_diverted"]


@pytest.fixture(scope="module")
def unpaid(june_folder):
    """The community without a copy, for plans."""
    return Office.open(june_folder)


@pytest.mark.parametrize(
    ("rows", "decision", "warned"),
    [
        ([ROUNDED], {"ignored": ["E1"]}, [ADAS]),
        ([ROUNDED], {"duplicates": ["E1"]}, [ADAS]),
        ([ROUNDED], {"paid": {"E1": BENS}}, [ADAS]),
        ([ROUNDED], {"paid": {"E1": "Ben Kern"}}, [ADAS]),
        ([ROUNDED], {"references": [BENS]}, [ADAS]),
        ([f"1,00;{ADAS};X;{NEW_IBAN}"], {"ignored": ["E1"]}, [ADAS]),
        (["1,00;Strom;MOSER ADA;"], {"ignored": ["E1"]}, [ADAS]),
        ([ROUNDED], {}, []),
        ([ROUNDED], {"paid": {"E1": ADAS}}, []),
        ([ROUNDED], {"paid": {"E1": "Ada Moser"}}, []),
        ([f"1,92;Strom;X;{ADA_IBAN}"], {"paid": {"E1": f"{ADAS},{BENS}"}}, []),
        ([ROUNDED, f"0,96;{ADAS};X;{ADA_IBAN}"], {"ignored": ["E1"]}, []),
        ([f"-{ROUNDED}"], {"ignored": ["E1"]}, []),
        ([f"1,00;Spende;X;{SUN_IBAN}"], {"ignored": ["E1"]}, []),
        ([f"1,00;Spende;Ada Huber;{NEW_IBAN}"], {"ignored": ["E1"]}, []),
    ],
)
def test_a_decision_against_a_payer_with_an_open_invoice_is_asked_about(
    unpaid, tmp_path, rows, decision, warned
):
    assert list_warned(unpaid, BookPayments([write_table(tmp_path, *rows)], **decision)) == warned


def test_either_member_of_a_shared_account_may_be_the_payer(june, tmp_path):
    edit_members(june, (BEN_IBAN, ADA_IBAN))
    assert not list_warned(june, BookPayments([write_table(tmp_path, ROUNDED)], {"E1": BENS}))


def test_a_category_is_asked_about_once(june, tmp_path):
    book(june, [write_table(tmp_path, ROUNDED)], unlock(june.folder / KEY), TODAY)
    action = CategorizeEntry("E1", Category("Donations"))
    assert list_warned(june, action) == [ADAS]
    path = "/office/payments/entries/E1"
    with clicking(june.folder) as client:
        page = press(client, client.get(path), "Book as other income", category="Donations")
        assert entries_of(june)[1].state is State.UNMATCHED
        press(client, page, "Continue anyway")
    assert entries_of(june)[1].state is State.IGNORED
    assert not list_warned(june, action)


@pytest.mark.parametrize(
    ("amounts", "booked"),
    [
        (["1,60"], []),
        (["0,60"], []),
        (["-1,00", "0,60"], [-100]),
        (["-1,60", "1,60"], [-160, 160]),
        (["-1,00", "1,00", "1,00"], [-100, 100]),
    ],
)
def test_only_a_return_is_booked_on_a_credit_note(unpaid, tmp_path, amounts, booked):
    rows = (f"{amount};{make_reference(SUNS)};Sun;{SUN_IBAN}" for amount in amounts)
    report = BookPayments([write_table(tmp_path, *rows)]).plan(unpaid, TODAY).preview.preview()
    assert [entry.row.cents for _, entry in report.changes] == booked
    assert [bool(item.note) for item in report.unmatched] == [True] * (len(amounts) - len(booked))
