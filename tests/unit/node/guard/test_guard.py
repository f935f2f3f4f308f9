"""The guard's state machine, its gate and its files, without a network."""

from pathlib import Path

import msgspec
import pytest

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.engines import protocol_of
from gridpact.consensus.frames import Frame, Framing, build_signed_bytes
from gridpact.consensus.pbft import PbftReplica, recover
from gridpact.consensus.pbft.messages import (
    Commit,
    PbftMessage,
    Prepare,
    PrePrepare,
    Question,
    ViewChange,
)
from gridpact.consensus.pbft.sign_state import PbftPosition, PbftPromises
from gridpact.consensus.raft.messages import AppendReply, VoteReply
from gridpact.consensus.raft.sign_state import RaftPosition
from gridpact.consensus.state_machine import (
    Event,
    Judge,
    Judged,
    Propose,
    Received,
    Refused,
    Send,
    SetTimer,
    TimerFired,
)
from gridpact.core.errors import StoreError
from gridpact.lab.simulator.keys import Keyring
from gridpact.lab.simulator.rollbacks.validator import FixedValidators, GuardedReplica
from gridpact.node.guard import files
from gridpact.node.guard.copies import REPORTED_MS
from gridpact.node.guard.gate import RETRY_MS, Gate
from gridpact.node.guard.messages import Accuse, Answer, Ask, Share, Unanimous, encode_message
from gridpact.node.guard.readers import PbftReader, make_reader
from gridpact.node.guard.state_machine import Guard, Phase
from gridpact.node.guard.witness import EVIDENCE_PER_KEY, Witness
from gridpact.node.signer.recovery import Rollback
from gridpact.node.signer.statements import Floor, Statement

CHAIN, KEYS = bytes(32), Keyring(b"secret")
RED, BLUE = b"r" * 32, b"b" * 32


def sign(signer: str, message: object, receiver: str = "a", chain: bytes = CHAIN) -> Statement:
    data = build_signed_bytes(chain, signer, receiver, encode_message(message))
    return Statement(signer, data, KEYS.signer(signer).sign(data))


def vote(signer: str, height: int, digest: bytes = RED, view: int = 0) -> Statement:
    return sign(signer, Prepare(view, height, digest, b"block"))


class Validator:
    """The guard and the gate of one of the validators a to d."""

    def __init__(
        self,
        name: str = "a",
        log: object = None,
        *,
        engine: str = "pbft",
        must_ask: bool = True,
        floor: Floor | None = None,
        voters: str = "abcd",
    ) -> None:
        self.promises = protocol_of(engine).promises
        self.name, self.log = name, log or self.promises.none
        self.instance = name.encode() * 16
        reader = make_reader(CHAIN, self.promises)
        assert reader is not None
        validators = FixedValidators(name, engine, dict.fromkeys(voters, 1), KEYS)
        self.witness = Witness(reader, validators.find_key)
        self.guard = Guard(
            name,
            self.instance,
            reader,
            validators,
            self.witness,
            reader.list_record(self.log),
            must_ask=must_ask,
            rollback=Rollback(floor=floor),
        )
        self.gate = Gate(self.guard, reader, KEYS.signer(name), lambda: self.log)

    def hear(self, peer: str, message: object, now_ms: int = 0) -> None:
        self.guard.on_message(peer, encode_message(message), now_ms)

    def show(self, peer: str, *statements: Statement) -> None:
        self.hear(peer, Answer(self.instance, list(statements), sees_copy=False))

    def receive(self, peer: str, message: object) -> bool:
        """Deliver a consensus message, and return whether the replica would see it."""
        framing = Framing[object](CHAIN, peer, self.promises.grammar, KEYS.signer(peer), KEYS)
        return self.gate.intercept(Received(peer, framing.seal(message, self.name))) is None

    def signs(self, message: object) -> bool:
        return bool(self.gate.sign(sign(self.name, message, "b").data))


def test_nothing_is_signed_until_a_quorum_has_answered_this_process() -> None:
    validator = Validator()
    validator.show("b")
    validator.show("b")
    validator.hear("c", Answer(b"an earlier start", [], sees_copy=False))
    assert not validator.signs(Prepare(0, 1, RED, b"block"))
    assert not validator.receive("b", PrePrepare(0, 1, b"block"))
    assert validator.gate.intercept(TimerFired("patience")) == [SetTimer("patience", RETRY_MS)]
    assert validator.gate.intercept(Propose(7, b"block")) == [Refused(7, "")]
    assert validator.gate.release() == []
    validator.show("c")
    assert validator.signs(Prepare(0, 1, RED, b"block"))
    assert len(validator.gate.release()) == 1, "the proposal was kept for it"


