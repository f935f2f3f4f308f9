"""Validator updates on CometBFT: returned once, with an empty block during the transition."""

from pathlib import Path

import msgspec
import pytest
from tests.support.ledger_harness import (
    LENGTH_S,
    SLOT,
    VALIDATORS,
    WAY,
    Bench,
    Signed,
    decided_by,
    genesis_with,
)
from tests.unit.node.cometbft.dialogue import KEYS, Dialogue

from gridpact.core.model import Phase
from gridpact.ledger.kernel.blocks import validators_id
from gridpact.ledger.rules.transactions import Ballot, CastBallot, Kind
from gridpact.node import SimulatedKeys, audit_ledger
from gridpact.node.cometbft import messages as abci

CHANGED = tuple(
    abci.ValidatorUpdate(abci.PublicKey(KEYS[name]), 5 if name == VALIDATORS[0] else 4)
    for name in VALIDATORS
)


@pytest.fixture
def bench() -> Bench:
    keys = SimulatedKeys(7)
    return Bench(msgspec.structs.replace(genesis_with(keys), voting="turns"), keys)


def commit_block(dialogue: Dialogue, bench: Bench, signed: Signed) -> abci.ResponseFinalizeBlock:
    bench.accept(signed)
    return dialogue.block(signed)


@pytest.fixture
def dialogue(tmp_path: Path, bench: Bench) -> Dialogue:
    """One slot of a day, up to the phase before the last."""
    dialogue = Dialogue(tmp_path, bench)
    dialogue.begin()
    assert commit_block(dialogue, bench, bench.tariff()).validator_updates == ()
    for phase in (Phase.OPEN, *WAY[:-1]):
        assert commit_block(dialogue, bench, bench.phase(phase)).validator_updates == ()
    return dialogue


@pytest.mark.parametrize("crashes", [False, True])
def test_the_height_after_a_change_has_no_transactions(
    dialogue: Dialogue, bench: Bench, crashes: bool
) -> None:
    assert commit_block(dialogue, bench, bench.phase(Phase.FINAL)).validator_updates == CHANGED
    ann = bench.register("ann")
    if crashes:
        dialogue = dialogue.crash()
    dialogue.bring(ann)
    assert dialogue.prepare(ann[0]) == ()
    assert not dialogue.accepts(dialogue.request(ann[0]))
    assert dialogue.block().validator_updates == ()
    if crashes:
        dialogue = dialogue.crash()
        dialogue.bring(ann)
    assert dialogue.prepare(ann[0]) == (ann[0],)
    weights = dialogue.adapter.application.engine_state
    assert dialogue.block().validator_updates == (), "more idle heights may follow"
    commit_block(dialogue, bench, ann)
    record = dialogue.adapter.store.record(dialogue.adapter.application.height)
    assert record.validators == validators_id(weights)
    dialogue.adapter.close()
    assert audit_ledger(dialogue.folder / "ledger").violations == []


def test_replayed_block_returns_the_same_updates(dialogue: Dialogue, bench: Bench) -> None:
    """CometBFT replays the block after a crash between execution and commit."""
    last = bench.phase(Phase.FINAL)
    dialogue.bring(last)
    request = dialogue.request(last[0])
    assert dialogue.accepts(request)
    first = dialogue.finalize(request)
    assert first.validator_updates == CHANGED
    assert dialogue.finalize(request) == first
    assert dialogue.crash().finalize(request) == first


def test_unelected_validator_leaves_the_set_and_may_return(tmp_path: Path) -> None:
    keys, names = SimulatedKeys(7), ["v1", "v2", "v3", "v4", "v5"]
    bench = Bench(msgspec.structs.replace(decided_by(names, keys), voting="elected"), keys)
    dialogue = Dialogue(tmp_path, bench)
    dialogue.begin()
    commit_block(dialogue, bench, bench.register("ann"))
    history = []
    for day, elected in enumerate((names[1:], names[1:], names[:4])):
        start_s = SLOT + day * LENGTH_S
        commit_block(dialogue, bench, bench.tariff(first_s=start_s))
        commit_block(dialogue, bench, bench.phase(Phase.OPEN, first_s=start_s))
        ballot = bench.write("ann", Kind.BALLOT, CastBallot(), Ballot(elected))
        commit_block(dialogue, bench, ballot)
        for phase in WAY:
            updates = commit_block(dialogue, bench, bench.phase(phase, first_s=start_s))
        history.append(
            {update.pub_key.ed25519: update.power for update in updates.validator_updates}
        )
        if history[-1]:
            dialogue = dialogue.crash()
            assert dialogue.block().validator_updates == (), "told once"
    first, last = dialogue.keys["v1"], dialogue.keys["v5"]
    assert history == [{first: 0}, {}, {first: 1, last: 0}]
    dialogue.adapter.close()
    assert audit_ledger(dialogue.folder / "ledger").violations == []
