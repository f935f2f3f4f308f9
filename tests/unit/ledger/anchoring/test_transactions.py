"""Anchoring records at most one child chain block per height and leaves no gaps."""

from collections.abc import Callable, Sequence
from functools import wraps
from random import Random

import msgspec
import pytest
from tests.support.chain_harness import (
    ANCHORER,
    CHAIN_BODIES,
    DECIDING,
    PLAIN,
    PROVED,
    VALIDATORS,
    ChainBench,
    anchor,
    decision,
    fork,
    record,
    registration,
)
from tests.support.ledger_harness import SLOT, Signed

from gridpact.core.model import Phase, Verdict
from gridpact.ledger.anchoring import transactions
from gridpact.ledger.anchoring.transactions import anchor_key
from gridpact.ledger.anchoring.types import Anchor, ReturnDeposit
from gridpact.ledger.kernel import Account, account_key, system_key
from gridpact.ledger.rules.transactions import Kind

DAY_S = 86_400
CHAINS = pytest.mark.parametrize("chain", [PLAIN, PROVED], ids=["plain", "proved"])


@pytest.fixture
def bench() -> ChainBench:
    return ChainBench()


@CHAINS
def test_blocks_are_anchored_one_by_one_or_many_at_once(bench: ChainBench, chain: bytes) -> None:
    bench.accept(anchor(bench, chain, 0, 1))
    bench.accept(anchor(bench, chain, 1, 40))
    held = bench.chain(chain)
    assert (held.height, held.record) == (40, record(chain, 40))
    assert bench.value(anchor_key(chain, 40), Anchor) == Anchor(1, record(chain, 40))


@CHAINS
@pytest.mark.parametrize(
    ("wrong", "verdict"),
    [
        (lambda b, _: anchor(b, b"\x09" * 32, 0, 1, proof=(b"", b"")), Verdict.UNKNOWN_CHAIN),
        (lambda b, c: anchor(b, c, 2, 4), Verdict.ANCHOR_KNOWN),
        (lambda b, c: anchor(b, c, 2, 3), Verdict.ANCHOR_KNOWN),
        (lambda b, c: anchor(b, c, 2, 4, branch="x"), Verdict.ANCHOR_CONFLICTS),
        (lambda b, c: anchor(b, c, 4, 5, parent=bytes(32)), Verdict.ANCHOR_CONFLICTS),
        (lambda b, c: anchor(b, c, 5, 6), Verdict.ANCHOR_OUT_OF_ORDER),
        (lambda b, c: anchor(b, c, 3, 6), Verdict.ANCHOR_OUT_OF_ORDER),
        (lambda b, c: anchor(b, c, 4, 6, records=[record(c, 6)]), Verdict.ANCHOR_INCOMPLETE),
        (lambda b, c: anchor(b, c, 4, 5, records=[]), Verdict.ANCHOR_INCOMPLETE),
        (lambda b, c: anchor(b, c, 4, 5, records=[bytes(32)]), Verdict.ANCHOR_INCOMPLETE),
    ],
)
def test_invalid_anchor_is_rejected(
    bench: ChainBench,
    chain: bytes,
    wrong: Callable[[ChainBench, bytes], Signed],
    verdict: Verdict,
) -> None:
    bench.accept(anchor(bench, chain, 0, 2), anchor(bench, chain, 2, 4))
    bench.refuse(wrong(bench, chain), verdict)
    bench.accept(anchor(bench, chain, 4, 5))


@pytest.mark.parametrize(
    "proof",
    [
        (b"", b""),
        decision(PROVED, 1, record(PROVED, 1), DECIDING[:2]),
        decision(PROVED, 1, record(PROVED, 1, "x")),
        decision(PROVED, 2, record(PROVED, 1)),
        decision(PLAIN, 1, record(PROVED, 1)),
        (decision(PROVED, 1, record(PROVED, 1))[0], b"\x93"),
    ],
    ids=["none", "too few", "another record", "another height", "another chain", "damaged"],
)
def test_anchor_needs_a_valid_commit_proof(bench: ChainBench, proof: tuple[bytes, bytes]) -> None:
    bench.refuse(anchor(bench, PROVED, 0, 1, proof=proof), Verdict.DECISION_UNPROVED)


def test_only_the_registering_party_can_anchor_a_chain(bench: ChainBench) -> None:
    bench.accept(bench.register("north"), bench.grant("north", transactions.Role.SUBSTATION))
    bench.barrier()
    signed = bench.write("north", Kind.ANCHOR, *CHAIN_BODIES[Kind.ANCHOR])
    bench.refuse(signed, Verdict.ANCHORER_FOREIGN)


