"""Checks that every front end has, and the pages while documents wait for the copy."""

import json
import re
from contextlib import contextmanager
from datetime import date, timedelta
from shutil import copytree

import pytest
from lxml import html
from tests.support import monthly_run as support
from tests.support.monthly_run import AUGUST_3, JULY, JULY_3, JUNE, NUMBERS, open_session
from tests.support.questions import perform
from tests.support.seller_invoices import make_market
from tests.unit.apps.web.office_client import clicking, press, words_of
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials.accounts import Role
from gridpact.community.actions.backups.office_copy import ChooseTarget, ReleaseFiles
from gridpact.community.actions.backups.office_key import new_code
from gridpact.community.actions.backups.target_copier import update_target
from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod
from gridpact.community.actions.corrections.manual_rows import AddManualRow
from gridpact.community.actions.monthly_run.approval import ApproveRun
from gridpact.community.actions.payments.bank import RecordCashPayment
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.requests import Request
from gridpact.community.backups.targets.types import Target
from gridpact.community.database.connection import write_database
from gridpact.community.database.doubtful_columns import save_doubtful_columns
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, Office
from gridpact.community.payments.balances import batches_of, entries_of
from gridpact.community.views.backups.held_documents import find_hidden

RUN = f"/office/closing/{JUNE}/run"


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    return support.build_community(tmp_path_factory.mktemp("checks"))


@pytest.fixture
def own(original, tmp_path):
    return copytree(original, tmp_path / "c")


def do(folder, action, day=JULY_3):
    return perform(action, open_session(folder, day), Request("web", "office"))


def select(page, xpath):
    return html.fromstring(page.text).xpath(xpath)


@contextmanager
def unplugged(folder):
    new_code(folder / KEY, None)
    target = folder.parent / "usb"
    do(folder, ChooseTarget(Target(str(target))))
    drawer = target.rename(folder.parent / "drawer")
    yield
    drawer.rename(target)
    update_target(folder)


def sign_in(client, member):
    site = client.app.state.site
    invitation = site.accounts.invite(member, Role.MEMBER, member, 0)
    account = passwords.find_invited(site.accounts, invitation, 0)
    return site.accounts.begin_session(account, site.now_s())


def read_member_pages(client, token, *more):
    client.cookies["session"] = token
    paths = "/me", "/me/invoices", "/me/statements", "/me?period=month", *more
    pages = [words_of(client.get(path).raise_for_status()) for path in paths]
    return [*pages, client.get("/me/export").json() | {"ledger": None}]


@pytest.mark.parametrize("replaces", [False, True])
def test_held_documents_change_nothing_that_members_see(own, replaces):
    actions = [ApproveRun(JUNE)]
    if replaces:
        do(own, ApproveRun(JUNE))
        actions = [CancelDocument(NUMBERS[0]), CancelDocument(NUMBERS[2]), ClosePeriod(JUNE)]
    with clicking(own, today=JULY_3) as client:
        operator = client.cookies["session"]
        tokens = [sign_in(client, member) for member in ("m1", "m3")]
        with unplugged(own):
            before = [read_member_pages(client, token) for token in tokens]
            for action in actions:
                do(own, action)
            number = find_hidden(own).numbers[-1]
            assert [read_member_pages(client, token) for token in tokens] == before
            # The office shares its caches with the members.
            client.cookies["session"] = operator
            assert number in client.get(f"/office/closing/{JUNE}").text
            client.cookies["session"] = tokens[0]
            assert client.get(f"/me/invoices/{number}").status_code == 404
        assert client.get(f"/me/invoices/{number}").status_code == 200


def test_paid_released_and_damaged_documents_are_visible(own):
    with unplugged(own):
        do(own, ClosePeriod(JUNE))
        do(own, RecordCashPayment(NUMBERS[1], 10, JULY_3))
        assert find_hidden(own).numbers == (NUMBERS[2], NUMBERS[0])
        do(own, ReleaseFiles())
        (own / "documents" / JUNE / f"{NUMBERS[0]}.pdf").write_bytes(b"damaged")
        assert find_hidden(own) is None


def test_the_run_offers_no_held_file(own):
    with unplugged(own), clicking(own, today=JULY_3) as office:
        page = press(office, office.get(RUN), "Approve and issue")
        assert select(page, "//*[@data-step='held']//@href") == ["/office/settings/backups"]
        assert not re.search("print.pdf|/handed|/run/download", page.text)
        assert office.post(f"/office/closing/{JUNE}/handed").status_code == 422


