"""One height after the other: the leader's block, two rounds of votes, the decision.

Source: [CASTRO99], section 4.2. Lines that it does not have: `ours:`.
"""

from __future__ import annotations

from gridpact.consensus.frames import PAYLOAD_MAX, signature_of
from gridpact.consensus.pbft.messages import Certificate, Commit, Prepare, PrePrepare, digest_of
from gridpact.consensus.pbft.reconfiguration import Change, change_bytes, is_own, read_change
from gridpact.consensus.pbft.records import Accepted, Locked
from gridpact.consensus.pbft.state import Slot, State
from gridpact.consensus.state_machine import Judge, ReadReady, Refused

OWN_SUBJECT = b"\x00"
"""What blocks of the protocol are called."""


class Voting:
    """The normal case of one replica."""

    def __init__(self, state: State) -> None:
        self._state = state
        self._asked = 0
        self.objects = False
        """Whether the leader has proposed a bad block, so that another one must lead."""
        self._judging: PrePrepare | None = None
        """What the application is looking at."""
        self._committed = (-1, 0)
        """(view, height) of the last own commit."""
        self._reads: list[int] = []
        """Tokens of reads that wait for a block to be proposed."""
        self._reading: tuple[int, int, list[int]] = (0, 0, [])
        """(view, height, tokens) of those that wait for its decision."""
        self._kept: dict[str, list[bytes]] = {}
        """Blocks from earlier views, by who has sent them: see `Carried`."""

    @property
    def may_propose(self) -> bool:
        """Whether it leads, and nothing is under way."""
        return self._state.leader == self._state.name and self._is_free and not self._carried

    @property
    def is_judging(self) -> bool:
        """Whether the own application is looking at a block."""
        return self._judging is not None

    @property
    def _is_free(self) -> bool:
        """Whether it may vote for a block of this view at the next height."""
        state, entered = self._state, self._state.entered
        begun = entered is not None and state.height >= entered.height
        return begun and state.votes and not state.has_voted() and self._judging is None

    @property
    def _carried(self) -> bytes:
        """Hash of the one block that may come next, since an earlier view may have decided it."""
        entered = self._state.entered
        is_next = entered is not None and entered.height == self._state.height
        return entered.digest if entered is not None and is_next else b""

    # The leader

    def on_propose(self, token: int, payload: bytes) -> None:
        """Propose a block to the others."""
        if self.may_propose and len(payload) <= PAYLOAD_MAX and not is_own(payload):
            self._propose(payload)
        else:
            self._state.effects.append(Refused(token, self._state.leader))

    def on_reconfigure(self, token: int, weights: tuple[tuple[str, int], ...]) -> None:
        """Ours: propose other members, or other weights."""
        change = change_bytes(self._change(weights))
        if self.may_propose and read_change(change) and weights != self._state.members.voters:
            self._propose(change)
        else:
            self._state.effects.append(Refused(token, self._state.leader))

    def _change(self, weights: tuple[tuple[str, int], ...]) -> Change:
        """Return the change that lets these decide, as all work it out."""
        return Change(list(weights))

    def _propose(self, payload: bytes) -> None:
        state = self._state
        own = PrePrepare(state.view, state.height + 1, payload)
        state.next_slot.proposals[state.name] = own
        state.wait()
        self.go_on()

    def show(self) -> None:
        """Ours: decide an empty block, so that all see who leads and that nothing is held back."""
        if self.may_propose:
            self._propose(b"")

    def on_read(self, token: int) -> None:
        """Ours: read after a decision that was proposed after the question.

        Whoever votes for it has not left this view, so no later one has decided anything before.
        """
        if self._state.leader == self._state.name:
            self._reads.append(token)
            self.show()
        else:
            self._state.effects.append(Refused(token, self._state.leader))

    # Votes

    def on_proposal(self, peer: str, message: PrePrepare, data: bytes) -> None:
        """Keep what the leader of a view proposes, and look at it when its time has come."""
        state = self._state
        slot = state.slots.setdefault(message.height, Slot())
        held = slot.proposals.get(peer)
        if peer != state.members.leader(message.view, message.height):
            state.suspect(peer, data)
        elif held is None or held.view < message.view:
            slot.proposals[peer] = message
            if message.view == state.view:
                state.wait()
            self.go_on()
        elif held.view == message.view and held.payload != message.payload:
            state.suspect(peer, data)

    def on_vote(self, peer: str, message: Prepare | Commit, data: bytes) -> None:
        """Count a vote; of two in one view the first."""
        state = self._state
        leads = peer == state.members.leader(message.view, message.height)
        is_odd = leads and isinstance(message, Prepare) and not state.members.leaders_prepare
        if is_odd or not self._count(peer, message, signature_of(data)):
            state.suspect(peer, data)
        else:
            self.go_on()

    def _count(self, peer: str, vote: Prepare | Commit, signature: bytes) -> bool:
        """Keep the latest vote of a replica; False when it contradicts one of the same view."""
        slot = self._state.slots.setdefault(vote.height, Slot())
        votes = slot.prepares if isinstance(vote, Prepare) else slot.commits
        held, _ = votes.get(peer, (None, b""))
        if held is None or held.view < vote.view:
            votes[peer] = (vote, signature)
            return True
        return held.view > vote.view or held == vote

    # What follows from them

    def go_on(self) -> None:
        """Do whatever the next heights allow now."""
        state = self._state
        while True:
            height, slot = state.height, state.next_slot
            self._consider(slot)
            if state.height > height:  # who decides alone may have done so already
                continue
            self._lock(slot)
            self._commit()
            if not self._decide(slot):
                return

    def _consider(self, slot: Slot) -> None:
        """Vote for the leader's block, after the application has."""
        state, proposal = self._state, slot.proposals.get(self._state.leader)
        if not self._is_free:
            return
        if proposal is not None and proposal.view < state.view:
            proposal = None
        if state.entered is not None and self._carried:
            payload = proposal.payload if proposal else self._found(self._carried)
            if payload is not None and digest_of(payload) == self._carried:
                self._accept(payload, state.entered.subject)
        elif proposal is not None and proposal.view == state.view:
            state.wait()  # the block may have come before the view began
            if not proposal.payload:
                self._accept(b"", OWN_SUBJECT)
                return
            self._asked += 1
            self._judging = proposal
            if is_own(proposal.payload):
                self._judge_change(proposal)
            else:
                self._judge_block(proposal)

    def _judge_block(self, proposal: PrePrepare) -> None:
        """Let the application look at a block."""
        judge = Judge(self._asked, proposal.payload, self._state.members.voters)
        self._state.effects.append(judge)

    def _judge_change(self, proposal: PrePrepare) -> None:
        """Look at a block that changes the members: the application says who they should be."""
        state, change = self._state, read_change(proposal.payload)
        weights = () if change is None else tuple(change.voters)
        if change != self._change(weights) or weights == state.members.voters:
            self.on_judged(self._asked, b"")
        else:
            state.effects.append(Judge(self._asked, b"", weights))

    def _found(self, digest: bytes) -> bytes | None:
        """Return a block of an earlier view that this leader has to propose again."""
        state = self._state
        if state.leader != state.name:
            return None
        known = [vote.payload for vote in (state.accepted, state.prepared) if vote]
        known += [proposal.payload for proposal in state.next_slot.proposals.values()]
        known += [payload for carried in self._kept.values() for payload in carried]
        return next((payload for payload in known if digest_of(payload) == digest), None)

    def keep(self, peer: str, payload: bytes) -> None:
        """Keep a block that may have to be proposed again: of each replica the last two."""
        others = [held for held in self._kept.get(peer, []) if held != payload]
        self._kept[peer] = [*others[-1:], payload]

    def on_judged(self, token: int, subject: bytes) -> None:
        """Take the application's answer."""
        proposal = self._judging
        if token != self._asked or proposal is None:
            return
        self._judging = None
        if subject:
            self._accept(proposal.payload, OWN_SUBJECT if is_own(proposal.payload) else subject)
            self.go_on()
        else:
            self.objects = True

    def forget_question(self) -> None:
        """Ask anew about whatever is proposed next."""
        self._judging = None

    def _accept(self, payload: bytes, subject: bytes) -> None:
        """Stand by a block: the leader sends it, the others their first vote.

        The own vote counts at once, since whatever comes of it waits for the same record.
        """
        state = self._state
        view, height, digest = state.view, state.height + 1, digest_of(payload)
        state.accepted = Accepted(view, height, digest, subject, payload)
        state.persist(state.accepted)
        if state.leader == state.name:
            self._reading, self._reads = (view, height, self._reads), []
            state.send_all(PrePrepare(view, height, payload))
        if state.leader != state.name or state.members.leaders_prepare:
            vote = Prepare(view, height, digest, subject)
            state.send_voters(vote)
            self._count(state.name, vote, state.framing.signature(vote, state.name))

    def _lock(self, slot: Slot) -> None:
        """Keep the proof that a quorum has prepared the block that this replica stands by."""
        state, own = self._state, self._state.accepted
        if own is None or own.view != state.view or not own.subject or not state.entered:
            return
        if state.locked is not None and state.locked.view == own.view:
            return
        vote = Prepare(own.view, own.height, own.digest, own.subject)
        signatures = sorted((name, s) for name, (held, s) in slot.prepares.items() if held == vote)
        names = {name for name, _ in signatures}
        if not state.members.leaders_prepare:
            names.add(state.members.leader(own.view, own.height))
        if state.members.is_quorum(names):
            locked = Certificate(*_content(vote), state.name, signatures)
            state.locked, state.prepared = locked, own
            state.persist(Locked(own.view, own.height, locked))

    def _commit(self) -> None:
        """Commit what a quorum has prepared in this view, once."""
        state, locked = self._state, self._state.locked
        if locked is None or locked.view != state.view or not state.entered:
            return
        place = (locked.view, locked.height)
        if self._committed != place and self.may_commit():
            self._committed = place
            commit = Commit(*_content(locked))
            self._count(state.name, commit, state.framing.signature(commit, state.name))
            state.send_all(commit)

    def may_commit(self) -> bool:
        """Return whether the locked block may be committed now."""
        return True

    def _decide(self, slot: Slot) -> bool:
        """Take a block that a quorum has committed, in whatever view."""
        state = self._state
        for vote in dict.fromkeys(vote for vote, _ in slot.commits.values()):
            signatures = sorted((name, s) for name, (v, s) in slot.commits.items() if v == vote)
            if not state.members.is_quorum(name for name, _ in signatures):
                continue
            payload = self._payload(slot, vote.digest)
            if payload is None:
                return False  # it is asked for when patience ends
            certificate = Certificate(*_content(vote), state.name, signatures)
            state.decide(payload, certificate)
            self.after_decision()
            return True
        return False

    def _payload(self, slot: Slot, digest: bytes) -> bytes | None:
        """Return the block with this hash, if it has come."""
        own = self._state.accepted
        known = [own.payload] if own else []
        known += [proposal.payload for proposal in slot.proposals.values()]
        return next((payload for payload in known if digest_of(payload) == digest), None)

    def after_decision(self) -> None:
        """Answer the reads that waited for it, and forget what was asked about the height."""
        state = self._state
        self._judging = None
        self._kept.clear()
        view, height, tokens = self._reading
        if tokens and state.height >= height:
            tip = state.tip
            is_own = tip is not None and (tip.view, tip.height) == (view, height)
            for token in tokens:
                answer = ReadReady(token, height) if is_own else Refused(token, state.leader)
                state.effects.append(answer)
            self._reading = (0, 0, [])
        if state.leader in state.next_slot.proposals:
            state.wait()
        if self._reads and state.leader == state.name:
            self.show()
        elif self._reads:
            self.refuse_reads()

    def refuse_reads(self) -> None:
        """Send readers to the next leader."""
        state = self._state
        for token in (*self._reading[2], *self._reads):
            state.effects.append(Refused(token, ""))
        self._reading, self._reads = (0, 0, []), []


def _content(vote: Prepare | Commit | Certificate) -> tuple[int, int, bytes, bytes]:
    return vote.view, vote.height, vote.digest, vote.subject
