"""PBFT's normal case, one height at a time: pre-prepare, prepare and commit.

Source: [CASTRO99], section 4.2. Additions are marked `ours:`.
"""

from msgspec import MsgspecError
from msgspec.structs import replace

from gridpact.consensus.frames import PAYLOAD_MAX, signature_of
from gridpact.consensus.pbft.messages import Certificate, Commit, Prepare, PrePrepare, digest_of
from gridpact.consensus.pbft.reconfiguration import Change, change_bytes, is_own, read_change
from gridpact.consensus.pbft.records import Accepted, Locked
from gridpact.consensus.pbft.state import Slot, State
from gridpact.consensus.state_machine import Judge, Keys, ReadReady, Reconfigure, Refused

OWN_SUBJECT = b"\x00"
"""Placeholder for the application's block ID in internal blocks, which have none."""


class Voting:
    """The normal-case logic of one replica."""

    def __init__(self, state: State) -> None:
        self._state = state
        self._validation_token = 0
        self.saw_invalid_block = False
        """Whether the leader proposed an invalid block, which calls for a view change."""
        self._judging: PrePrepare | None = None
        """The proposal that the application is validating."""
        self._committed = (-1, 0)
        """View and height of the last `Commit` that this replica sent."""
        self._reads: list[int] = []
        """Tokens of reads that wait for the next proposal."""
        self._reading: tuple[int, int, list[int]] = (0, 0, [])
        """View, height and tokens of the reads that wait for that proposal to commit."""
        self._carried_blocks: dict[str, list[bytes]] = {}
        """Blocks of earlier views by sender; see `Carried`."""

    @property
    def may_propose(self) -> bool:
        """Whether this replica leads and has no block in flight."""
        return (
            self._state.leader == self._state.name and self._may_vote and not self._required_digest
        )

    @property
    def is_judging(self) -> bool:
        """Whether the application is validating a proposal."""
        return self._judging is not None

    @property
    def _may_vote(self) -> bool:
        """Whether this replica may still vote at the next height in the current view."""
        state, entered = self._state, self._state.entered
        begun = entered is not None and state.height >= entered.height
        return begun and state.votes and not state.has_voted() and self._judging is None

    @property
    def _required_digest(self) -> bytes:
        """Digest of the block that must come next because it may have committed; else empty."""
        entered = self._state.entered
        is_next = entered is not None and entered.height == self._state.height
        return entered.digest if entered is not None and is_next else b""

    # Leader

    def on_propose(self, token: int, payload: bytes) -> None:
        """Propose a block, or reject the request."""
        if self.may_propose and len(payload) <= PAYLOAD_MAX and not is_own(payload):
            self._propose(payload)
        else:
            self._state.effects.append(Refused(token, self._state.leader))

    def on_reconfigure(self, request: Reconfigure) -> None:
        """Ours: propose a change of members, weights or keys."""
        change = replace(self._change(request.weights), keys=request.keys, rotated=request.rotated)
        payload = change_bytes(change)
        if (
            self.may_propose
            and read_change(payload)
            # A committee ignores weights, so other weights for the same seats change nothing.
            and self._is_new(self._read_seats(change), request.rotated)
        ):
            self._propose(payload)
        else:
            self._state.effects.append(Refused(request.token, self._state.leader))

    def _is_new(self, seats: tuple[tuple[str, int], ...], rotated: Keys) -> bool:
        period = self._state.period
        return (seats, rotated) != (period.members.seats, period.rotated)

    def _change(self, weights: tuple[tuple[str, int], ...]) -> Change:
        """Build the membership change to these voting weights, identically on all replicas."""
        return Change(list(weights))

    def _propose(self, payload: bytes) -> None:
        state = self._state
        proposal = PrePrepare(state.view, state.height + 1, payload)
        state.next_slot.proposals[state.name] = proposal
        state.start_timer()
        self.advance()

    def propose_empty(self) -> None:
        """Ours: propose an empty block, to show that the leader is alive and has no backlog."""
        if self.may_propose:
            self._propose(b"")

    def on_read(self, token: int) -> None:
        """Ours: serve a read once a block proposed after the request has committed.

        A quorum was then still in this view after the request, so no later view had committed
        anything.
        """
        if self._state.leader == self._state.name:
            self._reads.append(token)
            self.propose_empty()
        else:
            self._state.effects.append(Refused(token, self._state.leader))

    # Votes

    def on_proposal(self, peer: str, message: PrePrepare, data: bytes) -> None:
        """Store a leader's proposal, and report a wrong proposer or an equivocation."""
        state = self._state
        slot = state.slots.setdefault(message.height, Slot())
        previous = slot.proposals.get(peer)
        if peer != state.members.leader(message.view, message.height):
            state.suspect(peer, data)
        elif previous is None or previous.view < message.view:
            slot.proposals[peer] = message
            if message.view == state.view:
                state.start_timer()
            self.advance()
        elif previous.view == message.view and previous.payload != message.payload:
            state.suspect(peer, data)

    def on_vote(self, peer: str, message: Prepare | Commit, data: bytes) -> None:
        """Count a vote. Of two conflicting votes in one view, only the first counts."""
        state = self._state
        leads = peer == state.members.leader(message.view, message.height)
        is_unexpected = leads and isinstance(message, Prepare) and not state.members.leaders_prepare
        if is_unexpected or not self._count(peer, message, signature_of(data)):
            state.suspect(peer, data)
        else:
            self.advance()

    def _count(self, peer: str, vote: Prepare | Commit, signature: bytes) -> bool:
        """Store a replica's latest vote; return False if it equivocates."""
        slot = self._state.slots.setdefault(vote.height, Slot())
        votes = slot.prepares if isinstance(vote, Prepare) else slot.commits
        previous, _ = votes.get(peer, (None, b""))
        if previous is None or previous.view < vote.view:
            votes[peer] = (vote, signature)
            return True
        return previous.view > vote.view or previous == vote

    # Phase transitions

    def advance(self) -> None:
        """Run the prepare, commit and decide phases as far as the received messages allow."""
        state = self._state
        while True:
            height, slot = state.height, state.next_slot
            self._consider(slot)
            if state.height > height:  # a sole voter may already have committed
                continue
            self._lock(slot)
            self._commit()
            if not self._decide(slot):
                return

    def _consider(self, slot: Slot) -> None:
        """Have the leader's proposal validated, or accept the block prepared in an earlier view."""
        state, proposal = self._state, slot.proposals.get(self._state.leader)
        # At most one vote per view and height, so two blocks cannot both be prepared.
        if not self._may_vote:
            return
        if proposal is not None and proposal.view < state.view:
            proposal = None
        # A block that may have committed in an earlier view is the only acceptable proposal.
        if state.entered is not None and self._required_digest:
            payload = (
                proposal.payload if proposal else self._find_carried_block(self._required_digest)
            )
            if payload is not None and digest_of(payload) == self._required_digest:
                self._accept(payload, state.entered.subject)
        elif proposal is not None and proposal.view == state.view:
            state.start_timer()  # the proposal may have arrived before the view started
            if not proposal.payload:
                self._accept(b"", OWN_SUBJECT)
                return
            self._validation_token += 1
            self._judging = proposal
            if is_own(proposal.payload):
                self._validate_change(proposal)
            else:
                self._validate_block(proposal)

    def _validate_block(self, proposal: PrePrepare) -> None:
        """Ask the application to validate a block."""
        token, period = self._validation_token, self._state.period
        judge = Judge(token, proposal.payload, period.members.seats, (), period.rotated)
        self._state.effects.append(judge)

    def _validate_change(self, proposal: PrePrepare) -> None:
        """Validate a membership change: its form here, its weights and keys in the application."""
        token, change = self._validation_token, read_change(proposal.payload)
        seats = () if change is None else self._read_seats(change)
        if change is None or not seats:
            self.on_judged(token, b"")
        elif not self._is_new(seats, change.rotated):
            # `keys` stays, so that a block which the application never sees cannot certify any.
            self._validate_turn_end(replace(change, rotated=()))
        elif self._is_change_to(seats, replace(change, keys=(), rotated=())):
            self._state.effects.append(Judge(token, b"", seats, change.keys, change.rotated))
        else:
            self.on_judged(token, b"")

    def _read_seats(self, change: Change) -> tuple[tuple[str, int], ...]:
        """Return the seats after an untrusted change, or nothing if its notes are malformed."""
        try:
            return self._state.members.after(dict(change.voters), change.notes).seats
        except MsgspecError, UnicodeDecodeError, RecursionError, KeyError:
            return ()

    def _is_change_to(self, seats: tuple[tuple[str, int], ...], change: Change) -> bool:
        """Return whether a correct leader could have built this change for these seats."""
        return change == self._change(seats)

    def _validate_turn_end(self, change: Change) -> None:
        """Validate a change that keeps the seats and keys. PBFT has no turns, and rejects it."""
        self.on_judged(self._validation_token, b"")

    def _find_carried_block(self, digest: bytes) -> bytes | None:
        """Return the block with this digest if this replica is the leader and has it."""
        state = self._state
        if state.leader != state.name:
            return None
        known = [vote.payload for vote in (state.accepted, state.prepared) if vote]
        known += [proposal.payload for proposal in state.next_slot.proposals.values()]
        known += [payload for carried in self._carried_blocks.values() for payload in carried]
        return next((payload for payload in known if digest_of(payload) == digest), None)

    def keep(self, peer: str, payload: bytes) -> None:
        """Store a block that may have to be re-proposed, keeping the last two per sender."""
        others = [block for block in self._carried_blocks.get(peer, []) if block != payload]
        self._carried_blocks[peer] = [*others[-1:], payload]

    def on_judged(self, token: int, subject: bytes) -> None:
        """Vote for the proposal if the application accepted it, or else object to the leader."""
        proposal = self._judging
        if token != self._validation_token or proposal is None:
            return
        self._judging = None
        if subject:
            self._accept(proposal.payload, OWN_SUBJECT if is_own(proposal.payload) else subject)
            self.advance()
        else:
            self.saw_invalid_block = True

    def cancel_validation(self) -> None:
        """Abandon the pending validation, so that its result is ignored."""
        self._judging = None

    def _accept(self, payload: bytes, subject: bytes) -> None:
        """Vote for a block: the leader sends `PrePrepare`, and the backups send `Prepare`.

        The local vote counts at once, because every effect that depends on it follows its
        `Persist`.
        """
        state = self._state
        view, height, digest = state.view, state.height + 1, digest_of(payload)
        state.accepted = Accepted(view, height, digest, subject, payload)
        # Durable before the vote is sent, so that a restart cannot lead to a second vote.
        state.persist(state.accepted)
        if state.leader == state.name:
            self._reading, self._reads = (view, height, self._reads), []
            state.send_all(PrePrepare(view, height, payload))
        if state.leader != state.name or state.members.leaders_prepare:
            vote = Prepare(view, height, digest, subject)
            state.send_voters(vote)
            self._count(state.name, vote, state.framing.signature(vote, state.name))

    def _lock(self, slot: Slot) -> None:
        """Lock on the accepted block once a quorum has prepared it."""
        state, accepted = self._state, self._state.accepted
        if (
            accepted is None
            or accepted.view != state.view
            or not accepted.subject
            or not state.entered
        ):
            return
        if state.locked is not None and state.locked.view == accepted.view:
            return
        vote = Prepare(accepted.view, accepted.height, accepted.digest, accepted.subject)
        signatures = sorted(
            (name, s) for name, (received, s) in slot.prepares.items() if received == vote
        )
        names = {name for name, _ in signatures}
        if not state.members.leaders_prepare:
            names.add(state.members.leader(accepted.view, accepted.height))
        if state.members.is_quorum(names):
            locked = Certificate(*_vote_fields(vote), state.name, signatures)
            state.locked, state.prepared = locked, accepted
            # Durable before `Commit` is sent: every later `ViewChange` must report this lock.
            state.persist(Locked(accepted.view, accepted.height, locked))

    def _commit(self) -> None:
        """Broadcast `Commit` once for a block that was prepared in the current view."""
        state, locked = self._state, self._state.locked
        if locked is None or locked.view != state.view or not state.entered:
            return
        position = (locked.view, locked.height)
        if self._committed != position and self.may_commit():
            self._committed = position
            commit = Commit(*_vote_fields(locked))
            self._count(state.name, commit, state.framing.signature(commit, state.name))
            state.send_all(commit)

    def may_commit(self) -> bool:
        """Return whether the locked block may be committed now."""
        return True

    def _decide(self, slot: Slot) -> bool:
        """Commit a block that has a quorum of `Commit` votes from any single view."""
        state = self._state
        for vote in dict.fromkeys(vote for vote, _ in slot.commits.values()):
            signatures = sorted((name, s) for name, (v, s) in slot.commits.items() if v == vote)
            if not state.members.is_quorum(name for name, _ in signatures):
                continue
            payload = self._payload(slot, vote.digest)
            if payload is None:
                return False  # it is requested when the timer expires
            certificate = Certificate(*_vote_fields(vote), state.name, signatures)
            state.decide(payload, certificate)
            self.after_decision()
            return True
        return False

    def _payload(self, slot: Slot, digest: bytes) -> bytes | None:
        """Return the block with this digest, if it has been received."""
        accepted = self._state.accepted
        known = [accepted.payload] if accepted else []
        known += [proposal.payload for proposal in slot.proposals.values()]
        return next((payload for payload in known if digest_of(payload) == digest), None)

    def after_decision(self) -> None:
        """Answer the reads that waited for this commit, and reset the per-height state."""
        state = self._state
        self._judging = None
        self._carried_blocks.clear()
        view, height, tokens = self._reading
        if tokens and state.height >= height:
            tip = state.tip
            # Only this leader's own proposal proves that it still led after the read request.
            is_own = tip is not None and (tip.view, tip.height) == (view, height)
            for token in tokens:
                answer = ReadReady(token, height) if is_own else Refused(token, state.leader)
                state.effects.append(answer)
            self._reading = (0, 0, [])
        if state.leader in state.next_slot.proposals:
            state.start_timer()
        if self._reads and state.leader == state.name:
            self.propose_empty()
        elif self._reads:
            self.refuse_reads()

    def refuse_reads(self) -> None:
        """Reject all pending reads, so that clients retry with the next leader."""
        state = self._state
        for token in (*self._reading[2], *self._reads):
            state.effects.append(Refused(token, ""))
        self._reading, self._reads = (0, 0, []), []


def _vote_fields(vote: Prepare | Commit | Certificate) -> tuple[int, int, bytes, bytes]:
    return vote.view, vote.height, vote.digest, vote.subject
