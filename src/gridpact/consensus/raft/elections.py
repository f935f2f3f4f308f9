"""Raft leader election: election timeouts, pre-vote, and requesting and granting votes."""

from collections.abc import Callable
from random import Random

from gridpact.consensus.raft.messages import RaftMessage, VoteReply, VoteRequest
from gridpact.consensus.raft.rules import ELECTION, Role
from gridpact.consensus.raft.state import BecomeFollower, State
from gridpact.consensus.state_machine import SetTimer


class Elections:
    """The election logic of one replica.

    Args:
        state: The replica's shared state.
        random: Source of the election timeouts.
        become_follower: Called on seeing a later term.
        become_leader: Called on winning an election.
    """

    def __init__(
        self,
        state: State,
        random: Random,
        become_follower: BecomeFollower,
        become_leader: Callable[[], None],
    ) -> None:
        self._state, self._random = state, random
        self._become_follower, self._become_leader = become_follower, become_leader
        self.votes: set[str] = set()
        """Replicas that granted their vote or pre-vote."""
        self._vote_token = 0
        """Token of the `Persist` that holds the candidate's vote for itself."""
        self.timeout_ms = 0
        self.deadline_ms = 0
        self._heard_leader_ms: int | None = None

    # Election timeout

    def reset_timeout(self) -> None:
        """Start the election timeout from now."""
        state = self._state
        rank = state.membership.rank.get(state.name, len(state.membership.rank) + 1)
        self.timeout_ms = state.rules.timeouts.election_ms(rank, self._random)
        self.deadline_ms = state.now_ms + self.timeout_ms
        state.effects.append(SetTimer(ELECTION, self.timeout_ms))

    def record_leader_contact(self) -> None:
        """Extend the election deadline. The running timer is re-armed when it fires."""
        self._heard_leader_ms = self._state.now_ms
        self.deadline_ms = self._state.now_ms + self.timeout_ms

    def begin_term(self) -> None:
        """Forget the previous term's leader contact."""
        self._heard_leader_ms = None

    def has_live_leader(self, message: RaftMessage) -> bool:
        """Return whether to ignore a vote request because the leader is alive.

        This is leader stickiness. Source: [ONGARO14], section 6.2.
        """
        state = self._state
        if not state.rules.trial_votes or not isinstance(message, VoteRequest) or message.asked_to:
            return False
        if state.role is Role.LEADER:
            return True
        heard = self._heard_leader_ms
        return heard is not None and state.now_ms - heard < state.rules.timeouts.least_ms

    # Candidacy

    def on_timer(self) -> None:
        """Start an election if no heartbeat arrived before the deadline.

        Source: [XIONG23], section 4.1.1, election, step 1.
        """
        state = self._state
        if state.role is Role.LEADER:
            return
        left_ms = self.deadline_ms - state.now_ms
        if left_ms > 0:
            state.effects.append(SetTimer(ELECTION, left_ms))
        elif not self.may_campaign():
            self.reset_timeout()
        elif state.rules.trial_votes:
            self._become_pre_candidate()
        else:
            self.become_candidate(asked_to=False)

    def may_campaign(self) -> bool:
        """Return whether this replica may become a candidate.

        Members may. So may a replica whose removal is not yet committed, since it may have the only
        log that can win. Source: [ONGARO14], section 4.2.2.
        """
        state = self._state
        if state.name in state.membership.members:
            return True
        index, _ = state.log.configurations[-1]
        previous = state.log.configuration_at(index - 1)
        voters = (*previous.voters, *previous.before)
        return index > state.commit and any(voter.name == state.name for voter in voters)

    def _become_pre_candidate(self) -> None:
        """Start a pre-vote, which leaves the term unchanged. Source: [ONGARO14], section 9.6."""
        state = self._state
        state.role, state.leader = Role.TRIAL, ""
        self.votes = {state.name}
        self.reset_timeout()
        self._ask_for_votes(state.term + 1, trial=True, asked_to=False)

    def become_candidate(self, *, asked_to: bool) -> None:
        """Stand for election in the next term.

        Source: [XIONG23], section 4.1.1, election, step 1: follower times out, term + 1.
        """
        state = self._state
        state.role, state.leader = Role.CANDIDATE, ""
        state.term += 1
        state.voted_for = state.name
        state.record_vote()
        self.votes = set()
        self.reset_timeout()
        self._ask_for_votes(state.term, trial=False, asked_to=asked_to)
        state.save()
        self._vote_token = state.token  # ours: the self-vote counts only once it is durable

    def _ask_for_votes(self, term: int, *, trial: bool, asked_to: bool) -> None:
        """Request votes from all peers in parallel.

        Source: [XIONG23], section 4.1.1, election, step 2.
        """
        state = self._state
        request = VoteRequest(term, state.log.last_index, state.log.last_term, trial, asked_to)
        for peer in state.peers:
            state.send(peer, request)
        self._count_votes()

    # Votes

    def on_vote_request(self, peer: str, request: VoteRequest) -> None:
        """Grant or deny a vote or pre-vote.

        Source: [XIONG23], section 4.1.1, election, step 2. Ours: as in Raft, one vote per term, and
        only for an up-to-date log. The reply carries no weight, because weights come from the
        configuration.
        """
        state = self._state
        if request.term < state.term:
            state.send(peer, VoteReply(state.term, granted=False, trial=request.trial))
            return
        if self.has_live_leader(request):
            if request.trial:
                state.send(peer, VoteReply(state.term, granted=False, trial=True))
            return
        # Leader Completeness: the candidate's log must be at least as up to date as this one. Every
        # committed entry is on some voter of each quorum, so the winner has all of them.
        up_to_date = (request.last_term, request.last_index) >= (
            state.log.last_term,
            state.log.last_index,
        )
        if request.trial:
            granted = up_to_date and request.term > state.term
            term = request.term if granted else state.term
            state.send(peer, VoteReply(term, granted, trial=True))
            return
        # Election Safety: at most one vote per term. `send` persists the vote before the reply.
        granted = up_to_date and state.voted_for in ("", peer)
        if granted:
            if not state.voted_for:
                state.voted_for = peer
                state.record_vote()
            self.reset_timeout()
        state.send(peer, VoteReply(state.term, granted, trial=False))

    def on_vote_reply(self, peer: str, reply: VoteReply) -> None:
        """Count a granted vote towards a majority of the weight.

        Source: [XIONG23], section 4.1.1, election, step 2. Ours: denials are not counted; a lost
        election ends by timeout.
        """
        state = self._state
        if reply.trial:
            expected, role = state.term + 1, Role.TRIAL
            if not reply.granted and reply.term > state.term:
                self._become_follower(reply.term, "")
                return
        else:
            expected, role = state.term, Role.CANDIDATE
        # Votes from an earlier election, and pre-votes, must not count in this election.
        if state.role is role and reply.granted and reply.term == expected:
            self.votes.add(peer)
            self._count_votes()

    def on_persisted(self, token: int) -> None:
        """Count the self-vote once it is durable. Ours: other votes obey the same rule."""
        if self._state.role is Role.CANDIDATE and token >= self._vote_token:
            self.votes.add(self._state.name)
            self._count_votes()

    def _count_votes(self) -> None:
        state = self._state
        if not state.membership.elects(self.votes):
            return
        if state.role is Role.TRIAL:
            self.become_candidate(asked_to=False)
        elif state.role is Role.CANDIDATE:
            self._become_leader()
