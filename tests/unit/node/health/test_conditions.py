"""Each condition, as both `/health` routes, the metrics, `doctor` and the Network page show it."""

import json
import re
import subprocess
import sys
import time
from contextlib import closing, contextmanager
from unittest.mock import Mock

import pytest
from tests.support.consortium import approve_by_partners, found_consortium, key_of
from tests.support.node_runs import wait_until
from tests.support.site_client import connect
from tests.support.trading_community import admit, run
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.test_health import get_health
from tests.unit.node.health.test_metrics import COUNTS, STATUS, get
from tests.unit.node.verification.test_unusual_bookings import pass_barrier, pay_out
from tests.unit.operations.doctor.consortium import AlteredStatus, B, Consortium, create_consortium

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials.accounts import Role
from gridpact.community.actions import founding
from gridpact.core.model import Verdict
from gridpact.ledger.governance.types import Vote
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.duty_key import DUTY_KEY
from gridpact.node.guard.files import EVIDENCE, write_evidence
from gridpact.node.guard.report import SigningReport
from gridpact.node.guard.witness import Evidence
from gridpact.node.health import office_conditions
from gridpact.node.health.conditions import STALLED_AFTER_S, Monitor
from gridpact.node.health.metrics import Health, Metrics
from gridpact.node.health.voting_monitor import BEHIND_AFTER_S
from gridpact.node.membership.layout import SIGNER
from gridpact.node.office_copy.status import CopyStatus
from gridpact.node.replica.validator import ReplicaValidator
from gridpact.node.rpc.messages import NodeState
from gridpact.node.runtime.ports import free_ports
from gridpact.node.signer.keyfile import SigningKey, unlock_with
from gridpact.node.transactions.signing import Author, TransactionRequest, sign_transaction
from gridpact.operations.doctor import ports
from gridpact.operations.doctor.conditions import check_cometbft
from gridpact.operations.view import read_ledger

WELL = Health(is_well=True, reason="")
DEPUTY = SigningKey(bytes(32))


def list_reported(folder, metrics):
    """Return the conditions of a folder, after checking that all routes agree on them."""
    (port,) = free_ports("127.0.0.1", 1)
    metrics.start("127.0.0.1", port)
    with closing(metrics):
        (status, text), scrape = get(port, "/health"), get(port, "/metrics")[1]
    node = json.loads(text)
    levels = {item["name"]: item["level"] for item in node["conditions"]}
    is_well = "error" not in levels.values()
    assert (status, node["ok"], not node["reason"]) == (200 if is_well else 503, is_well, is_well)
    assert set(re.findall(r'gridpact_condition{name="(.*)"} 1', scrape)) == set(levels)
    web = get_health(folder)[1]
    texts = {"message", "remedy"}
    assert web["conditions"] == [{k: c[k] for k in c.keys() - texts} for c in node["conditions"]]
    assert is_well or not web["ok"]
    findings = call("validator", "doctor", folder, "--json").json["findings"]
    assert {row["check"]: row["level"] for row in findings if row["area"] == "conditions"} == levels
    site = open_site(folder)
    with closing(site.accounts), connect(site) as client:
        invitation = site.accounts.invite(f"auditor{port}", Role.AUDITOR, "", 0)
        account = passwords.find_invited(site.accounts, invitation, 0)
        client.cookies.set("session", site.accounts.begin_session(account, site.now_s()))
        assert re.findall(r'data-condition="(.*?)"', client.get("/network").text) == list(levels)
    return list(levels)


@pytest.fixture(autouse=True)
def _without_probes(monkeypatch):
    monkeypatch.setattr(ports, "probe_peers", lambda _: None)


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    parent = tmp_path_factory.mktemp("original")
    create_consortium(parent)
    return parent


@pytest.fixture
def net(original, tmp_path):
    with closing(Consortium(original, tmp_path)) as consortium:
        yield consortium


def test_a_validator_that_stays_behind_says_so_but_one_that_waits_for_answers_does_not(net):
    validator = net.run(ReplicaValidator.start(net.home))
    net.running.append(validator)
    links, statuses = validator._get_peers()

    async def list_after(*times_s):
        for now_s in times_s:
            validator._voting.sample(net.home / SIGNER, time.monotonic() + now_s)
        return [item.name for item in Monitor(net.home).list_conditions(validator.report_state())]

    assert validator.report_signing().is_asking
    assert not {"behind", "non-voting"} & {*net.run(list_after(0, 1000))}
    net.listen(B, AlteredStatus(height=20))
    wait_until(lambda: B in statuses.peers and B in links.reached)
    assert "behind" not in net.run(list_after(0))
    assert {"behind", "non-voting"} <= {*net.run(list_after(BEHIND_AFTER_S))}


