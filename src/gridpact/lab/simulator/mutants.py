"""Protocol mutants with one bug each, which the invariant checkers must detect.

They show that each checker is able to fail.
"""

from collections.abc import Collection
from dataclasses import dataclass, replace

from gridpact.consensus.raft import ChangeAtApply, Profile
from gridpact.lab.simulator.byzantine import two_faced
from gridpact.lab.simulator.byzantine_mutants import HalfReplica, HastyDelegate, MajorityReplica
from gridpact.lab.simulator.faults import Action
from gridpact.lab.simulator.raft_mutants import (
    Amnesiac,
    BoastfulLeader,
    CarelessFlexibleQuorum,
    EagerTruncater,
    ForgetfulVoter,
    HalfQuorum,
    HastyReader,
    HastyReplica,
    OldTermCounter,
    OneStepChange,
    TrustfulVoter,
    with_rules,
)
from gridpact.lab.simulator.schedule import Plan, plan_of
from gridpact.lab.simulator.subjects import MakeReplica


@dataclass(frozen=True, slots=True)
class ProtocolMutant:
    """A protocol mutant and the violation that it must cause."""

    protocol: str
    """Name of the correct protocol."""
    rule: Collection[str]
    """Properties of which at least one must be violated."""
    seeds: int
    """Number of seeds, starting at 0, within which the bug must be detected."""
    replica: MakeReplica | None = None
    """Factory of the mutant's replicas; None uses the correct ones."""
    cuts: tuple[tuple[int, int], ...] = ()
    """Additional (start, end) partitions of the leader, in minimum election timeouts."""
    equivocators: tuple[int, int] | None = None
    """(Byzantine members, all members) if twins are the only fault; None uses the seed's faults."""

    def plan(self, seed: int) -> Plan:
        """Return a seed's simulation plan, with the additional faults that expose this mutant."""
        if self.equivocators is not None:
            return two_faced(
                plan_of(self.protocol, Profile.HARDENED, seed, kinds=()), *self.equivocators
            )
        plan = plan_of(self.protocol, Profile.HARDENED, seed)
        unit_us = plan.unit_us
        cuts = [Action(at * unit_us, to * unit_us, "partition", (0,)) for at, to in self.cuts]
        return replace(plan, actions=(*plan.actions, *cuts))


BROKEN = {
    "vote not persisted": ProtocolMutant(
        "raft", {"votes are durable", "one leader per term"}, 3, ForgetfulVoter
    ),
    "nothing but entries persisted": ProtocolMutant("raft", {"votes are durable"}, 3, Amnesiac),
    "old-term entries counted": ProtocolMutant(
        "raft", {"own-term commits", "leader completeness"}, 40, OldTermCounter
    ),
    "matching entries truncated": ProtocolMutant(
        "raft", {"conflict-only truncation"}, 5, EagerTruncater
    ),
    "sent before durable": ProtocolMutant(
        "raft", {"votes are durable", "durable on a quorum"}, 10, HastyReplica
    ),
    "votes for whoever asks": ProtocolMutant("raft", {"leader completeness"}, 40, TrustfulVoter),
    "own entries counted too early": ProtocolMutant(
        "raft", {"durable on a quorum"}, 15, BoastfulLeader
    ),
    "reads without asking": ProtocolMutant(
        "raft", {"linearizability"}, 5, HastyReader, cuts=((4, 12), (14, 22))
    ),
    "weights count when applied": ProtocolMutant(
        "weighted-raft",
        {"quorums meet", "leader completeness"},
        15,
        with_rules(change=ChangeAtApply()),
    ),
    "weights change in one step": ProtocolMutant(
        "weighted-raft",
        {"quorums meet", "leader completeness"},
        15,
        with_rules(change=OneStepChange()),
    ),
    "half is enough": ProtocolMutant(
        "raft",
        {"quorums meet", "leader completeness", "one leader per term"},
        20,
        with_rules(quorum=HalfQuorum()),
    ),
    "few commit and a majority elects": ProtocolMutant(
        "flexible-raft",
        {"quorums meet", "leader completeness"},
        15,
        with_rules(quorum=CarelessFlexibleQuorum(1)),
    ),
    "one liar too many": ProtocolMutant(
        "pbft", {"state machine agreement"}, 5, equivocators=(2, 4)
    ),
    "more than half decides": ProtocolMutant(
        "pbft", {"decisions are proved"}, 5, MajorityReplica, equivocators=(1, 5)
    ),
    "half of the delegates decide": ProtocolMutant(
        "score-dpos", {"decisions are proved"}, 5, HalfReplica, equivocators=(1, 4)
    ),
    "blocks committed at once": ProtocolMutant(
        "sdbft", {"state machine agreement"}, 20, HastyDelegate, equivocators=(1, 3)
    ),
}
"""Protocol mutants, keyed by a description of the bug."""
