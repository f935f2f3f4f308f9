"""The monthly run: its page, its e-mails to the treasurer, automatic closing and resumption."""

import json
import re
from datetime import date, timedelta
from shutil import copytree

import pytest
from tests.support import monthly_run as support
from tests.support.clock import move_clock
from tests.support.community_folder import set_email, statement
from tests.support.monthly_run import (
    ADDRESS,
    AUGUST_3,
    JULY,
    JULY_3,
    JUNE,
    MEMBERS,
    NUMBERS,
    TREASURER,
    list_amounts,
    list_invoiced_addresses,
    list_mails,
    list_numbers,
    noon,
    open_session,
    poll,
)
from tests.support.questions import perform
from tests.support.seller_invoices import make_market
from tests.support.sepa_office import configure, edit_members
from tests.unit.apps.web.office_client import clicking, press, send_files, words_of
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.apps.web.credentials.accounts import FILE, Accounts, Role
from gridpact.community.actions.backups.folders import back_up
from gridpact.community.actions.backups.office_copy import ChooseTarget, ReleaseFiles
from gridpact.community.actions.backups.office_key import new_code
from gridpact.community.actions.backups.schedule import SCHEDULE
from gridpact.community.actions.backups.target_copier import update_target
from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod
from gridpact.community.actions.monthly_run import steps
from gridpact.community.actions.monthly_run.approval import ApproveRun
from gridpact.community.actions.questions import LeaveAsItIs
from gridpact.community.actions.requests import Request
from gridpact.community.backups.restore import confirm_restore
from gridpact.community.backups.targets.types import Target
from gridpact.community.billing.run_log import read_runs
from gridpact.community.database.connection import write_database
from gridpact.community.database.doubtful_columns import save_doubtful_columns
from gridpact.community.json_lists import write_list
from gridpact.community.office import KEY, Office
from gridpact.community.payments.balances import batches_of
from gridpact.community.readings.inbox import HELD, INBOX, HeldFile, Reason
from gridpact.core.errors import InputError

RUN, NEXT_RUN = f"/office/closing/{JUNE}/run", f"/office/closing/{JULY}/run"
APPROVE, DEBITS = "Approve and send", ["0.96", "0.96"]


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    return support.build_community(tmp_path_factory.mktemp("run"))


@pytest.fixture
def server():
    with support.serve_mail() as server:
        yield server


@pytest.fixture
def own(original, tmp_path, server):
    return support.copy_community(original, tmp_path, server)


def change(folder, **settings):
    configure(Office.open(folder), **settings)


def do(folder, action, day=JULY_3):
    return perform(action, open_session(folder, day), Request("web", "office"))


def interrupt(folder, step):
    """Approve June, and stop like a crash when a step begins."""

    def crash(*_):
        raise KeyboardInterrupt

    with pytest.MonkeyPatch.context() as patch:
        if step == "issue":
            patch.setattr(steps, "_issue", crash)
        else:
            patch.setitem(steps._LATER_STEPS, step, crash)
        with pytest.raises(KeyboardInterrupt):
            do(folder, ApproveRun(JUNE))


def read_states(page):
    return dict(re.findall(r'data-step="([^"]+)" data-state="([^"]*)"', page.text))


def write_debits_statement(folder):
    items = [item for batch in batches_of(Office.open(folder)) for item in batch.items]
    path = statement(folder.parent, *((item.reference, "0,96") for item in items if item.cents > 0))
    path.write_text(path.read_text().replace("10.12.2026", "17.07.2026"))
    return path


