"""`gridpact validator proposal` on a community's folder."""

import json
import time

import pytest
from tests.support.consortium import approve_by_partners, found_consortium, key_of
from tests.support.governance import changes, enact, propose
from tests.support.ledger_harness import decided_by, engine_of
from tests.support.trading_community import day, init, run
from tests.unit.apps.cli.small_run import call
from tests.unit.node.written_ledger import SEED, WrittenBench

from gridpact.community.governance.drafts import ProposalDraft
from gridpact.community.governance.summaries import summarize_proposals
from gridpact.community.office import Office
from gridpact.core.model import Party, Role
from gridpact.ledger.governance.types import Propose, Vote
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import SimulatedKeys
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.signer.keyfile import SigningKey, unlock_with
from gridpact.operations.view import read_ledger

NEXT = RULES_VERSION + 1
DEPUTY_KEY = SigningKey(b"d" * 32).public.hex()


def vote(folder, word, number, validator):
    return run("validator", "proposal", word, folder, number, "--key", key_of(folder, validator))


def list_states(folder):
    proposals = json.loads(run("validator", "proposal", "list", folder, "--json"))["proposals"]
    return [item["state"] for item in proposals]


def test_a_fee_changes_with_the_third_approval(tmp_path):
    folder = found_consortium(tmp_path)
    out = run("community", "terms", folder, "network_fee=4", "--from", day(9))
    assert "proposal 1 by operator: open, needs 2 more approvals" in out
    assert (
        "Change the network fee from 5 ct/kWh to 4 ct/kWh, starting on 9 November 2026"
        in out.replace("\xa0", " ")
    )
    assert "expires: 2026-11-08 12:00" in out  # when that day opens
    again = call(
        "validator", "proposal", "new", folder, "--term", "network_fee=4", "--from", day(9)
    )
    assert "proposal 1 has the same changes" in again.err
    assert "not voted: validator-3, validator-4" in vote(folder, "approve", 1, 2)
    assert "network_fee=4" not in run("community", "terms", folder)
    assert "proposal 1 by operator: enacted" in vote(folder, "approve", 1, 3)
    assert f"from {day(9)}: network_fee=4\n" in run("community", "terms", folder)
    assert "enacted" in vote(folder, "approve", 1, 4)
    late = call("validator", "proposal", "reject", folder, 1)
    assert (late.code, "is enacted, so it takes no more votes" in late.err) == (2, True)


def test_an_ended_proposal_reads_as_it_did_when_it_was_voted_on(tmp_path):
    folder = found_consortium(tmp_path)

    def list_changes():
        proposals = json.loads(run("validator", "proposal", "list", folder, "--json"))["proposals"]
        return [item["changes"] for item in proposals]

    def propose(number, term, first, word):
        run("validator", "proposal", "new", folder, "--term", term, "--from", day(first))
        shown.append(list_changes()[-1])
        vote(folder, word, number, 2)
        vote(folder, word, number, 3)

    shown = []
    propose(1, "network_fee=9", 20, "reject")
    propose(2, "network_fee=4", 15, "approve")
    propose(3, "retail=29", 9, "approve")
    assert list_changes() == shown


def test_two_rejections_end_a_proposal(tmp_path):
    folder = found_consortium(tmp_path)
    run(
        "validator",
        "proposal",
        "new",
        folder,
        "--grant",
        "validator-3=operator",
        "--reason",
        "A third one.",
    )
    assert "reason: A third one." in vote(folder, "reject", 1, 2)
    vote(folder, "reject", 1, 4)
    assert list_states(folder) == ["rejected"]


def test_a_single_validator_needs_no_votes_and_the_node_enacts_on_time(tmp_path):
    folder = init(tmp_path)
    assert "enacted" in run("validator", "proposal", "new", folder, "--term", "retail=30")
    run(
        "validator",
        "proposal",
        "new",
        folder,
        "--grant",
        "office=auditor",
        "--from",
        f"{day(1)}T01:00",
    )
    run("community", "advance", folder, f"{day(1)}T00:30")
    assert list_states(folder) == ["enacted", "approved"]
    run("community", "advance", folder, f"{day(1)}T01:30")
    assert Office.open(folder).value("party/office", Party).roles & Role.AUDITOR
    assert "audit ok" in run("ledger", "audit", folder / "ledger")


def test_a_network_without_blocks_can_propose_a_change_of_validators(tmp_path):
    folder = init(tmp_path, "auction", "--local-validators", 4, "--rehearsal", 1)
    with read_ledger(folder / "ledger") as view:
        assert ProposalDraft(remove=["validator-4"]).build(view).changes.remove == ["validator-4"]


def test_another_validators_text_cannot_control_the_terminal(tmp_path):
    folder = found_consortium(tmp_path)
    run("validator", "proposal", "new", folder, "--grant", "office=auditor")
    office = Office.open(folder)
    roles = office.entries["proposals"].value.proposals[0].request.changes.roles
    body = Propose(changes(roles=roles), 0, office.now_s() + 3600, "\x1b[2J\nproposal 9")
    author = Author("validator-2", unlock_with(key_of(folder, 2)).sign)
    send(folder / "ledger", [TransactionRequest(author, Kind.PROPOSE, body, None)])
    assert "  reason:  [2J proposal 9\n" in run("validator", "proposal", "list", folder)


