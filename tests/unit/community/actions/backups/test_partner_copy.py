"""The partners' copy in a consortium: what it holds, what waits for it, and the takeover."""

import html
import json
import re
import shutil
import sqlite3
import time
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import patch

import pytest
from tests.support import trading_invoices
from tests.support.erasure_cases import find_files
from tests.support.monthly_run import open_session, serve_mail
from tests.support.node_runs import advance, at, read_value
from tests.support.partner_copies import TABLE, Partners, found_partners
from tests.support.questions import perform
from tests.support.sepa_office import ADA_IBAN, configure
from tests.support.trading_community import admit, day, run
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.office_client import clicking, ended, press

from gridpact.apps.api.community import Community
from gridpact.apps.cli.office.backups import takeover as commands
from gridpact.community.actions.backups import takeover
from gridpact.community.actions.backups.copier import update_copy
from gridpact.community.actions.backups.office_key import decrypt_with_recovery_code, replace_key
from gridpact.community.actions.backups.records import is_record, stamp_records
from gridpact.community.actions.monthly_run.approval import ApproveRun, ContinueRun
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.payments.reminders import SendReminders
from gridpact.community.actions.requests import Request
from gridpact.community.actions.trading.node_key import NodeKey
from gridpact.community.backups.restore import mark_as_backup, read_restore
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.requests import select_requests
from gridpact.community.database.versions import DATABASE, REVISION
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, MARKET, Office
from gridpact.community.payments.balances import dues
from gridpact.community.trading.agents import may_sign_for, open_author
from gridpact.community.views.backups.office_copy import list_held_back, open_store, read_status
from gridpact.community.views.payments.bank_files import list_earlier_files
from gridpact.core.errors import InputError, StoreError
from gridpact.core.model import SlotOrders
from gridpact.ledger.rules.keys import position_key
from gridpact.node.membership.known_seats import record_removal
from gridpact.node.office_copy.encryption import read_copy
from gridpact.node.office_copy.status import STALE_AFTER_S
from gridpact.node.office_copy.store import GENERATION_DAYS, REPLACED
from gridpact.node.signer.keyfile import unlock, unlock_with

pytestmark = pytest.mark.usefixtures("quick_keys")
PERIOD, BACKUPS = "2026-11", "/office/settings/backups"
NOT_COPIED = {
    *("ledger/", "office-key.json", "recovery-key.json", "duty-key.json", "node.json"),
    *("office-copy/", "deputy-key.json", "retired-records-N/", "address-test.json"),
    *("last-backup.json", "last-audit.json", "backup-schedule.json", "backup-failure.json"),
    *("next-key.json", "duty-key-NAME-KEY.json", ".node-key-handover", ".server-key-handover"),
    *("batteries.sqlite", "takeover-key.json", "this-is-a-backup.json"),
    *("anchoring/", "target-copy/"),
}
"""The ledger, keys, and what holds only for one computer."""


@pytest.fixture(scope="module")
def founded(tmp_path_factory):
    parent = tmp_path_factory.mktemp("partners")
    return parent, found_partners(parent)


@pytest.fixture
def partners(founded, tmp_path, monkeypatch):
    monkeypatch.setattr(commands, "_ask_code", lambda: founded[1])
    # Typesetting would take most of the time.
    write_pdf = lambda document, *_, **__: f"%PDF {document.member.name}".encode()  # noqa: E731
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", write_pdf)
    return Partners(shutil.copytree(founded[0], tmp_path / "all"), monkeypatch)


def list_codes(*arguments):
    return {item["code"] for item in json.loads(run("community", *arguments, "--json"))["findings"]}


def read_records(folder):
    """Return the content of each record; for a database, its rows."""
    records = {}
    for name in stamp_records(folder):
        if name.endswith(".sqlite"):
            with closing(sqlite3.connect(folder / name)) as db:
                records[name] = list(db.iterdump())
        else:
            records[name] = (folder / name).read_bytes()
    return records


def extract(folder, target, *options):
    run("community", "copy", folder, "--extract", target, *options)
    return target


def list_numbers(folder):
    return [item.document.number for item in issued_documents(Office.open(folder))]


def go_offline(partners):
    partners.offline = partners.folders.keys() - {"operator"}
    partners.exchange()


