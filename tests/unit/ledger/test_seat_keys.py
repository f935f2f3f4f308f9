"""The transaction that replaces a validator's signing key."""

import asyncio
from types import SimpleNamespace

import pytest
from msgspec.structs import replace
from tests.support import governance
from tests.support.clock import freeze_clock
from tests.support.ledger_harness import (
    OPERATOR,
    VALIDATORS,
    Bench,
    Signed,
    engine_of,
    genesis_with,
)
from tests.unit.node.cometbft.dialogue import Dialogue

from gridpact.consensus.state_machine import Judge, Judged
from gridpact.core.codec import sha256
from gridpact.core.model import Verdict
from gridpact.ledger.kernel.envelope import countersign_digest
from gridpact.ledger.rules import seat_keys
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.seat_keys import RotateSeatKey, format_statement, list_retired_keys
from gridpact.node import SimulatedKeys
from gridpact.node.cometbft.guard import CometbftGuard
from gridpact.node.cometbft.messages import (
    DUPLICATE_VOTE,
    FINALIZE_BLOCK,
    Misbehavior,
    Validator,
    ValidatorUpdate,
)
from gridpact.node.guard.report import read_report
from gridpact.node.protobuf.types import PublicKey
from gridpact.node.replica.proposal_checks import ProposalChecks
from gridpact.node.signer import make_key
from gridpact.node.signer.keyfile import SigningKey

OWN, OTHER, _ = VALIDATORS


def key(label: str) -> SigningKey:
    return SigningKey(sha256(label.encode()))


def make_bench(rules: int = 7) -> Bench:
    seats = [replace(governance.seat_of(n), consensus_key=key(n).public) for n in VALIDATORS]
    return Bench(replace(genesis_with(SimulatedKeys(7)), version=5, seats=seats), rules=rules)


def rotate(bench: Bench, old: str, new: str, sender: str = OWN, signers: tuple = ()) -> Signed:
    statement = format_statement(OWN, key(old).public, key(new).public)
    digest = countersign_digest(bench.application.genesis_hash, statement)
    signatures = (key(label).sign(digest) for label in signers or (old, new))
    return bench.write(sender, Kind.ROTATE_SEAT_KEY, RotateSeatKey(key(new).public, *signatures))


def test_a_seat_keeps_everything_but_its_key_and_the_old_keys_are_listed() -> None:
    bench = make_bench()
    own, *others = governance.seats(bench).active
    roles = bench.application.party(OWN).roles
    bench.accept(rotate(bench, OWN, "second"))
    bench.accept(rotate(bench, "second", "third"))
    changed = replace(own, consensus_key=key("third").public)
    assert governance.seats(bench).active == [changed, *others]
    assert bench.application.party(OWN).roles == roles
    retired = [(item.key, item.height) for item in list_retired_keys(governance.read(bench))]
    assert retired == [(key(OWN).public, 1), (key("second").public, 2)]


def test_one_key_alone_rotates_nothing() -> None:
    bench = make_bench()
    with_duty_key = rotate(bench, OWN, "thief", signers=("thief", "thief"))
    bench.refuse(with_duty_key, Verdict.KEY_NOT_ENDORSED)
    bench.refuse(rotate(bench, OWN, "thief", sender=OTHER), Verdict.KEY_NOT_ENDORSED)
    bench.refuse(rotate(bench, OWN, "thief", sender=OPERATOR), Verdict.NOT_A_VALIDATOR)
    bench.refuse(rotate(bench, OWN, "nobody's", signers=(OWN, OWN)), Verdict.KEY_NOT_ENDORSED)


def test_a_retired_key_endorses_nothing_and_never_returns() -> None:
    bench = make_bench()
    bench.accept(rotate(bench, OWN, "second"))
    bench.refuse(rotate(bench, OWN, "thief"), Verdict.KEY_NOT_ENDORSED)
    for used in (OWN, OTHER, "second"):
        bench.refuse(rotate(bench, "second", used), Verdict.SEAT_WRONG)


