"""Invariants of all Raft variants, checked after every step.

The checker observes records and decisions as hosts process them, and inspects replicas from
outside. Its copy of each log holds only terms. It checks for each entry that (index, term)
determines the payload and the predecessor's term; log matching follows by induction.
"""

from collections import deque
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field

import msgspec

from gridpact.consensus.raft import Membership, RaftReplica, Role
from gridpact.consensus.raft.leader import UNDECIDED_MAX
from gridpact.consensus.raft.records import Entries, RaftRecord, Snapshot, Vote
from gridpact.consensus.state_machine import Persist
from gridpact.lab.simulator.commit_invariants import DecisionChecker
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.quorums import QuorumChecker

UNKNOWN = -1
_LEADER = Role.LEADER
_decoder = msgspec.msgpack.Decoder(RaftRecord)


@dataclass(slots=True)
class HostShadow:
    """The checker's copy of one host's log and vote."""

    terms: list[int] = field(default_factory=list)
    """Terms of the log entries, including those not yet durable, from index 1."""
    durable: list[int] = field(default_factory=list)
    """Terms of the durable log entries."""
    vote: tuple[int, str] = (0, "")
    """Durable (term, vote)."""
    records: deque[list[RaftRecord]] = field(default_factory=deque)
    """Writes that were requested but are not yet durable."""
    commit: int = 0
    led: int = 0
    """Term in which the host is leader; 0 if it is not."""
    membership: Membership | None = None
    """Membership after the previous step."""