def test_every_file_of_the_manual_is_copied_or_left_out_on_purpose():
    page = Path(__file__).parents[5] / "docs/reference/community-folder.md"
    table = page.read_text("utf-8").partition("## Errors")[0]
    names = set(re.findall("`(.*?)`", " ".join(re.findall(r"(?m)^\| (.*?) \|", table))))
    assert {name for name in names if not is_record(name.rstrip("/"))} <= NOT_COPIED
    assert not any(map(is_record, ["documents/../node.json", "/etc", "inbox//a", "signer/key"]))


def test_the_deputy_continues_after_the_loss_of_the_office(partners, tmp_path):
    office, deputy = partners.office, partners.deputy
    partners.name_deputy(deputy)
    node_key = NodeKey(deputy, None)
    with clicking(office):  # creates the logins
        (office / "passphrase.txt").write_text("secret")
    partners.offline = {"validator-2", "validator-4"}
    assert not {"copy_behind", "backup_needed"} & list_codes("close", office, PERIOD)
    numbers, owed, records = list_numbers(office), dues(Office.open(office)), read_records(office)
    old_key, old_people = unlock(office / KEY), read_people(office)
    lost = shutil.move(office, tmp_path / "lost")

    partners.offline = set()
    partners.exchange()
    needles = [b"Moser", ADA_IBAN.encode(), b"ada@example", b"2026-0001", b"office.sqlite"]
    assert all(find_files(lost, [needle]) for needle in needles[:4])
    for folder in list(partners.folders.values())[1:]:
        assert find_files(folder, needles) == []
        assert all(re.fullmatch("[0-9a-f]{64}", name) for name in open_store(folder).list_stored())
    del records["accounts.sqlite"]
    readable = extract(deputy, tmp_path / "read")
    assert read_records(readable) == records
    assert sum(path.is_file() for path in readable.rglob("*")) == len(records)
    assert call("community", "copy", partners.third, "--extract", tmp_path / "no").code == 2
    assert "--hand-over" in call("community", "takeover", deputy).err

    partners.adopt("--hand-over")
    code = re.search(r"recovery code: (\S+)", run("community", "takeover", deputy))[1]
    new, key = Office.open(deputy), unlock_with(deputy / KEY)
    assert (
        decrypt_with_recovery_code(deputy, code).public == key.public == node_key.refresh().public
    )
    assert dues(new) == owed
    assert ("takeover", "done") in [(row.action, row.state) for row in select_requests(deputy)]
    for old, person in zip(old_people, read_people(deputy), strict=True):
        assert (person.member, may_sign_for(new, old)) == (old.member, False)
        assert may_sign_for(new, person)
        assert open_author(old, old_key).sign(b"") != open_author(person, key).sign(b"")
    assert call("community", "takeover", deputy).code == 2

    assert not advance(deputy, at(33, 13), node_key.list_agents)
    assert read_value(deputy, position_key("orders", "m1", MARKET, at(33, 20)), SlotOrders)
    trading_invoices.report(deputy, 33)
    assert not advance(deputy, at(35, 1), node_key.list_agents)
    trading_invoices.close(Office.open(deputy), "2026-12", key, trading_invoices.JANUARY)
    serials = [int(number[-4:]) for number in list_numbers(deputy)]
    assert serials == list(range(1, 2 * len(numbers) + 1))
    assert update_copy(deputy, key)
    partners.exchange()
    assert read_status(deputy).holders == ["validator-3", "validator-4"]
    with patch.object(commands, "_ask_code", lambda: code):
        copy = extract(partners.third, tmp_path / "next", "--recover")
    assert read_records(copy) == read_records(deputy)

    shutil.move(lost, office)  # The old office comes back.
    assert not update_copy(office, old_key)
    partners.exchange()
    assert open_store(office).read_head() == open_store(deputy).read_head()
    assert read_status(office).state == "replaced"
    assert call("community", "send", office, PERIOD).code == 2