def test_rotations_are_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(seat_keys, "ROTATIONS_MAX", 1)
    bench = make_bench()
    bench.accept(rotate(bench, OWN, "second"))
    bench.refuse(rotate(bench, "second", "third"), Verdict.TOO_MANY_ROTATIONS)


def test_rules_6_have_no_rotation() -> None:
    bench = make_bench(rules=6)
    raw, _ = rotate(bench, OWN, "second")
    assert bench.application.readable(raw) == Verdict.UNKNOWN_KIND


@pytest.mark.parametrize("payload", [b"", b"block"])
@pytest.mark.parametrize(("label", "subject"), [("second", b"\x00"), (OWN, b""), (None, b"")])
def test_validators_vote_only_under_the_ledgers_keys(payload, label, subject) -> None:
    bench, fed = make_bench(), []
    bench.application.engine = engine_of(bench.genesis, "pbft")
    bench.accept(rotate(bench, OWN, "second"))
    ledger = SimpleNamespace(application=bench.application, validate=lambda _: b"\x00")
    weights = tuple(bench.application.engine_state.validators)
    rotated = ((OWN, key(label).public),) if label else ()
    checks = ProposalChecks(ledger, SimpleNamespace(feed=fed.append), lambda: weights)
    checks.ask(Judge(1, payload, weights, (), rotated))
    assert fed == [Judged(1, subject)]


def test_cometbft_charges_a_duplicate_vote_to_the_key_that_signed_it(tmp_path):
    freeze_clock(0.0)
    bench = make_bench()
    bench.application.engine = engine_of(bench.genesis, "cometbft")
    node, folder = Dialogue(tmp_path, bench), tmp_path / "signer"
    node.block(rotate(bench, OWN, "second"))
    node.block()
    name, current = VALIDATORS[-1], key("second").public
    make_key(folder, kind="cometbft", chain=bytes(32), name=name, passphrase=None, chain_id="c")
    roster = SimpleNamespace(
        others=[],
        elects_voters=False,
        list_live=lambda: node.adapter.seats.active,
        list_keys=lambda: {seat.name: seat.consensus_key for seat in node.adapter.seats.active},
    )
    link = SimpleNamespace(handlers={}, mesh=SimpleNamespace())
    guard = CometbftGuard(folder, roster, node.adapter, link)
    offences = [(DUPLICATE_VOTE, OWN, 1), (DUPLICATE_VOTE + 1, "second", 2)]
    offences += [(DUPLICATE_VOTE, "stranger", 2), *[(DUPLICATE_VOTE, "second", 3)] * 2]
    misbehavior = tuple(
        Misbehavior(kind, Validator(sha256(key(label).public)[:20]), height)
        for kind, label, height in offences
    )

    async def commit() -> None:
        guard.start(lambda: None)
        await node.adapter.answer(FINALIZE_BLOCK, replace(node.request(), misbehavior=misbehavior))
        guard.close()

    asyncio.run(commit())
    reported = [(case.validator, case.key, case.position) for case in guard.report().evidence]
    assert reported == [(OWN, current, "height 3")], "the thief of the old key frames nobody"
    stored = [case.key for case in read_report(folder).evidence]
    assert stored == [key(OWN).public, b"", current]


def test_cometbft_counts_the_new_key_one_block_later_even_after_a_restart(tmp_path):
    freeze_clock(0.0)  # a dialogue's blocks are never stale
    bench = make_bench()
    bench.application.engine = engine_of(bench.genesis, "cometbft")
    node = Dialogue(tmp_path, bench)
    updates = node.block(rotate(bench, OWN, "second")).validator_updates
    weight = dict(bench.application.engine_state.validators)[OWN]
    expected = {
        ValidatorUpdate(PublicKey(key(n).public), w) for n, w in ((OWN, 0), ("second", weight))
    }
    assert set(updates) == expected
    node = node.crash()
    assert node.adapter.is_in_transition
    assert node.block().validator_updates == ()
    node = node.crash()
    assert not node.adapter.is_in_transition