@pytest.mark.parametrize(
    ("proof", "is_silent"),
    [
        (vote("a", 5), False),
        (vote("a", 6), True),
        (sign("a", Commit(0, 5, RED, b"block")), True),  # it has forgotten only its lock
        (sign("a", ViewChange(1, 4, None, None)), True),
        (sign("a", Question(9, 9, waits=False)), False),
        (sign("a", Prepare(0, 6, RED, b"block"), chain=b"x" * 32), False),
        (vote("b", 6), False),
        (msgspec.structs.replace(vote("a", 6), signature=vote("a", 5).signature), False),
    ],
)
@pytest.mark.parametrize("must_ask", [True, False])
def test_only_its_own_later_signature_silences_a_validator(
    proof: Statement, is_silent: bool, must_ask: bool
) -> None:
    validator = Validator(log=PbftPosition(0, 5, RED, 4, 4, 0), must_ask=must_ask)
    assert validator.gate.is_open != must_ask
    for peer in "bc":
        validator.show(peer)
    validator.show("d", proof)  # it counts even after the quorum
    assert (validator.guard.phase is Phase.SILENT) == is_silent
    assert validator.signs(Prepare(2, 9, RED, b"block")) != is_silent


def test_a_later_lock_does_not_make_the_last_commit_look_forgotten() -> None:
    validator = Validator(log=PbftPosition(0, 9, RED, 10, 10, 0), engine="sdbft", must_ask=False)
    validator.show("b", sign("a", Commit(0, 9, RED, b"block")))
    assert validator.guard.phase is Phase.CLEARED


def test_a_signature_of_the_running_process_is_no_proof() -> None:
    validator = Validator(must_ask=False)
    assert validator.signs(Prepare(0, 1, RED, b"block"))
    validator.show("b", vote("a", 1))
    assert validator.guard.phase is Phase.CLEARED
    validator.show("b", vote("a", 2))  # a second copy is ahead of it
    assert validator.guard.shown == Floor((0, 2, 1), 2)


def test_a_silent_validator_answers() -> None:
    validator = Validator()
    validator.receive("b", Prepare(0, 3, RED, b"block"))
    validator.show("c", vote("a", 6))
    validator.hear("b", Ask(b"b" * 16))
    expected = Answer(b"b" * 16, [vote("b", 3)], sees_copy=False)
    assert validator.guard.take_messages() == [("b", encode_message(expected))]


def test_an_allowed_validator_catches_up_and_stays_above_its_floor() -> None:
    validator = Validator(must_ask=False, floor=Floor((2, 8, 1), 8))
    validator.show("b", vote("a", 8, view=2))
    assert validator.signs(Question(0, 1, waits=False))
    assert not validator.signs(ViewChange(3, 0, None, None)), "it may have forgotten a lock"
    validator.log = PbftPosition(decided=8)
    assert not validator.signs(Commit(2, 8, BLUE, b"block"))
    assert not validator.signs(Prepare(1, 9, BLUE, b"block"))
    assert not validator.signs(ViewChange(1, 8, None, None))
    assert not validator.receive("b", PrePrepare(1, 9, b"block"))
    assert validator.signs(Prepare(2, 9, BLUE, b"block"))
    validator.show("b", vote("a", 12, view=2))
    assert validator.guard.phase is Phase.SILENT, "the permission covers only what was shown"


@pytest.mark.parametrize(
    ("voters", "confirmed", "is_open"),
    [("ab", "ab", True), ("ab", "", False), ("abc", "abc", False), ("abcd", "ab", False)],
)
def test_only_an_indispensable_validator_votes_before_its_floor_is_committed(
    voters: str, confirmed: str, is_open: bool
) -> None:
    validator = Validator(must_ask=False, floor=Floor((2, 8, 1), 8), voters=voters)
    for peer in voters[1:]:
        validator.hear(peer, Unanimous(b"an earlier start", list(voters)))
        if confirmed:
            validator.hear(peer, Unanimous(validator.instance, list(confirmed)))
        validator.show(peer, vote("a", 8, view=2))
    assert not validator.signs(Prepare(2, 8, BLUE, b"block"))
    assert validator.signs(ViewChange(3, 7, None, None)) == is_open
    assert validator.signs(Prepare(3, 8, BLUE, b"block")) == is_open