def test_one_page_leads_from_the_e_mail_to_the_payout_file(own, server):
    change(own, payout_after_collection="true")
    for _ in range(2):
        poll(own, noon(JULY_3))
    (mail,) = list_mails(server, TREASURER)
    assert f"{ADDRESS}{RUN}" in mail.get_content()
    assert not re.search("Ada|Ben|Sun|€", mail["subject"] + mail.get_content())
    with clicking(own, today=JULY_3) as office:
        assert f'href="{RUN}"' in office.get("/office").text
        page = office.get("/office/closing/run")
        assert (page.url.path, "Ada" in words_of(page)) == (RUN, False)
        done = press(office, page, APPROVE)
        assert (list_numbers(own), list_invoiced_addresses(server)) == (NUMBERS, MEMBERS)
        assert read_states(done) == {
            **dict.fromkeys(("issue", "send", "backup"), "ok"),
            "debits": "wait",
            "statement": "",
            "left-out": "",
        }
        assert "not downloaded" in words_of(office.get("/office"))
        assert press(office, done, "Download debit file").content.count(b"<InstdAmt") == 2
        assert "not downloaded" not in words_of(office.get("/office"))
        assert "period_billed" in press(office, page, APPROVE, request_id="again").text
        assert office.post(f"{RUN}/download", data={"batch": "unknown"}).status_code == 422
    assert (list_amounts(own), list_amounts(own, "payout")) == (DEBITS, [])
    assert len(list(own.parent.glob("backups/c-*"))) == 1
    with clicking(own, today=date(2026, 7, 20)) as office:
        assert f'href="{RUN}"' in office.get("/office").text
        assert office.post(f"{RUN}/statement", files={"other": b""}).status_code == 422
        page = send_files(office, f"{RUN}/statement", write_debits_statement(own))
        assert (page.url.path, read_states(page)["debits"]) == (RUN, "ok")
        poll(own, noon(date(2026, 7, 21)))
        assert "ready for the bank" in list_mails(server, TREASURER)[1]["subject"]
        assert "plan_outdated" in press(office, page, "Download payout file", preview="old").text
        first, again = (press(office, page, "Download payout file").content for _ in range(2))
        assert (again, b">1.60<" in first, list_amounts(own, "payout")) == (first, True, ["1.60"])
    with clicking(own, today=AUGUST_3) as office:
        page = office.get(NEXT_RUN)
        assert "Members pay €1.92 June 2026: €1.92" in words_of(page)
        assert "data-finding" not in page.text


def test_an_approval_of_other_documents_changes_nothing(own, server):
    with clicking(own, today=JULY_3) as office:
        page = office.get(RUN)
        assert "plan_outdated" in press(office, page, APPROVE, seen="").text
        change(own, fee_per_month=2)
        assert "plan_outdated" in press(office, page, APPROVE).text
    assert (read_runs(own), list_numbers(own), server.taken) == ({}, [], [])


def test_a_statement_that_pays_no_invoice_gets_its_preview(own):
    with clicking(own) as office:
        page = send_files(office, f"{RUN}/statement", statement(own.parent, ("Rent", "500,00")))
    assert page.url.path.startswith("/office/payments/statements/")


def test_debits_wait_for_last_months_statement_or_a_confirmation(own, server):
    do(own, ApproveRun(JUNE))
    change(own, close_automatically="true")
    poll(own, noon(AUGUST_3))
    assert list_numbers(own) == NUMBERS
    assert "1 finding" in list_mails(server, TREASURER)[0].get_content()
    with clicking(own, today=AUGUST_3) as office:
        page = press(office, office.get(NEXT_RUN), APPROVE)
        assert 'data-finding="statement_needed"' in page.text
        assert (len(list_numbers(own)), list_amounts(own)) == (6, DEBITS)
        assert press(office, page, "Create SEPA files").url.path == NEXT_RUN
    assert list_amounts(own) == 2 * DEBITS


def test_debits_wait_for_a_statement_that_the_inbox_holds(own):
    (own / INBOX).mkdir()
    path = statement(own / INBOX, ("Ada Moser", "0,96"))
    write_list(own / HELD, [HeldFile(path.name, "", Reason.STATEMENT_RESTORE, [])])
    outcome = do(own, ApproveRun(JUNE))
    assert {"statement_held", "files_wait"} <= {finding.code for finding in outcome.findings}
    assert (outcome.result.undone, list_amounts(own)) == (["files"], [])


def test_a_period_without_findings_closes_by_itself(own, server):
    change(own, close_automatically="true")
    accounts = Accounts(own / FILE)
    for name, role in (("eva@example.org", Role.OPERATOR), ("audit@example.org", Role.AUDITOR)):
        accounts.invite(name, role, "", 0)
    accounts.close()
    poll(own, noon(JULY_3), can_write=False)
    assert list_numbers(own) == []
    for _ in range(2):
        poll(own, noon(JULY_3))
    assert (list_numbers(own), list_amounts(own)) == (NUMBERS, DEBITS)
    (mail,) = list_mails(server, "eva@example.org")
    assert (f"{ADDRESS}{RUN}" in mail.get_content(), len(server.taken)) == (True, 4)