def test_the_recovery_code_alone_restores_the_office_and_can_be_repeated(partners):
    office, new = partners.office, partners.third
    with clicking(office):
        run("community", "close", office, PERIOD)
    logins, numbers = read_records(office)["accounts.sqlite"], list_numbers(office)
    partners.offline = {"operator"}
    with patch.object(commands, "_ask_code", lambda: "AAAA"):
        assert call("community", "takeover", new, "--recover").code == 2
    with patch.object(takeover, "new_code", side_effect=StoreError("killed")):
        assert call("community", "takeover", new, "--recover").code
    assert "retired-records-1" in run("community", "takeover", new, "--recover")
    assert (list_numbers(new), read_records(new)["accounts.sqlite"]) == (numbers, logins)
    assert all(may_sign_for(Office.open(new), person) for person in read_people(new))
    assert read_status(new).state == "current"
    # The lost computer may turn up again, and must then collect nothing.
    with pytest.raises(InputError) as error:
        perform(CreateBankFiles(), open_session(office), Request("command", "old"))
    assert error.value.problems[0].code == "office_replaced"


def test_the_copy_follows_a_new_key_and_a_new_deputy(partners, tmp_path):
    office = partners.office
    update_copy(office, unlock(office / KEY))
    partners.exchange()
    for folder in (partners.deputy, partners.third):
        partners.name_deputy(folder)
        assert not read_status(office).is_open_to_deputy
        assert "try again" in call("community", "copy", folder, "--extract", tmp_path / "no").err
        assert update_copy(office, unlock(office / KEY))
        partners.exchange()
        extract(folder, tmp_path / folder.name)
    former = call("community", "copy", partners.deputy, "--extract", tmp_path / "former")
    assert (former.code, "try again" in former.err) == (2, False)
    before = open_store(partners.third).list_stored()
    code = replace_key(Office.open(office), unlock(office / KEY), b"new")
    newest = open_store(partners.third).list_levels(read_status(office).head.head.root)
    assert not before & {part.hex() for level in newest for part in level}
    assert call("community", "copy", partners.third, "--extract", tmp_path / "a", "--recover").code
    with patch.object(commands, "_ask_code", lambda: code):
        extract(partners.deputy, tmp_path / "b", "--recover")


@pytest.mark.parametrize("remedy", ["takeover", "replace"])
def test_an_older_folder_replaces_the_copy_only_on_request(partners, tmp_path, remedy):
    office, key = partners.office, unlock(partners.office / KEY)
    update_copy(office, key)
    partners.exchange()
    older = shutil.copytree(office, tmp_path / "older", symlinks=True)
    (office / "launch-dismissed").touch()
    update_copy(office, key)
    partners.exchange()
    good = open_store(partners.third).read_head()
    shutil.rmtree(office)
    older.rename(office)
    for number in range(3):
        (office / "news.json").write_text("[]" + " " * number)
        assert update_copy(office, key)
    partners.exchange()
    assert open_store(partners.third).read_head() == good
    assert (read_status(office).state, update_copy(office, key)) == ("diverged", False)
    replace = ["copy", "--replace", "--accept", "copy_discarded"]
    run("community", *(replace if remedy == "replace" else ["takeover"]), office)
    assert read_status(office).state == "current"
    assert (office / "launch-dismissed").exists() == (remedy == "takeover")
    assert open_store(partners.third).read_head() == open_store(office).read_head() != good


@pytest.mark.parametrize("loss", ["older database", "no database", "backup on top"])
def test_records_that_are_lost_in_place_do_not_overwrite_the_copy(partners, loss):
    office, key = partners.office, unlock(partners.office / KEY)
    older = {name: (office / name).read_bytes() for name in (DATABASE, REVISION)}
    run("community", "row", "add", office, "Ben Kern", "Wallbox", "--amount", 30)
    update_copy(office, key)
    partners.exchange()
    good = open_store(partners.third).read_head()
    if loss == "no database":
        (office / DATABASE).unlink()
    elif loss == "older database":
        for name, content in older.items():
            (office / name).write_bytes(content)
    else:
        mark_as_backup(office, good.head.made)
        run("community", "confirm-restore", office)
    update_copy(office, key)
    partners.exchange()
    assert open_store(partners.third).read_head() == good
    assert read_status(office).state == "diverged"
    if loss != "no database":  # The partners' records may have later direct debits.
        with pytest.raises(InputError) as error:
            CreateBankFiles().plan(Office.open(office), day(32))
        assert [problem.code for problem in error.value.problems] == ["copy_diverged"]
    run("community", "takeover", office)
    assert "Wallbox" in run("community", "row", "list", office)


