"""A question stops commands and Python, unless it is answered."""

import json
import re
import shlex
from dataclasses import replace
from datetime import date
from shutil import copytree

import pytest
from tests.support.clock import move_clock
from tests.support.questions import AnsweringCommunity
from tests.support.sepa_office import (
    ADA_IBAN,
    BEN_IBAN,
    SUN_IBAN,
    TABLE,
    Run,
    build_office,
    close_month,
    edit_members,
)
from tests.support.trading_community import call, run
from tests.support.web_forms import submit
from tests.unit.apps.cli.small_run import call_once
from tests.unit.apps.web.office_client import clicking, press

from gridpact import Community
from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod
from gridpact.community.actions.mail.news import SaveNews
from gridpact.community.actions.members.edits import ImportMembers
from gridpact.community.actions.monthly_run.approval import ApproveRun
from gridpact.community.findings import Finding, Level
from gridpact.community.office import Office
from gridpact.community.payments.balances import batches_of
from gridpact.core.errors import InputError
from gridpact.core.text.translation import verbatim

TODAY = date(2026, 8, 3)


@pytest.fixture(scope="module")
def billed(tmp_path_factory):
    office = build_office(tmp_path_factory.mktemp("june"))
    close_month(office, 6)
    return office.folder


@pytest.fixture
def office(billed, tmp_path):
    move_clock(TODAY)
    return Office.open(copytree(billed, tmp_path / "my community"))


def read_state(office):
    community = Community(office.folder)
    return community.list_invoices(), community.list_history(), batches_of(office)


def list_open_codes(office):
    return [item.finding.code for item in Community(office.folder).list_questions()]


def read_offered_command(text):
    """Return the arguments of the command on the last line of an error."""
    return shlex.split(text.splitlines()[-1].partition(" community ")[2])


@pytest.mark.parametrize(
    "options",
    [(), ("--json",), ("--strict",), ("--accept", "all"), ("--accept", "shared_iban")],
)
@pytest.mark.parametrize("words", [("close", "2026-07"), ("run", "2026-07"), ("bank sepa",)])
def test_a_script_stops_and_changes_nothing(office, words, options):
    edit_members(office, (BEN_IBAN, ADA_IBAN))
    before = read_state(office)
    done = call_once("community", *words[0].split(), office.folder, *words[1:], *options)
    assert done.code == 2
    assert "shared_iban" in done.err
    assert "same IBAN" in done.out + done.err
    assert read_state(office) == before


@pytest.mark.parametrize("options", [(), ("--json",), ("--accept", "unusual_amount"), ("--",)])
def test_the_error_gives_the_command_that_continues(office, options):
    edit_members(office, (BEN_IBAN, ADA_IBAN))
    stopped = call("community", "bank", "sepa", *options, office.folder)
    run("community", *read_offered_command(stopped.err))
    assert batches_of(office)


@pytest.mark.parametrize("accept", [(), ["shared_iban"], ["all"], ["*"], "shared_iban", True])
def test_python_stops_and_changes_nothing(office, accept):
    edit_members(office, (BEN_IBAN, ADA_IBAN))
    before, community, action = read_state(office), Community(office.folder), ClosePeriod("2026-07")
    with pytest.raises(InputError) as raised:
        community.apply(action, community.plan(action), accept=accept)
    codes = [problem.code for problem in raised.value.problems]
    assert codes == (["shared_iban", "unanswered"] if isinstance(accept, list | tuple) else [""])
    assert read_state(office) == before


def test_strict_passes_only_what_is_accepted_by_its_code(office):
    Run(office, 7, 3)
    command = "community", "bank", "withdraw", office.folder, batches_of(office)[0].file, "--strict"
    assert call(*command).code == 2
    run(*command, "--accept", "file_maybe_sent")


def test_a_lasting_question_is_accepted_once_and_returns_with_other_values(office):
    edit_members(office, (BEN_IBAN, ADA_IBAN))
    AnsweringCommunity(office.folder).apply(ClosePeriod("2026-07"), accept=["shared_iban"])
    assert list_open_codes(office) == []
    edit_members(office, (BEN_IBAN, ADA_IBAN), (SUN_IBAN, ADA_IBAN))
    assert call("community", "bank", "sepa", office.folder).code == 2


