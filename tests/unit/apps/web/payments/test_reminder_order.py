"""The bank statement, and the matching of its payments, come before a reminder."""

from datetime import date, timedelta

from tests.support.community_folder import KEY, unlock
from tests.support.monthly_run import noon, open_session
from tests.support.questions import perform
from tests.support.sepa_office import ADA_IBAN, Run, configure, edit_members
from tests.unit.apps.web.office_client import clicking
from tests.unit.apps.web.payments.conftest import TODAY
from tests.unit.apps.web.payments.test_payment_pages import PATH, REMINDERS, find_letters
from tests.unit.community.views.billing.test_checks import NEW_IBAN, load

from gridpact.apps.web.office.payments.tasks import list_tasks
from gridpact.community.actions.payments.bookings import book
from gridpact.community.actions.payments.reminders import Remind
from gridpact.community.actions.requests import Request
from gridpact.community.office import Office
from gridpact.community.views.snapshot import CommunitySource

STATEMENTS = f"{PATH}/statements"


def look(folder, today=TODAY):
    """Return the step that the tasks ask for, and the number of letters that the form selects."""
    paths = {task.path for task in list_tasks(CommunitySource(folder).read(), noon(today))}
    with clicking(folder, today=today) as office:
        return paths & {STATEMENTS, REMINDERS}, len(find_letters(office.get(REMINDERS)))


def list_codes(folder):
    return [finding.code for finding in Remind().plan(Office.open(folder), TODAY).findings]


def test_each_reminder_needs_a_statement_that_covers_the_last_deadline(june):
    office = Office.open(june)
    assert look(june) == ({STATEMENTS}, 0)
    load(office, "07-16", 0, 0)
    assert look(june) == ({STATEMENTS}, 0)
    load(office, "07-17", 0, 0)
    assert look(june) == ({REMINDERS}, 1)
    assert "statement_needed" not in list_codes(june)
    perform(Remind(3), open_session(june, TODAY), Request("python", "test"))
    assert look(june, TODAY + timedelta(4)) == ({STATEMENTS}, 0)
    load(office, "07-23", 0, 0)
    assert look(june, TODAY + timedelta(4)) == ({REMINDERS}, 1)


def test_a_later_statement_or_one_of_another_account_covers_nothing(june):
    office = Office.open(june)
    load(office, "07-19", 0, 0)
    load(office, "07-17", 500, 0, NEW_IBAN, account=NEW_IBAN)
    assert look(june) == ({STATEMENTS}, 0)


def test_a_script_gets_its_letters_with_a_warning(june):
    plan = Remind().plan(Office.open(june), TODAY)
    assert [letter.member for letter in plan.preview.letters] == ["m3"]
    assert ("statement_needed", "warning") in [(item.code, item.level) for item in plan.findings]


def test_a_community_without_a_bank_account_needs_no_statement(june):
    configure(Office.open(june), iban='""')
    assert look(june) == ({REMINDERS}, 2)
    assert "statement_needed" not in list_codes(june)


def test_no_invoice_that_an_unmatched_transfer_names_is_reminded_or_debited(june, tmp_path):
    office, path = Office.open(june), tmp_path / "bank.csv"
    edit_members(office)
    path.write_text(
        f"Date,Amount,Name,IBAN,Reference\n2026-07-18,1.50,Ada,{ADA_IBAN},2026-0001 2026-0003\n"
    )
    assert book(office, [path], unlock(june / KEY), date(2026, 7, 20)).unmatched
    plan = Remind().plan(office, TODAY)
    assert {row.number: reason for row, reason in plan.preview.skipped} == {
        "2026-0001": "unassigned_payment",
        "2026-0003": "unassigned_payment",
    }
    assert look(june) == (set(), 0)
    assert Run(office, 7, 20).entries() == []
