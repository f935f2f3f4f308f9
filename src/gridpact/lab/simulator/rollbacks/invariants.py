"""Invariants of the signing guard, checked from the traffic and without the guard's own readers."""

from collections import defaultdict
from collections.abc import Callable, Collection
from typing import Any

import msgspec

from gridpact.consensus.frames import Frame
from gridpact.consensus.pbft.messages import Commit, Prepare, PrePrepare, ViewChange
from gridpact.consensus.raft.messages import VoteReply, VoteRequest
from gridpact.lab.simulator.host import Violation

ASKS_FIRST = "a validator asks before it signs"
STAYS_SILENT = "a rolled-back validator waits for its operator"
NEVER_AGAIN = "no signature at or below a known one"
CATCHES_UP = "a rolled-back validator catches up before it votes"
NO_FALSE_ALARM = "no false alarm"

Vote = tuple[int, int]
"""(view or term, height); the height is 0 in elections."""
_decode_frame = msgspec.msgpack.Decoder(Frame).decode


class SigningChecker:
    """Checks the votes of the one validator that is rolled back.

    A guard can only protect the votes that an honest peer stored, and then showed to it.
    """

    def __init__(self, grammar: object, is_quorum: Callable[[Collection[str]], bool]) -> None:
        self._decode = msgspec.msgpack.Decoder[Any](grammar).decode
        self._is_quorum = is_quorum
        self._received: dict[str, Vote] = defaultdict(lambda: (-1, 0))
        self._stored = self._received.copy()
        """The validator's latest vote that each peer has received, and has stored."""
        self._forgotten: dict[str, Vote] = {}
        """Those of `_stored` that the rollback has removed from the validator's own disk."""
        self._answered: set[str] = set()
        self._bound: Vote = (-1, 0)
        self._is_signing = False
        self.is_allowed = False
        """Whether the operator has allowed the validator since its rollback."""

    def read_vote(self, frame: bytes) -> tuple[Vote, Any] | None:
        """Return the position and the message of a frame that is a vote."""
        message = self._decode(_decode_frame(frame).body)
        if isinstance(message, PrePrepare | Prepare | Commit):
            return (message.view, message.height), message
        if isinstance(message, ViewChange):
            return (message.view, 0), message
        is_vote = isinstance(message, VoteRequest) or (
            isinstance(message, VoteReply) and message.granted
        )
        return ((message.term, 0), message) if is_vote and not message.trial else None

    def on_received(self, peer: str, frame: bytes) -> None:
        """Note a frame of the validator that has reached a peer."""
        # Proposals are not stored, because they contain transactions.
        if (vote := self.read_vote(frame)) and not isinstance(vote[1], PrePrepare):
            self._received[peer] = max(self._received[peer], vote[0])

    def on_write(self, peer: str) -> None:
        """Note that a peer has persisted a record, which may depend on the votes it received."""
        self._stored[peer] = self._received[peer]

    def on_peer_start(self, peer: str) -> None:
        """Note that a peer has restarted, and lost the votes that it had not stored."""
        self._received[peer] = self._stored[peer]

    def on_rollback(self, known: Vote) -> None:
        """Note that the validator's disk now holds no vote after `known`."""
        self._forgotten = {peer: vote for peer, vote in self._stored.items() if vote > known}

    def on_start(self, name: str) -> None:
        """Note that the validator has started."""
        self._answered, self._is_signing = {name}, False

    def on_answer(self, peer: str, *, is_honest: bool) -> None:
        """Note that a peer has answered the validator's current process."""
        self._answered.add(peer)
        if is_honest and not self._is_signing:
            self._bound = max(self._bound, self._forgotten.get(peer, self._bound))

    def on_sent(self, frame: bytes, height: int) -> None:
        """Check a frame that the validator sends, given the height of its log."""
        if (signed := self.read_vote(frame)) is None:
            return
        vote, message = signed
        name = type(message).__name__
        self._is_signing = True
        if not self._is_quorum(self._answered):
            raise Violation(
                ASKS_FIRST, f"{name} at {vote} with answers of {sorted(self._answered)}"
            )
        if self._bound[0] >= 0 and not self.is_allowed:
            raise Violation(STAYS_SILENT, f"{name} at {vote} after a forgotten vote, {self._bound}")
        may_repeat = isinstance(message, ViewChange) and vote[0] == self._bound[0]
        if vote <= self._bound and not may_repeat:
            raise Violation(NEVER_AGAIN, f"{name} at {vote} after a vote at {self._bound}")
        if height < self._bound[1]:
            raise Violation(CATCHES_UP, f"{name} at height {height} after a vote at {self._bound}")
