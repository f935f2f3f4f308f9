"""Adapters that give the simulator the replicas, members and checker of each protocol."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from hashlib import sha256
from random import Random
from typing import Any, cast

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
from gridpact.consensus.state_machine import Replica, Signer, Verifier
from gridpact.lab.simulator.commit_invariants import DecisionChecker, ProofChecker
from gridpact.lab.simulator.host import Host
from gridpact.lab.simulator.keys import Keyring
from gridpact.lab.simulator.paper_protocols import PAPERS
from gridpact.lab.simulator.raft_invariants import RaftChecker
from gridpact.lab.simulator.schedule import DPOS_NAME, SCORE_NAME, SDBFT_NAME, Plan

MakeReplica = Callable[..., Any]
"""Factory of replicas; mutants supply their own."""
OF_PBFT = {protocol.name: protocol for protocol in (PBFT, IMPROVED, HARDENED, SCORE, AGENTS)}
"""Protocols whose replicas are constructed like those of PBFT, keyed by name."""


def with_parts[Kind: type](sound: Kind, **parts: object) -> Kind:
    """Return a subclass with some components replaced, to build a mutant."""
    return cast(Kind, type(sound.__name__, (sound,), parts))


class Subject(ABC):
    """The protocol under test in one run.

    Args:
        by_name: all hosts, keyed by the name of their replica.
        make: replica factory to use instead of the protocol's own class.
    """

    must_be_told = True
    """Whether idle leaders send no heartbeats, so that hosts must report overdue requests."""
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
        """Maps a payload to the application's digest of it, to which its commit proof refers."""
        self.signers: dict[str, Signer] = {}
        """Signers that replace a replica's plain key at its next start, by name."""
        self.checker = self._build_checker(by_name)

    def _build_checker(self, _: Mapping[str, Sequence[Host]]) -> DecisionChecker:
        """Create the protocol's invariant checker."""
        return DecisionChecker()

    @abstractmethod
    def replica(self, host: Host, random: Random) -> Replica:
        """Create a host's replica from its durable records."""

    def members(self, _leader: Any) -> Iterable[str]:
        """Return the members that must execute every commit; by default, all replicas."""
        return self._names

    def _framing(self, host: Host, grammar: object) -> Framing[Any]:
        signer = self.signers.get(host.name) or self._keys.signer(host.name)
        return Framing(self._plan.chain, host.name, grammar, signer, self._keys)


class RaftSubject(Subject):
    """Any Raft variant, with the rules that the plan specifies."""

    must_be_told = False
    replica_kind = RaftReplica

    def _build_checker(self, by_name: Mapping[str, Sequence[Host]]) -> DecisionChecker:
        return RaftChecker(by_name)

    def replica(self, host: Host, random: Random) -> Replica:
        """Recover a Raft replica from the host's disk."""
        stored, rules = recover(self._first, host.disk.records), cast(Rules, self._plan.rules)
        framing = self._framing(host, RaftMessage)
        made = self._make(host.name, stored, rules, random, framing, self._plan.names)
        return cast(Replica, made)

    def members(self, leader: Any) -> Iterable[str]:
        """Return the members of the leader's current configuration."""
        names: Iterable[str] = leader.membership.members
        return names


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
        self._verifier: Verifier = keys
        self._changes: dict[int, Answer] = {}
        """Membership changes by height; a proof omits those that earlier proofs contained."""

    def _build_checker(self, _: Mapping[str, Sequence[Host]]) -> DecisionChecker:
        return ProofChecker(self._is_proved)

    def _is_proved(self, proof: bytes, payload: bytes) -> bool:
        decoded = read_proof(proof)
        self._changes |= {change.height: change for change in decoded.changes}
        height = decoded.certificate.height
        changes = [self._changes[at] for at in sorted(self._changes) if at < height]
        complete = proof_bytes(Proof(decoded.certificate, changes))
        chain, subject = self._plan.chain, self.named(payload)
        return bool(self._protocol.proves(complete, subject, chain, self._first, self._verifier))

    def replica(self, host: Host, random: Random) -> Replica:
        """Recover a PBFT replica from the host's disk."""
        stored = recover_pbft(self._first, host.disk.records)
        framing = self._framing(host, self._protocol.promises.grammar)
        made = self._make(host.name, stored, self._names, self._plan.unit_ms, framing)
        return cast(Replica, made)


class PlainSubject(Subject):
    """Plain DPoS, whose decisions have no proofs."""

    replica_kind = PlainReplica

    def replica(self, host: Host, random: Random) -> Replica:
        """Recover a DPoS replica from the host's disk."""
        framing, records = self._framing(host, PlainMessage), host.disk.records
        made = self._make(host.name, self._names, records, self._plan.unit_ms, framing)
        return cast(Replica, made)


class PaperSubject(PbftSubject):
    """SDBFT or composite-score DPoS in the profile `paper`."""

    protocols = PAPERS

    def _is_proved(self, proof: bytes, payload: bytes) -> bool:
        subject, chain = self.named(payload), self._plan.chain
        is_valid: bool = self._protocol.proves(proof, subject, chain, self._first, self._keys)
        return is_valid

    def replica(self, host: Host, random: Random) -> Replica:
        """Recover a replica of the published protocol from the host's disk."""
        stored, _ = self._protocol.recover(self._first, host.disk.records)
        framing = self._framing(host, self._protocol.promises.grammar)
        return cast(Replica, self._make(host.name, stored, self._plan.unit_ms, framing))


SUBJECTS: dict[tuple[str, Profile], type[Subject]] = {
    (SDBFT_NAME, Profile.PAPER): PaperSubject,
    (SCORE_NAME, Profile.PAPER): PaperSubject,
    (DPOS_NAME, Profile.HARDENED): PlainSubject,
}
"""Special adapters per (protocol, profile); all others use the Raft or PBFT adapter."""


def subject_of(
    plan: Plan,
    keys: Keyring,
    by_name: Mapping[str, Sequence[Host]],
    make: MakeReplica | None = None,
) -> Subject:
    """Return the adapter for a plan's protocol; the arguments are those of `Subject`."""
    usual = PbftSubject if plan.rules is None else RaftSubject
    return SUBJECTS.get((plan.protocol, plan.profile), usual)(plan, keys, by_name, make)
