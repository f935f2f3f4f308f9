"""Real validators in this process that rotate their signing keys."""

import shutil

import pytest
from tests.support import governance
from tests.support.ledger_harness import Bench, genesis_with
from tests.support.searches import cases
from tests.support.signer_keys import add_key
from tests.unit.apps.cli.small_run import call
from tests.unit.node.replica.test_membership import FOUNDERS, Consortium, open_store, run
from tests.unit.node.replica.test_validator import until

from gridpact.consensus.pbft.certificates import rotates_keys
from gridpact.core.model import Role, Verdict
from gridpact.ledger.anchoring.transactions import chain_key
from gridpact.ledger.governance.types import Admission
from gridpact.ledger.rules.kinds import Kind
from gridpact.node import SimulatedKeys
from gridpact.node.guard.files import write_evidence
from gridpact.node.guard.witness import Evidence
from gridpact.node.health.conditions import Monitor
from gridpact.node.membership.layout import GENESIS, LEDGER, SIGNER
from gridpact.node.replica import accept_rotation, retained_blocks, trusted_by
from gridpact.node.replica.folders import rotates_on_ledger
from gridpact.node.signer import show
from gridpact.node.signer.folder import list_keys
from gridpact.node.verification.anchoring import next_anchors
from gridpact.node.verification.audit import audit_ledger
from gridpact.node.verification.commit_proofs import check_decision, decision_bytes, prove_decision
from gridpact.operations.key_rotation import build_rotation
from gridpact.simulation.outsourcing.parent_chain import registration_of


async def rotate(network: Consortium, name: str) -> None:
    folder = network.homes[name] / SIGNER
    body = build_rotation(folder.parent, show(folder).public, None)
    # A command that is repeated after a crash announces the same key.
    assert build_rotation(folder.parent, show(folder).public, None) == body
    await network.decide(network.bench.write(name, Kind.ROTATE_SEAT_KEY, body), at=name)
    await until(lambda: list(list_keys(folder).values()) == [body.consensus_key])


@pytest.fixture(scope="module")
def network(tmp_path_factory) -> Consortium:
    """The folders after f1 to f3 have rotated their keys, f2 twice, while f4 was offline."""
    network = Consortium(tmp_path_factory.mktemp("net"))

    async def work() -> None:
        await network.join(*FOUNDERS)
        await network.decide(network.bench.register("ann"), at="f1")
        await network.stop("f3")
        shutil.copytree(network.homes["f3"], network.homes["f3"].with_name("old-f3"))
        await network.start("f3")
        await network.stop("f4")  # from now on every block needs the rotating validator's vote
        for name in ("f1", "f2", "f2", "f3"):
            await rotate(network, name)
        await network.stop("f1", "f2", "f3")
        await network.start("f2", "f3", "f4")  # f4 knows none of its peers' keys
        await network.decide(network.bench.register("bob"), at="f4")
        await network.agreed()
        await network.wait_until_idle()
        assert not any(node.report_state().non_voters for node in network.running.values())

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(retained_blocks, "PART_BLOCKS", 3)
        run(network, work())
    return network


@pytest.mark.parametrize("name", ["f2", "f4"])
def test_every_proof_verifies_from_the_genesis_alone(network, tmp_path, name):
    ledger, proof = network.homes[name] / LEDGER, tmp_path / "proof"
    genesis = shutil.copy(network.homes["f1"] / GENESIS, tmp_path)
    assert audit_ledger(ledger).violations == []
    with open_store(network, name) as store:
        heights = range(1, store.height())
    assert len(heights) >= 6
    for height in heights:
        assert call("ledger", "prove", ledger, "--decision", height, "-o", proof).code == 0
        assert call("verify", proof, "--validators", genesis).code == 0


@pytest.mark.parametrize("rules", [6, 7])
def test_a_master_chain_accepts_rotated_keys_from_rules_7(network, rules):
    parties = [("substation", Role.SUBSTATION)]
    master = Bench(genesis_with(SimulatedKeys(7), parties=parties), rules=rules)
    registration = registration_of(network.homes["f2"] / LEDGER, 0)
    master.accept(master.write("substation", Kind.REGISTER_CHAIN, registration))
    master.open()
    entry = master.application.state.entries[chain_key(registration.chain)].value
    with open_store(network, "f2") as store:
        ((body, payload),) = next_anchors(store, entry)
    assert rotates_keys(payload.proof)
    verdicts = master.told(master.write("substation", Kind.ANCHOR, body, payload))
    assert (verdicts == [Verdict.ACCEPTED]) == (rules == 7)


