"""Verification of prepared and commit certificates, stable checkpoints and new views."""

from collections.abc import Iterable

import msgspec

from gridpact.consensus.frames import CertifiedKeys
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
from gridpact.consensus.pbft.reconfiguration import Change, MembershipHistory, read_change
from gridpact.consensus.pbft.records import Base
from gridpact.consensus.pbft.views import epoch_of
from gridpact.consensus.state_machine import Verifier
from gridpact.consensus.votes import Vouches, build_vouch_check, signers

proof_bytes = msgspec.msgpack.Encoder().encode
read_proof = msgspec.msgpack.Decoder(Proof).decode


class Checker:
    """Verifies certificates against the members and keys of the view in which they were formed.

    Args:
        verifier: Knows the keys that no membership change has certified.
    """

    def __init__(self, history: MembershipHistory, chain: bytes, verifier: Verifier) -> None:
        self._history, self._chain, self._verifier = history, chain, verifier

    def vouching_in(self, view: int) -> Vouches:
        """Return the check of signatures under the keys that are in force in a view."""
        period = self._history.period_in(view)
        keys = {} if period is None else period.keys
        return build_vouch_check(self._chain, CertifiedKeys(self._verifier, keys))

    def is_committed(self, certificate: Certificate) -> bool:
        """Return whether this is a valid commit certificate."""
        members = self._history.members_in(certificate.view)
        vote = Commit(certificate.view, certificate.height, certificate.digest, certificate.subject)
        return members is not None and members.is_quorum(self._signers(vote, certificate, members))

    def is_in_force(self, certificate: Certificate) -> bool:
        """Return whether this is a commit certificate of the members in force at its height.

        Ours: removed members keep their keys, and a quorum of an earlier epoch could otherwise
        certify any later block.
        """
        period = self._history.after(max(certificate.height - 1, 0))
        is_current = epoch_of(certificate.view) == epoch_of(period.first_view)
        return is_current and self.is_committed(certificate)

    def is_prepared(self, certificate: Certificate) -> bool:
        """Return whether this is a valid prepared certificate.

        A leader that sends no `Prepare` counts without a signature. Correct replicas prepare only
        the leader's proposal, and the faulty replicas plus the leader are no quorum.
        """
        members = self._history.members_in(certificate.view)
        if members is None:
            return False
        vote = Prepare(
            certificate.view, certificate.height, certificate.digest, certificate.subject
        )
        voters = self._signers(vote, certificate, members)
        if not members.leaders_prepare:
            voters.add(members.leader(certificate.view, certificate.height))
        return members.is_quorum(voters)

    def _signers(
        self, vote: Prepare | Commit, certificate: Certificate, members: Members
    ) -> set[str]:
        vouches = self.vouching_in(certificate.view)
        return signers(vote, certificate.signatures, certificate.holder, members.weights, vouches)

    def is_next_change(self, change: Answer) -> bool:
        """Return whether this is a membership change committed by the latest known members."""
        latest, certificate = self._history.latest, change.certificate
        return (
            (certificate.view, certificate.height) == (change.view, change.height)
            and certificate.height > latest.height
            and epoch_of(certificate.view) == epoch_of(latest.first_view)
            and certificate.digest == digest_of(change.payload)
            and read_change(change.payload) is not None
            and self.is_committed(certificate)
        )

    def is_stable(self, summary: Summary | Base) -> bool:
        """Return whether a quorum signed this checkpoint and its last block is committed."""
        members = self._history.members_in(summary.certificate.view)
        if members is None or summary.certificate.height != summary.height:
            return False
        vote = Checkpoint(0, summary.height, digest_of(summary.data))
        vouches = self.vouching_in(summary.certificate.view)
        voters = signers(vote, summary.signatures, summary.holder, members.weights, vouches)
        return members.is_quorum(voters) and self.is_in_force(summary.certificate)

    def is_valid_view_change(self, change: ViewChange) -> bool:
        """Return whether a view-change message proves its last commit and its prepared block."""
        tip, locked = change.tip, change.locked
        if (tip.height if tip else 0) != change.height or (tip and not self.is_in_force(tip)):
            return False
        return locked is None or (
            locked.height == change.height + 1
            and locked.view < change.view
            and epoch_of(locked.view) == epoch_of(change.view)
            and self.is_prepared(locked)
        )

    def is_valid_new_view(self, message: NewView) -> bool:
        """Return whether a new-view message holds valid view-change messages from a quorum."""
        members = self._history.members_in(message.view)
        if members is None:
            return False
        leader, vouches = members.starter(message.view), self.vouching_in(message.view)
        senders = {
            name
            for name, change, signature in message.changes
            if change.view == message.view
            and vouches(name, leader, change, signature)
            and self.is_valid_view_change(change)
        }
        # Every message must be valid, not just a quorum of them, because `start_of` reads them all.
        return len(senders) == len(message.changes) and members.is_quorum(senders)


def certifies_keys(proof: bytes) -> bool:
    """Return whether an untrusted commit proof has a membership change with newcomers' keys."""
    return any(change.keys for change in _read_changes(proof))


def rotates_keys(proof: bytes) -> bool:
    """Return whether an untrusted commit proof has a membership change with a rotated key."""
    return any(change.rotated for change in _read_changes(proof))


def _read_changes(proof: bytes) -> list[Change]:
    try:
        changes = [read_change(answer.payload) for answer in read_proof(proof).changes]
    except msgspec.MsgspecError, UnicodeDecodeError, RecursionError:
        return []
    return [change for change in changes if change is not None]


def start_of(changes: Iterable[ViewChange]) -> tuple[int, Certificate | None]:
    """Return the last height committed before a new view, and the block that must follow it.

    The block is None if the new leader is free to choose.

    Source: [CASTRO99], 4.4, min-s and the set O, for a single block in flight.
    """
    view_changes = list(changes)
    height = max(change.height for change in view_changes)
    # Safety across views: a block that may have committed was prepared by a quorum, which shares a
    # correct replica with this one. Its certificate therefore appears here, and any certificate of
    # a later view is for the same block.
    locked = [
        c.locked for c in view_changes if c.locked is not None and c.locked.height == height + 1
    ]
    return height, max(locked, key=lambda certificate: certificate.view, default=None)
