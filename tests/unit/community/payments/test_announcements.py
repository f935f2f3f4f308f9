"""The set-offs and carried amounts that a new document announces."""

from dataclasses import replace
from datetime import date

import pytest
from tests.support.sepa_office import build_office, close_month, configure
from tests.unit.community.payments.test_accounts import (
    ADA,
    BEN,
    SUN,
    list_documents,
    pay,
    set_opening,
)

from gridpact.community.database.invoices import ClosedBill
from gridpact.community.invoicing.types import Document, Line, Vat
from gridpact.community.payments.announcements import announce_accounts

INVOICE, CREDIT = "invoice", "self_billed"


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    """The minimum is 5.00. Ada carries 0.66 after a set-off, Ben 0.01, and Sun a credit of 1.60."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
        office = configure(build_office(tmp_path_factory.mktemp("carried")), minimum_amount=5)
        close_month(office := set_opening(office, "Ada Moser;-0.30"), 6)
    pay(office, BEN, 95)
    return office


def make_draft(office, member, kind, cents, serial=4, **changes):
    """Return a further document for June, after which the member stays for another day."""
    june = list_documents(office, member)[0]
    parties = (june.community, june.member)
    seller, buyer = parties if kind == INVOICE else reversed(parties)
    draft = Document(
        number=f"2026-{serial:04}",
        reference=f"new-{serial}",
        kind=kind,
        issued=date(2026, 7, 11),
        due=date(2026, 7, 25),
        first_day=june.first_day,
        last_day=june.last_day,
        seller=seller,
        buyer=buyer,
        lines=(Line(what="Fee", quantity_milli=0, price_micro=0, net_cents=cents, vat=Vat("O")),),
    )
    return replace(draft, **changes)


def announce(office, member, *drafts):
    """Return each draft's amount due, what it brings forward, and whether it is carried on."""
    bill = ClosedBill(member, 4, list(drafts), None, "2026-06", [])
    announce_accounts(office, [bill])
    return [
        (d.due_cents, [amount.cents for amount in d.brought_forward or ()], bool(d.carried_forward))
        for d in bill.documents
    ]


@pytest.mark.parametrize(
    ("member", "kind", "cents", "expected"),
    [
        (ADA, INVOICE, 433, (499, [66], True)),
        (ADA, INVOICE, 434, (500, [66], False)),
        (BEN, INVOICE, 1, (2, [1], True)),
        (SUN, CREDIT, 339, (499, [-160], True)),
        (SUN, CREDIT, 340, (500, [-160], False)),
        (SUN, INVOICE, -1, (-161, [-160], True)),
        (SUN, INVOICE, -340, (-500, [-160], False)),
        # A correction in the other direction is set off instead.
        (ADA, INVOICE, -30, (0, [], False)),
        (ADA, INVOICE, -66, (0, [], False)),
        (ADA, INVOICE, -67, (-1, [], True)),
        (SUN, CREDIT, -161, (-1, [], True)),
        # An invoice and a credit note that are not overdue are paid separately.
        (ADA, CREDIT, 600, (600, [], False)),
        (SUN, INVOICE, 600, (600, [], False)),
        # Only an invoice with an amount due can announce a direct debit.
        (ADA, CREDIT, -1, (-1, [], True)),
        (ADA, INVOICE, 0, (0, [], False)),
    ],
)
def test_a_document_takes_over_carried_amounts_of_its_direction(
    office, member, kind, cents, expected
):
    assert announce(office, member, make_draft(office, member, kind, cents)) == [expected]


def test_nothing_is_carried_beyond_a_members_last_day(office):
    draft = make_draft(office, ADA, INVOICE, 10, last_day=date(2026, 7, 1))
    assert announce(office, ADA, draft) == [(76, [66], False)]


def test_a_carried_amount_moves_once_and_never_to_a_replacement_or_a_direct_invoice(office):
    organiser = list_documents(office, ADA)[0].community
    drafts = [
        make_draft(office, ADA, INVOICE, 10, 4, organiser=organiser),
        make_draft(office, ADA, INVOICE, 20, 5, replaces="2025-0001"),
        make_draft(office, ADA, INVOICE, 500, 6),
        make_draft(office, ADA, INVOICE, 600, 7),
    ]
    assert announce(office, ADA, *drafts) == [
        (10, [], False),
        (20, [], True),
        (566, [66], False),
        (600, [], False),
    ]


def test_only_the_rest_after_a_new_set_off_is_brought_forward(office):
    correction = make_draft(office, ADA, INVOICE, -40)
    invoice = make_draft(office, ADA, INVOICE, 500, 5)
    assert announce(office, ADA, correction, invoice) == [(0, [], False), (526, [26], False)]
