"""A leader that withholds its block's signatures until another delegate leads.

In the paper profile they still prove the block, and so do the next leader's for the same height. In
the hardened profile, the signatures that a leader can collect alone prove nothing.
"""

from collections.abc import Iterable
from hashlib import sha256

import msgspec
from tests.support.raft_harness import CHAIN, KeyedHash
from tests.unit.consensus.pbft_world import SECOND_US, world_of

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.frames import Frame, Framing
from gridpact.consensus.pbft.certificates import proof_bytes
from gridpact.consensus.pbft.messages import Proof
from gridpact.consensus.sdbft import SdbftMessage, SdbftReplica
from gridpact.consensus.sdbft.certificates import proves
from gridpact.consensus.sdbft.hardened.messages import DelegateMessage
from gridpact.consensus.sdbft.hardened.protocol import HARDENED
from gridpact.consensus.sdbft.messages import Answer, Publication
from gridpact.consensus.sdbft.records import first_start
from gridpact.consensus.state_machine import (
    Decide,
    Effect,
    Judge,
    Judged,
    Overdue,
    Persist,
    Persisted,
    Propose,
    Received,
    Send,
    TimerFired,
)
from gridpact.lab.simulator.byzantine import ByzantineReplica

MEMBERS = configuration_of(0, {"a": 1, "b": 1, "c": 1})


class Trio:
    """Three paper-profile delegates, of which `a` does not publish its commits."""

    def __init__(self) -> None:
        self.proofs: dict[str, dict[bytes, bytes]] = {"a": {}, "b": {}, "c": {}}
        """Commit proofs by delegate and payload."""
        self.delegates = {}
        for name in "abc":
            framing = Framing[SdbftMessage](CHAIN, name, SdbftMessage, KeyedHash(name), KeyedHash())
            self.delegates[name] = SdbftReplica(name, first_start(MEMBERS), 1_000, framing)
            self._do(name, self.delegates[name].start(0))
        self._read = msgspec.msgpack.Decoder(SdbftMessage).decode

    def step(self, name: str, event: object) -> None:
        self._do(name, self.delegates[name].step(event, 1))

    def _do(self, name: str, effects: Iterable[Effect]) -> None:
        for effect in effects:
            if isinstance(effect, Judge):
                subject = sha256(effect.payload).digest()
                self.step(name, Judged(effect.token, subject))
            elif isinstance(effect, Persist):
                self.step(name, Persisted(effect.token))
            elif isinstance(effect, Decide):
                self.proofs[name][effect.payload] = effect.proof
            elif isinstance(effect, Send) and effect.peer in self.delegates:
                message = msgspec.msgpack.decode(effect.data, type=Frame).body
                if name != "a" or not isinstance(self._read(message), Publication | Answer):
                    self.step(effect.peer, Received(name, effect.data))


def test_the_paper_profile_proves_two_blocks_at_one_height() -> None:
    trio = Trio()
    trio.step("a", Propose(1, b"one"))
    assert trio.proofs["a"].keys() == {b"one"}
    for name in "bc":  # The leader changes only at a majority's request.
        trio.step(name, Overdue())
        trio.step(name, TimerFired("patience"))
    trio.step("b", Propose(1, b"other"))
    assert trio.proofs["b"].keys() == {b"other"}
    for name, payload in (("a", b"one"), ("b", b"other")):
        subject = sha256(payload).digest()
        assert proves(trio.proofs[name][payload], subject, CHAIN, MEMBERS, KeyedHash())


def test_the_hardened_profile_commits_a_withheld_block_under_the_next_leader() -> None:
    read = msgspec.msgpack.Decoder(DelegateMessage).decode
    keeps = {"Commit", "Shown", "Answer", "Blame", "Blames", "ViewChange"}

    def withhold(send: Send) -> Iterable[Send]:
        message = read(msgspec.msgpack.decode(send.data, type=Frame).body)
        return () if type(message).__name__ in keeps else (send,)

    world, checker = world_of(
        "abc", byzantine={"a": lambda honest: ByzantineReplica(honest, withhold)}, protocol=HARDENED
    )
    world.step(world.hosts[0], Propose(1, b"one"))
    while world.hosts[0].replica.state.locked is None:
        world.run(world.now_us + 100)
    prepared = world.hosts[0].replica.state.locked
    subject = sha256(b"one").digest()
    alone = proof_bytes(Proof(prepared, []))
    assert not HARDENED.proves(alone, subject, CHAIN, MEMBERS, KeyedHash())
    world.run(world.now_us + 20 * SECOND_US)
    world.step(world.hosts[1], Overdue())
    world.run(world.now_us + 20 * SECOND_US)
    assert checker.payloads == [b"one"]
    assert {host.count for host in world.hosts[1:]} == {1}