def test_chain_registers_once_and_needs_verifiable_validators(
    bench: ChainBench,
) -> None:
    other = b"\x09" * 32
    for signed, verdict in (
        (registration(bench, other, deposit_nano=51), Verdict.INSUFFICIENT_FUNDS),
        (registration(bench, PLAIN, deposit_nano=0), Verdict.CHAIN_KNOWN),
        (registration(bench, other, VALIDATORS, engine="raft", deposit_nano=0), None),
        (registration(bench, other, VALIDATORS, engine="cometbft", deposit_nano=0), None),
        (registration(bench, other, VALIDATORS, engine="none", deposit_nano=0), None),
        (registration(bench, other, VALIDATORS[::-1], deposit_nano=0), None),
        (registration(bench, other, VALIDATORS[:1] * 2, deposit_nano=0), None),
    ):
        bench.refuse(signed, verdict or Verdict.CHAIN_VALIDATORS_WRONG)


def test_earlier_signed_of_two_competing_registrations_wins(
    bench: ChainBench,
) -> None:
    other = b"\x09" * 32
    bench.accept(*(registration(bench, other, deposit_nano=20) for _ in range(2)))
    bench.barrier()
    verdicts = list(bench.events.values())[-2:]
    assert verdicts == [Verdict.ACCEPTED, Verdict.CHAIN_KNOWN]
    assert bench.value(account_key(ANCHORER), Account).escrow_nano == 220


def fork_of(bench: ChainBench, chain: bytes, height: int, branch: str) -> tuple[bytes, bytes]:
    """Return fork evidence: a commit proof, or a signed anchor that was never submitted."""
    if chain == PROVED:
        return decision(chain, height, record(chain, height, branch))
    envelope, _ = anchor(bench, chain, height - 1, height, branch=branch)
    bench.wallet.resume(ANCHORER, bench.party(ANCHORER).nonce)
    return envelope, b""


@CHAINS
def test_fork_report_ends_anchoring_and_forfeits_the_deposit(
    bench: ChainBench, chain: bytes
) -> None:
    bench.accept(anchor(bench, chain, 0, 2))
    bench.refuse(fork(bench, chain, *fork_of(bench, chain, 2, "")), Verdict.FORK_MISSING)
    bench.refuse(fork(bench, chain, *fork_of(bench, chain, 3, "x")), Verdict.FORK_MISSING)
    bench.refuse(fork(bench, chain, b"\x90"), Verdict.DECISION_UNPROVED)
    bench.refuse(fork(bench, b"\x09" * 32, b""), Verdict.UNKNOWN_CHAIN)
    bench.accept(*(fork(bench, chain, *fork_of(bench, chain, 2, branch)) for branch in "xy"))
    assert bench.chain(chain).fork_height == 0
    bench.barrier()
    held = bench.chain(chain)
    assert (held.fork_height, held.fork_record) == (2, record(chain, 2, "x"))
    assert bench.value(system_key("fund"), Account).available_nano == 100
    assert bench.value(account_key(ANCHORER), Account).escrow_nano == 100
    assert list(bench.events.values())[-2:] == [Verdict.ACCEPTED, Verdict.CHAIN_FORKED]
    bench.refuse(anchor(bench, chain, 2, 3), Verdict.CHAIN_FORKED)
    bench.refuse(fork(bench, chain, *fork_of(bench, chain, 2, "x")), Verdict.CHAIN_FORKED)


def test_fork_report_needs_valid_signatures(bench: ChainBench) -> None:
    bench.accept(anchor(bench, PLAIN, 0, 2), anchor(bench, PROVED, 0, 2))
    envelope, _ = fork_of(bench, PLAIN, 2, "x")
    for forged in (envelope[:-1] + bytes([envelope[-1] ^ 1]), bench.tariff()[0]):
        bench.refuse(fork(bench, PLAIN, forged), Verdict.DECISION_UNPROVED)
    few = decision(PROVED, 2, record(PROVED, 2, "x"), DECIDING[:2])
    bench.refuse(fork(bench, PROVED, *few), Verdict.DECISION_UNPROVED)
    bench.refuse(fork(bench, PROVED, envelope), Verdict.DECISION_UNPROVED)


