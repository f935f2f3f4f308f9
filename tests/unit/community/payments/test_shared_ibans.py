"""Members with one IBAN are asked about once, however the IBAN arrives."""

from datetime import date

import pytest
from tests.support.sepa_office import (
    ADA_IBAN,
    BEN_IBAN,
    NEW_IBAN,
    SUN_IBAN,
    TABLE,
    Run,
    edit_members,
)
from tests.unit.apps.web.office_client import clicking, press
from tests.unit.community.payments.test_accounts import pay_cash

from gridpact import Community
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.members.edits import EditMember, ImportMembers
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.payments.bookings import book
from gridpact.community.actions.questions import LeaveAsItIs
from gridpact.community.members.directory import read_people
from gridpact.community.members.fields import format_member
from gridpact.community.members.sites import Site
from gridpact.community.office import KEY, Office
from gridpact.community.payments.balances import batches_of, read_attempts
from gridpact.community.views.questions import list_questions
from gridpact.node.signer.keyfile import unlock

TODAY = date(2026, 8, 3)
SPACED = "at48 3200 0000 1234 5864"


def list_ids(office):
    questions = list_questions(Office.open(office.folder))
    return [item.id for item in questions if item.finding.code == "shared_iban"]


def warns(office, action):
    findings = action.plan(Office.open(office.folder), TODAY).findings
    return any(item.code == "shared_iban" for item in findings)


def edit_ben(office, **fields):
    (ben,) = (person for person in read_people(office.folder) if person.id == "m3")
    return EditMember(format_member(ben.member, Site()) | fields, ben.id)


@pytest.mark.parametrize(("iban", "is_shared"), [(SPACED, True), (NEW_IBAN, False), ("", False)])
def test_a_table_an_edit_and_a_new_member_are_checked(june, tmp_path, iban, is_shared):
    path = tmp_path / "members.csv"
    path.write_text(TABLE.replace(SUN_IBAN, iban))
    joiner = {"name": "Cleo", "iban": iban, "point-0": "AT" + "7" * 31, "from-0": "2026-09-01"}
    for action in (ImportMembers(path), edit_ben(june, iban=iban, signed="", mandate="")):
        assert warns(june, action) == is_shared
    assert warns(june, EditMember(joiner)) == is_shared


def test_the_question_stays_until_it_is_answered_and_returns_only_for_another_member(june):
    edit_members(june, (BEN_IBAN, ADA_IBAN))
    actions = ClosePeriod("2026-07"), CreateBankFiles()
    assert list_ids(june) == ["shared-iban:m1-m3"]
    assert all(warns(june, action) for action in actions)
    assert not warns(june, edit_ben(june, town="Wels"))

    Community(june.folder).apply(LeaveAsItIs("shared-iban:m1-m3"))
    assert not any(warns(june, action) for action in actions)
    edit_members(june, (ADA_IBAN, NEW_IBAN), (BEN_IBAN, NEW_IBAN))
    assert list_ids(june) == []

    edit_members(june, (BEN_IBAN, ADA_IBAN), (SUN_IBAN, ADA_IBAN))
    Community(june.folder).apply(LeaveAsItIs("shared-iban:m1-m2-m3"))
    edit_members(june, (SUN_IBAN, ADA_IBAN))
    assert list_ids(june) == []


def test_the_pages_show_the_question_and_an_approval_writes_the_files(june):
    edit_members(june, (BEN_IBAN, ADA_IBAN))
    with clicking(june.folder, today=TODAY) as client:
        assert 'data-finding="shared_iban"' in client.get("/office/payments/files").text
        page = client.get("/office/closing/2026-07/run")
        assert "These members have the same IBAN" in page.text
        press(client, page, "Approve without answering")
    assert sum(len(batch.items) for batch in batches_of(june)) == 6
    assert list_ids(june)


def test_an_account_without_a_debit_or_payout_holds_no_file(june):
    edit_members(
        june,
        (f"{BEN_IBAN};M-3;11.01.2026", f"{NEW_IBAN};;"),
        (f"{ADA_IBAN};M-1;10.01.2026", f"{NEW_IBAN};;"),
    )
    assert list_ids(june)
    plan = CreateBankFiles().plan(june, TODAY)
    assert plan.preview.batches
    assert not warns(june, CreateBankFiles())


def book_early_debits(office, *amounts, account=ADA_IBAN):
    """Return how many of the rows stay unmatched, and the cents of the executed debits."""
    rows = [f"06.07.2026;{amount};SEPA-Lastschrift Strom {account}" for amount in amounts]
    path = office.folder.parent / "bank.csv"
    path.write_text("\n".join(["Buchungsdatum;Betrag;Verwendungszweck", *rows]), "utf-8")
    unmatched = book(office, [path], unlock(office.folder / KEY), TODAY).unmatched
    attempts = [attempt for own in read_attempts(office).values() for attempt in own]
    return len(unmatched), sorted(item.item.cents for item in attempts if item.is_booked)


@pytest.mark.parametrize("is_shared", [True, False])
def test_the_amount_tells_the_debits_of_one_account_apart(june, is_shared):
    if is_shared:
        edit_members(june, (BEN_IBAN, ADA_IBAN))
    pay_cash(june, "2026-0001", 30, date(2026, 7, 3))
    pay_cash(june, "2026-0003", 10, date(2026, 7, 3))
    Run(june, 7, 3)
    account = ADA_IBAN if is_shared else f"{ADA_IBAN} {BEN_IBAN}"
    result = book_early_debits(june, "0,86", "0,66", account=account)
    assert result == ((0, [66, 86]) if is_shared else (2, []))


@pytest.mark.parametrize("is_one_paid", [False, True])
def test_equal_debits_of_one_account_are_not_guessed(june, is_one_paid):
    edit_members(june, (BEN_IBAN, ADA_IBAN))
    if is_one_paid:  # The row may be a second payment of that invoice.
        pay_cash(june, "2026-0001", 96, date(2026, 7, 3))
    Run(june, 7, 3)
    assert book_early_debits(june, "0,96") == (1, [])