def test_an_erasure_names_the_records_that_a_takeover_has_set_aside(partners):
    office = partners.office
    admit(office, f"{TABLE}Eva Lang;;;29.11.2026;;;;;\n")
    run("community", "close", office, PERIOD)
    (office / "retired-records-1").mkdir()
    assert "retired-records-1" in run(
        "community", "forget", office, "Eva Lang", "--accept", "erasure_final"
    )


def test_traded_days_are_recovered_when_the_copy_lacks_a_close(partners):
    office = partners.office
    partners.name_deputy(partners.deputy)
    update_copy(office, unlock(office / KEY))
    partners.exchange()
    go_offline(partners)
    run("community", "close", office, PERIOD)
    expected = [(due.item.reference, due.cents) for due in dues(Office.open(office))]
    partners.offline = {"operator"}
    partners.adopt("--hand-over")
    run("community", "takeover", partners.deputy)
    assert read_status(partners.deputy).has_deputy_taken_over
    for command in (("community", "status"), ("validator", "proposal", "list")):
        assert "propose a new one" in run(*command, partners.deputy)
    assert (restore := read_restore(partners.deputy)).is_takeover
    with clicking(partners.deputy, can_write=False) as client:
        assert str(restore.title) in html.unescape(client.get(BACKUPS).text)
    # The close has made the days final, so the ledger lacks the readings of the charts.
    run("community", "recover", partners.deputy, "--accept", "all", "--accept", "entry_accepted")
    assert not list_codes("recover", partners.deputy) & {"entries_unrecorded", "rows_unknown"}
    found = [(due.item.reference, due.cents) for due in dues(Office.open(partners.deputy))]
    assert found == expected != []


def test_nothing_leaves_without_a_copy_unless_a_person_releases_it(partners):
    office = partners.office
    go_offline(partners)
    done = call("community", "close", office, PERIOD, "--strict")
    assert (done.code, "documents" in done.out, len(list_held_back(office))) == (2, False, 4)
    assert "copy_unconfirmed" in list_codes(
        "close", office, PERIOD
    )  # A script only gets a warning.
    status = read_status(office)
    assert [status.is_stale(time.time() + s) for s in (0, STALE_AFTER_S + 9)] == [False, True]
    assert read_status(partners.third).state == "missing"
    assert "held back" in run("community", "status", office)
    with serve_mail() as server:
        configure(Office.open(office), server='"127.0.0.1"', port=server.server_address[1])
        assert call("community", "send", office, PERIOD).code == 2
        (office / "payments").mkdir()
        (office / "payments/debits.xml").write_text("<debits/>")
        downloads = ["/documents/2026-0001.pdf", "/office/payments/files/debits.xml"]
        downloads.append(f"/office/closing/{PERIOD}/documents.zip")
        with clicking(office) as client:
            refusal = ended(client, client.post(f"/office/closing/{PERIOD}/letters"))
            assert "held back" in refusal.text
            assert all(client.get(path).is_error for path in downloads)
            assert not server.taken
            page = client.get(BACKUPS)
            (office / "payments/unseen.xml").touch()
            assert press(client, page, "Send without a copy").is_error
            press(client, client.get(BACKUPS), "Send without a copy")
            assert all(client.get(path).is_success for path in downloads)
    (office / "payments/debits.xml").write_text("<other-debits/>")
    assert list_held_back(office) == [office / "payments/debits.xml"]
    partners.offline = set()
    update_copy(office, unlock(office / KEY))
    partners.exchange()
    assert (list_held_back(office), read_status(partners.third).state) == ([], "current")


def test_a_release_at_the_prompt_names_the_files_that_were_held_back(partners, monkeypatch):
    office = partners.office
    run("community", "close", office, PERIOD)
    go_offline(partners)
    monkeypatch.setattr(Office, "is_rehearsal", False)
    assert call("community", "bank", "sepa", office).code == 2
    files, terminal = list_held_back(office), SimpleNamespace(isatty=lambda: True)
    streams = SimpleNamespace(stdin=terminal, stderr=terminal)
    monkeypatch.setattr("gridpact.apps.cli.office.runner.sys", streams)
    monkeypatch.setattr("typer.confirm", lambda *_, **__: True)
    printed = run("community", "bank", "sepa", office)
    assert {printed.count(str(path)) for path in files} == {1}


