"""The office from Python: plans, request ids, warnings and the history."""

import json
from concurrent.futures import ThreadPoolExecutor
from datetime import date
from shutil import copytree
from threading import Event

import pytest
from tests.support.clock import move_clock
from tests.support.questions import AnsweringCommunity
from tests.support.sepa_office import TABLE, build_office, close_month
from tests.support.waiting import HANG_S
from tests.unit.apps.cli.small_run import call

from gridpact.community.actions.billing.documents import CancelDocument
from gridpact.community.actions.payments.bank import BookPayments, RecordCashPayment, WriteOff
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.payments.reminders import Remind
from gridpact.community.database.requests import FILE, erase_findings
from gridpact.community.folder_lock import lock_folder
from gridpact.core.errors import InputError

TODAY = date(2026, 7, 20)
BEN = "2026-0003"
"""An invoice over 0.96, which is paid by transfer and is overdue."""


@pytest.fixture(scope="module")
def billed(tmp_path_factory):
    office = build_office(tmp_path_factory.mktemp("june"), TABLE.replace("M-3;11.01.2026", ";"))
    close_month(office, 6)
    return office.folder


@pytest.fixture
def community(billed, tmp_path):
    move_clock(TODAY)
    return AnsweringCommunity(copytree(billed, tmp_path / "c"), author="script")


def read_open_cents(community):
    return next(row.open_cents for row in community.list_invoices() if row.number == BEN)


def test_a_repeated_id_returns_the_first_outcome(community):
    payment = RecordCashPayment(BEN, 10, TODAY)
    first, again = (community.apply(payment, request_id="receipt 7") for _ in range(2))
    assert (first.is_repeated, again.is_repeated, again.summary) == (False, True, first.summary)
    assert read_open_cents(community) == 86
    community.apply(payment, accept=["cash_repeated"])
    community.apply(RecordCashPayment(BEN, 20, TODAY), request_id="receipt 7")
    assert read_open_cents(community) == 56
    assert [row.author for row in community.list_history("Ben Kern")] == ["script"] * 3
    assert community.list_history("Ada Moser") == []


def test_a_script_with_one_id_for_several_steps_can_be_started_again(community):
    for _ in range(2):
        for cents in (10, 20):
            community.apply(RecordCashPayment(BEN, cents, TODAY), request_id="July")
        with pytest.raises(InputError):
            community.apply(RecordCashPayment(BEN, 500, TODAY), request_id="July")
    assert read_open_cents(community) == 66
    assert [finding.code for finding in community.list_history()[0].findings] == ["rejected"]


def test_a_new_file_with_the_same_name_is_a_new_request(community, tmp_path):
    statement, repeats = tmp_path / "bank.csv", []
    for amount in ("0,10", "0,20", "0,20"):
        statement.write_text(f"Buchungsdatum;Text;Betrag\n17.07.2026;Grant;+{amount}\n", "utf-8")
        repeats.append(community.apply(BookPayments([statement]), request_id="daily").is_repeated)
    assert (repeats, len(community.list_unmatched())) == ([False, False, True], 2)


def test_an_outdated_plan_changes_nothing(community):
    plan = community.plan(WriteOff([BEN]))
    community.apply(RecordCashPayment(BEN, 10, TODAY))
    with pytest.raises(InputError):
        community.apply(WriteOff([BEN]), plan)
    assert (read_open_cents(community), len(community.list_history())) == (86, 1)


def test_strict_stops_at_a_warning(community):
    community.apply(CreateBankFiles())
    cancellation = CancelDocument("2026-0001")
    (finding,) = community.plan(cancellation).findings
    assert (finding.code, finding.values["amount"]["amount_nano"]) == ("in_bank_file", 960_000_000)
    with pytest.raises(InputError):
        community.apply(cancellation, strict=True)
    assert call("community", "cancel", community.folder, "2026-0001", "--strict").code != 0
    assert len(community.list_invoices()) == 3


def test_a_member_who_may_have_paid_is_not_reminded(community, tmp_path):
    assert len(community.plan(Remind()).preview.letters) == 1
    statement = tmp_path / "bank.csv"
    statement.write_text("Buchungsdatum;Text;Betrag\n17.07.2026;Ben Kern Strom;+3,00\n", "utf-8")
    community.apply(BookPayments([statement]))
    assert len(community.list_unmatched()) == 1
    printed = json.loads(call("community", "remind", community.folder, "--json").out)
    assert printed["reminders"] == []
    assert {"number": BEN, "reason": "may_have_paid"} in printed["skipped"]
    assert "may_have_paid" in [finding["code"] for finding in printed["findings"]]


def test_a_second_writer_waits_for_the_lock(community):
    waiting, order = Event(), []

    def write():
        with lock_folder(community.folder, waiting.set):
            order.append("second")

    with ThreadPoolExecutor(1) as pool:
        with lock_folder(community.folder):
            second = pool.submit(write)
            assert waiting.wait(HANG_S)
            order.append("first")
        second.result()
    assert order == ["first", "second"]


def test_only_the_erasable_findings_name_members(community):
    community.apply(Remind())
    community.apply(RecordCashPayment(BEN, 10, TODAY, "Ben Kern at the door"))
    assert b"Ada Moser" in (community.folder / FILE).read_bytes()  # She is skipped.
    erase_findings(community.folder)
    content = (community.folder / FILE).read_bytes()
    assert (b"Ada Moser" in content, b"Ben Kern" in content) == (False, False)
    printed = json.loads(call("community", "history", community.folder, "--json").out)
    assert [row["action"] for row in printed["requests"]] == ["remind", "cash-payment"]
