"""An EA-DPoS replica, which runs hardened DPoS in a committee that agents elect."""

from hashlib import sha256
from typing import Any, cast

from gridpact.consensus.dpos.agents.credit import Accuracy, draw, update_merits, wins
from gridpact.consensus.dpos.agents.members import ElectedCommittee, Words, read_round, round_bytes
from gridpact.consensus.dpos.agents.messages import Round, Word
from gridpact.consensus.dpos.hardened.queue import Equivocation, is_proved
from gridpact.consensus.dpos.hardened.replica import QueueVoting, ScoreReplica
from gridpact.consensus.frames import signature_of
from gridpact.consensus.pbft.improved.points import group_size
from gridpact.consensus.pbft.reconfiguration import Change, is_own
from gridpact.consensus.pbft.replica import Receivers
from gridpact.consensus.pbft.state import State
from gridpact.consensus.state_machine import Judge, Judged


class AgentVoting(QueueVoting):
    """Queue voting in which agents elect the committee among the application's seats."""

    def __init__(self, state: State) -> None:
        super().__init__(state)
        self.heard: set[str] = set()
        """Validators that have sent any message since this turn began."""
        self._words: dict[str, tuple[Word, bytes]] = {}
        """The latest report of each validator, with its signature for this replica."""
        self._accuracy: Accuracy = ()
        self._accuracy_height = -1
        """The height after which the application had `_accuracy`."""
        self._asked = (-1, -1)
        """View and height of the last request for the accuracy."""

    @property
    def _elected(self) -> ElectedCommittee:
        return cast(ElectedCommittee, self._state.members)

    @property
    def _lacks_accuracy(self) -> bool:
        """Whether the turn is over but the accuracy of validators' carbon results is unknown."""
        return self._is_due and self._accuracy_height != self._state.height

    @property
    def may_propose(self) -> bool:
        """Whether this replica may propose; to end a turn it needs carbon accuracy scores."""
        return super().may_propose and not self._lacks_accuracy

    def _change(self, weights: tuple[tuple[str, int], ...]) -> Change:
        """Build the change to other seats, which needs neither reports nor evidence."""
        return self._elected.reseat(dict(weights), self._state.view)

    def _is_change_to(self, seats: tuple[tuple[str, int], ...], change: Change) -> bool:
        return change == self._change(seats)

    def _request_accuracy(self) -> None:
        """Ask the application for the accuracy of each validator's carbon results so far."""
        state = self._state
        if self._asked != (state.view, state.height):
            self._asked = (state.view, state.height)
            # Validation tokens are positive, so the negated height identifies the response.
            state.effects.append(Judge(-state.height, b""))

    def on_accuracy(self, response: Judged) -> None:
        """Store the validators' carbon accuracy scores unless stale, and resume validation."""
        if -response.token != self._state.height:
            return
        self._accuracy, self._accuracy_height = response.accuracy, self._state.height
        if self._judging is not None and is_own(self._judging.payload):
            self._validate_change(self._judging)

    def end_turn(self) -> None:
        """Propose the block that ends a finished turn, once carbon accuracy scores are known."""
        if self._lacks_accuracy and super().may_propose:
            self._request_accuracy()
        super().end_turn()

    def send_report(self) -> None:
        """Once per turn, draw a lottery ticket and broadcast this validator's report."""
        state, members, height = self._state, self._elected, self._state.period.height
        previous = self._words.get(state.name)
        if state.name not in members.merits or (
            previous is not None and previous[0].height == height
        ):
            return
        known = {state.name, *self.heard} & members.merits.keys()
        best = members.rank(known)[: group_size(len(members.merits))]
        word = Word(
            0,
            height,
            members.seed,
            draw(members.seed, state.name, members.merits),
            sorted(best),
            sorted(set(members.names) - known) if height else [],
        )
        self.heard = set()
        self._words[state.name] = (word, state.framing.signature(word, state.name))
        state.send_all(word)

    def on_word(self, peer: str, message: Word, data: bytes) -> None:
        """Store a validator's latest turn report, unless its lottery ticket is invalid."""
        members, previous = self._elected, self._words.get(peer)
        nonce = message.nonce if message.height == self._state.period.height else None
        if nonce is not None and not wins(members.seed, peer, nonce, members.merits):
            self._state.suspect(peer, data)
        elif previous is None or previous[0].height < message.height:
            self._words[peer] = (message, signature_of(data))

    def _build_turn_end(
        self, weights: tuple[tuple[str, int], ...], evidence: list[Equivocation]
    ) -> Change:
        """Build the membership change that ends this turn from the validators' turn reports."""
        height = self._state.period.height
        words = [
            (name, *self._words[name])
            for name in sorted(self._words.keys() & self._elected.merits.keys())
            if self._words[name][0].height == height
            and self._state.is_still_signed(name, *self._words[name])
        ]
        return self._derive_change(evidence, self._state.name, words)

    def _derive_change(self, evidence: list[Equivocation], holder: str, words: Words) -> Change:
        """Derive the next committee, queue and merits; any replica can recompute them."""
        state, members = self._state, self._elected
        view, seed, names = state.view, members.seed, list(members.names)
        if not members.left_after(view, evidence):
            last = state.tip.digest if state.tip else b""
            seed, names = sha256(seed + last).digest(), members.elect(words)
        equivocators = {proof.name for proof in evidence}
        punished = members.failed_in(view) | members.absent(words) | equivocators
        merits = update_merits(members.merits, members.starter(view), punished)
        queue = members.next_queue(view, names, evidence)
        notes = Round(queue, sorted(merits.items()), seed, holder, list(words), self._accuracy)
        return Change([(name, 1) for name in names], round_bytes(notes))

    def _validate_turn_end(self, change: Change) -> None:
        """Validate the proposed committee once the accuracy is known."""
        if self._lacks_accuracy:
            self._request_accuracy()
        else:
            super()._validate_turn_end(change)

    def _is_valid_change(self, change: Change) -> bool:
        notes = read_round(change.notes)
        state, evidence = self._state, notes.queue.doubled
        vouches, height = state.framing.vouches, state.period.height
        return (
            _are_sorted([proof.name for proof in evidence])
            and _are_sorted([name for name, _, _ in notes.words])
            and all(is_proved(proof, vouches) for proof in evidence)
            and all(
                word.height == height and vouches(name, notes.holder, word, signature)
                for name, word, signature in notes.words
            )
            and change == self._derive_change(evidence, notes.holder, notes.words)
        )


def _are_sorted(names: list[str]) -> bool:
    """Return whether the names are sorted and unique."""
    return names == sorted(set(names))


class AgentReplica(ScoreReplica):
    """A hardened DPoS replica that also takes part in the lottery and reports absentees."""

    members_kind = ElectedCommittee
    voting_kind = AgentVoting
    _voting: AgentVoting

    def _other_receivers(self) -> Receivers:
        return {Word: self._voting.on_word}

    def _on_judged(self, response: Judged) -> None:
        if response.token < 0:
            self._voting.on_accuracy(response)
        else:
            super()._on_judged(response)

    def _dispatch(self, peer: str, message: Any, data: bytes) -> None:
        self._voting.heard.add(peer)
        super()._dispatch(peer, message, data)

    def _after_event(self) -> None:
        self._voting.send_report()
        super()._after_event()