def test_a_lasting_question_can_be_answered_before_the_action(office):
    edit_members(office, (BEN_IBAN, ADA_IBAN))
    run("community", "answer", office.folder, "shared-iban:m1-m3", "leave")
    assert len(
        json.loads(run("community", "run", office.folder, "2026-07", "--json"))["bank_files"]
    )


def test_a_lasting_question_that_the_action_raises_is_asked_once(office, tmp_path):
    header, *rows = TABLE.splitlines()
    table = tmp_path / "table.csv"
    table.write_text("\n".join([f"{header};Fester Anteil neu", *(f"{row};50" for row in rows)]))
    community = Community(office.folder)
    assert [item.code for item in community.plan(ImportMembers(table)).questions] == [
        "column_doubtful"
    ]
    community.apply(ImportMembers(table), accept=community.plan(ImportMembers(table)).answers)
    assert list_open_codes(office) == []
    community.apply(ImportMembers(table))
    community.apply(ClosePeriod("2026-07"))


def test_a_question_about_bank_files_holds_only_those_files(office):
    Run(office, 7, 3)  # These debits are on no statement yet.
    earlier = batches_of(office)
    done = call("community", "run", office.folder, "2026-07", "--json")
    result = json.loads(done.out)
    assert (done.code, len(result["invoices"]), batches_of(office)) == (1, 3, earlier)
    assert call("community", "bank", "sepa", office.folder).code == 2

    (waiting,) = (item for item in result["findings"] if item["code"] == "files_wait")
    run(*shlex.split(waiting["values"]["command"])[1:])
    assert len(batches_of(office)) > len(earlier)


@pytest.mark.parametrize("is_written", [False, True])
def test_a_run_writes_its_files_if_their_question_is_answered(office, is_written):
    Run(office, 7, 3)
    earlier = batches_of(office)
    community, action = Community(office.folder), ApproveRun("2026-07")
    accept = community.plan(action).answers if is_written else ["statement_needed"]
    report = community.apply(action, accept=accept).result
    assert ("files" not in report.undone, batches_of(office) != earlier) == (is_written,) * 2


def add_questions(monkeypatch, kind):
    """Let a kind of action ask the texts of the returned list, as a new check would."""
    texts, plan = [], kind.plan

    def ask(*arguments):
        old = plan(*arguments)
        new = (Finding("new_doubt", Level.CONFIRM, verbatim(text)) for text in texts)
        return replace(old, findings=[*old.findings, *new])

    monkeypatch.setattr(kind, "plan", ask)
    return texts


def test_a_new_question_stops_the_command_python_and_a_form_with_a_preview(office, monkeypatch):
    texts, before = add_questions(monkeypatch, CancelDocument), read_state(office)
    with clicking(office.folder, today=TODAY) as client:
        texts.append("Is Ada away?")
        page = client.get("/office/documents/2026-0001/cancel")
        assert call_once("community", "cancel", office.folder, "2026-0001").code == 2
        with pytest.raises(InputError):
            Community(office.folder).apply(CancelDocument("2026-0001"))
        for text in ("Is Ben away?", "Is Sun away?"):  # Each arises after its page was drawn.
            texts.append(text)
            page = press(client, page, re.findall(r">([^<]+)</button>", page.text)[-1])
            assert all(text in page.text for text in texts)
            assert read_state(office) == before
        press(client, page, "Continue anyway")
    assert read_state(office)[0] != before[0]


def test_a_new_question_stops_a_form_without_a_preview(office, monkeypatch):
    add_questions(monkeypatch, SaveNews).append("Is that news?")
    before = read_state(office)
    with clicking(office.folder, today=TODAY) as client:
        page = client.post("/office/settings/news", data={"day": str(TODAY), "text": "Picnic"})
        assert ('data-finding="new_doubt"' in page.text, read_state(office)) == (True, before)
        assert "Picnic" in submit(client, page, "Continue anyway").text
    assert Community(office.folder).list_history()[0].action == SaveNews.name