def test_the_conditions_of_a_running_validator(net):
    validator = net.run(ReplicaValidator.start(net.home))
    net.running.append(validator)
    monitor = Monitor(net.home)
    validator._metrics.conditions = lambda: monitor.list_conditions(validator.report_state())
    validator._tasks[-1].get_loop().call_soon_threadsafe(validator._tasks[-1].cancel)  # the sampler

    def report(health=WELL, **signing):
        validator.health = validator._metrics._health = lambda: health
        validator.report_signing = lambda: SigningReport(**signing)
        return list_reported(net.home, validator._metrics)

    assert report() == []
    # CometBFT accepts transactions without a quorum, so its validator calls itself well.
    assert report(Health(True, "", has_quorum=False)) == ["no-quorum"]
    assert report(Health(False, "no leader is known")) == ["not-ready"]
    assert report(Health(False, "stays silent"), is_rolled_back=True) == ["silent"]
    evidence = [Evidence(B, b"key", "view 1")]
    assert report(evidence=evidence, copies=[B]) == ["second-copy", "double-signing"]

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(validator._voting, "list_non_voters", lambda: [B])
        assert report() == ["non-voting"]
        assert get_health(net.home)[1]["conditions"][0]["validators"] == [B]

    async def wait_with(nonce):
        author = Author(B, unlock_with(net.parent / B / DUTY_KEY).sign)
        written = TransactionRequest(author, Kind.VOTE, Vote(1, 1), None)
        signed = sign_transaction(validator.engine.genesis_hash, written, nonce)
        assert not isinstance(validator.engine._intake.admit(*signed, 0), Verdict)
        for now_s in (1000, 1000 + STALLED_AFTER_S):
            validator._stall.sample(now_s)

    net.run(wait_with(2))
    assert validator._stall.stalled_s == 0, "a nonce gap is the client's fault"
    net.run(wait_with(1))
    assert report() == ["stalled"]
    validator._stall._engine = Mock(find_oldest_request=validator.engine.find_oldest_request)
    validator._stall.sample(2000)  # at another height
    assert validator._stall.stalled_s == 0


def test_the_files_of_a_stopped_validator_keep_evidence_against_current_validators(net):
    def list_names():
        return [item["name"] for item in get_health(net.home)[1]["conditions"]]

    assert (get_health(net.home)[0], list_names()) == (503, ["stopped"])
    with read_ledger(net.home / "ledger") as view:
        seat = get_seats(view.genesis, view).active[1]
    write_evidence(net.home / "signer", (Evidence("removed", b"key", "view 1"),))
    assert list_names() == ["stopped"]
    write_evidence(net.home / "signer", (Evidence(seat.name, seat.consensus_key, "view 1"),))
    assert list_names() == ["stopped", "double-signing"]
    (net.home / "signer" / EVIDENCE).write_text("{")
    assert list_names() == ["stopped", "unreadable"]


def test_doctor_starts_in_a_new_process(tmp_path):
    """The order of its imports differs from that of the tests, and could meet a cycle."""
    command = [sys.executable, "-m", "gridpact", "validator", "doctor", tmp_path]
    assert subprocess.run(command, capture_output=True, check=False).returncode == 2


class Office:
    """An office whose commands use the embedded engine, while monitoring sees a sound validator."""

    def __init__(self, parent, monkeypatch, rules):
        monkeypatch.setattr(founding, "RULES_VERSION", rules)
        for module in ("apps.web.health", "operations.doctor.diagnosis"):
            monkeypatch.setattr(f"gridpact.{module}.request_node_state", lambda _: NodeState(0))
        self.folder = found_consortium(parent)
        admit(self.folder)
        self._metrics = Metrics(lambda _: STATUS, lambda: COUNTS, lambda: WELL)
        monitor = Monitor(self.folder)
        self._metrics.conditions = lambda: monitor.list_conditions(NodeState(0))

    @contextmanager
    def as_validator(self):
        settings = self.folder / "node.json"
        settings.write_bytes((key_of(self.folder, 2).parent / "node.json").read_bytes())
        yield
        settings.unlink()

    def report(self):
        with self.as_validator():
            return list_reported(self.folder, self._metrics)


def test_unusual_bookings_are_reported_until_they_are_acknowledged(tmp_path, monkeypatch):
    office = Office(tmp_path, monkeypatch, 6)
    for _ in range(2):  # an acknowledgement covers no later booking
        pay_out(office.folder, "m2", 1_000_000)
        pass_barrier(office.folder)
        assert office.report() == ["unusual-bookings"]
        with office.as_validator():
            assert call("validator", "doctor", office.folder, "--acknowledge", 10**6).code == 2
            (height,) = re.findall(
                r"--acknowledge (\d+)", call("validator", "doctor", office.folder).out
            )
            assert (
                "--acknowledge"
                not in call("validator", "doctor", office.folder, "--acknowledge", height).out
            )


def test_the_copy_the_deputy_and_approvals(tmp_path, monkeypatch):
    office = Office(tmp_path, monkeypatch, 7)
    folder, table = office.folder, tmp_path / "balances.csv"
    assert office.report() == []
    for row in ("Sun GmbH;-40", "Ada Moser;900"):
        table.write_text(row)
        call("community", "opening", folder, table, "--date", "2026-10-01")
    assert office.report() == ["stale-copy", "no-deputy", "approval-waiting"]
    run("validator", "approval", "approve", folder, "m1-1", "--key", key_of(folder, 3))
    number = run(
        "validator", "proposal", "new", folder, "--deputy", f"validator-2={DEPUTY.public.hex()}"
    )
    approve_by_partners(folder, number.split()[1])
    current = CopyStatus("current", True, None, [], None, 0, "", False, True)
    monkeypatch.setattr(office_conditions, "read_copy_status", lambda *_: current)
    assert office.report() == []


@pytest.mark.parametrize(("release", "level"), [("0.38.25", "error"), ("0.40.1", "ok")])
def test_doctor_names_a_vulnerable_cometbft(tmp_path, monkeypatch, release, level):
    program = tmp_path / "cometbft"
    monkeypatch.setenv("GRIDPACT_COMETBFT", str(program))
    assert [finding.level for finding in check_cometbft()] == ["warning"]
    program.write_text(f"\nmod\tgithub.com/cometbft/cometbft\tv{release}\t")
    assert [finding.level for finding in check_cometbft()] == [level]
