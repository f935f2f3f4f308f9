"""The to-do list, the member's pages and the documents state what the records say."""

import shutil
from dataclasses import replace
from datetime import date

import msgspec
import pytest
from msgspec import UNSET
from tests.support.community_folder import BEN, day_file, join, new_office, statement, take
from tests.support.monthly_run import noon, open_session
from tests.support.questions import perform
from tests.support.sepa_office import BEN_IBAN, TABLE, close_month, configure
from tests.unit.apps.web.office_client import clicking, press

from gridpact.apps.web.member.payment_state import describe_payment
from gridpact.apps.web.office.billing import tasks as billing
from gridpact.apps.web.office.payments import tasks as payments
from gridpact.community.actions.billing.issuance.issue import total_nano
from gridpact.community.actions.billing.issuance.lost_documents import Sources
from gridpact.community.actions.monthly_run.approval import ApproveRun, FetchBankFile
from gridpact.community.actions.payments.bank import BookPayments
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.actions.requests import Request
from gridpact.community.billing.issue_log import read_bills
from gridpact.community.invoicing.labels import name_amount_due
from gridpact.community.invoicing.pdf import page_of
from gridpact.community.office import Office
from gridpact.community.payments.balances import batches_of
from gridpact.community.views.payments.bank_files import list_undownloaded
from gridpact.community.views.snapshot import CommunitySource
from gridpact.core.codec import sha256
from gridpact.energy.tables.calendar import days_between
from gridpact.ledger.days.types import IssuedDocument

MEMBERS = TABLE.replace(f"{BEN_IBAN};M-3;11.01.2026", ";;")
"""Ben has no IBAN."""
DECEMBER = date(2026, 12, 17)


@pytest.fixture(autouse=True)
def _empty_pdfs(monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    parent = tmp_path_factory.mktemp("promises")
    office = configure(new_office(parent, MEMBERS), creditor_id='"AT61ZZZ01234567890"')
    take(
        office, *(day_file(parent, day, ben=True) for day in (date(2026, 6, 30), date(2026, 7, 1)))
    )
    return office.folder


@pytest.fixture
def office(original, tmp_path):
    return Office.open(shutil.copytree(original, tmp_path / "c"))


def do(office, action, day=DECEMBER):
    return perform(action, open_session(office.folder, day), Request("web", "office"))


def count_tasks(section, office, day=DECEMBER):
    """Return the count in each task's title, by the task's page and icon."""
    tasks = section.list_tasks(CommunitySource(office.folder).read(), noon(day))
    return {(task.path, task.icon): task.title.parameters.get("count") for task in tasks}


def find_invoice(office, period, name):
    documents = (item for bill in read_bills(office, period) for item in bill.documents)
    return next(item for item in documents if item.member.name == name)


def test_files_stay_on_the_to_do_list_until_they_are_downloaded(office):
    do(office, ApproveRun("2026-06"), date(2026, 8, 2))
    do(office, ApproveRun("2026-07"), date(2026, 8, 3))
    task, names = ("/office/payments/files", "bank"), list_undownloaded(office)
    assert names == {batch.file for batch in batches_of(office)}
    assert count_tasks(payments, office)[task] == len(names) == 4
    do(office, FetchBankFile("2026-07", batches_of(office)[0].id))
    assert count_tasks(payments, office)[task] == 3


def test_undelivered_documents_of_all_periods_are_on_the_to_do_list(tmp_path):
    # Ada and Sun take part for a day in each of four months.
    header, ada, sun, _ = TABLE.splitlines()
    days = [date(2026, month, 15) for month in range(6, 10)]
    spans = (f"{day:%d.%m.%Y};{day:%d.%m.%Y}" for day in days)
    rows = [row.replace("30.06.2026;01.07.2026", span) for span in spans for row in (ada, sun)]
    office = new_office(tmp_path, "\n".join([header, *rows]))
    take(office, *(day_file(tmp_path, day) for day in days))
    for day in days:
        close_month(office, day.month)
    assert count_tasks(billing, office)["/office/closing/2026-06", "invoice"] == 8


def test_a_refund_without_an_iban_asks_for_one_until_it_is_entered(office):
    close_month(office, 6)
    reference = find_invoice(office, "2026-06", "Ben Kern").reference
    path = statement(office.folder.parent, (reference, "6,04"))
    do(office, BookPayments([path], references=[reference]))
    item = f"/office/payments/items/{reference}"
    with clicking(office.folder, today=DECEMBER) as client:
        page = client.get(item)
        assert 'data-finding="payment_left_out"' in page.text
        assert "next payout refunds" not in press(client, page, "Confirm the refund").text
        assert 'href="/office/members/m3/edit"' in client.get(item).text
    assert count_tasks(payments, office)[item, "bank"] == 1
    join(office, TABLE)
    assert (item, "bank") not in count_tasks(payments, office)


def test_an_open_document_of_a_rehearsal_asks_for_nothing(office):
    close_month(office, 6)
    snapshot = CommunitySource(office.folder).read()
    invoice = find_invoice(office, "2026-06", "Ben Kern")
    assert describe_payment(snapshot, "m3", invoice).transfer_cents == 96
    state = describe_payment(snapshot, "m3", replace(invoice, rehearsal=True))
    assert (state.transfer_cents, [detail.parameters for detail in state.details]) == (0, [{}])


def test_a_document_states_the_days_of_a_member_who_joins_or_leaves(office):
    close_month(office, 6)
    invoice = find_invoice(office, "2026-06", "Ben Kern")
    assert invoice.held_days == (date(2026, 6, 30),) * 2
    earlier = replace(invoice, held_days=UNSET)
    assert page_of(invoice)["facts"] != page_of(earlier)["facts"]
    # An earlier release's document has no such days, and can still be recovered by its hash.
    entry = IssuedDocument(sha256(msgspec.json.encode(earlier)), total_nano(earlier))
    assert Sources([]).prove(entry, invoice, []) == earlier


def test_an_invoice_that_is_set_off_states_the_remaining_debt(office):
    close_month(office, 6)
    # Less sun on 30 June takes back half of what Ben owes, and he turns out to have left then.
    take(office, day_file(office.folder.parent, date(2026, 6, 30), sun=1, ben=True))
    join(
        office,
        MEMBERS.replace(f"{BEN};Verbrauch;30.06.2026;01.07.", f"{BEN};Verbrauch;30.06.2026;30.06."),
    )
    close_month(office, 7)
    last = find_invoice(office, "2026-07", "Ben Kern")
    assert (last.total_cents, last.due_cents, last.earlier_cents) == (-48, 0, 48)
    assert page_of(last)["account"]
    without_debt = replace(last, earlier_cents=UNSET)
    assert name_amount_due(last, "nothing") != name_amount_due(without_debt, "nothing")


@pytest.mark.parametrize(
    ("estimate", "code"), [(True, "estimated_days"), (False, "incomplete_days")]
)
def test_a_day_with_a_gap_is_either_estimated_or_incomplete(tmp_path, estimate, code):
    office = new_office(tmp_path)
    files = [day_file(tmp_path, day) for day in days_between(date(2026, 11, 1), date(2026, 11, 3))]
    rows = files[1].read_text("utf-8").splitlines()
    files[1].write_text("\n".join(rows[:10] + rows[13:]), "utf-8")
    plan = ImportReadings(files, estimate=estimate).plan(office, DECEMBER)
    assert {item.code for item in plan.findings} & {"estimated_days", "incomplete_days"} == {code}
    assert (date(2026, 11, 2) in plan.preview.settled) == estimate
    assert not any("copied" in str(note) for note in plan.preview.about_files)