def test_three_replace_a_leader_although_one_forgot_that_it_had_asked_for_the_next_view() -> None:
    replicas = {}
    for name in "abc":  # d is down, and the others have restarted since a's view change
        floor = Floor((1, 0, 0), 0) if name == "a" else None
        gate = Validator(name, must_ask=False, floor=floor).gate
        stored = recover(configuration_of(0, dict.fromkeys("abcd", 1)), [])
        framing = Framing[object](CHAIN, name, PbftMessage, gate, KEYS)
        replica = PbftReplica(name, stored, "abcd", 100, framing)
        replicas[name] = GuardedReplica(replica, gate, lambda _files: None, 100)
    events = [(name, TimerFired("patience")) for name in "bcbc"]
    for name, event in events:
        sent = [effect for effect in replicas[name].step(event, 0) if isinstance(effect, Send)]
        events += [(send.peer, Received(name, send.data)) for send in sent if send.peer != "d"]
    assert [replica.leader for replica in replicas.values()] == ["b", "b", "b"]


@pytest.mark.parametrize("lost", "ab")
def test_two_commit_the_block_whose_lock_one_of_them_forgot(lost: str) -> None:
    def start(name: str, floor: Floor | None = None) -> GuardedReplica:
        gate = Validator(name, must_ask=False, floor=floor, voters="ab").gate
        stored = recover(configuration_of(0, dict.fromkeys("ab", 1)), [])
        framing = Framing[object](CHAIN, name, PbftMessage, gate, KEYS)
        replica = PbftReplica(name, stored, "ab", 100, framing)
        return GuardedReplica(replica, gate, lambda _files: None, 100)

    def run(events: list[tuple[str, Event]], *, drops_commits: bool = False) -> None:
        for name, event in events:
            for effect in replicas[name].step(event, 0):
                if isinstance(effect, Judge):
                    events.append((name, Judged(effect.token, b"block")))
                elif isinstance(effect, Send):
                    if not (drops_commits and replicas[name].state.locked and name == lost):
                        events.append((effect.peer, Received(name, effect.data)))
                    elif name == "b" and not replicas["a"].state.locked:  # its prepare
                        events.append((effect.peer, Received(name, effect.data)))
                        break

    replicas = {name: start(name) for name in "ab"}
    run([("a", Propose(1, b"red"))], drops_commits=True)
    (intact,) = (replicas[name] for name in "ab" if name != lost)
    assert (intact.state.height, intact.state.locked.height) == (0, 1)
    replicas[lost] = start(lost, Floor((0, 1, 2), 1))
    replicas[lost].guard.ask_again()
    run([(lost, TimerFired("catch-up"))])
    run([(lost, Propose(2, b"blue")), *[(intact.name, TimerFired("patience"))] * 2])
    for replica in replicas.values():
        assert [block.payload for block in replica.state.decided] == [b"red"]
        assert replica.guard.witness.evidence == ()


def test_raft_neither_votes_again_nor_serves_a_deposed_leader() -> None:
    validator = Validator(log=RaftPosition(3, "", 9, 9), engine="raft")
    validator.show("b", sign("a", VoteReply(3, granted=True, trial=False), "b"))
    floor = validator.guard.shown
    assert floor is not None
    validator = Validator(log=RaftPosition(3, "", 9, 9), engine="raft", must_ask=False, floor=floor)
    assert not validator.signs(VoteReply(3, granted=True, trial=False))
    assert not validator.signs(AppendReply(2, accepted=True, index=10, question=0))
    assert validator.signs(AppendReply(3, accepted=True, index=10, question=0))
    assert validator.signs(VoteReply(4, granted=True, trial=False))


def test_evidence_is_passed_on_once_and_verified_by_everybody() -> None:
    first, second = Validator("a"), Validator("b")
    first.receive("d", Commit(0, 3, RED, b"block"))
    first.receive("d", Commit(0, 4, RED, b"block"))
    first.receive("d", PrePrepare(0, 3, b"another block"))
    messages = dict(first.guard.take_messages())
    assert sorted(messages) == ["b", "c", "d"]
    for _ in range(2):
        second.guard.on_message("a", messages["b"], 0)
    assert len(second.guard.take_messages()) == 3
    assert second.witness.evidence == first.witness.evidence
    assert [(e.validator, e.position) for e in second.witness.evidence] == [
        ("d", "view 0, height 3")
    ]


def test_votes_that_were_split_between_peers_are_found_by_sharing() -> None:
    validator = Validator(engine="raft")
    granted = VoteReply(3, granted=True, trial=False)
    validator.receive("d", granted)
    validator.hear("b", Share([sign("d", granted, "b")]))
    assert [evidence.validator for evidence in validator.witness.evidence] == ["d"]