def test_an_open_question_keeps_a_period_from_closing_by_itself(own):
    change(own, close_automatically="true")
    with write_database(own) as db:
        save_doubtful_columns(db, ["Name", "Ende"], {"Ende": "to"})
    poll(own, noon(JULY_3))
    assert list_numbers(own) == []
    do(own, LeaveAsItIs("column:Ende"))
    poll(own, noon(JULY_3))
    assert list_numbers(own) == NUMBERS


def test_a_backlog_is_announced_once_and_never_closed_automatically(own, server):
    change(own, close_automatically="true")
    poll(own, noon(AUGUST_3))
    assert list_numbers(own) == []
    change(own, close_automatically="false")
    do(own, ApproveRun(JUNE), AUGUST_3)
    poll(own, noon(AUGUST_3))
    (mail,) = list_mails(server, TREASURER)
    assert RUN in mail.get_content()
    change(own, close_automatically="true")
    poll(own, noon(date(2027, 1, 3)))  # July is too long ago by then.
    assert list_numbers(own) == NUMBERS


def test_missing_readings_are_reported_once_after_ten_days(own, server):
    edit_members(Office.open(own), ("30.06.2026;01.07.2026", "28.06.2026;01.07.2026"))
    poll(own, noon(date(2026, 7, 10)))
    assert server.taken == []
    for day in (11, 12):
        poll(own, noon(date(2026, 7, day)))
    (mail,) = list_mails(server)
    assert "missing for 2 days" in mail.get_content()


def test_deferred_mail_is_retried_at_growing_intervals(own, server):
    with support.serve_mail() as gone:
        change(own, port=gone.server_address[1])
    run, undone = do(own, ApproveRun(JUNE)).result
    assert (run.pending, undone, list_amounts(own)) == (("send",), ["send"], DEBITS)
    poll(own, noon(JULY_3) + timedelta(minutes=5))
    with clicking(own, today=JULY_3) as office:
        assert 'data-finding="mail_deferred"' in office.get(RUN).text
    change(own, port=server.server_address[1])
    poll(own, noon(JULY_3) + timedelta(minutes=14))
    assert server.taken == []
    poll(own, noon(JULY_3) + timedelta(minutes=15))
    assert (list_invoiced_addresses(server), read_runs(own)[JUNE].pending) == (MEMBERS, ())


def test_steps_that_cannot_be_done_are_shown_and_not_retried(own):
    set_email(own, "m1", "nobody@example.org")
    set_email(own, "m2", "")
    (own.parent / "backups").rmdir()
    with clicking(own, today=JULY_3) as office:
        page = press(office, office.get(RUN), APPROVE)
        states = read_states(page)
        assert [states[name] for name in ("send", "print", "backup")] == ["bad", "wait", "bad"]
        page = press(office, page, "Mark as delivered")
        assert (page.url.path, "print" in read_states(page)) == (RUN, False)
    assert read_runs(own)[JUNE].pending == ()


def test_a_resumed_run_issues_no_other_documents(own, server):
    interrupt(own, "issue")
    change(own, fee_per_month=2, close_automatically="true")
    with pytest.raises(InputError):
        poll(own, noon(JULY_3))
    poll(own, noon(JULY_3))
    assert (list_numbers(own), len(list_mails(server, TREASURER))) == ([], 1)
    with clicking(own, today=JULY_3) as office:
        page = office.get(RUN)
        assert 'data-finding="approval_lapsed"' in page.text
        press(office, page, "Approve without answering")
    assert len(list_numbers(own)) == 4  # The producer gets an invoice for the fee.


@pytest.mark.parametrize("is_replaced", [False, True])
def test_a_resumed_run_neither_sends_nor_debits_a_cancelled_invoice(own, server, is_replaced):
    interrupt(own, "issue")
    do(own, ClosePeriod(JUNE))
    do(own, CancelDocument(NUMBERS[0]))
    if is_replaced:
        do(own, ClosePeriod(JUNE))
    poll(own, noon(JULY_3))
    assert (len(list_numbers(own)), list_invoiced_addresses(server)) == (
        4 + is_replaced,
        MEMBERS[1:],
    )
    assert list_amounts(own) == ([] if is_replaced else ["0.96"])