def test_a_script_gets_no_sepa_file_and_sends_no_reminder_without_a_copy(partners, monkeypatch):
    office = partners.office
    run("community", "close", office, PERIOD)
    go_offline(partners)
    monkeypatch.setattr(Office, "is_rehearsal", False)
    done = call("community", "bank", "sepa", office)
    assert (done.code, ".xml" in done.out) == (2, False)
    assert {path.suffix for path in office.glob("payments/*")} == {".held"}
    files = list_held_back(office)
    (office / "reminders").mkdir()
    (office / "reminders/1.pdf").touch()
    for action in (CreateBankFiles(), SendReminders()):
        with pytest.raises(InputError) as error:
            Community(office).apply(action)
        assert error.value.problems[0].code == "copy_unconfirmed"
    assert call("community", "remind", office).code == 2
    assert list_codes("copy", office, "--release", "--accept", "double_debit_risk") == {
        "double_debit_risk"
    }
    assert sorted(office.glob("payments/*")) == files
    assert "file_not_booked" in list_codes("bank", "sepa", office)
    receipt = Community(office).apply(CreateBankFiles())
    assert [item.code for item in receipt.findings].count("file_not_booked") == len(files)
    for path in files:
        run("community", "bank", "withdraw", office, path, "--accept", "file_maybe_sent")
    assert list_earlier_files(Office.open(office), ()) == []


@pytest.mark.parametrize("options", [["--release"], []])
def test_a_stopped_office_asks_the_partners_about_its_removal(partners, monkeypatch, options):
    office = partners.office
    run("community", "close", office, PERIOD)
    go_offline(partners)
    monkeypatch.setattr(Office, "is_rehearsal", False)
    call("community", "bank", "sepa", office)
    genesis = Office.open(office).genesis
    for module in ("community.actions.backups.office_copy", "operations.doctor.removal"):
        monkeypatch.setattr(
            f"gridpact.{module}.detect_removal",
            lambda folder: record_removal(folder, genesis, "operator"),
        )
    assert call("community", "copy", office, *options).code == (2 if options else 0)
    assert read_status(office).state == "removed"
    assert {path.suffix for path in office.glob("payments/*")} == {".held"}
    assert list_held_back(office)


def test_a_folder_without_a_copy_does_not_judge_whether_the_deputy_can_read_it(partners):
    partners.name_deputy(partners.deputy)
    shutil.rmtree(open_store(partners.office).folder)
    assert partners.deputy.name not in run("community", "copy", partners.office)


def test_a_reported_replacement_locks_the_office_until_its_ledger_is_that_far(partners):
    office = partners.office
    open_store(office).write_state(REPLACED, 10**6)
    partners.exchange()
    assert "office_replaced" in call("community", "copy", office, "--release").err
    open_store(office).write_state(REPLACED, 1)
    partners.exchange()
    assert not read_status(office).is_retired


@pytest.mark.parametrize("is_office_lost", [False, True])
def test_a_held_sepa_file_gets_its_name_once_a_partner_has_it(
    partners, monkeypatch, is_office_lost
):
    office = partners.office
    partners.name_deputy(partners.deputy)
    run("community", "close", office, PERIOD)
    go_offline(partners)
    monkeypatch.setattr(Office, "is_rehearsal", False)
    assert [call("community", "bank", "sepa", office).code for _ in range(2)] == [2, 2]
    held = {path.stem: path.read_bytes() for path in office.glob("payments/*")}
    name = min(held)
    with clicking(office) as client:
        assert client.get(f"/office/payments/files/{name}").is_error
        partners.offline = set()
        update_copy(office, unlock(office / KEY))
        partners.exchange()
        assert client.get(f"/office/payments/files/{name}").content == held[name]
    if is_office_lost:
        partners.offline = {"operator"}
        partners.adopt("--hand-over")
        run("community", "takeover", office := partners.deputy)
        partners.exchange()
    printed = run("community", "bank", "sepa", office)
    assert all(name in printed for name in held)
    assert ("file_restored" in list_codes("bank", "sepa", office)) == is_office_lost
    assert {path.name: path.read_bytes() for path in office.glob("payments/*")} == held
    assert list_held_back(office) == []


