"""Each protocol as the simulator runs it: its replicas, its members, its checks."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from hashlib import sha256
from random import Random
from typing import Any, TypeVar, cast

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.dpos.agents.protocol import AGENTS
from gridpact.consensus.dpos.hardened.protocol import SCORE
from gridpact.consensus.dpos.plain import PlainMessage, PlainReplica
from gridpact.consensus.frames import Framing
from gridpact.consensus.pbft import recover as recover_pbft
from gridpact.consensus.pbft.certificates import proof_bytes, read_proof
from gridpact.consensus.pbft.improved.protocol import IMPROVED
from gridpact.consensus.pbft.messages import Answer, Proof
from gridpact.consensus.pbft.protocol import PBFT
from gridpact.consensus.raft import Profile, RaftMessage, RaftReplica, Rules, recover
from gridpact.consensus.sdbft.hardened.protocol import HARDENED
from gridpact.consensus.state_machine import Replica
from gridpact.lab.simulator.commit_invariants import DecisionWatch, ProofWatch
from gridpact.lab.simulator.host import Host
from gridpact.lab.simulator.keys import Keyring
from gridpact.lab.simulator.paper_protocols import PAPERS
from gridpact.lab.simulator.raft_invariants import RaftWatch
from gridpact.lab.simulator.schedule import DPOS_NAME, SCORE_NAME, SDBFT_NAME, Plan

MakeReplica = Callable[..., Any]
"""Makes a replica; broken twins have their own."""
OF_PBFT = {protocol.name: protocol for protocol in (PBFT, IMPROVED, HARDENED, SCORE, AGENTS)}
"""Protocols whose replicas are made like those of PBFT, by name."""
Kind = TypeVar("Kind", bound=type)


def with_parts(sound: Kind, **parts: object) -> Kind:
    """Return a class with other parts, as broken twins have."""
    return cast(Kind, type(sound.__name__, (sound,), parts))


class Subject(ABC):
    """One protocol in one run.

    Args:
        by_name: all hosts, by the name of their replica.
        make: in place of the protocol's own class.
    """

    must_be_told = True
    """Whether leaders are silent without transactions, so that hosts say when some are overdue."""
    replica_kind: MakeReplica

    def __init__(
        self,
        plan: Plan,
        keys: Keyring,
        by_name: Mapping[str, Sequence[Host]],
        make: MakeReplica | None,
    ) -> None:
        self._plan, self._keys, self._names = plan, keys, tuple(by_name)
        self._make = make or type(self).replica_kind
        self._first = configuration_of(0, plan.weights)
        self.named: Callable[[bytes], bytes] = lambda payload: sha256(payload).digest()
        """Returns what the application calls a payload, and the proof of its decision names."""
        self.watch = self._watch(by_name)

    def _watch(self, _: Mapping[str, Sequence[Host]]) -> DecisionWatch:
        """Make what checks the protocol."""
        return DecisionWatch()

    @abstractmethod
    def replica(self, host: Host, random: Random) -> Replica:
        """Make the replica of a host from what is durable there."""

    def members(self, _leader: Any) -> Iterable[str]:
        """Return who must have every decision, as the leader's replica knows them."""
        return self._names

    def _framing(self, host: Host, grammar: object) -> Framing[Any]:
        signer = self._keys.signer(host.name)
        return Framing(self._plan.chain, host.name, grammar, signer, self._keys)


class RaftSubject(Subject):
    """A Raft, with the rules of the plan."""

    must_be_told = False
    replica_kind = RaftReplica

    def _watch(self, by_name: Mapping[str, Sequence[Host]]) -> DecisionWatch:
        return RaftWatch(by_name)

    def replica(self, host: Host, random: Random) -> Replica:
        """See `Subject.replica`."""
        stored, rules = recover(self._first, host.disk.records), cast(Rules, self._plan.rules)
        framing = self._framing(host, RaftMessage)
        made = self._make(host.name, stored, rules, random, framing, self._plan.names)
        return cast(Replica, made)

    def members(self, leader: Any) -> Iterable[str]:
        """See `Subject.members`."""
        found: Iterable[str] = leader.membership.members
        return found


class PbftSubject(Subject):
    """PBFT, or one of `OF_PBFT`."""

    protocols: Mapping[str, Any] = OF_PBFT

    def __init__(
        self,
        plan: Plan,
        keys: Keyring,
        by_name: Mapping[str, Sequence[Host]],
        make: MakeReplica | None,
    ) -> None:
        self._protocol = self.protocols.get(plan.protocol, PBFT)
        super().__init__(plan, keys, by_name, make or self._protocol.replica_kind)
        self._changes: dict[int, Answer] = {}
        """Of the members, by height: proofs leave out those that earlier ones had."""

    def _watch(self, _: Mapping[str, Sequence[Host]]) -> DecisionWatch:
        return ProofWatch(self._is_proved)

    def _is_proved(self, proof: bytes, payload: bytes) -> bool:
        held = read_proof(proof)
        self._changes |= {change.height: change for change in held.changes}
        height = held.certificate.height
        changes = [self._changes[at] for at in sorted(self._changes) if at < height]
        whole = proof_bytes(Proof(held.certificate, changes))
        chain, subject = self._plan.chain, self.named(payload)
        found: bool = self._protocol.proves(whole, subject, chain, self._first, self._keys)
        return found

    def replica(self, host: Host, random: Random) -> Replica:
        """See `Subject.replica`."""
        stored = recover_pbft(self._first, host.disk.records)
        framing = self._framing(host, self._protocol.promises.grammar)
        made = self._make(host.name, stored, self._names, self._plan.unit_ms, framing)
        return cast(Replica, made)


class PlainSubject(Subject):
    """Plain DPoS, whose decisions have no proofs."""

    replica_kind = PlainReplica

    def replica(self, host: Host, random: Random) -> Replica:
        """See `Subject.replica`."""
        framing, records = self._framing(host, PlainMessage), host.disk.records
        made = self._make(host.name, self._names, records, self._plan.unit_ms, framing)
        return cast(Replica, made)


class PaperSubject(PbftSubject):
    """SDBFT or composite-score DPoS as published."""

    protocols = PAPERS

    def _is_proved(self, proof: bytes, payload: bytes) -> bool:
        subject, chain = self.named(payload), self._plan.chain
        found: bool = self._protocol.proves(proof, subject, chain, self._first, self._keys)
        return found

    def replica(self, host: Host, random: Random) -> Replica:
        """See `Subject.replica`."""
        stored, _ = self._protocol.recover(self._first, host.disk.records)
        framing = self._framing(host, self._protocol.promises.grammar)
        return cast(Replica, self._make(host.name, stored, self._plan.unit_ms, framing))


SUBJECTS: dict[tuple[str, Profile], type[Subject]] = {
    (SDBFT_NAME, Profile.PAPER): PaperSubject,
    (SCORE_NAME, Profile.PAPER): PaperSubject,
    (DPOS_NAME, Profile.HARDENED): PlainSubject,
}
"""By protocol and profile; all others are Rafts, or like PBFT."""


def subject_of(
    plan: Plan,
    keys: Keyring,
    by_name: Mapping[str, Sequence[Host]],
    make: MakeReplica | None = None,
) -> Subject:
    """Return what a plan is about; the arguments are those of `Subject`."""
    usual = PbftSubject if plan.rules is None else RaftSubject
    return SUBJECTS.get((plan.protocol, plan.profile), usual)(plan, keys, by_name, make)
