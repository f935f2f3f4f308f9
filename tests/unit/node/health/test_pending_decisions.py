"""For whom a decision waits, how it is logged, and what it costs to find out."""

import shutil
from contextlib import closing

import pytest
from structlog.testing import capture_logs
from tests.support import governance
from tests.support.call_counts import count_calls
from tests.support.partner_copies import TABLE
from tests.support.trading_community import admit, run
from tests.support.witnessed_office import THIRD, WITNESS, found_witnessed
from tests.unit.apps.cli.small_run import call
from tests.unit.operations.doctor.consortium import OWN, B, C, Consortium, D, create_consortium

from gridpact.ledger.days.checks import Reason
from gridpact.ledger.governance.types import RoleChange, Vote
from gridpact.ledger.rules.transactions import Barrier, Kind
from gridpact.node.health.pending_decisions import (
    DecisionLog,
    list_pending_decisions,
    read_pending_kinds,
)
from gridpact.node.health.stored_state import StoredState
from gridpact.operations.view import read_ledger

OFFICE, FOURTH = "operator", "validator-4"
CHANGE = governance.changes(roles=[RoleChange(C, 2, 1)])


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    parent = tmp_path_factory.mktemp("original")
    create_consortium(parent)
    return parent


@pytest.fixture
def net(original, tmp_path):
    with closing(Consortium(original, tmp_path)) as consortium:
        yield consortium


def list_awaited(folder, kind, names):
    """Return those of some validators for which a decision of this kind waits."""
    with read_ledger(folder / "ledger") as view:
        state = StoredState(view.store)
        return [
            name
            for name in (*names, "no-seat")
            if any(item.kind == kind for item in list_pending_decisions(state, name))
        ]


def test_a_proposal_waits_for_those_who_have_not_voted_until_it_has_enough_approvals(net):
    net.propose(CHANGE)
    assert list_awaited(net.home, "vote", (OWN, B, C, D)) == [OWN, C, D]
    net.commit(C, Kind.VOTE, Vote(1, 1))
    assert list_awaited(net.home, "vote", (OWN, B, C, D)) == [OWN, D]
    net.commit(D, Kind.VOTE, Vote(1, 1))
    assert list_awaited(net.home, "vote", (OWN, B, C, D)) == []


def test_an_expired_proposal_waits_for_nobody(net):
    net.propose(CHANGE, 1)
    assert read_pending_kinds(net.home) == []


def test_only_disputed_readings_wait_for_the_office_too(tmp_path):
    net = found_witnessed(tmp_path)
    net.trade(30)
    net.report(29)
    net.confirm(29, differing={"m2": Reason.DIFFERENT})
    admit(net.office, f"{TABLE}Otto;AT0030000000000000000000000000090;Erzeugung;03.12.2026;;;;;\n")
    (table := tmp_path / "balances.csv").write_text("Ada Moser;900")
    call("community", "opening", net.office, table, "--date", "2026-10-01")
    everybody = [OFFICE, WITNESS, THIRD, FOURTH]
    assert list_awaited(net.office, "readings", everybody) == everybody
    assert list_awaited(net.office, "notice", everybody) == everybody[1:]
    assert list_awaited(net.office, "approval", everybody) == everybody[1:]
    run("validator", "approval", "reject", net.third, "m1-1")
    assert list_awaited(net.office, "approval", everybody) == []


def test_the_log_names_each_decision_once(net):
    log = DecisionLog(net.home, int)
    with capture_logs() as lines:
        for _ in range(2):
            net.propose(CHANGE)
            log.sample()
            log.sample()
    assert [(line["kind"], line["name"]) for line in lines] == [("vote", "1"), ("vote", "2")]


@pytest.mark.parametrize("name", ["node.json", "ledger/ledger.sqlite"])
def test_a_damaged_file_does_not_pass_for_no_decisions(net, name):
    (net.home / name).write_bytes(b"damaged" * 1000)
    assert read_pending_kinds(net.home) == ["unreadable"]


def test_a_folder_without_a_validator_has_no_decisions(net):
    (net.home / "node.json").unlink()
    shutil.rmtree(net.home / "ledger")
    assert read_pending_kinds(net.home) == []


def test_the_work_does_not_grow_with_the_blocks(net):
    def count_work():
        read_pending_kinds(net.home)  # This fills the caches of the codec.
        with count_calls() as calls:
            assert read_pending_kinds(net.home) == ["vote"]
        return calls.total()

    net.propose(CHANGE)
    before = count_work()
    for phase in range(1, 21):
        net.commit(D, Kind.BARRIER, Barrier(phase))
    assert count_work() == before
