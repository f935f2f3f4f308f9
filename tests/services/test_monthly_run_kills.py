"""A monthly run that is killed at any step is finished by the server, which does nothing twice."""

import os
import pkgutil
import signal
from itertools import count
from multiprocessing import get_context

import pytest
from tests.support.monthly_run import (
    JULY_3,
    JUNE,
    MEMBERS,
    NUMBERS,
    build_community,
    copy_community,
    list_amounts,
    list_invoiced_addresses,
    list_numbers,
    noon,
    open_session,
    poll,
    serve_mail,
)
from tests.support.questions import perform

from gridpact.community.actions.monthly_run.approval import ApproveRun
from gridpact.community.actions.requests import Request
from gridpact.community.billing.mail import letters_of
from gridpact.community.billing.run_log import read_runs
from gridpact.community.office import LEDGER, Office
from gridpact.node import audit_ledger

FORKS = get_context("forkserver")
RECORD = "actions.monthly_run.steps.save_run"
KILLS = {
    "approved": ("actions.monthly_run.approval.take_steps", 1),
    "stored-but-not-on-the-ledger": ("actions.billing.issuance.issue._make_task", 1),
    "on-the-ledger-without-pdfs": ("billing.pdf_files._move_files", 1),
    "issued": (RECORD, 1),
    "second-mail-accepted": ("billing.mail.write_list", 4),
    "sent": (RECORD, 2),
    "debits-stored-without-a-file": ("payments.batches.write_atomically", 1),
    "debit-file-without-payout-file": ("payments.batches.write_atomically", 2),
    "files-written": (RECORD, 3),
    "backed-up": (RECORD, 4),
}
"""The function before whose nth call the process dies, between an effect and its record."""


def approve_and_die(folder, function, fatal_call):
    module, _, name = f"gridpact.community.{function}".rpartition(".")
    owner, calls = pkgutil.resolve_name(module), count(1)
    original = getattr(owner, name)

    def call_or_die(*arguments):
        if next(calls) == fatal_call:
            os.kill(os.getpid(), signal.SIGKILL)
        return original(*arguments)

    setattr(owner, name, call_or_die)
    perform(ApproveRun(JUNE), open_session(folder), Request("web", "office"))


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    FORKS.set_forkserver_preload(["pytest", __name__, "facturx", "typst"])
    return build_community(tmp_path_factory.mktemp("run"))


@pytest.mark.parametrize("moment", KILLS)
def test_the_server_finishes_a_killed_run_and_repeats_nothing(original, tmp_path, moment):
    with serve_mail() as server:
        folder = copy_community(original, tmp_path, server)
        process = FORKS.Process(target=approve_and_die, args=(folder, *KILLS[moment]))
        process.start()
        process.join()
        assert process.exitcode == -signal.SIGKILL
        assert read_runs(folder)[JUNE].pending
        poll(folder, noon(JULY_3).replace(minute=5))
    run = read_runs(folder)[JUNE]
    assert (run.pending, run.is_backed_up) == ((), True)
    assert list_numbers(folder) == sorted(path.stem for path in folder.glob("*/*/*.pdf")) == NUMBERS
    assert list_invoiced_addresses(server) == MEMBERS
    assert (list_amounts(folder), list_amounts(folder, "payout")) == (["0.96", "0.96"], ["1.60"])
    unconfirmed = [letter.unanswered for letter in letters_of(Office.open(folder), JUNE)]
    assert unconfirmed == ([["2026-0002"]] if moment == "second-mail-accepted" else [])
    assert audit_ledger(folder / LEDGER).ok