def test_a_copy_from_before_its_own_rotation_says_that_it_lacks_the_key(network, monkeypatch):
    home = network.homes["f3"].with_name("old-f3")
    monkeypatch.setitem(network.homes, "f3", home)

    async def work() -> None:
        await network.start("f2", "f3", "f4")
        restored, peer = network.running["f3"], network.running["f4"]
        await until(lambda: peer.report_state().non_voters == ("f3",))
        assert "signing key was replaced" in restored.health().reason
        assert not peer.health().has_quorum

    run(network, work())
    assert [item.name for item in Monitor(home).list_conditions(None)] == ["retired-key", "stopped"]
    assert [item.name for item in Monitor(network.homes["f2"]).list_conditions(None)] == ["stopped"]


def test_a_statement_cannot_replace_a_key_on_the_ledger(network, tmp_path):
    statement = tmp_path / "rotation.json"
    folder = shutil.copytree(network.homes["f4"] / SIGNER, tmp_path / "stolen")
    assert call("validator", "signer", "rotate", folder, "-o", statement).code == 0
    assert call("validator", "signer", "accept", network.homes["f2"], statement).code == 2


@cases("engine", ["raft", "improved-pbft", "ea-dpos"], ["weighted-raft", "sdbft", "score-dpos"])
def test_after_rules_9_one_double_signer_rotates_and_another_is_replaced(
    tmp_path, monkeypatch, engine
):
    """f4 holds the evidence. It misses all changes, and then knows none of its peers' keys."""
    network = Consortium(tmp_path, engine, rules=8)
    homes, bench = network.homes, network.bench

    def list_accused() -> list[str]:
        return [case.validator for case in network.running["f4"].report_signing().evidence]

    async def work() -> None:
        await network.join(*FOUNDERS)
        await network.stop(*FOUNDERS)
        statement = add_key(homes["f2"] / SIGNER, None)
        for name in FOUNDERS:
            accept_rotation(homes[name], statement)
        evidence = [Evidence(name, show(homes[name] / SIGNER).public, "1") for name in ("f1", "f2")]
        write_evidence(homes["f4"] / SIGNER, evidence)
        await network.start(*FOUNDERS)
        await network.decide(bench.register("ann"), at="f4")
        assert list_accused() == ["f1", "f2"]
        await network.stop("f4")
        await network.adopt(governance.changes(rules=9), FOUNDERS)
        assert [rotates_on_ledger(homes[name], engine) for name in ("f1", "f4")] == [True, False]

        body = build_rotation(homes["f2"], network.seats["f2"].consensus_key, None)
        assert body.consensus_key != statement.new_public
        await network.decide(bench.write("f2", Kind.ROTATE_SEAT_KEY, body), at="f2")
        admission = Admission(network.seats["n1"], bench.keys.pair("n1")[0])
        await network.adopt(governance.changes(admit=[admission]), FOUNDERS)
        await network.join("n1", like="f1")
        await network.decide(bench.register("bob"), at="n1")
        assert "n1" not in network.running["f1"].engine.leadership.participants
        await network.decide(governance.take_seat(bench, "n1"), at="n1")
        for name in ("n1", "f3"):
            await rotate(network, name)
        await network.adopt(governance.changes(remove=["f1"]), ["f2", "f3", "f4", "n1"])
        await network.decide(bench.register("cyd"), at="n1")

        await network.stop("f1", "f3")
        await network.start("f4")
        await network.decide(bench.register("dan"), at="f4")
        assert list_accused() == []

    monkeypatch.setattr(retained_blocks, "PART_BLOCKS", 3)
    run(network, work())
    for name in ("f4", "n1"):
        assert audit_ledger(homes[name] / LEDGER).violations == []
    if "raft" not in engine:
        with open_store(network, "f2") as store:
            for height in range(1, store.height()):
                proof = decision_bytes(prove_decision(store, height))
                assert check_decision(proof, trusted_by(homes["f1"])).height == height
