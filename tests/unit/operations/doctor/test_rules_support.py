"""Requests for new rules among peers that really report an older release, or nothing."""

import shlex
from contextlib import closing
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from tests.support import governance
from tests.support.waiting import HANG_S
from tests.unit.apps.cli.small_run import call
from tests.unit.operations.doctor.consortium import (
    OWN,
    AlteredStatus,
    B,
    C,
    Consortium,
    D,
    create_consortium,
    examine,
)

from gridpact.community import office
from gridpact.community.actions.governance import voting
from gridpact.community.governance import drafts
from gridpact.core.errors import InputError
from gridpact.core.model import Verdict
from gridpact.ledger.governance import support
from gridpact.ledger.governance.types import Vote
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.ledger.rules.seats import GOVERNANCE_SINCE
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.client.outages import Outage, explain_outage
from gridpact.node.p2p import probe
from gridpact.operations.doctor import rules_support
from gridpact.operations.doctor.rules_support import require_support, survey_rules

NEXT = RULES_VERSION + 1
NEW, OLD = {"rules": NEXT}, {"software": "0.4.9"}


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    parent = tmp_path_factory.mktemp("original")
    create_consortium(parent)
    return parent


@pytest.fixture
def net(original, tmp_path, monkeypatch):
    """A validator of the next release. Its transactions go to its ledger, and to `net.sent`."""
    monkeypatch.setattr(probe, "TIMEOUT_S", HANG_S)
    monkeypatch.setattr(rules_support, "require_node", Mock())
    for module in (rules_support, drafts, support):
        monkeypatch.setattr(module, "RULES_VERSION", NEXT)

    def submit(_folder, author, kind, body):
        consortium.sent.append(kind)
        consortium.commit(author.party, kind, body)
        return Verdict.ACCEPTED

    monkeypatch.setattr(voting, "_submit", submit)
    with closing(Consortium(original, tmp_path)) as consortium:
        consortium.sent = []
        yield consortium


def listen(net, releases):
    for name, fields in releases.items():
        net.listen(name, AlteredStatus(**fields))


@pytest.mark.parametrize("last", [{D: OLD}, {}], ids=["outdated", "unreachable"])
def test_doctor_suggests_no_rules_that_one_validator_may_lack(net, last):
    listen(net, {B: NEW, C: NEW, **last})
    assert examine(net.home, "upgrade") == []


def test_doctor_suggests_the_next_rules_until_they_are_proposed(net):
    listen(net, {name: {"rules": NEXT + 1} for name in (B, C, D)})

    def list_remedies():
        findings = call("validator", "doctor", net.home, "--json").json["findings"]
        rows = [row for row in findings if (row["check"], row["level"]) == ("upgrade", "warning")]
        return [row["remedy"] for row in rows]

    (remedy,) = list_remedies()
    assert call(*shlex.split(remedy.split("`")[1])[1:]).code == 0
    assert (net.sent, list_remedies()) == ([Kind.PROPOSE], [])


def test_the_survey_tells_old_releases_from_missing_answers(net):
    listen(net, {B: OLD})
    net.listen(C, None)  # It greets, but reports no status.
    survey = survey_rules(net.home, NEXT)
    assert (survey.outdated, set(survey.unreachable)) == ({B: "0.4.9"}, {C, D})
    assert survey_rules(net.home, RULES_VERSION).outdated == {}
    assert survey_rules(net.home, NEXT + 1).outdated.keys() == {OWN, B}


@pytest.mark.parametrize("others", [{C: OLD, D: OLD}, {C: OLD}, {}])
def test_no_proposal_is_sent_unless_a_quorum_has_the_rules(net, others):
    listen(net, {B: NEW} | others)
    outcome = call("validator", "proposal", "new", net.home, "--rules", NEXT)
    assert (outcome.code, net.sent) == (2, [])
    assert "rules_unsupported" in outcome.err
    assert {C, D} <= set(outcome.err.replace(",", "").split())


@pytest.mark.parametrize("last", [{D: OLD}, {}, {D: NEW}])
def test_the_proposer_and_the_voters_are_warned_of_a_minority(net, last):
    listen(net, {B: NEW, C: NEW} | last)
    for command in (("new", net.home, "--rules", NEXT), ("list", net.home)):
        [proposal] = call("validator", "proposal", *command, "--json").json["proposals"]
        assert (D in (proposal["rules_warning"] or "")) == (last != {D: NEW})


def test_only_the_approval_that_would_stop_the_ledger_is_rejected(net):
    listen(net, {B: NEW, C: OLD, D: OLD})
    net.propose(governance.changes(rules=NEXT))
    assert "0.4.9" in call("validator", "proposal", "approve", net.home, 1).out
    assert call("validator", "proposal", "reject", net.home, 1).code == 0
    net.commit(C, Kind.VOTE, Vote(1, 1))
    assert "rules_unsupported" in call("validator", "proposal", "approve", net.home, 1).err
    assert net.sent == [Kind.VOTE] * 2


def test_an_old_release_leaves_the_enactment_to_the_nodes(net, monkeypatch):
    listen(net, dict.fromkeys((B, C, D), NEW))
    net.propose(governance.changes(rules=NEXT))
    net.commit(C, Kind.VOTE, Vote(1, 1))
    monkeypatch.setattr(rules_support, "RULES_VERSION", RULES_VERSION)
    [proposal] = call("validator", "proposal", "approve", net.home, 1, "--json").json["proposals"]
    assert (proposal["state"], net.sent) == ("approved", [Kind.VOTE])
    assert f"{OWN} (" in proposal["rules_warning"]


def test_a_network_without_a_quorum_names_the_missing_validators(net):
    rules_support.require_node.side_effect = explain_outage(
        net.home, Outage.NO_QUORUM, is_sent=False
    )
    with pytest.raises(InputError, match=D) as caught:
        require_support(net.home, NEXT)
    assert caught.value.problems[0].code == "no_quorum"


def test_an_old_leader_matters_only_under_raft(net, monkeypatch):
    listen(net, {B: NEW, C: NEW, D: OLD})
    monkeypatch.setattr(rules_support, "read_peer_status", lambda _: SimpleNamespace(leader=D))
    require_support(net.home, NEXT)
    path = net.home / "node.json"
    path.write_text(path.read_text().replace('"pbft"', '"raft"'))
    with pytest.raises(InputError, match="leader"):
        require_support(net.home, NEXT)


def test_the_office_does_not_raise_the_rules_past_its_partners(net):
    for name in (B, C, D):
        net.listen(name, None)
    genesis = rules_support.read_ledger_facts(net.home).genesis
    view = Mock(get=Mock(return_value=None))
    stub = Mock(folder=net.home, genesis=genesis, view=view, rules_version=GOVERNANCE_SINCE - 1)
    with pytest.raises(InputError, match=D):
        office.Office.upgrade_rules(stub, Mock())
    stub._write.assert_not_called()
