"""The ABCI application: every request, crashes between requests, and missing payloads.

The tests act as CometBFT against an adapter on a real folder. An in-memory bench gives the state
that the same transactions must produce.
"""

import asyncio
from collections.abc import Collection
from pathlib import Path

import pytest
from tests.support.ledger_harness import Bench
from tests.unit.node.cometbft.dialogue import Dialogue, blocks_of_a_slot
from tests.unit.node.cometbft.wire import RECHECK

from gridpact.core.codec import decode, sha256
from gridpact.core.errors import InputError, InvariantError
from gridpact.core.model import Party, Verdict
from gridpact.ledger.kernel.blocks import Receipt, record_hash
from gridpact.ledger.kernel.proofs import check_proof, read_proof
from gridpact.ledger.rules.keys import party_key
from gridpact.node import EmbeddedEngine, audit_ledger, forget_participant
from gridpact.node.cometbft import messages as abci
from gridpact.node.cometbft import payloads


@pytest.fixture
def bench() -> Bench:
    return Bench()


@pytest.fixture
def dialogue(tmp_path: Path, bench: Bench) -> Dialogue:
    return Dialogue(tmp_path, bench)


def root(dialogue: Dialogue) -> bytes:
    return dialogue.adapter.application.state_map.root


def test_a_slot_has_the_state_of_the_bench(dialogue: Dialogue, bench: Bench) -> None:
    dialogue.begin()
    blocks = blocks_of_a_slot(bench)
    for transactions in blocks:
        answer = dialogue.block(*transactions)
        assert [result.code for result in answer.tx_results] == [0] * len(transactions)
        assert answer.app_hash == dialogue.adapter.application.last_hash
    assert root(dialogue) == bench.market_root
    info = dialogue.info()
    assert info.last_block_height == len(blocks)
    assert info.last_block_app_hash == record_hash(dialogue.adapter.store.record(len(blocks)))
    dialogue.adapter.close()
    assert audit_ledger(dialogue.folder / "ledger").violations == []


def test_an_empty_block_moves_cometbft_and_not_the_ledger(dialogue: Dialogue, bench: Bench) -> None:
    dialogue.begin()
    first = dialogue.block()
    assert first.app_hash == bench.application.genesis_hash
    dialogue.block(bench.register("ann"))
    last = dialogue.adapter.application.last_hash
    assert dialogue.block().app_hash == last
    assert (dialogue.adapter.height, dialogue.adapter.store.height()) == (3, 1)
    again = dialogue.crash().info()
    assert (again.last_block_height, again.last_block_app_hash) == (3, last)


