"""Raft and weighted Raft as the host knows them: `RAFT` and `WEIGHTED_RAFT`."""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Sequence
from random import Random

import msgspec

from gridpact.consensus.configuration import Configuration
from gridpact.consensus.frames import Framing
from gridpact.consensus.protocol import ConsensusProtocol, Leadership, Origin
from gridpact.consensus.raft.membership import Membership
from gridpact.consensus.raft.messages import RaftMessage
from gridpact.consensus.raft.records import Entries, Stored, Vote, record_bytes, recover
from gridpact.consensus.raft.replica import RaftReplica
from gridpact.consensus.raft.rules import HEARTBEAT, LEADER, Rules
from gridpact.consensus.raft.sign_state import RaftPosition, RaftPromises
from gridpact.consensus.raft.variants import Profile, Timing, raft, weighted_raft
from gridpact.consensus.state_machine import Finality, Signer, Verifier

_encode = msgspec.msgpack.Encoder().encode


class RaftProtocol(ConsensusProtocol):
    """See `ConsensusProtocol`.

    Args:
        name: of the engine.
        rules: what kind of Raft it is.
    """

    family = "raft"
    finality = Finality.CRASH
    stored = Stored

    def __init__(self, name: str, rules: Callable[[Profile, Timing], Rules]) -> None:
        self.name, self._rules = name, rules
        self.promises = RaftPromises()

    def recover(
        self, first: Configuration, records: Sequence[bytes]
    ) -> tuple[Stored, RaftPosition]:
        """See `ConsensusProtocol.recover`."""
        stored = recover(first, records)
        position = self.promises.passed(RaftPosition(), records)
        last = stored.snapshot.index + len(stored.entries)
        return stored, msgspec.structs.replace(position, highest=last)

    def replica(self, origin: Origin, signer: Signer, verifier: Verifier) -> RaftReplica:
        """See `ConsensusProtocol.replica`."""
        rules = self._rules(Profile.HARDENED, Timing(origin.one_way_ms))
        framing: Framing[RaftMessage] = Framing(
            origin.chain, origin.name, RaftMessage, signer, verifier
        )
        chance = Random(origin.seed)
        return RaftReplica(origin.name, origin.stored, rules, chance, framing, origin.contacts)

    def view(self, replica: RaftReplica) -> RaftView:
        """See `ConsensusProtocol.view`."""
        return RaftView(replica)

    def shortened(self, first: Configuration, records: Sequence[bytes]) -> list[bytes]:
        """See `ConsensusProtocol.shortened`.

        Entries that stand after a vote are taken as confirmed in its term (`passed`). Of an earlier
        term's entries, which a leader may still remove, nobody must say so.
        """
        stored, position = self.recover(first, records)
        vote = record_bytes(Vote(stored.term, stored.voted_for))
        entries = record_bytes(Entries(stored.snapshot.index + 1, stored.entries))
        confirmed = position.index == position.highest
        return [record_bytes(stored.snapshot), *((vote, entries) if confirmed else (entries, vote))]

    def state_hash(self, replica: RaftReplica) -> bytes:
        """See `ConsensusProtocol.state_hash`: term, vote, decisions and log."""
        log = replica.log
        whole = hashlib.sha256(
            _encode((replica.term, replica.voted_for, replica.commit, log.snapshot))
        )
        for entry in log.entries:
            whole.update(_encode(entry))
        return whole.digest()


class RaftView:
    """See `View`. Followers learn of a decision by the leader's next message.

    Without a new entry that is the next heartbeat, and it is far: whoever asked at another
    validator would wait for it. So it may come early.
    """

    def __init__(self, replica: RaftReplica) -> None:
        self._replica = replica
        self._announced = replica.commit
        """Up to here the others have been told what is decided."""
        self._counted: Membership | None = None
        self._weights: tuple[tuple[str, int], ...] = ()

    def leadership(self) -> Leadership:
        """See `View.leadership`."""
        replica = self._replica
        if replica.membership is not self._counted:
            self._counted = replica.membership
            voters = self._counted.configuration.voters
            self._weights = tuple([(voter.name, voter.weight) for voter in voters])
        return Leadership(replica.term, replica.leader, self._is_ready(), self._weights)

    def _is_ready(self) -> bool:
        """Whether it leads, and everything in its log is decided."""
        replica = self._replica
        log = replica.log
        return (
            replica.role is LEADER
            and replica.commit == log.last_index
            and log.last_term == replica.term
        )

    def has_news(self) -> bool:
        """See `View.has_news`."""
        return self._replica.commit > self._announced and self._is_ready()

    def hurried(self) -> str:
        """See `View.hurried`. A new entry in the log says as much as the heartbeat would."""
        replica = self._replica
        if replica.role is not LEADER or replica.commit != replica.log.last_index:
            return ""
        self._announced = replica.commit
        return HEARTBEAT


RAFT = RaftProtocol("raft", raft)
WEIGHTED_RAFT = RaftProtocol("weighted-raft", weighted_raft)
