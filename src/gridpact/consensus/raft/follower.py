"""The Raft follower: log consistency check, replication and acknowledgement."""

from gridpact.consensus.raft.elections import Elections
from gridpact.consensus.raft.messages import Append, AppendReply, Entry, InstallSnapshot
from gridpact.consensus.raft.records import Entries, Snapshot
from gridpact.consensus.raft.rules import Role
from gridpact.consensus.raft.state import BecomeFollower, State
from gridpact.consensus.state_machine import Restore
from gridpact.core.errors import invariant


class FollowerRole:
    """The follower logic of one replica.

    Args:
        state: The replica's shared state.
        elections: Notified of every contact with the leader.
        become_follower: Called with the term and its leader.
    """

    def __init__(self, state: State, elections: Elections, become_follower: BecomeFollower) -> None:
        self._state, self._elections = state, elections
        self._become_follower = become_follower

    def on_append(self, peer: str, message: Append) -> None:
        """Handle AppendEntries: check consistency, append the entries and acknowledge them.

        Source: [XIONG23], section 4.1.1, consensus, step 2.
        """
        state = self._state
        if message.term < state.term:
            self._refuse(peer, 0, message.question)
            return
        self._accept_leader(peer)
        log, previous = state.log, message.previous_index
        if previous < log.snapshot.index:
            # Entries covered by the snapshot are committed and thus match; compare the rest.
            skipped = log.snapshot.index - previous
            if skipped > len(message.entries):
                self._acknowledge(peer, log.snapshot.index, message.question)
                return
            entries, previous = message.entries[skipped:], log.snapshot.index
        elif log.term_at(previous) != message.previous_term:
            # Log Matching: accept entries only if the preceding entry matches the leader's.
            self._refuse(peer, log.conflict_hint(previous, state.commit), message.question)
            return
        else:
            entries = message.entries
        # Truncate only at a conflict. A delayed or duplicated message must not remove entries that
        # were acknowledged since.
        for index, entry in enumerate(entries, start=previous + 1):
            if log.term_at(index) != entry.term:
                self._overwrite_from(index, entries[index - previous - 1 :])
                break
        match_index = previous + len(entries)
        self._acknowledge(peer, match_index, message.question)
        # Entries beyond `match_index` may be left over from another leader; never commit them.
        commit = min(message.commit, match_index)
        if commit > state.commit:
            state.advance(commit)

    def on_install_snapshot(self, peer: str, message: InstallSnapshot) -> None:
        """Install the leader's snapshot if it is ahead of the commit index.

        Source: [ONGARO14], section 5.3. Ours: it is sent as one message, limited by the frame size.
        """
        state = self._state
        if message.term < state.term:
            self._refuse(peer, 0, message.question)
            return
        self._accept_leader(peer)
        if message.index > state.commit:
            keeps = state.log.term_at(message.index) == message.index_term
            snapshot = Snapshot(
                message.index, message.index_term, message.configuration, message.data, keeps
            )
            state.take_snapshot(snapshot)
            state.commit = message.index
            state.effects.append(Restore(message.index, message.data))
        self._acknowledge(peer, max(message.index, state.commit), message.question)

    def _accept_leader(self, peer: str) -> None:
        """Recognise the sender as the leader of this term."""
        state = self._state
        if state.role is not Role.FOLLOWER or state.leader != peer:
            self._become_follower(state.term, peer)
        self._elections.record_leader_contact()

    def _overwrite_from(self, index: int, entries: list[Entry]) -> None:
        """Write the leader's entries at `index`, discarding any conflicting suffix."""
        state = self._state
        # State Machine Safety: a committed entry is never overwritten.
        invariant(index > state.commit, "a committed entry would be overwritten")
        state.log.replace_from(index, entries)
        state.durable = min(state.durable, index - 1)
        state.unsaved.append(Entries(index, entries))
        state.refresh_membership()

    def _acknowledge(self, peer: str, index: int, question: int) -> None:
        self._state.send(peer, AppendReply(self._state.term, True, index, question))

    def _refuse(self, peer: str, index: int, question: int) -> None:
        self._state.send(peer, AppendReply(self._state.term, False, index, question))
