"""The proposer queue, with bans for failed and equivocating proposers.

Source: [WANG24], 3.3.2. Ours: a turn lasts several blocks, and a ban removes the right to propose
but not the vote. Otherwise an attacker could delay messages to expel correct delegates until the
Byzantine ones held a quorum.
"""

from collections.abc import Mapping, Sequence
from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.consensus.configuration import VOTERS_MAX
from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.messages import Commit, Prepare
from gridpact.consensus.pbft.views import replaced_in
from gridpact.consensus.votes import Number, Vouches

Vote = tuple[Prepare | Commit, str, bytes]
"""A triple of (vote, receiver it was signed for, signature)."""
BANNED_ELECTIONS = 3
"""Number of elections that a proposer misses after failing its turn; K in the paper."""


FOR_GOOD = 1 << 32
"""Length of the ban for equivocation, in elections. It is effectively permanent."""


class Equivocation(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """Evidence of equivocation: a delegate's votes for two blocks at one view and height."""

    name: str
    votes: tuple[Vote, Vote]


class Queue(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """The queue state that a turn's last block stores in `Change.notes`."""

    waiting: list[str]
    """Delegates that have yet to propose in this election, starting with the current proposer."""
    banned: list[tuple[str, Number]]
    """Pairs of (delegate, remaining elections of its ban), sorted by name."""
    doubled: Annotated[list[Equivocation], Meta(max_length=VOTERS_MAX)] = []
    """Evidence of equivocation, sorted by delegate."""


queue_bytes = msgspec.msgpack.Encoder().encode
read_queue = msgspec.msgpack.Decoder(Queue).decode


def is_proved(evidence: Equivocation, vouches: Vouches) -> bool:
    """Return whether the evidence holds two conflicting votes that the delegate signed."""
    (first, _, _), (second, _, _) = evidence.votes
    return (
        (first.view, first.height) == (second.view, second.height)
        and first.digest != second.digest
        and all(
            vouches(evidence.name, receiver, vote, signature)
            for vote, receiver, signature in evidence.votes
        )
    )


class Proposers(Members):
    """Membership whose leader comes from the proposer queue and also votes for its own blocks.

    Source: [WANG24], 3.3.2, where the proposer broadcasts its hash of the block.

    Args:
        weights: Voting weight of each delegate.
        queue: The proposer queue; None at genesis.
    """

    leaders_prepare = True

    def __init__(self, weights: Mapping[str, int], queue: Queue | None = None) -> None:
        super().__init__(weights)
        self.queue = queue or Queue(list(self.names), [])
        self.bans = tuple(self.queue.banned)
        banned = dict(self.bans)
        others = sorted(weights.keys() - set(self.queue.waiting), key=lambda n: (n in banned, n))
        self._order = (*self.queue.waiting, *others)
        """The order of takeover. Banned delegates propose only after all others have failed."""

    def after(self, weights: Mapping[str, int], notes: bytes) -> Members:
        """Return the delegates and queue that result from a `Change`."""
        return type(self)(weights, read_queue(notes))

    def starter(self, view: int) -> str:
        """Return the proposer of a view. Source: the next in the queue takes over."""
        return self._order[replaced_in(view) % len(self._order)]

    def failed_in(self, view: int) -> set[str]:
        """Return the proposers that were replaced earlier in this view's turn."""
        replaced = {self.starter(view - back) for back in range(1, replaced_in(view) + 1)}
        return replaced - {self.starter(view)}

    def left_after(self, view: int, doubled: list[Equivocation]) -> list[str]:
        """Return the queue that remains when the turn ends. If it is empty, an election follows."""
        removed = {
            self.starter(view),
            *self.failed_in(view),
            *(evidence.name for evidence in doubled),
        }
        return [name for name in self.queue.waiting if name not in removed]

    def next_queue(self, view: int, names: Sequence[str], doubled: list[Equivocation]) -> Queue:
        """Return the proposer queue and the bans that apply after the current turn.

        Args:
            view: The view of the turn's last proposer.
            names: Sorted names of the delegates from then on.
            doubled: Evidence of equivocation, sorted by delegate.
        """
        banned = dict(self.queue.banned)
        # A failed turn must not shorten a longer ban, such as one for equivocation.
        for name in self.failed_in(view):
            banned[name] = max(BANNED_ELECTIONS, banned.get(name, 0))
        banned |= dict.fromkeys((evidence.name for evidence in doubled), FOR_GOOD)
        remaining = self.left_after(view, doubled)
        if remaining and tuple(names) == self.names:
            return Queue(remaining, sorted(banned.items()), doubled)
        return elect_proposers(names, banned, doubled)


def elect_proposers(
    names: Sequence[str], banned: Mapping[str, int], doubled: list[Equivocation]
) -> Queue:
    """Refill the queue and shorten each ban. If all delegates are banned, all of them propose.

    >>> elect_proposers(["a", "b", "c"], {"b": 2, "c": 1}, [])
    Queue(waiting=['a'], banned=[('b', 1)], doubled=[])
    """
    waiting = [name for name in names if name not in banned]
    remaining_bans = [(name, count - 1) for name, count in sorted(banned.items()) if count > 1]
    return Queue(waiting or list(names), remaining_bans, doubled)
