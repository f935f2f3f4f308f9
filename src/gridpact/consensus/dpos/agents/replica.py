"""One validator of EA-DPoS: the steps of the hardened DPoS, by delegates whom agents elect."""

from __future__ import annotations

from hashlib import sha256
from typing import Any, cast

import msgspec

from gridpact.consensus.dpos.agents.credit import draw, ranked, settled, wins
from gridpact.consensus.dpos.agents.members import Elected, Words, read_round, round_bytes
from gridpact.consensus.dpos.agents.messages import Round, Word
from gridpact.consensus.dpos.hardened.queue import Doubled, is_proved
from gridpact.consensus.dpos.hardened.replica import QueueVoting, ScoreReplica
from gridpact.consensus.frames import signature_of
from gridpact.consensus.pbft.improved.points import group_size
from gridpact.consensus.pbft.messages import PrePrepare
from gridpact.consensus.pbft.reconfiguration import Change, read_change
from gridpact.consensus.pbft.replica import Receivers
from gridpact.consensus.pbft.state import State
from gridpact.consensus.pbft.voting import OWN_SUBJECT
from gridpact.consensus.state_machine import Refused


class AgentVoting(QueueVoting):
    """See `QueueVoting`; who decides follows from what was decided, and from no application."""

    def __init__(self, state: State) -> None:
        super().__init__(state)
        self.heard: set[str] = set()
        """Validators that have said anything since this turn began."""
        self._words: dict[str, tuple[Word, bytes]] = {}
        """The latest of each validator, with its signature for this one."""

    @property
    def _elected(self) -> Elected:
        return cast(Elected, self._state.members)

    def on_reconfigure(self, token: int, weights: tuple[tuple[str, int], ...]) -> None:
        """See `Voting.on_reconfigure`."""
        self._state.effects.append(Refused(token, self._state.leader))

    def speak(self) -> None:
        """Take part in the lottery when a turn begins, and say who is there."""
        state, members, height = self._state, self._elected, self._state.office.height
        held = self._words.get(state.name)
        if state.name not in members.merits or (held is not None and held[0].height == height):
            return
        known = {state.name, *self.heard} & members.merits.keys()
        best = ranked(known, members.merits, members.seed)[: group_size(len(members.merits))]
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
        """Keep the latest word of a validator, unless its ticket is forged."""
        members, held = self._elected, self._words.get(peer)
        drawn = message.nonce if message.height == self._state.office.height else None
        if drawn is not None and not wins(members.seed, peer, drawn, members.merits):
            self._state.suspect(peer, data)
        elif held is None or held[0].height < message.height:
            self._words[peer] = (message, signature_of(data))

    def _ending(self, weights: tuple[tuple[str, int], ...], shown: list[Doubled]) -> Change:
        """See `QueueVoting._ending`."""
        height = self._state.office.height
        words = [
            (name, *self._words[name])
            for name in sorted(self._words.keys() & self._elected.merits.keys())
            if self._words[name][0].height == height
        ]
        return self._ended(shown, self._state.name, words)

    def _ended(self, shown: list[Doubled], holder: str, words: Words) -> Change:
        """Return the end of this turn, as all work it out from what the leader shows."""
        state, members = self._state, self._elected
        view, seed, names = state.view, members.seed, list(members.names)
        if not members.left_after(view, shown):
            last = state.tip.digest if state.tip else b""
            seed, names = sha256(seed + last).digest(), members.elect(words)
        liars = {one.name for one in shown}
        punished = members.failed_in(view) | members.absent(words) | liars
        merits = settled(members.merits, members.starter(view), punished)
        queue = members.next_queue(view, names, shown)
        notes = Round(queue, sorted(merits.items()), seed, holder, list(words))
        return Change([(name, 1) for name in names], round_bytes(notes))

    def _judge_change(self, proposal: PrePrepare) -> None:
        """See `Voting._judge_change`."""
        change = read_change(proposal.payload)
        is_right = self._is_due and change is not None and self._is_right(change)
        self.on_judged(self._asked, OWN_SUBJECT if is_right else b"")

    def _is_right(self, change: Change) -> bool:
        try:
            held = read_round(change.notes)
        except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError):
            return False
        state, shown = self._state, held.queue.doubled
        vouches, height = state.framing.vouches, state.office.height
        return (
            _are_sorted([one.name for one in shown])
            and _are_sorted([name for name, _, _ in held.words])
            and all(is_proved(one, vouches) for one in shown)
            and all(
                word.height == height and vouches(name, held.holder, word, signature)
                for name, word, signature in held.words
            )
            and change == self._ended(shown, held.holder, held.words)
        )


def _are_sorted(names: list[str]) -> bool:
    """Return whether each name is there once, in order."""
    return names == sorted(set(names))


class AgentReplica(ScoreReplica):
    """See `PbftReplica`."""

    members_kind = Elected
    voting_kind = AgentVoting
    _voting: AgentVoting

    def _other_receivers(self) -> Receivers:
        return {Word: self._voting.on_word}

    def _hear(self, peer: str, message: Any, data: bytes) -> None:
        self._voting.heard.add(peer)
        super()._hear(peer, message, data)

    def _settle(self) -> None:
        self._voting.speak()
        super()._settle()
