"""Host adapters for standard and weighted Raft: `RAFT` and `WEIGHTED_RAFT`."""

import hashlib
from collections.abc import Callable, Sequence
from random import Random

import msgspec

from gridpact.consensus.configuration import Configuration
from gridpact.consensus.frames import Framing
from gridpact.consensus.protocol import ConsensusProtocol, Leadership, Origin
from gridpact.consensus.raft.membership import Membership
from gridpact.consensus.raft.messages import Append, RaftMessage
from gridpact.consensus.raft.records import Entries, Stored, Vote, record_bytes, recover
from gridpact.consensus.raft.replica import RaftReplica
from gridpact.consensus.raft.rules import HEARTBEAT, Role, Rules
from gridpact.consensus.raft.sign_state import RaftPosition, RaftPromises
from gridpact.consensus.raft.variants import Profile, Timing, raft, weighted_raft
from gridpact.consensus.state_machine import Finality, Signer, Verifier

_encode = msgspec.msgpack.Encoder().encode


class RaftProtocol(ConsensusProtocol):
    """The `ConsensusProtocol` of one Raft variant.

    Args:
        name: Name of the engine.
        rules: Builds the rules of the variant.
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
        """Return the replica state and the sign state recovered from a WAL."""
        stored = recover(first, records)
        position = self.promises.passed(RaftPosition(), records)
        last = stored.snapshot.index + len(stored.entries)
        return stored, msgspec.structs.replace(position, highest=last)

    def replica(self, origin: Origin, signer: Signer, verifier: Verifier) -> RaftReplica:
        """Create a replica with the hardened profile."""
        rules = self._rules(Profile.HARDENED, Timing(origin.one_way_ms))
        framing: Framing[RaftMessage] = Framing(
            origin.chain, origin.name, RaftMessage, signer, verifier
        )
        rng = Random(origin.seed)
        return RaftReplica(origin.name, origin.stored, rules, rng, framing, origin.contacts)

    def view(self, replica: RaftReplica) -> RaftView:
        """Return the host's view of a replica."""
        return RaftView(replica)

    def shortened(self, first: Configuration, records: Sequence[bytes]) -> list[bytes]:
        """Compact a WAL into one snapshot, one vote and one batch of entries.

        `passed` treats entries written after a vote as acknowledged in that term. Entries
        of an earlier term may still be overwritten by a leader, so they precede the vote.
        """
        stored, position = self.recover(first, records)
        vote = record_bytes(Vote(stored.term, stored.voted_for))
        entries = record_bytes(Entries(stored.snapshot.index + 1, stored.entries))
        confirmed = position.index == position.highest
        return [record_bytes(stored.snapshot), *((vote, entries) if confirmed else (entries, vote))]

    def state_hash(self, replica: RaftReplica) -> bytes:
        """Hash the term, vote, commit index and log."""
        log = replica.log
        hasher = hashlib.sha256(
            _encode((replica.term, replica.voted_for, replica.commit, log.snapshot))
        )
        for entry in log.entries:
            hasher.update(_encode(entry))
        return hasher.digest()


class RaftView:
    """The `View` of a Raft replica.

    Followers learn of a commit from the leader's next message. On an idle log that is the next
    heartbeat, which would delay clients of followers. The host may therefore fire it early.
    """

    def __init__(self, replica: RaftReplica) -> None:
        self._replica = replica
        self._announced = replica.commit
        """The highest commit index that was announced by an early heartbeat."""
        self._counted: Membership | None = None
        self._weights: tuple[tuple[str, int], ...] = ()

    def leadership(self) -> Leadership:
        """Return the current leader, term and voting weights."""
        replica = self._replica
        if replica.membership is not self._counted:
            self._counted = replica.membership
            voters = self._counted.configuration.voters
            self._weights = tuple([(voter.name, voter.weight) for voter in voters])
        return Leadership(
            replica.term,
            replica.leader,
            self._is_ready(),
            self._weights,
            outgoing=self._list_outgoing(),
        )

    def _list_outgoing(self) -> tuple[str, ...]:
        """Return the removed voters that a joint quorum needs, or that a truncation may restore."""
        log, commit = self._replica.log, self._replica.commit
        uncommitted = [entry for index, entry in log.configurations if index > commit]
        possible = (log.configuration_at(commit), *uncommitted)
        names = {voter.name for entry in possible for voter in (*entry.voters, *entry.before)}
        return tuple(sorted(names.difference(dict(self._weights))))

    def _is_ready(self) -> bool:
        """Return whether this replica leads and has committed its entire log."""
        replica = self._replica
        log = replica.log
        return (
            replica.role is Role.LEADER
            and replica.commit == log.last_index
            and log.last_term == replica.term
        )

    def snapshot(self) -> bytes:
        """Return the data of the latest snapshot."""
        return self._replica.log.snapshot.data

    def is_heartbeat(self, data: bytes) -> bool:
        """Return whether a frame is an `Append` without entries."""
        message = self._replica.state.framing.read_unverified(data)
        return isinstance(message, Append) and not message.entries

    def has_news(self) -> bool:
        """Return whether an idle leader has a commit index to announce."""
        return self._replica.commit > self._announced and self._is_ready()

    def hurried(self) -> str:
        """Return the heartbeat timer, unless a newer entry already carries the commit index."""
        replica = self._replica
        if replica.role is not Role.LEADER or replica.commit != replica.log.last_index:
            return ""
        self._announced = replica.commit
        return HEARTBEAT


RAFT = RaftProtocol("raft", raft)
WEIGHTED_RAFT = RaftProtocol("weighted-raft", weighted_raft)
