"""The Raft leader: replication, commitment, linearizable reads and membership changes.

This state is volatile and discarded on stepping down. Anything that outlives it is in `State`.
"""

from gridpact.consensus.configuration import are_usable, configuration_of, weights_of
from gridpact.consensus.frames import PAYLOAD_MAX
from gridpact.consensus.raft.messages import (
    Append,
    AppendReply,
    Entry,
    InstallSnapshot,
    TimeoutNow,
)
from gridpact.consensus.raft.progress import Progress
from gridpact.consensus.raft.records import Entries
from gridpact.consensus.raft.rules import HEARTBEAT, Role
from gridpact.consensus.raft.state import BecomeFollower, State
from gridpact.consensus.state_machine import CancelTimer, ReadReady, Refused, Send, SetTimer
from gridpact.core.codec import encode

UNDECIDED_MAX = 10_000
"""Maximum number of uncommitted entries before the leader rejects proposals."""
READS_MAX = 10_000
"""Maximum number of reads that wait for confirmation by a quorum."""


class LeaderRole:
    """The leader logic of one replica.

    Args:
        state: The replica's shared state.
        become_follower: Called to step down.
    """

    def __init__(self, state: State, become_follower: BecomeFollower) -> None:
        self._state, self._become_follower = state, become_follower
        self.progress: dict[str, Progress] = {}
        """Replication progress of each follower."""
        self._seated: tuple[str, ...] = ()
        """The other validators on the ledger. Those outside the configuration are learners."""
        self._heartbeat_round = 0
        self._reads: list[tuple[int, int, int]] = []
        """Pending reads as (heartbeat round, token, read index)."""
        self._transferee = ""
        self._transfer_until_ms = 0

    def begin(self) -> None:
        """Take up leadership."""
        state = self._state
        self.progress, self._reads = {}, []
        self._sync_progress()
        state.effects.append(SetTimer(HEARTBEAT, state.rules.heartbeat_ms))
        # ours: append a no-op. Entries of earlier terms commit only through one of this term.
        self._append(Entry(state.term, configuration=False, payload=b""))

    def end(self) -> None:
        """Give up leadership and reject the pending reads."""
        effects = self._state.effects
        effects.append(CancelTimer(HEARTBEAT))
        effects.extend([Refused(token, "") for _, token, _ in self._reads])
        self._reads, self.progress, self._transferee = [], {}, ""

    def on_seated(self, peers: tuple[str, ...]) -> None:
        """Replicate to these validators too, voters or not. Source: [ONGARO14], section 4.2.1."""
        self._seated = peers
        if self._state.role is Role.LEADER:
            self._sync_progress()

    def _sync_progress(self) -> None:
        """Keep exactly one `Progress` for each other member and each learner."""
        state = self._state
        self.progress = {
            peer: self.progress.get(peer)
            or Progress(state.log.last_index + 1, heard_ms=state.now_ms)
            for peer in sorted({*state.peers, *self._seated})
        }

    # Replication

    def on_propose(self, token: int, payload: bytes) -> None:
        """Append and replicate a client's payload, or reject it.

        Source: [XIONG23], section 4.1.1, consensus, step 1.
        """
        state = self._state
        uncommitted = state.log.last_index - state.commit
        if (
            state.role is not Role.LEADER
            or self._transferee
            or uncommitted >= UNDECIDED_MAX
            or not 0 < len(payload) <= PAYLOAD_MAX
        ):
            self._refuse(token)
            return
        self._append(Entry(state.term, configuration=False, payload=payload))

    def _refuse(self, token: int) -> None:
        state = self._state
        leader = "" if state.role is Role.LEADER else state.leader
        state.effects.append(Refused(token, leader))

    def _append(self, entry: Entry) -> None:
        """Append an entry. It is sent before the local `Persist`, so both proceed in parallel."""
        state = self._state
        state.save()
        first = state.log.last_index + 1
        # Leader Append-Only: a leader never overwrites or removes entries of its own log.
        state.log.replace_from(first, [entry])
        if entry.configuration:
            state.refresh_membership()
            self._sync_progress()
        for peer, progress in self.progress.items():
            self._send_entries(peer, progress)
        state.unsaved.append(Entries(first, [entry]))

    def _send_entries(self, peer: str, progress: Progress) -> None:
        """Send as many entries as the follower's flow control allows."""
        log = self._state.log
        while progress.next_index <= log.last_index or progress.probing:
            if not progress.may_send:
                return
            if progress.next_index <= log.snapshot.index:
                self._send_snapshot(peer, progress)
                return
            entries = log.batch(progress.next_index)
            self._send_append(peer, progress, entries)
            progress.record_send(len(entries))

    def _send_append(self, peer: str, progress: Progress, entries: list[Entry]) -> None:
        """Send AppendEntries before the local write, which counts only once it is durable."""
        state = self._state
        previous = progress.next_index - 1
        term = state.log.term_at(previous)
        message = Append(state.term, previous, term, entries, state.commit, self._heartbeat_round)
        state.effects.append(Send(peer, state.framing.seal(message, peer)))

    def _send_snapshot(self, peer: str, progress: Progress) -> None:
        state, snapshot = self._state, self._state.log.snapshot
        progress.waiting = True
        state.send(
            peer,
            InstallSnapshot(
                state.term,
                snapshot.index,
                snapshot.term,
                snapshot.configuration,
                snapshot.data,
                self._heartbeat_round,
            ),
        )

    # Heartbeats

    def on_timer(self) -> None:
        """Send heartbeats, or step down if no quorum has responded.

        Source: [XIONG23], section 4.1.1, election, step 3. Ours: the quorum check of [ONGARO14],
        section 6.2.
        """
        state = self._state
        if state.role is not Role.LEADER:
            return
        if self._transferee and state.now_ms >= self._transfer_until_ms:
            self._transferee = ""  # ours: abort a leadership transfer that timed out
        if state.rules.trial_votes and not self._has_active_quorum():
            self._become_follower(state.term, "")
            return
        state.effects.append(SetTimer(HEARTBEAT, state.rules.heartbeat_ms))
        self._heartbeat()

    def _heartbeat(self) -> None:
        state = self._state
        for peer, progress in self.progress.items():
            progress.waiting = False
            if progress.next_index <= state.log.snapshot.index:
                # ours: the heartbeat's previous entry has been compacted, so send the snapshot.
                progress.probe()
                self._send_entries(peer, progress)
            else:
                self._send_append(peer, progress, [])

    def _has_active_quorum(self) -> bool:
        """Return whether a quorum responded within an election timeout ([ONGARO14], 6.2)."""
        state = self._state
        since_ms = state.now_ms - state.rules.timeouts.least_ms
        alive = {
            peer: 1 for peer, progress in self.progress.items() if progress.heard_ms >= since_ms
        }
        alive[state.name] = 1
        return state.membership.reached(alive) == 1

    # Commitment

    def on_append_reply(self, peer: str, reply: AppendReply) -> None:
        """Update a follower's progress, advance the commit index and send further entries.

        Source: [XIONG23], section 4.1.1, consensus, step 4. Ours: probing for the match index, and
        flow control.
        """
        state = self._state
        progress = self.progress.get(peer)
        if state.role is not Role.LEADER or reply.term != state.term or progress is None:
            return
        progress.record_reply(state.now_ms, min(reply.question, self._heartbeat_round))
        if not reply.accepted:
            more = progress.record_rejection(min(reply.index, state.log.last_index + 1))
        elif reply.index > state.log.last_index:
            more = False  # ours: ignore an acknowledgement beyond the end of the log
        else:
            more = True
            if progress.record_match(reply.index) and reply.index > state.commit:
                self.decide()
        # The commit may have removed the peer, or this leader, from the configuration.
        if more and peer in self.progress:
            self._send_entries(peer, progress)
        if self._reads:
            self._answer_reads()
        if self._transferee == peer:
            self._try_transfer(peer)

    def decide(self) -> None:
        """Advance the commit index to the highest entry that is durable on a quorum.

        Source: [XIONG23], section 4.1.1, consensus, step 3. Ours: Raft's current-term restriction.
        """
        state = self._state
        matched = {peer: progress.matched for peer, progress in self.progress.items()}
        # The leader counts towards the quorum only for entries on its own disk.
        matched[state.name] = min(state.durable, state.log.last_index)
        reached = state.membership.reached(matched)
        # Only entries of the current term commit by counting replicas. An older entry can still be
        # overwritten although a quorum stores it; it commits with a later one of this term.
        if reached > state.commit and state.log.term_at(reached) == state.term:
            self._advance(reached)

    def _advance(self, commit: int) -> None:
        """Apply entries up to `commit`. Source: [XIONG23], section 4.1.1, consensus, step 3."""
        membership = self._state.membership
        acknowledged = [peer for peer in self._state.peers if self.progress[peer].matched >= commit]
        self._state.advance(commit, tuple(sorted(acknowledged)))
        if self._state.membership is not membership:
            self._sync_progress()
        self._finish_change()

    # Linearizable reads

    def on_read(self, token: int) -> None:
        """Start a ReadIndex read, which needs no log entry. Source: [ONGARO14], section 6.4."""
        state = self._state
        # The commit index may be stale until the leader has committed an entry of its own term.
        if (
            state.role is not Role.LEADER
            or state.log.term_at(state.commit) != state.term
            or len(self._reads) >= READS_MAX
        ):
            self._refuse(token)
            return
        # Only replies to heartbeats sent after the request prove that this replica still leads.
        self._heartbeat_round += 1
        self._reads.append((self._heartbeat_round, token, state.commit))
        self._heartbeat()
        self._answer_reads()

    def _answer_reads(self) -> None:
        state = self._state
        answered = {peer: progress.answered for peer, progress in self.progress.items()}
        answered[state.name] = self._heartbeat_round
        reached = state.membership.reached(answered)
        while self._reads and self._reads[0][0] <= reached:
            _, token, height = self._reads.pop(0)
            state.effects.append(ReadReady(token, height))

    # Membership

    def on_reconfigure(self, token: int, weights: dict[str, int]) -> None:
        """Propose new voting weights. Source: [ONGARO14], section 4.3."""
        state = self._state
        current = state.membership.configuration
        # One change at a time, and only after a commit in this term. Otherwise two uncommitted
        # configurations could have disjoint quorums.
        ready = (
            state.role is Role.LEADER
            and not self._transferee
            and not current.is_joint
            and state.log.configurations[-1][0] <= state.commit
            and state.log.term_at(state.commit) == state.term
        )
        if not ready or not are_usable(weights):
            self._refuse(token)
        elif weights != weights_of(current.voters):
            successor = state.rules.change.next_step(current, weights, state.rules.quorum)
            self._append(Entry(state.term, configuration=True, payload=encode(successor)))

    def _finish_change(self) -> None:
        """Leave a committed joint configuration, or step down once removal is committed."""
        state = self._state
        index, last = state.log.configurations[-1]
        if index > state.commit:
            return
        if last.is_joint:
            successor = configuration_of(last.number + 1, weights_of(last.voters))
            self._append(Entry(state.term, configuration=True, payload=encode(successor)))
        elif state.name not in state.membership.members:
            self._heartbeat()
            self._become_follower(state.term, "")

    # Leadership transfer

    def on_transfer(self, target: str) -> None:
        """Start a leadership transfer. Source: [ONGARO14], section 3.10."""
        state = self._state
        eligible = state.membership.rank.keys() - {state.name}  # ours: no outgoing voter
        if state.role is not Role.LEADER or target not in eligible or self._transferee:
            return
        self._transferee = target
        self._transfer_until_ms = state.now_ms + state.rules.timeouts.least_ms
        self._send_entries(target, self.progress[target])
        self._try_transfer(target)

    def _try_transfer(self, peer: str) -> None:
        """Send `TimeoutNow` once the transferee's log is up to date."""
        state = self._state
        progress = self.progress.get(peer)
        if progress is not None and progress.matched == state.log.last_index:
            state.send(peer, TimeoutNow(state.term))