@pytest.mark.parametrize("stop", ["proposal", "finalize", "side file", "commit"])
def test_a_crash_leaves_one_height_or_the_next(
    dialogue: Dialogue, bench: Bench, stop: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    dialogue.begin()
    blocks = blocks_of_a_slot(bench)
    for number, transactions in enumerate(blocks):
        dialogue.bring(*transactions)
        request = dialogue.request(*(envelope for envelope, _ in transactions))
        assert dialogue.accepts(request)
        if stop != "proposal":
            dialogue.finalize(request)
        if stop == "commit":
            dialogue.commit()
        elif stop == "side file":
            monkeypatch.setattr(dialogue.adapter.store, "save_block", _power_cut)
            with pytest.raises(OSError, match="power"):
                dialogue.commit()
        dialogue = dialogue.crash()
        info = dialogue.info()
        assert info.last_block_height == (number + 1 if stop == "commit" else number)
        if stop != "commit":
            # the payloads have been durable since the vote, so no fetch is needed
            dialogue.finalize(request)
            dialogue.commit()
    assert root(dialogue) == bench.market_root


def _power_cut(*_: object) -> None:
    raise OSError("power cut")


def test_executed_but_uncommitted_block_leaves_no_trace(dialogue: Dialogue, bench: Bench) -> None:
    """After a restart, CometBFT may send a different block from the one that was executed."""
    dialogue.begin()
    ann, bob = bench.register("ann"), bench.register("bob")
    dialogue.bring(ann, bob)
    once = dialogue.finalize(dialogue.request(ann[0]))
    assert dialogue.finalize(dialogue.request(ann[0])) == once
    dialogue.finalize(dialogue.request(ann[0], bob[0]))
    dialogue.commit()
    bench.accept(ann, bob)
    assert root(dialogue) == bench.market_root


def test_a_payload_is_needed_to_vote_and_to_execute(dialogue: Dialogue, bench: Bench) -> None:
    dialogue.begin()
    ann = bench.register("ann")
    asked: list[Collection[bytes]] = []

    async def nobody(ids: Collection[bytes], timeout_s: float) -> None:
        asked.append(ids)

    async def somebody(ids: Collection[bytes], timeout_s: float) -> None:
        asked.append(ids)
        if len(asked) > 2:
            assert dialogue.adapter.take(*ann)

    dialogue.adapter.fetch = nobody
    assert dialogue.check(ann[0]).code == 0, "a mempool judges envelopes"
    assert dialogue.prepare(ann[0]) == ()
    assert not dialogue.accepts(dialogue.request(ann[0]))
    assert asked == [[sha256(ann[0])]]
    dialogue.adapter.fetch = somebody
    assert dialogue.finalize(dialogue.request(ann[0])).tx_results[0].code == 0
    assert len(asked) == 3, "it asks until the payload is there"


def test_payloads_for_a_block_are_accepted_when_the_pool_is_full(
    dialogue: Dialogue, bench: Bench, monkeypatch: pytest.MonkeyPatch
) -> None:
    dialogue.begin()
    monkeypatch.setattr(payloads, "WAITING_MAX", 1)
    ann, bob = bench.register("ann"), bench.register("bob")
    assert dialogue.adapter.take(*ann)
    assert not dialogue.adapter.take(*bob)

    async def somebody(ids: Collection[bytes], timeout_s: float) -> None:
        assert dialogue.adapter.take(*bob)

    dialogue.adapter.fetch = somebody
    assert dialogue.accepts(dialogue.request(ann[0], bob[0]))
    assert not dialogue.adapter.take(*bench.register("cyd"))


def test_a_decided_replay_is_refused_with_the_payload_from_the_ledger(
    dialogue: Dialogue, bench: Bench
) -> None:
    dialogue.begin()
    ann = bench.register("ann")
    dialogue.block(ann)
    request = dialogue.request(ann[0])
    assert not dialogue.accepts(request)
    assert [r.code for r in dialogue.finalize(request).tx_results] == [Verdict.NONCE_USED]
    dialogue.commit()
    dialogue.adapter.close()
    (violation,) = audit_ledger(dialogue.folder / "ledger").violations
    assert "no honest replica" in violation


def test_payload_without_a_matching_envelope_is_dropped(dialogue: Dialogue, bench: Bench) -> None:
    envelope, payload = bench.register("ann")
    assert not dialogue.adapter.take(envelope, payload + b"x")
    assert not dialogue.adapter.take(envelope, b"")
    assert not dialogue.adapter.take(envelope[:-1], payload)
    assert dialogue.adapter.payloads.get(sha256(envelope)) is None


def test_payloads_are_served_before_and_after_their_commit(
    dialogue: Dialogue, bench: Bench
) -> None:
    dialogue.begin()
    ann, bob = bench.register("ann"), bench.register("bob")
    ids = [sha256(envelope) for envelope, _ in (ann, bob)]
    assert dialogue.adapter.find_payloads(ids) == []
    dialogue.bring(ann, bob)
    assert dialogue.adapter.find_payloads(ids) == [ann, bob]
    assert dialogue.accepts(dialogue.request(ann[0]))
    dialogue = dialogue.crash()
    assert dialogue.adapter.find_payloads(ids) == [ann], "on the disk since the vote"
    dialogue.bring(ann, bob)
    dialogue.finalize(dialogue.request(ann[0]))
    dialogue.commit()
    assert dialogue.adapter.payloads.get(ids[0]) is None
    assert sorted(dialogue.adapter.find_payloads(ids)) == sorted([ann, bob])


def test_a_proposal_against_the_rules_is_rejected(dialogue: Dialogue, bench: Bench) -> None:
    dialogue.begin()
    ann, bob = bench.register("ann"), bench.register("bob")
    dialogue.bring(ann, bob)
    before = root(dialogue)
    assert not dialogue.accepts(dialogue.request(bob[0], ann[0])), "nonces in order"
    assert not dialogue.accepts(dialogue.request(ann[0], b"no transaction"))
    late = dialogue.request(ann[0])
    assert not dialogue.accepts(abci.RequestBlock(late.txs, late.hash, 7, late.time))
    assert root(dialogue) == before
    assert dialogue.accepts(dialogue.request(ann[0], bob[0]))


def test_undecodable_transaction_in_a_decided_block_gets_a_verdict(
    dialogue: Dialogue, bench: Bench
) -> None:
    dialogue.begin()
    ann = bench.register("ann")
    dialogue.bring(ann)
    answer = dialogue.finalize(dialogue.request(b"no transaction", ann[0]))
    dialogue.commit()
    assert [result.code for result in answer.tx_results] == [Verdict.MALFORMED_ENVELOPE, 0]
    rows = dialogue.adapter.store.transactions(1)
    assert [row.sealed for row in rows] == [None, ann[1]]


def test_mempool_tracks_nonces_and_reports_rejections(dialogue: Dialogue, bench: Bench) -> None:
    dialogue.begin()
    refused: list[tuple[bytes, Verdict]] = []
    dialogue.adapter.refused = lambda *told: refused.append(told)
    first, second, third = (bench.register(name) for name in ("ann", "bob", "cyd"))
    dialogue.bring(first, second)
    assert dialogue.check(first[0]).code == Verdict.NONCE_USED
    assert refused == [], "it waits, so nobody is told that it is refused"
    assert dialogue.check(b"junk").code == Verdict.MALFORMED_ENVELOPE
    dialogue.block()
    assert dialogue.check(third[0], RECHECK).code == Verdict.NONCE_AHEAD
    assert refused == [
        (sha256(b"junk"), Verdict.MALFORMED_ENVELOPE),
        (sha256(third[0]), Verdict.NONCE_AHEAD),
    ]
    assert dialogue.check(first[0], RECHECK).code == 0
    assert dialogue.check(second[0], RECHECK).code == 0


def test_restarted_cometbft_accepts_the_same_transactions(dialogue: Dialogue, bench: Bench) -> None:
    dialogue.begin()
    ann, bob = bench.register("ann"), bench.register("bob")
    dialogue.bring(ann)
    dialogue.info()
    assert dialogue.check(ann[0]).code == Verdict.NONCE_USED, "anybody may ask for `abci_info`"
    dialogue.adapter.begin_mempool()
    dialogue.bring(ann, bob)
    assert dialogue.prepare(ann[0], bob[0]) == (ann[0], bob[0])


def test_a_query_gives_public_values_with_proofs_and_no_personal_ones(
    dialogue: Dialogue, bench: Bench
) -> None:
    def query(path: str, data: bytes, *, prove: bool = False) -> abci.ResponseQuery:
        request = abci.RequestQuery(data, path, 0, prove)
        return dialogue.ask(abci.QUERY, request, abci.ResponseQuery)

    dialogue.begin()
    key = party_key("operator")
    assert query("/state", key.encode(), prove=True).code != 0, "before the first block"
    ann = bench.register("ann")
    dialogue.block(ann)
    assert decode(Party, query("/state", key.encode()).value).nonce == 1
    for wanted in (key, party_key("nobody")):
        proof = read_proof(query("/state", wanted.encode(), prove=True).value)
        check_proof(proof, dialogue.adapter.application.last_hash)
        assert proof.state is not None
        assert (proof.state.value is None) == (wanted != key)
    receipt = decode(Receipt, query("/receipt", sha256(ann[0])).value)
    assert receipt.verdict == Verdict.ACCEPTED
    assert query("/state", b"account/ann").code != 0
    for path, data in (("/else", b""), ("/state", b"\xff"), ("/receipt", b"x"), ("/state", b"x")):
        assert query(path, data).code != 0


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("chain_id", "another"),
        ("app_state_bytes", b"{}"),
        ("initial_height", 2),
        ("validators", ()),
    ],
)
def test_another_chain_is_refused(dialogue: Dialogue, field: str, value: object) -> None:
    first = dialogue.first()
    fields = {name: getattr(first, name) for name in first.__slots__}
    request = abci.RequestInitChain(**{**fields, field: value})
    with pytest.raises(InputError, match=field.partition("_b")[0]):
        dialogue.ask(abci.INIT_CHAIN, request, abci.ResponseInitChain)