def test_a_resumed_run_names_the_payment_that_was_not_approved(own):
    interrupt(own, "files")
    do(own, CancelDocument(NUMBERS[0]))
    do(own, ClosePeriod(JUNE))
    outcome = steps.take_steps(open_session(own, JULY_3), read_runs(own)[JUNE])
    (finding,) = (item for item in outcome.findings if item.code == "payments_not_approved")
    assert (finding.values["numbers"], list_amounts(own)) == (max(list_numbers(own)), [])


@pytest.mark.parametrize("is_released", [False, True])
def test_a_run_waits_for_its_target_and_continues_without_a_pause(
    own, server, tmp_path, is_released
):
    (own / SCHEDULE).unlink()
    new_code(own / KEY, None)
    target, unplugged = tmp_path / "usb", tmp_path / "unplugged"
    do(own, ChooseTarget(Target(str(target))))
    target.rename(unplugged)
    with clicking(own, today=JULY_3) as office:
        page = office.get(RUN)
        assert "backup" not in read_states(page)  # No step is marked as impossible.
        page = press(office, page, APPROVE)
        assert (read_states(page)["held"], "copy_unconfirmed" in page.text) == ("bad", True)
        poll(own, noon(JULY_3))
        assert (list_invoiced_addresses(server), read_runs(own)[JUNE].failures) == ([], 1)
        if is_released:
            do(own, ReleaseFiles())
        else:
            unplugged.rename(target)
            update_target(own)
        poll(own, noon(JULY_3))
        assert (list_invoiced_addresses(server), list_amounts(own)) == (MEMBERS, DEBITS)
        page = office.get(RUN)
        assert read_states(page)["backup"] == ("bad" if is_released else "ok")
        assert press(office, page, "Download debit file").content.count(b"<InstdAmt") == 2


def test_a_restored_backup_neither_resumes_nor_closes_by_itself(own, server, tmp_path):
    change(own, close_automatically="true")
    before, _ = back_up(own, tmp_path / "before", noon(JULY_3))
    interrupt(own, "send")
    during, _ = back_up(own, tmp_path / "during", noon(JULY_3))
    by_hand = copytree(own, tmp_path / "by-hand")
    poll(own, noon(JULY_3))
    (last,) = tmp_path.glob("backups/c-*")
    assert read_runs(during)[JUNE].pending == read_runs(last)[JUNE].pending == ()
    poll(before, noon(JULY_3))
    for copy in (before, during, by_hand, last):
        confirm_restore(Office.open(copy))
        poll(copy, noon(JULY_3))
        assert list_amounts(copy) == (DEBITS if copy == last else [])
    assert (list_numbers(before), list_invoiced_addresses(server)) == ([], MEMBERS)


def test_an_organiser_without_mail_or_backups_approves_its_sellers_invoices(tmp_path):
    folder = make_market(tmp_path).folder
    with clicking(folder) as office:
        page = office.get("/office/closing/run")
        assert read_states(page) == {"send": "wait", "backup": "wait"}
        assert APPROVE not in page.text
        states = read_states(press(office, page, "Approve and issue"))
    assert (len(list_numbers(folder)), states["print"], states["backup"]) == (4, "wait", "wait")


def test_the_command_previews_approves_and_refuses_a_second_run(own, server):
    move_clock(noon(JULY_3))
    command = ["community", "run", str(own), JUNE, "--json"]
    drafts = json.loads(CliRunner().invoke(app, [*command, "--dry-run"]).stdout)["drafts"]
    assert ([draft["number"] for draft in drafts], read_runs(own)) == (NUMBERS, {})
    close = ["community", "close", str(own), JUNE, "--json", "--dry-run"]
    closing = json.loads(CliRunner().invoke(app, close).stdout)["drafts"]
    result = CliRunner().invoke(app, command)
    output = json.loads(result.stdout)
    assert (result.exit_code, output["undone"], len(output["bank_files"])) == (0, [], 2)
    issued = [invoice["total_cents"] for invoice in output["invoices"]]
    assert min(issued) < 0 < max(issued)
    for preview in (drafts, closing):
        assert [draft["owed_cents"] for draft in preview] == issued
    assert CliRunner().invoke(app, command).exit_code != 0
    assert (list_invoiced_addresses(server), list_amounts(own)) == (MEMBERS, DEBITS)