def test_the_run_asks_first_and_lists_the_other_tasks(own):
    with write_database(own) as db:
        save_doubtful_columns(db, ["Name", "Ende"], {"Ende": "to"})
    plan = ApproveRun(JUNE).plan(Office.open(own), JULY_3)
    assert [finding.code for finding in plan.questions] == ["column_doubtful"]
    with clicking(own, today=JULY_3) as office:
        page = office.get(RUN)
        assert select(page, "//*[@id='questions']//li/@data-finding") == ["column_doubtful"]
        buttons = "//ul[@class='list tasks']//@href"
        assert {RUN, *select(page, buttons)} == set(select(office.get("/office"), buttons))
        page = press(office, page, "Leave it as it is")
        assert (page.url.path, select(page, "//*[@id='questions']")) == (RUN, [])


def test_a_script_withdraws_a_file_once_it_accepts_the_question(own):
    do(own, ApproveRun(JUNE))
    file = batches_of(Office.open(own))[0].file
    command = ["community", "bank", "withdraw", str(own), file, "--strict", "--json"]
    command += ["--accept", "file_maybe_sent"]
    (finding,) = json.loads(CliRunner().invoke(app, command).stdout)["findings"]
    assert (finding["code"], finding["level"]) == ("file_maybe_sent", "confirm")
    assert file not in {batch.file for batch in batches_of(Office.open(own))}


def test_the_run_tells_an_earlier_file_from_its_own(own):
    do(own, ClosePeriod(JUNE))
    earlier = {path.name for path in do(own, CreateBankFiles(), AUGUST_3).result.summaries}
    session = open_session(own, AUGUST_3)
    session.now += timedelta(minutes=5)
    perform(ApproveRun(JULY), session, Request("web", "office"))
    names = {batch.file for batch in batches_of(Office.open(own))}
    assert set() < earlier < names
    with clicking(own, today=AUGUST_3) as office:
        page = office.get(f"/office/closing/{JULY}/run")
    for name in names:
        (row,) = select(page, f"//li[@data-step][contains(., '{name}')]")
        state = row.get("data-state"), row.xpath(".//@data-finding")
        assert state == (("", ["file_not_booked"]) if name in earlier else ("wait", []))
        assert ("June 2026" if name in earlier else "July 2026") in " ".join(
            row.text_content().split()
        )


@pytest.mark.parametrize(("cents", "warns"), [(-96, True), (-500, True), (-90, False), (96, False)])
def test_a_debit_that_a_correction_takes_back_is_reported(own, cents, warns):
    do(own, ClosePeriod(JUNE))
    do(own, AddManualRow("1", cents, "Wrong reading", JUNE))
    before = CreateBankFiles().plan(Office.open(own), JULY_3)
    codes = [item.code for item in before.questions]
    assert ("debit_corrected" in codes) == warns
    if cents == -500:  # The remedy leaves nothing of the debit.
        do(own, ClosePeriod(JULY), AUGUST_3)
        after = CreateBankFiles().plan(Office.open(own), AUGUST_3)
        debited = {
            item.iban for batch in after.preview.batches for item in batch.items if item.cents > 0
        }
        assert before.preview.batches[0].items[0].iban not in debited
        assert "debit_corrected" not in {item.code for item in after.findings}


def test_a_form_without_a_preview_asks_about_warnings(own):
    do(own, ClosePeriod(JUNE))
    ((reference, _),) = do(own, RecordCashPayment(NUMBERS[0], 10, JULY_3)).result.payment.parts
    with clicking(own, today=JULY_3) as office:
        page = office.get(f"/office/payments/items/{reference}")
        page = press(office, page, "Record cash payment", amount="0.10", day=str(JULY_3))
        assert select(page, "//@data-finding") == ["cash_repeated"]
        assert len(entries_of(Office.open(own))) == 1
        for _ in range(2):
            press(office, page, "Continue anyway")
    assert len(entries_of(Office.open(own))) == 2


def test_a_seller_sees_no_held_invoice_in_its_name(tmp_path):
    folder = make_market(tmp_path).folder
    day = date(2026, 12, 3)
    with clicking(folder, today=day) as client, unplugged(folder):
        tokens = [sign_in(client, person.id) for person in read_people(folder)]
        before = [read_member_pages(client, token, "/me/sales") for token in tokens]
        assert do(folder, ClosePeriod("2026-11"), day).result.new
        assert [read_member_pages(client, token, "/me/sales") for token in tokens] == before
