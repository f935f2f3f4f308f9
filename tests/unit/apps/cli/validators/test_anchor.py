"""Goal: a ledger that was rewritten after it was anchored is seen, with the block named."""

import asyncio
import re
from pathlib import Path

import msgspec
import pytest
from tests.support.ledger_harness import Bench, genesis_with
from tests.unit.apps.cli.small_run import call

from gridpact.core.codec import sha256
from gridpact.node import EmbeddedEngine, SimulatedKeys

MEMBERS = ("ann", "bob", "cid", "dan", "eve")


def write_ledger(folder: Path, *members: str) -> None:
    """A ledger with one block for each member that joins."""
    bench = Bench(genesis_with(SimulatedKeys(7)))

    async def write() -> None:
        engine = await EmbeddedEngine.create(folder, bench.genesis)
        for name in members:
            envelope, sealed = bench.register(name)
            await engine.submit(envelope, sealed)
            await engine.receipts([sha256(envelope)])
        await engine.close()

    asyncio.run(write())


@pytest.fixture(scope="module")
def anchored(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with a slave chain of five blocks, all anchored, the first three apart."""
    tmp_path = tmp_path_factory.mktemp("chains")
    write_ledger(tmp_path / "short", *MEMBERS[:3])
    write_ledger(tmp_path / "slave", *MEMBERS)
    for ledger, height, sent in (("short", 3, 3), ("slave", 5, 2), ("slave", 5, 0)):
        told = call(
            "ledger", "anchor", ledger, "--to", "master", "--seed", 1, "--json", cwd=tmp_path
        )
        assert told.code == 0, told.err
        assert (told.json["height"], told.json["sent"]) == (height, sent)
    return tmp_path


def test_an_honest_ledger_is_what_its_master_holds(anchored: Path) -> None:
    told = call("ledger", "audit", "slave", "--anchored", "master", cwd=anchored)
    assert told.code == 0
    assert "anchored     up to block 5 of 5" in told.out
    assert call("ledger", "audit", "master", cwd=anchored).code == 0


def test_what_anchor_prints_is_the_record_that_proofs_need(anchored: Path) -> None:
    told = call("ledger", "anchor", "slave", "--to", "master", "--seed", 1, cwd=anchored)
    assert f"parent record {prove(anchored, '--state', 'clock')} (block " in told.out


def test_the_first_rewritten_block_is_named(anchored: Path) -> None:
    """The other ledger is sound in itself: only the master knows better."""
    write_ledger(anchored / "other", "ann", "bob", "cid", "dora", "eve")
    assert call("ledger", "audit", "other", cwd=anchored).code == 0
    told = call("ledger", "audit", "other", "--anchored", "master", cwd=anchored)
    assert told.code == 1
    assert "violation: block 4 was rewritten: its hash is" in told.err
    assert "up to block" not in told.out
    told = call("ledger", "anchor", "other", "--to", "master", "--seed", 1, cwd=anchored)
    assert told.code == 2
    assert "block 5 differs from the anchored block" in told.err
    told = call("ledger", "audit", "short", "--anchored", "master", cwd=anchored)
    assert "violation: block 4 is missing, although blocks up to 5 are anchored" in told.err


def prove(folder: Path, *what: str) -> str:
    """Write a proof over both chains; returns the master's record that it needs."""
    told = call(
        "ledger", "prove", "slave", *what, "--anchored", "master", "-o", "a.proof", cwd=folder
    )
    assert told.code == 0, told.err
    root_match = re.search("--root ([0-9a-f]{64})", told.out)
    assert root_match
    return root_match[1]


def test_a_member_needs_only_a_record_of_the_master(anchored: Path) -> None:
    root = prove(anchored, "--state", "party/operator")
    told = call("verify", "a.proof", "--root", root, "--json", cwd=anchored)
    assert told.json["ok"]
    assert told.json["value"]["roles"] == 1
    assert (told.json["height"], told.json["anchored_height"]) == (5, 5)
    assert call("verify", "a.proof", "--root", "00" * 32, cwd=anchored).code == 1


def test_a_transaction_in_the_middle_is_linked_to_the_anchored_block(anchored: Path) -> None:
    bench = Bench(genesis_with(SimulatedKeys(7)))
    transactions = [sha256(bench.register(name)[0]).hex() for name in MEMBERS]
    root = prove(anchored, "--tx", transactions[3])
    told = call("verify", "a.proof", "--root", root, "--json", cwd=anchored)
    assert (told.json["height"], told.json["anchored_height"]) == (4, 5)
    file = msgspec.json.decode((anchored / "a.proof").read_bytes())
    for change, reason in (
        ({"later": []}, "is not the anchor of block 4"),
        ({"claim": file["anchor"]}, "does not follow"),
        ({"anchor": file["claim"]}, "is for the block hash"),
    ):
        (anchored / "b.proof").write_bytes(msgspec.json.encode(file | change))
        told = call("verify", "b.proof", "--root", root, cwd=anchored)
        assert told.code == 1
        assert reason in told.err


def test_what_cannot_be_anchored_is_said_plainly(anchored: Path) -> None:
    write_ledger(anchored / "longer", *MEMBERS, "fay")
    for arguments, reason in (
        (("ledger", "anchor", "slave", "--to", "master"), "give either --seed"),
        (
            ("ledger", "anchor", "slave", "--to", "master", "--seed", 2),
            "is not the seed of substation's key",
        ),
        (
            ("ledger", "anchor", "slave", "--to", "master", "--seed", 1, "--deposit", -1),
            "is not in 0..",
        ),
        (("ledger", "anchor", "slave", "--to", "none", "--key", "k"), "k"),
        (("ledger", "audit", "master", "--anchored", "slave"), "has no registered chain"),
        (("ledger", "anchor", "typo", "--to", "unmade", "--seed", 1), "holds no ledger"),
        (
            ("ledger", "prove", "longer", "--state", "clock", "--anchored", "master", "-o", "p"),
            "block 6 is not anchored yet, only those up to 5",
        ),
    ):
        told = call(*arguments, cwd=anchored)
        assert told.code == 2
        assert reason in told.err
    assert not (anchored / "unmade").exists()


def test_a_ledger_that_began_with_a_snapshot_is_compared_as_far_as_it_goes(anchored: Path) -> None:
    call("ledger", "snapshot", "slave", "-o", "s.snap", cwd=anchored)
    assert call("ledger", "from-snapshot", "s.snap", "restored", cwd=anchored).code == 0
    assert call("ledger", "audit", "restored", "--anchored", "master", cwd=anchored).code == 0
    told = call(
        "ledger", "anchor", "restored", "--to", "master", "--seed", 1, "--json", cwd=anchored
    )
    assert told.json["sent"] == 0
    told = call("ledger", "anchor", "restored", "--to", "another", "--seed", 1, cwd=anchored)
    assert told.code == 2
    assert "lacks block 1, the next to be anchored" in told.err


def test_no_chain_is_its_own_master(anchored: Path) -> None:
    told = call("ledger", "anchor", "master", "--to", "master", "--seed", 1, cwd=anchored)
    assert told.code == 2
    assert "CHAIN_KNOWN" in told.err