def test_deposit_is_released_after_a_whole_day(bench: ChainBench) -> None:
    def ask() -> Signed:
        return bench.write(ANCHORER, Kind.CHAIN_DEPOSIT, ReturnDeposit(PLAIN))

    def close(first_s: int) -> None:
        bench.open(first_s=first_s)
        bench.move(Phase.CLOSED, first_s=first_s)

    close(SLOT + DAY_S)
    bench.accept(ask())
    for days in (1, 2):
        bench.refuse(ask(), Verdict.DEPOSIT_BOUND)
        close(SLOT + (1 + days) * DAY_S)
    bench.accept(ask(), anchor(bench, PLAIN, 0, 1))
    assert bench.value(account_key(ANCHORER), Account) == Account(1, 0, 150, 100)
    bench.refuse(ask(), Verdict.DEPOSIT_BOUND)


def read_anchors(bench: ChainBench, chain: bytes) -> list[tuple[int, int, bytes]]:
    """All anchors of a chain in the state, by height."""
    anchors = []
    for key, entry in bench.application.state.entries.items():
        if key.startswith(f"anchor/{chain.hex()}/") and isinstance(entry.value, Anchor):
            anchors.append((int(key.split("/")[2]), entry.value.after, entry.value.record))
    return sorted(anchors)


def anchor_randomly(bench: ChainBench, random: Random) -> list[tuple[int, int, bytes]]:
    """Submit ranges of two branches in random order, some of them twice."""
    for _ in range(60):
        after = random.randrange(8)
        height = after + random.randint(1, 3)
        branch = random.choice(["", "", "x"])
        bench.told(anchor(bench, PLAIN, after, height, branch=branch))
    return read_anchors(bench, PLAIN)


def gaps(anchors: Sequence[tuple[int, int, bytes]]) -> list[int]:
    """Return the heights at which a range does not continue the previous one."""
    ends = [0, *(height for height, _, _ in anchors)]
    return [after for end, (_, after, _) in zip(ends, anchors, strict=False) if after != end]


def test_any_submission_order_leaves_one_chain_without_gaps() -> None:
    for seed in range(5):
        anchors = anchor_randomly(ChainBench(), Random(seed))
        assert anchors, "something was anchored"
        assert not gaps(anchors)


def test_mutant_without_order_check_leaves_gaps(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The gap check must detect a handler that ignores the order of ranges."""
    kinds = transactions.ANCHORING_KINDS
    rule = kinds[transactions.Kind.ANCHOR]

    @wraps(rule.handler)
    def careless(
        call: transactions.Call, body: transactions.AnchorBlocks, payload: object
    ) -> Verdict:
        held = call.draft.require(transactions.chain_key(body.chain), transactions.SlaveChain)
        moved = msgspec.structs.replace(held, height=body.after, record=body.parent)
        call.draft.put(transactions.chain_key(body.chain), moved)
        return rule.handler(call, body, payload)

    from gridpact.ledger.app import executor

    twin = transactions.KindRule(rule.roles, careless, since=5)
    changed = {**executor.KINDS, transactions.Kind.ANCHOR: twin}
    monkeypatch.setattr(executor, "KINDS", changed)
    assert any(gaps(anchor_randomly(ChainBench(), Random(seed))) for seed in range(5))


def anchor_dishonestly(bench: ChainBench, random: Random) -> set[int]:
    """Submit committed blocks, or blocks of a branch that only two of four validators signed.

    The anchoring party reads the parent chain only occasionally, as after a restart or with delayed
    responses.

    Returns:
        Heights at which an uncommitted record was anchored.
    """
    seen = 0
    for _ in range(40):
        if random.random() < 0.5:
            seen = bench.chain(PROVED).height
        height = seen + random.randint(1, 3)
        branch = random.choice(["", "x"])
        few = DECIDING[:2] if branch else DECIDING[1:]
        proof = decision(PROVED, height, record(PROVED, height, branch), few)
        bench.told(anchor(bench, PROVED, seen, height, branch=branch, proof=proof))
    anchors = read_anchors(bench, PROVED)
    assert not gaps(anchors)
    return {height for height, _, of in anchors if of != record(PROVED, height)}


def test_uncommitted_record_is_never_anchored() -> None:
    """Earlier dishonest attempts also cannot block later honest anchoring."""
    for seed in range(5):
        bench = ChainBench()
        assert not anchor_dishonestly(bench, Random(seed))
        held = bench.chain(PROVED).height
        bench.accept(anchor(bench, PROVED, held, held + 5))


def test_mutant_without_proof_check_anchors_uncommitted_records(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The safety check must detect a handler that skips commit proof verification."""
    monkeypatch.setattr(transactions, "verify_commit", lambda *_: True)
    assert any(anchor_dishonestly(ChainBench(), Random(seed)) for seed in range(5))