def test_a_removed_office_does_nothing_until_its_validator_is_replaced(partners):
    office = partners.office
    run("community", "close", office, PERIOD)
    record_removal(office, Office.open(office).genesis, "operator")
    assert json.loads(run("community", "copy", office, "--json"))["state"] == "removed"
    assert "was removed" in run("community", "status", office)
    for command, *options in (["bank sepa"], ["send", PERIOD], ["copy", "--release"]):
        assert "was removed" in call("community", *command.split(), office, *options).err
    assert not list(office.glob("payments/*.xml"))
    options = "--name", "second", "--host", "127.0.0.1", "-o", office.parent / "second.candidate"
    run("community", "candidate", office, "--replace", *options)
    assert read_status(office).state == "current"


def test_further_work_does_not_hide_an_older_database(partners):
    office, key = partners.office, unlock(partners.office / KEY)
    older = {name: (office / name).read_bytes() for name in (DATABASE, REVISION)}
    run("community", "row", "add", office, "Ben Kern", "Wallbox", "--amount", 30)
    update_copy(office, key)
    for name, content in older.items():
        (office / name).write_bytes(content)
    run("community", "row", "add", office, "Ben Kern", "Cable", "--amount", 3)
    assert (update_copy(office, key), read_status(office).state) == (False, "diverged")


def test_the_monthly_run_sends_once_a_partner_is_back(partners):
    office, request = partners.office, lambda: Request("inbox", "server")
    go_offline(partners)
    with serve_mail() as server:
        sender = {"server": '"127.0.0.1"', "port": server.server_address[1]}
        configure(Office.open(office), email='"kasse@example.org"', **sender)
        report = perform(ApproveRun(PERIOD), open_session(office, day(32)), request()).result
        assert (report.run.pending, server.taken) == (("send",), [])
        partners.offline = set()
        partners.exchange()
        report = perform(ContinueRun(PERIOD), open_session(office, day(32)), request()).result
        assert (report.run.pending, len(server.taken)) == ((), 1)


def test_thirty_days_after_an_erasure_no_generation_has_the_member(partners, tmp_path):
    office, address = partners.office, b"eva@example.org"
    table = f"{TABLE}Eva Lang;;;29.11.2026;;;;;{address.decode()}\n"
    admit(office, table)
    run("community", "close", office, PERIOD)
    key = unlock(office / KEY)

    def has_address(folder):
        store = open_store(folder)
        heads = [signed.head for signed in store.list_heads()]
        return any(address in piece for head in heads for _, piece in read_copy(store, head, key))

    partners.offline = {"validator-4"}
    run("community", "forget", office, "Eva Lang", "--accept", "erasure_final")
    partners.offline = set()
    partners.exchange()
    partners.pass_days(GENERATION_DAYS - 1)
    assert all(map(has_address, partners.folders.values()))
    partners.offline = {"operator"}  # No new copy arrives.
    partners.pass_days(1)
    partners.offline = set()
    assert [has_address(folder) for folder in partners.folders.values()] == [True, *[False] * 3]
    partners.exchange()
    newest = open_store(office).list_levels(read_status(office).head.head.root)
    retained = {part.hex() for level in newest for part in level}
    for name, folder in partners.folders.items():
        copy = extract(folder, tmp_path / name, "--recover")
        assert (find_files(copy, [address, b"Eva Lang"]), open_store(folder).list_stored()) == (
            [],
            retained,
        )
        assert read_records(copy) == read_records(office)


def test_a_withdrawn_file_is_neither_held_back_nor_released(partners, monkeypatch):
    office = partners.office
    run("community", "close", office, PERIOD)
    go_offline(partners)
    monkeypatch.setattr(Office, "is_rehearsal", False)
    call("community", "bank", "sepa", office)
    withdrawn, *others = list_held_back(office)
    run("community", "bank", "withdraw", office, withdrawn.name, "--accept", "file_maybe_sent")
    assert list_held_back(office) == others
    run("community", "copy", office, "--release", "--accept", "double_debit_risk")
    assert not withdrawn.exists()
