"""Anyone holding a conflicting commit of a child chain can report it against the substation."""

from pathlib import Path

import pytest
from tests.support.ledger_harness import Bench
from tests.unit.node.replica.ledgers import block_of
from tests.unit.node.verification.test_commit_proofs import DELEGATES, KEYS, commit_proof

from gridpact.core.errors import InputError
from gridpact.core.model import Verdict
from gridpact.ledger.anchoring.transactions import chain_key
from gridpact.ledger.anchoring.types import ChainValidator, RegisterChain, SlaveChain
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import LedgerStore
from gridpact.node.client.submission import barrier, send, simulated_author
from gridpact.node.client.submitter import TransactionRequest
from gridpact.node.replica.replicated_ledger import ReplicatedLedger
from gridpact.simulation.outsourcing import parent_chain
from gridpact.simulation.outsourcing.parent_chain import (
    Anchorer,
    anchor_ledger,
    create_master,
    report_fork,
)

SUBSTATION = Anchorer("substation", 1)


def write(folder: Path, *members: str) -> Path:
    """Write a ledger whose blocks were committed by two of three delegates."""
    bench = Bench()
    ledger = ReplicatedLedger(LedgerStore.create(folder, bench.genesis), "sdbft")
    for turn, name in enumerate(members):
        block = block_of(ledger, bench.register(name))
        proof = commit_proof(bench.application.genesis_hash, block, turn, "ab")
        assert ledger.execute(block, proof) is not None
    ledger.close()
    return folder


def test_fork_is_reported_with_the_validators_signatures(tmp_path: Path) -> None:
    top, chain = tmp_path / "master", Bench().application.genesis_hash
    create_master(top, 1)
    anchor_ledger(top_of_another(tmp_path), top, SUBSTATION, None)
    known = [ChainValidator(name, 1, bytes(KEYS[name].verify_key)) for name in DELEGATES]
    state = parent_chain._read_state(top)
    author, operator = (simulated_author(state, name, 1) for name in ("substation", "operator"))
    body = RegisterChain(chain, "village", "sdbft", known, 0, 0)
    verdicts = send(
        top, [TransactionRequest(author, Kind.REGISTER_CHAIN, body, None), barrier(state, operator)]
    )
    assert verdicts == [Verdict.ACCEPTED] * 2

    honest, other = write(tmp_path / "honest", "ann", "bob", "eve"), tmp_path / "other"
    assert anchor_ledger(honest, top, SUBSTATION, None).height == 2
    with pytest.raises(InputError, match="no fork to report"):
        report_fork(honest, top, Anchorer("operator", 1))
    assert report_fork(write(other, "ann", "joe", "eve"), top, Anchorer("operator", 1)) == 2
    entry = parent_chain._read_state(top)[chain_key(chain)].value
    assert isinstance(entry, SlaveChain)
    assert entry.fork_height == 2


def top_of_another(folder: Path) -> Path:
    """Create a second parent chain, to serve as an arbitrary ledger."""
    create_master(folder / "another", 2)
    return folder / "another"