@pytest.mark.parametrize(
    "second",
    [
        sign("d", Prepare(0, 3, RED, b"block"), "b"),
        sign("d", Commit(0, 3, RED, b"block")),
        vote("d", 4, BLUE),
        vote("d", 3, BLUE, view=1),
        vote("c", 3, BLUE),
        sign("d", Prepare(0, 3, BLUE, b"block"), chain=b"x" * 32),
        msgspec.structs.replace(vote("d", 3, BLUE), signature=vote("c", 3, BLUE).signature),
        Statement("d", b"\xff", b""),
    ],
)
def test_no_accusation_can_be_forged(second: Statement) -> None:
    validator = Validator()
    validator.receive("d", Prepare(0, 3, RED, b"block"))
    for message in (Accuse(vote("d", 3), second), Accuse(second, vote("d", 3)), Share([second])):
        validator.hear("b", message)
    validator.guard.on_message("b", b"\x93\xff", 0)
    assert (validator.witness.evidence, validator.guard.take_messages()) == ((), [])


def test_evidence_is_bounded_and_holds_no_transactions_after_an_erasure() -> None:
    validator = Validator()
    for height in range(1, 20):
        validator.receive("d", PrePrepare(0, height, b"Ada's order"))
        validator.receive("d", Commit(0, height, RED, b"block"))
    assert len(validator.witness.evidence) == EVIDENCE_PER_KEY
    assert b"Ada" not in encode_message(validator.witness.list_stored())
    validator.witness.forget_blocks()
    remaining = (validator.witness.evidence, validator.witness.list_latest("d"))
    assert b"Ada" not in encode_message(remaining)
    assert len(validator.witness.evidence) == EVIDENCE_PER_KEY


def test_rotations_do_not_let_a_validator_fill_the_disk_with_evidence() -> None:
    key = b""
    witness = Witness(PbftReader(CHAIN, PbftPromises()), lambda _statement: key)
    for height in range(3 * EVIDENCE_PER_KEY):
        key = bytes([height // EVIDENCE_PER_KEY])
        witness.accuse(sign("d", PrePrepare(0, height, b"block")), vote("d", height))
    whole = [evidence.key for evidence in witness.evidence if evidence.statements]
    assert (len(witness.evidence), whole) == (3 * EVIDENCE_PER_KEY, [key] * EVIDENCE_PER_KEY)


def test_a_vote_that_is_padded_to_fill_the_memory_is_not_kept() -> None:
    validator = Validator()
    validator.hear("d", Share([sign("d", Prepare(0, 3, RED, b"block"), "a" * 60_000)]))
    assert validator.witness.list_latest("d") == []


def test_junk_neither_hides_a_vote_nor_spoils_the_memory() -> None:
    validator = Validator()
    junk = [msgspec.structs.replace(vote("d", 3), signature=bytes(size)) for size in (2**19, 64)]
    for statement in junk:
        body = statement.data.removeprefix(build_signed_bytes(CHAIN, "d", "a"))
        frame = Frame(1, CHAIN[:8], "d", body, statement.signature)
        validator.gate.intercept(Received("d", encode_message(frame)))
        assert all(len(kept.signature) == 64 for kept in validator.witness.list_stored())
    for digest in (RED, BLUE):
        validator.receive("d", Prepare(0, 3, digest, b"block"))
    assert len(validator.witness.evidence) == 1


def test_a_second_copy_is_reported_but_a_restart_is_not() -> None:
    validator = Validator()
    for start in (1, 1, 2, 3):
        validator.hear("b", Ask(bytes([start]) * 16))
    assert validator.guard.list_copies(0) == []
    validator.hear("b", Ask(bytes([2]) * 16))
    assert validator.guard.list_copies(0) == ["b"]
    assert validator.guard.list_copies(REPORTED_MS) == []


def test_one_peer_cannot_make_a_validator_report_a_copy_of_itself() -> None:
    validator = Validator()
    for peer, expected in (("b", []), ("b", []), ("c", ["a"])):
        validator.hear(peer, Answer(validator.instance, [], sees_copy=True))
        assert validator.guard.list_copies(0) == expected


def test_a_synchronous_engine_needs_a_majority_of_reports_of_a_copy() -> None:
    validator = Validator(engine="sdbft", voters="abc")
    for peer, expected in (("b", []), ("c", ["a"])):
        validator.hear(peer, Answer(validator.instance, [], sees_copy=True))
        assert validator.guard.list_copies(0) == expected


def test_a_torn_file_falls_back_to_the_synced_statements(tmp_path: Path) -> None:
    stored = files.StatementFiles(tmp_path)
    stored.sync([vote("b", 1)])
    stored.write([vote("b", 2), vote("c", 2)])
    stored.write([vote("b", 3)])
    assert stored.read() == [vote("b", 1), vote("b", 3)]
    (tmp_path / files.RECENT).write_bytes((tmp_path / files.RECENT).read_bytes()[:50])
    assert stored.read() == [vote("b", 1)]
    stored.close()
    (tmp_path / files.EVIDENCE).write_text("[{")
    with pytest.raises(StoreError):
        files.read_evidence(tmp_path)