class RaftChecker(DecisionChecker):
    """Invariant checker for the replicas, log records and commits of Raft.

    Args:
        by_name: all hosts, by the name of their replica.
    """

    def __init__(self, by_name: Mapping[str, Sequence[Host]]) -> None:
        super().__init__()
        self._by_name = by_name
        self.leaders: dict[int, str] = {}
        """Leader of each term."""
        self.terms: list[int] = []
        """Terms of the committed entries, from index 1."""
        self.decisions = self._latest = 0
        self._entries: dict[int, tuple[int, bytes]] = {}
        """(term of the predecessor, payload) by index << 40 | term."""
        self._decided_in: dict[int, int] = {}
        """Highest index committed by the leader of each term."""
        self._quorums = QuorumChecker(list(by_name))

    # Steps

    def on_start(self, host: Host) -> None:
        """Reset the host's state from its recovered replica, discarding writes that were lost."""
        replica = host.replica
        if host.watched is None:
            host.watched = HostShadow()
        shadow = host.watched
        shadow.records.clear()
        shadow.terms = self._snapshot_terms(replica.log.snapshot)
        shadow.terms += [entry.term for entry in replica.log.entries]
        shadow.durable = list(shadow.terms)
        shadow.vote = (replica.term, replica.voted_for)
        shadow.commit, shadow.led = replica.commit, 0
        shadow.membership = replica.membership

    def on_step(self, host: Host) -> None:
        """Check a new leadership or a changed commit index."""
        state = host.replica.state
        shadow: HostShadow = host.watched
        if state.role is _LEADER:
            # A leader's effects stay on its machine until its own vote is durable.
            if shadow.led != state.term and shadow.vote[0] == state.term:
                self._check_election(host, host.replica, shadow)
            if state.commit != shadow.commit:
                if shadow.led != state.term:
                    raise Violation(
                        "votes are durable",
                        f"{host.name} committed before its own vote was durable; its durable vote "
                        f"is {shadow.vote}",
                    )
                self._check_commit(host, host.replica, shadow)
        else:
            if state.commit != shadow.commit:
                self._check_commit(host, host.replica, shadow)
            shadow.led = 0
        shadow.membership = state.membership

    def _check_election(self, host: Host, replica: RaftReplica, shadow: HostShadow) -> None:
        term = replica.term
        self.elections += 1
        other = self.leaders.setdefault(term, host.name)
        if other != host.name or shadow.led > term:
            raise Violation(
                "one leader per term", f"both {other} and {host.name} were elected in term {term}"
            )
        shadow.led = term
        self._latest = max(self._latest, term)
        decided = max((top for by, top in self._decided_in.items() if by < term), default=0)
        if decided > replica.log.snapshot.index:
            entry_term = replica.log.term_at(decided)
            if entry_term != self.terms[decided - 1]:
                raise Violation(
                    "leader completeness",
                    f"{host.name} leads term {term} with an entry of term {entry_term} at index "
                    f"{decided}, where an entry of term {self.terms[decided - 1]} is committed",
                )
        supporters = replica.supporters()
        for name in supporters:
            votes = [voter.watched.vote for voter in self._by_name[name] if voter.watched]
            if not any(vote[0] > term or vote == (term, host.name) for vote in votes):
                raise Violation(
                    "votes are durable",
                    f"the vote of {name} for {host.name} in term {term} is not durable; its disk "
                    f"has {votes}",
                )
        number = replica.membership.configuration.number
        self._quorums.record_election(number, term, supporters)

    def _check_commit(self, host: Host, replica: RaftReplica, shadow: HostShadow) -> None:
        first, shadow.commit = shadow.commit + 1, replica.commit
        log, commit = replica.log, replica.commit
        if commit < first:
            raise Violation(
                "decisions stay",
                f"{host.name} lowered its commit index from {first - 1} to {commit}",
            )
        for index in range(len(self.terms) + 1, commit + 1):
            self.terms.append(log.term_at(index))
        entry_term = log.term_at(commit)
        if entry_term != self.terms[commit - 1]:
            raise Violation(
                "state machine agreement",
                f"{host.name} committed an entry of term {entry_term} at index {commit}, but "
                f"others committed one of term {self.terms[commit - 1]}",
            )
        if shadow.led and shadow.led == replica.term:
            self._check_commit_quorum(host, replica, shadow)

    def _check_commit_quorum(self, host: Host, replica: RaftReplica, shadow: HostShadow) -> None:
        """Check that the entry which a leader has committed is durable on a quorum."""
        commit, term = replica.commit, replica.term
        self.decisions += 1
        if replica.log.term_at(commit) != term:
            raise Violation(
                "own-term commits",
                f"{host.name} committed an entry of term {replica.log.term_at(commit)} by "
                f"counting replicas in term {term}",
            )
        if replica.log.last_index - commit > UNDECIDED_MAX + 2:
            raise Violation(
                "bounded queues", f"{replica.log.last_index - commit} log entries are uncommitted"
            )
        membership = shadow.membership or replica.membership
        on_disk = {name for name in membership.members if self._is_durable(name, commit, term)}
        if not commits(membership, on_disk):
            raise Violation(
                "durable on a quorum",
                f"{host.name} committed index {commit} in term {term}, although it is durable "
                f"only on {sorted(on_disk)}",
            )
        self._decided_in[term] = max(commit, self._decided_in.get(term, 0))
        if term < self._latest:
            for later, leader in self.leaders.items():
                if later > term:
                    self._check_later_leader(leader, later, commit, term)
        counted = replica.holders(commit) if replica.role is Role.LEADER else on_disk
        number = membership.configuration.number
        self._quorums.record_commit(number, term, counted)

    def _check_later_leader(self, leader: str, later: int, index: int, term: int) -> None:
        """Check that the leader of a later term holds an entry that an old leader commits."""
        for host in self._by_name[leader]:
            shadow = host.watched
            if host.alive and shadow.led == later:
                entry_term = host.replica.log.term_at(index)
                if entry_term != term and index > host.replica.log.snapshot.index:
                    raise Violation(
                        "leader completeness",
                        f"{leader} leads term {later} without the committed entry at index "
                        f"{index} of term {term}",
                    )

    def _is_durable(self, name: str, index: int, term: int) -> bool:
        for host in self._by_name.get(name, ()):
            durable = host.watched.durable if host.watched else ()
            if index <= len(durable) and durable[index - 1] in {term, UNKNOWN}:
                return True
        return False

    # Records

    def on_write(self, host: Host, persist: Persist) -> None:
        """Check the requested records and apply them to the checker's copy of the log."""
        shadow: HostShadow = host.watched
        decoded = [_decoder.decode(record) for record in persist.records]
        shadow.records.append(decoded)
        for record in decoded:
            if type(record) is Entries:
                self._check_append(host, shadow, record)
            elif type(record) is Snapshot:
                self._apply(shadow.terms, record)

    def _check_append(self, host: Host, shadow: HostShadow, record: Entries) -> None:
        terms, first = shadow.terms, record.first
        if first <= len(terms):
            self._check_truncation(host, terms, record)
            del terms[first - 1 :]
        elif first != len(terms) + 1:
            raise Violation(
                "log matching", f"{host.name} left a gap in its log before index {first}"
            )
        before = terms[-1] if terms else 0
        known = self._entries
        for index, entry in enumerate(record.entries, first):
            key = index << 40 | entry.term
            recorded = known.get(key)
            if recorded is None:
                known[key] = (before, entry.payload)
            elif recorded[1] != entry.payload or (recorded[0] != before and before != UNKNOWN):
                raise Violation(
                    "log matching",
                    f"{host.name} has a different entry than others at index {index} and term "
                    f"{entry.term}",
                )
            before = entry.term
            terms.append(before)

    def _check_truncation(self, host: Host, terms: list[int], record: Entries) -> None:
        first = record.first
        if not record.entries or terms[first - 1] == record.entries[0].term:
            raise Violation(
                "conflict-only truncation",
                f"{host.name} truncated the entry at index {first}, which did not conflict",
            )
        decided = self.terms
        if first <= len(decided) and terms[first - 1] == decided[first - 1]:
            raise Violation(
                "decided entries stay",
                f"{host.name} truncated the committed entry at index {first}",
            )

    def on_sync(self, host: Host) -> None:
        """Apply the oldest pending write to the durable log and vote."""
        shadow: HostShadow = host.watched
        for record in shadow.records.popleft():
            if type(record) is Vote:
                shadow.vote = (record.term, record.voted_for)
            else:
                self._apply(shadow.durable, record)

    def _apply(self, terms: list[int], record: Entries | Snapshot | Vote) -> None:
        if type(record) is Entries:
            del terms[record.first - 1 :]
            terms.extend([entry.term for entry in record.entries])
        elif type(record) is Snapshot:
            before = self._snapshot_terms(record)
            if record.keeps_rest:
                terms[: record.index] = before
            else:
                terms[:] = before

    def _snapshot_terms(self, snapshot: Snapshot) -> list[int]:
        """Return the Raft term of each log entry that a snapshot covers; all are committed."""
        known = self.terms[: snapshot.index]
        return known + [UNKNOWN] * (snapshot.index - len(known))


def commits(membership: Membership, holders: Collection[str]) -> bool:
    """Return whether `holders` form a commit quorum, recomputed from the quorum rule."""
    for side, total in membership.sides:
        weights = [side[name] for name in holders if name in side]
        if not membership.rule.commits(sum(weights), len(weights), total, len(side)):
            return False
    return True
