"""A question stops commands and Python, unless its code is accepted."""

import json
import shlex
from datetime import date
from shutil import copytree

import pytest
from tests.support.clock import move_clock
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

from gridpact import Community
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.members.edits import ImportMembers
from gridpact.community.actions.monthly_run.approval import ApproveRun
from gridpact.community.office import Office
from gridpact.community.payments.balances import batches_of
from gridpact.core.errors import InputError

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
    [(), ("--json",), ("--strict",), ("--accept", "all"), ("--accept", "unusual_amount")],
)
@pytest.mark.parametrize("words", [("close", "2026-07"), ("run", "2026-07"), ("bank sepa",)])
def test_a_script_stops_and_changes_nothing(office, words, options):
    edit_members(office, (BEN_IBAN, ADA_IBAN))
    before = read_state(office)
    done = call("community", *words[0].split(), office.folder, *words[1:], *options)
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


@pytest.mark.parametrize("accept", [(), ["unusual_amount"], ["all"], ["*"], "shared_iban", True])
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
    Community(office.folder).apply(ClosePeriod("2026-07"), accept=["shared_iban"])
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
    community.apply(ImportMembers(table), accept=["column_doubtful"])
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


@pytest.mark.parametrize(("accept", "is_written"), [([], False), (["statement_needed"], True)])
def test_a_run_writes_its_files_if_their_question_is_accepted(office, accept, is_written):
    Run(office, 7, 3)
    earlier = batches_of(office)
    report = Community(office.folder).apply(ApproveRun("2026-07"), accept=accept).result
    assert ("files" not in report.undone, batches_of(office) != earlier) == (is_written,) * 2