def test_the_validators_name_a_deputy_and_hand_it_the_office(tmp_path):
    folder = found_consortium(tmp_path)
    run(
        "validator",
        "proposal",
        "new",
        folder,
        "--deputy",
        f"validator-2={DEPUTY_KEY}",
        "--limit",
        "99,50",
    )
    approve_by_partners(folder, 1)
    assert json.loads(run("validator", "proposal", "list", folder, "--json"))["policy"] == {
        "fees": None,
        "limit_cents": 9950,
        "deputy": {"name": "validator-2", "public_key": DEPUTY_KEY},
        "witness": None,
        "vat": None,
    }
    run("validator", "proposal", "new", folder, "--hand-over")
    assert "Hand the office to the deputy validator-2" in approve_by_partners(folder, 2)
    with read_ledger(folder / "ledger") as view:
        assert view.party("office").public_key.hex() == DEPUTY_KEY
    assert (
        "has the office already" in call("validator", "proposal", "new", folder, "--hand-over").err
    )


@pytest.mark.parametrize(
    ("engine", "seats", "removed", "warning"),
    [
        ("pbft", "abcde", "e", ""),
        ("pbft", "abcd", "d", "not a dishonest one"),
        ("pbft", "abcd", "cd", "The ledger stops"),
        ("cometbft", "abcd", "d", "The ledger stops"),
    ],
)
def test_a_removal_warns_if_the_rest_tolerates_no_fault(tmp_path, engine, seats, removed, warning):
    bench = WrittenBench(tmp_path / "ledger", decided_by(seats, SimulatedKeys(SEED)))
    bench.application.engine = engine_of(bench.genesis, engine)
    removal, now_s = changes(remove=list(removed)), int(time.time())
    votes = [bench.write(name, Kind.VOTE, Vote(1, 1)) for name in seats[1:]]
    for step in ("open", "enacted"):
        if step == "open":
            bench.accept(propose(bench, "a", removal, 0, now_s + 3600), time_s=now_s)
        else:
            bench.accept(*votes, enact(bench, "a", 1, removal), time_s=now_s)
        with read_ledger(tmp_path / "ledger") as view:
            [summary] = summarize_proposals(view)
        assert (summary.state, bool(summary.fault_warning)) == (step, bool(warning))
        assert warning in str(summary.fault_warning)
    bench.store.close()


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return found_consortium(tmp_path_factory.mktemp("consortium"))


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("", "the proposal changes nothing"),
        ("--term network_fee=4", "--from: give the first day"),
        ("--term network_fee=5 --from 2026-11-09", "already in force on 2026-11-09"),
        ("--term network_fee=4 --from 2026-11-09T06:00", "terms start at midnight"),
        ("--term network_fee=40 --from 2026-11-09", "so nobody could trade"),
        ("--term retail=30 --grant office=auditor", "make a separate proposal for those"),
        ("--grant office", "has no '='"),
        ("--grant office=validator", "'validator' is not one of: operator"),
        ("--grant office=operator", "office already has the role operator"),
        ("--grant nobody=operator", "nobody is not a party"),
        ("--grant Ünknown/x=operator", "is not a party"),
        ("--revoke operator=operator --revoke validator-2=operator", "nobody would perform"),
        ("--grant office=auditor --from 2020-01-01", "has passed"),
        ("--grant office=auditor --expires 2030-01-01", "must expire after"),
        ("--replace-key office=12", "64 hexadecimal digits"),
        ("--limit 1.250", "is not an amount"),
        ("--limit -5", "is not an amount"),
        ("--limit 5 --rules 7", "make a separate proposal for those"),
        ("--deputy validator-2=12", "64 hexadecimal digits"),
        (f"--deputy operator={DEPUTY_KEY}", "runs the office"),
        (f"--deputy nobody={DEPUTY_KEY}", "is not one of the validators"),
        ("--no-deputy", "No deputy is named"),
        ("--hand-over", "No deputy is named"),
        ("--remove validator-4", "gridpact manual moving"),
        (f"--rules {NEXT}", f"rules up to version {RULES_VERSION}, not {NEXT}"),
        ("--rules 6", f"only rules {NEXT} can follow"),
    ],
)
def test_a_wrong_proposal_is_explained_and_not_sent(folder, options, message):
    done = call("validator", "proposal", "new", folder, *options.split())
    assert done.code == 2
    assert message in done.err
    assert list_states(folder) == []


def test_a_key_without_a_seat_and_an_unknown_number_are_explained(folder):
    assert (
        "does not exist; open proposals: none"
        in call("validator", "proposal", "approve", folder, 3).err
    )
    done = call("validator", "proposal", "approve", folder, 1, "--key", folder / "office-key.json")
    assert "has no vote; the validators that vote are operator, validator-2" in done.err