def test_requests_without_effect(dialogue: Dialogue) -> None:
    hello = abci.Echo("hello")
    assert dialogue.ask(abci.ECHO, hello, abci.Echo) == hello
    assert dialogue.ask(abci.EXTEND_VOTE, abci.Empty(), abci.Empty) == abci.Empty()
    for extension, result in ((b"", abci.ACCEPT), (b"x", abci.REJECT_PROPOSAL)):
        request = abci.RequestVerifyVoteExtension(1, extension)
        answer = dialogue.ask(abci.VERIFY_VOTE_EXTENSION, request, abci.ResponseResult)
        assert answer.result == result


def test_request_out_of_order_is_an_error(dialogue: Dialogue) -> None:
    dialogue.begin()
    with pytest.raises(InputError, match="no block"):
        dialogue.commit()
    with pytest.raises(InvariantError, match="CometBFT finalizes block 5"):
        dialogue.finalize(abci.RequestBlock((), b"", 5))


def test_the_ledger_of_another_engine_is_refused(tmp_path: Path, bench: Bench) -> None:
    async def make() -> None:
        engine = await EmbeddedEngine.create(tmp_path / "ledger", bench.genesis)
        ann = bench.register("ann")
        await engine.submit(*ann)
        await engine.receipts([sha256(ann[0])])
        await engine.close()

    asyncio.run(make())
    with pytest.raises(InputError, match="by the engine embedded, not by cometbft"):
        Dialogue(tmp_path, bench)


def test_erasure_adds_no_block_to_a_replicated_ledger(dialogue: Dialogue, bench: Bench) -> None:
    dialogue.begin()
    for transactions in blocks_of_a_slot(bench)[:1]:
        dialogue.block(*transactions)
    dialogue.adapter.close()
    with pytest.raises(InputError):
        forget_participant(dialogue.folder / "ledger", "ann", 7)


def test_duplicate_votes_are_reported_by_name(tmp_path: Path) -> None:
    dialogue, reports = Dialogue(tmp_path, Bench()), []
    dialogue.adapter.misbehaved = lambda *report: reports.append(report)
    name, key = next(iter(dialogue.keys.items()))
    offender = abci.Validator(sha256(key)[:20])
    offences = (
        abci.Misbehavior(abci.DUPLICATE_VOTE, offender, 7),
        abci.Misbehavior(2, offender, 8),
    )
    dialogue.finalize(abci.RequestBlock((), b"hash", 1, abci.Timestamp(1), offences))
    dialogue.adapter.close()
    assert reports == [(name, key, 7)]
