"""Goal: at most one record of a slave chain is anchored at each height, and none is left out."""

from __future__ import annotations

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
def test_an_anchor_that_does_not_fit_is_refused(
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
def test_the_master_does_not_believe_the_sender(
    bench: ChainBench, proof: tuple[bytes, bytes]
) -> None:
    bench.refuse(anchor(bench, PROVED, 0, 1, proof=proof), Verdict.DECISION_UNPROVED)


def test_only_its_anchorer_anchors_a_chain(bench: ChainBench) -> None:
    bench.accept(bench.register("north"), bench.grant("north", transactions.Role.SUBSTATION))
    bench.barrier()
    signed = bench.write("north", Kind.ANCHOR, *CHAIN_BODIES[Kind.ANCHOR])
    bench.refuse(signed, Verdict.ANCHORER_FOREIGN)


def test_a_chain_is_registered_once_with_validators_whose_proofs_can_be_checked(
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


def test_of_two_who_register_a_chain_in_one_phase_the_first_signed_counts(
    bench: ChainBench,
) -> None:
    other = b"\x09" * 32
    bench.accept(*(registration(bench, other, deposit_nano=20) for _ in range(2)))
    bench.barrier()
    verdicts = list(bench.events.values())[-2:]
    assert verdicts == [Verdict.ACCEPTED, Verdict.CHAIN_KNOWN]
    assert bench.value(account_key(ANCHORER), Account).escrow_nano == 220


def fork_of(bench: ChainBench, chain: bytes, height: int, branch: str) -> tuple[bytes, bytes]:
    """What shows a second record: a decision, or an anchor that its sender never sent."""
    if chain == PROVED:
        return decision(chain, height, record(chain, height, branch))
    envelope, _ = anchor(bench, chain, height - 1, height, branch=branch)
    bench.wallet.resume(ANCHORER, bench.party(ANCHORER).nonce)
    return envelope, b""


@CHAINS
def test_a_second_record_at_an_anchored_height_ends_the_chain_and_costs_the_deposit(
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


def test_nobody_is_blamed_for_what_it_has_not_signed(bench: ChainBench) -> None:
    bench.accept(anchor(bench, PLAIN, 0, 2), anchor(bench, PROVED, 0, 2))
    envelope, _ = fork_of(bench, PLAIN, 2, "x")
    for forged in (envelope[:-1] + bytes([envelope[-1] ^ 1]), bench.tariff()[0]):
        bench.refuse(fork(bench, PLAIN, forged), Verdict.DECISION_UNPROVED)
    few = decision(PROVED, 2, record(PROVED, 2, "x"), DECIDING[:2])
    bench.refuse(fork(bench, PROVED, *few), Verdict.DECISION_UNPROVED)
    bench.refuse(fork(bench, PROVED, envelope), Verdict.DECISION_UNPROVED)


def test_a_deposit_comes_back_when_a_whole_day_has_passed(bench: ChainBench) -> None:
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


def anchored(bench: ChainBench, chain: bytes) -> list[tuple[int, int, bytes]]:
    """All anchors of a chain in the state, by height."""
    found = []
    for key, entry in bench.application.state.entries.items():
        if key.startswith(f"anchor/{chain.hex()}/") and isinstance(entry.value, Anchor):
            found.append((int(key.split("/")[2]), entry.value.after, entry.value.record))
    return sorted(found)


def play(bench: ChainBench, random: Random) -> list[tuple[int, int, bytes]]:
    """Let a confused anchorer send ranges of two branches in any order, some twice."""
    for _ in range(60):
        after = random.randrange(8)
        height = after + random.randint(1, 3)
        branch = random.choice(["", "", "x"])
        bench.told(anchor(bench, PLAIN, after, height, branch=branch))
    return anchored(bench, PLAIN)


def gaps(found: Sequence[tuple[int, int, bytes]]) -> list[int]:
    """Heights at which a range does not begin where the one before it has ended."""
    ends = [0, *(height for height, _, _ in found)]
    return [after for end, (_, after, _) in zip(ends, found, strict=False) if after != end]


def test_whatever_is_sent_in_whatever_order_leaves_one_chain_without_gaps() -> None:
    for seed in range(5):
        found = play(ChainBench(), Random(seed))
        assert found, "something was anchored"
        assert not gaps(found)


def test_a_twin_that_does_not_look_at_the_order_leaves_gaps(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The check above must see it."""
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

    from gridpact.ledger.app import application

    twin = transactions.KindRule(rule.roles, careless, since=5)
    changed = {**application.KINDS, transactions.Kind.ANCHOR: twin}
    monkeypatch.setattr(application, "KINDS", changed)
    assert any(gaps(play(ChainBench(), Random(seed))) for seed in range(5))


def lie(bench: ChainBench, random: Random) -> set[int]:
    """Let an anchorer send what its chain has decided, or another branch that two of four signed.

    It looks at the master chain now and then only, as after a restart or while answers are late.

    Returns:
        Heights at which a record is anchored that was never decided.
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
    found = anchored(bench, PROVED)
    assert not gaps(found)
    return {height for height, _, of in found if of != record(PROVED, height)}


def test_no_anchorer_gets_a_record_anchored_that_was_not_decided() -> None:
    """Nor can it keep the chain from being anchored once it, or another process, is honest."""
    for seed in range(5):
        bench = ChainBench()
        assert not lie(bench, Random(seed))
        held = bench.chain(PROVED).height
        bench.accept(anchor(bench, PROVED, held, held + 5))


def test_a_twin_that_believes_the_anchorer_is_seen(monkeypatch: pytest.MonkeyPatch) -> None:
    """The check above must see it."""
    monkeypatch.setattr(transactions, "verify_commit", lambda *_: True)
    assert any(lie(ChainBench(), Random(seed)) for seed in range(5))
