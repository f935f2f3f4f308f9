"""Checking what others show: blocks that were prepared or decided, checkpoints, new views."""

from __future__ import annotations

from collections.abc import Iterable

import msgspec

from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.messages import (
    Answer,
    Certificate,
    Checkpoint,
    Commit,
    NewView,
    Prepare,
    Proof,
    Summary,
    ViewChange,
    digest_of,
)
from gridpact.consensus.pbft.reconfiguration import Succession, read_change
from gridpact.consensus.pbft.views import epoch_of
from gridpact.consensus.votes import Vouches, signers

proof_bytes = msgspec.msgpack.Encoder().encode
read_proof = msgspec.msgpack.Decoder(Proof).decode


class Checker:
    """Knows who decides when, and their signatures."""

    def __init__(self, succession: Succession, vouches: Vouches) -> None:
        self._succession, self._vouches = succession, vouches

    def is_committed(self, shown: Certificate) -> bool:
        """Return whether a quorum has committed this block, so that it is decided."""
        members = self._succession.members_in(shown.view)
        vote = Commit(shown.view, shown.height, shown.digest, shown.subject)
        return members is not None and members.is_quorum(self._signers(vote, shown, members))

    def is_prepared(self, shown: Certificate) -> bool:
        """Return whether a quorum has prepared this block.

        A leader that does not vote counts without a signature of its own: no honest replica
        prepares what it has not from the leader, and a leader with all liars is no quorum.
        """
        members = self._succession.members_in(shown.view)
        if members is None:
            return False
        vote = Prepare(shown.view, shown.height, shown.digest, shown.subject)
        found = self._signers(vote, shown, members)
        if not members.leaders_prepare:
            found.add(members.leader(shown.view, shown.height))
        return members.is_quorum(found)

    def _signers(self, vote: Prepare | Commit, shown: Certificate, members: Members) -> set[str]:
        return signers(vote, shown.signatures, shown.holder, members.weights, self._vouches)

    def follows(self, shown: Answer) -> bool:
        """Return whether the latest members that are known have decided who comes after them."""
        latest, held = self._succession.latest, shown.certificate
        return (
            (held.view, held.height) == (shown.view, shown.height)
            and held.height > latest.height
            and epoch_of(held.view) == epoch_of(latest.first_view)
            and held.digest == digest_of(shown.payload)
            and read_change(shown.payload) is not None
            and self.is_committed(held)
        )

    def is_stable(self, shown: Summary) -> bool:
        """Return whether a quorum stands by this state, and the block that led to it is decided."""
        members = self._succession.members_in(shown.certificate.view)
        if members is None or shown.certificate.height != shown.height:
            return False
        vote = Checkpoint(0, shown.height, digest_of(shown.data))
        found = signers(vote, shown.signatures, shown.holder, members.weights, self._vouches)
        return members.is_quorum(found) and self.is_committed(shown.certificate)

    def is_sound(self, change: ViewChange) -> bool:
        """Return whether a replica can prove where it left the earlier views."""
        tip, locked = change.tip, change.locked
        if (tip.height if tip else 0) != change.height or (tip and not self.is_committed(tip)):
            return False
        return locked is None or (
            locked.height == change.height + 1
            and locked.view < change.view
            and self.is_prepared(locked)
        )

    def begins(self, message: NewView) -> bool:
        """Return whether a quorum has left for this view, each with proofs."""
        members = self._succession.members_in(message.view)
        if members is None:
            return False
        leader = members.starter(message.view)
        left = {
            name
            for name, change, signature in message.changes
            if change.view == message.view
            and self._vouches(name, leader, change, signature)
            and self.is_sound(change)
        }
        return len(left) == len(message.changes) and members.is_quorum(left)


def start_of(changes: Iterable[ViewChange]) -> tuple[int, Certificate | None]:
    """Return the last decision before a new view, and the block that must follow it, if any.

    Who decided or committed something in an earlier view is in every quorum, so it is found here.
    Source: [CASTRO99], 4.4, min-s and the set O, for one block in play.
    """
    left = list(changes)
    height = max(change.height for change in left)
    locked = [c.locked for c in left if c.locked is not None and c.locked.height == height + 1]
    return height, max(locked, key=lambda found: found.view, default=None)
