"""Incoming money that a decision keeps from its payer's invoice, or that names a credit note."""

import json
from datetime import UTC, date, datetime

import pytest
from tests.support.clock import move_clock
from tests.support.sepa_office import ADA_IBAN, BEN_IBAN, NEW_IBAN, SUN_IBAN, Run, edit_members
from tests.support.trading_community import call, run
from tests.unit.apps.web.office_client import clicking, press

from gridpact.community.actions.books.entries import CategorizeEntry
from gridpact.community.actions.books.other_entries import categorize_entry
from gridpact.community.actions.monthly_run.approval import ApproveRun
from gridpact.community.actions.payments.bank import BookPayments
from gridpact.community.actions.payments.bank_files import CreateBankFiles, check_unmatched_entries
from gridpact.community.actions.payments.bookings import book, undo
from gridpact.community.actions.payments.reminders import Remind
from gridpact.community.database.bank import State
from gridpact.community.findings import Level
from gridpact.community.invoicing.references import make_reference
from gridpact.community.office import KEY, Office
from gridpact.community.payments.balances import entries_of
from gridpact.community.payments.batches import prepare, require_withdrawable
from gridpact.community.payments.diverted_transfers import list_doubtful_transfers
from gridpact.community.views.books.entries import Category
from gridpact.community.views.payments.bank_files import check_files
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


def test_reference_and_name_tell_the_members_of_a_shared_account_apart(june, tmp_path):
    edit_members(june, (BEN_IBAN, ADA_IBAN))
    for row, target, warned in [
        ("1,00;Strom;A. M.", BENS, []),
        ("0,96;Strom;Ada Moser", BENS, [ADAS]),
        ("0,96;Strom;Ada Moser", "Ben Kern", [ADAS]),
        ("1,00;Strom;Ada Moser", BENS, [ADAS]),
        ("0,96;Strom;Ada Moser", ADAS, []),
        ("0,96;Strom Ben Kern;Ada Moser", BENS, []),
        (f"0,96;{BENS};Ada Moser", BENS, []),
        (f"0,96;{BENS};Ada Moser", ADAS, [BENS]),
    ]:
        path = write_table(tmp_path, f"{row};{ADA_IBAN}")
        assert list_warned(june, BookPayments([path], {"E1": target})) == warned, row
    # Ada, who now owes less than Ben, pays exactly his invoice.
    path = write_table(tmp_path, f"0,50;Strom;X;{ADA_IBAN}", f"0,96;Strom;Ada Moser;{ADA_IBAN}")
    assert not list_warned(june, BookPayments([path], {"E1": ADAS, "E2": BENS}))


def decide(office, *files, **decision):
    book(office, files, unlock(office.folder / KEY), TODAY, **decision)


@pytest.mark.parametrize("decision", [{"ignored": ["E1"]}, {"paid": {"E1": BENS}}])
def test_the_doubt_returns_before_the_debit_until_the_entry_is_matched(june, tmp_path, decision):
    decide(june, write_table(tmp_path, f"0,50;Strom;A. M.;{ADA_IBAN}"), **decision)
    assert list_warned(june, CreateBankFiles()) == [ADAS]
    assert list_warned(june, ApproveRun("2026-07")) == [ADAS]
    decide(june, paid={"E1": ADAS})
    assert not list_warned(june, CreateBankFiles())


def test_the_doubt_holds_a_scripts_files_but_not_its_invoices(june, tmp_path):
    decide(june, write_table(tmp_path, ROUNDED), ignored=["E1"])
    move_clock(TODAY)
    done = call("community", "run", june.folder, "2026-07", "--json")
    result = json.loads(done.out)
    assert (done.code, len(result["invoices"]), result["bank_files"]) == (1, 3, [])
    accepted = run("community", "bank", "sepa", june.folder, "--accept=transfer_diverted", "--json")
    assert len(json.loads(accepted)["files"]) == 2


def test_the_doubt_holds_a_reminder_back(june, tmp_path):
    edit_members(june, ("M-1;10.01.2026", ";"))
    decide(june, write_table(tmp_path, ROUNDED), ignored=["E1"])
    assert list_warned(june, Remind()) == [ADAS]
    _, letters, skipped = Remind().plan(june, TODAY).preview
    assert not letters
    assert (ADAS, "may_have_paid") in [(row.number, reason) for row, reason in skipped]
    assert not list_warned(june, CreateBankFiles())  # It has only Ben's debit.
    with clicking(june.folder) as client:
        for path in ("/office/payments", "/office/payments/reminders"):
            assert '"/office/payments/entries/E1"' in client.get(path).text


def test_a_donation_is_settled_for_good(june, tmp_path):
    decide(june, write_table(tmp_path, ROUNDED), ignored=["E1"])
    with clicking(june.folder, today=TODAY) as client:
        page = client.get("/office")
        assert '"/office/payments/entries/E1"' in page.text
        press(client, page, "Leave it as it is")
    assert not list_warned(june, CreateBankFiles())
    undo(june, ["E1"], unlock(june.folder / KEY), TODAY)
    decide(june, ignored=["E1"])
    assert not list_warned(june, CreateBankFiles())


def test_the_doubt_covers_no_later_invoice(july, tmp_path):
    path = write_table(
        tmp_path, ROUNDED, f"0,96;{ADAS};X;{ADA_IBAN}", f"0,96;2026-0004;X;{ADA_IBAN}"
    )
    decide(july, path)
    undo(july, ["E2"], unlock(july.folder / KEY), TODAY)
    decide(july, ignored=["E1"])
    undo(july, ["E3"], unlock(july.folder / KEY), TODAY)
    assert [item.references for item in list_doubtful_transfers(july)] == [(make_reference(ADAS),)]
    decide(july, paid={"E2": ADAS})
    assert not list_doubtful_transfers(july)


def test_an_entry_that_an_earlier_release_has_ignored_raises_no_question(june, tmp_path):
    decide(june, write_table(tmp_path, ROUNDED))
    categorize_entry(june, "E1", Category("Donations"))
    assert not list_warned(june, CreateBankFiles())


def test_only_an_unmatched_cost_is_no_warning(june, tmp_path):
    Run(june, 7, 3)
    rows = ["-0,50;Fee;Bank;", "-4,50;Return;Bank;"]
    for count, level in [(1, Level.NOTE), (2, Level.WARNING)]:
        decide(june, write_table(tmp_path, *rows[:count]))
        assert [item.level for item in check_unmatched_entries(june)] == [level]


@pytest.mark.parametrize(
    ("row", "asks"),
    [
        ("1,00;Strom;K. Lang;", True),
        (ROUNDED, False),  # Only Ada's debit is held back.
        ("0,02;Zinsen;Bank;", False),
        ("500,00;Zuschuss;Land;", False),
    ],
)
def test_a_transfer_of_an_unknown_payer_stops_the_debits(june, tmp_path, row, asks):
    decide(june, write_table(tmp_path, row))
    for action in (CreateBankFiles(), ApproveRun("2026-07")):
        findings = action.plan(june, TODAY).findings
        levels = [item.level for item in findings if item.code == "unmatched_entries"]
        assert levels == [Level.CONFIRM if asks else Level.WARNING]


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
    assert list_warned(june, CreateBankFiles()) == [ADAS]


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


@pytest.mark.parametrize("payer", [f"A. M.;{ADA_IBAN}", "A. M.;"])
def test_an_earlier_transfer_is_not_taken_for_the_only_debit_of_a_file(june, tmp_path, payer):
    edit_members(june, ("M-3;11.01.2026", ";"))
    decide(june, write_table(tmp_path, f"0,96;Strom;{payer}"), ignored=["E1"])
    prepare(june, datetime(2026, 8, 3, 9, tzinfo=UTC))
    decide(june, paid={"E1": ADAS})
    ((file, findings),) = check_files(june).items()
    assert [finding.code for finding in findings] == ["payment_settled"]
    assert [len(batch.items) for batch in require_withdrawable(june, file)] == [1]
