"""Host adapter for PBFT and the protocols derived from it."""

import hashlib
from bisect import bisect_left
from collections.abc import Sequence
from typing import Any

import msgspec

from gridpact.consensus.configuration import Configuration, weights_of
from gridpact.consensus.frames import Framing
from gridpact.consensus.pbft.certificates import Checker, proof_bytes, read_proof
from gridpact.consensus.pbft.messages import PbftMessage, Proof
from gridpact.consensus.pbft.reconfiguration import MembershipHistory
from gridpact.consensus.pbft.records import (
    Decided,
    Left,
    Locked,
    PbftRecord,
    Stored,
    record_bytes,
    recover,
)
from gridpact.consensus.pbft.replica import PbftReplica
from gridpact.consensus.pbft.sign_state import PbftPosition, PbftPromises
from gridpact.consensus.pbft.views import epoch_of
from gridpact.consensus.protocol import Kept, Leadership, Origin, View
from gridpact.consensus.state_machine import Signer, Verifier

PATIENCE_MS = 2_000
"""Default view-change timeout. Too short a value costs a leader change but never safety."""
PATIENCE_PER_MESSAGE = 50
"""Minimum view-change timeout as a multiple of the one-way message delay."""


class PbftProtocol:
    """The `ConsensusProtocol` of PBFT or a derived protocol.

    Args:
        name: Name of the engine.
        replica_kind: `PbftReplica` or a subclass.
        grammar: Tagged union of its message types.
        patience_ms: Minimum view-change timeout.
    """

    stored = Stored

    def __init__(
        self,
        name: str,
        replica_kind: type[PbftReplica],
        grammar: object = PbftMessage,
        patience_ms: int = PATIENCE_MS,
    ) -> None:
        self.name = self.family = name
        self.replica_kind, self._patience_ms = replica_kind, patience_ms
        self.finality = replica_kind.members_kind.finality
        self.promises = PbftPromises(grammar)

    def recover(
        self, first: Configuration, records: Sequence[bytes]
    ) -> tuple[Stored, PbftPosition]:
        """Return the replica state and the sign state recovered from a WAL."""
        return recover(first, records), self.promises.passed(PbftPosition(), records)

    def replica(self, origin: Origin, signer: Signer, verifier: Verifier) -> PbftReplica:
        """Create a replica whose view-change timeout is scaled to the network delay."""
        framing: Framing[Any] = Framing(
            origin.chain, origin.name, self.promises.grammar, signer, verifier
        )
        patience_ms = max(self._patience_ms, PATIENCE_PER_MESSAGE * origin.one_way_ms)
        return self.replica_kind(origin.name, origin.stored, origin.contacts, patience_ms, framing)

    def view(self, replica: PbftReplica) -> PbftView:
        """Return the host's view of a replica."""
        return PbftView(replica)

    def shortened(self, first: Configuration, records: Sequence[bytes]) -> list[bytes]:
        """Compact a WAL into membership changes, checkpoint, later commits and current votes."""
        stored = recover(first, records)
        compacted: list[PbftRecord] = []
        if stored.base is not None:
            history = MembershipHistory(
                self.replica_kind.members_kind(weights_of(first.voters)), stored.changes
            )
            compacted += [
                Decided(change.view, change.height, change.payload, change.certificate)
                for change in history.changes_until(stored.base.height)
            ]
            compacted.append(stored.base)
        compacted += stored.decided
        if stored.locked is not None:
            # Order matters: `recover` pairs a lock with the `Accepted` record before it.
            if stored.prepared is not None:
                compacted.append(stored.prepared)
            compacted.append(Locked(stored.locked.view, stored.locked.height, stored.locked))
        if stored.view:
            compacted.append(stored.entered or Left(stored.view, stored.height))
        if stored.accepted is not None and stored.accepted != stored.prepared:
            compacted.append(stored.accepted)
        return [record_bytes(record) for record in compacted]

    def completed(self, height: int, kept: Kept) -> bytes:
        """Return a block's proof with all earlier membership changes, or b"" if one is missing.

        The first proof of each epoch holds the change that started it.
        """
        proof = read_proof(kept(height))
        changes = proof.changes
        while epoch := epoch_of((changes[0] if changes else proof.certificate).view):
            earlier = _find_first_proof(epoch, height, kept).changes
            if not earlier or epoch_of(earlier[0].view) >= epoch:
                return b""
            changes = [*earlier, *changes]
        return proof_bytes(Proof(proof.certificate, changes))

    def proves(
        self,
        proof: bytes,
        subject: bytes,
        chain: bytes,
        members: Configuration,
        verifier: Verifier,
    ) -> bool:
        """Verify the chain of membership changes, and then the subject's commit certificate."""
        try:
            decoded = read_proof(proof)
        except msgspec.MsgspecError, UnicodeDecodeError, RecursionError:
            return False
        history = MembershipHistory(self.replica_kind.members_kind(weights_of(members.voters)))
        checker = Checker(history, chain, verifier)
        for change in decoded.changes:
            if not checker.is_next_change(change):
                return False
            history.add(change)
        return decoded.certificate.subject == subject and checker.is_committed(decoded.certificate)

    def state_hash(self, replica: PbftReplica) -> bytes:
        """Hash the view, votes, checkpoint, commits and membership changes."""
        held = replica.state
        fields = (
            held.view,
            held.entered,
            held.accepted,
            held.locked,
            held.base,
            held.decided,
            held.history.changes_until(held.height),
        )
        return hashlib.sha256(msgspec.msgpack.encode(fields)).digest()


def _find_first_proof(epoch: int, height: int, kept: Kept) -> Proof:
    """Return the ledger's first commit proof in or after an epoch, searching up to `height`."""

    def epoch_at(block_height: int) -> int:
        return epoch_of(read_proof(kept(block_height)).certificate.view)

    return read_proof(kept(bisect_left(range(height), epoch, lo=1, key=epoch_at)))


class PbftView(View):
    """The `View` of a PBFT replica."""

    def __init__(self, replica: PbftReplica) -> None:
        self._replica = replica

    def leadership(self) -> Leadership:
        """Return the current leader, term and voting weights."""
        replica = self._replica
        members, rotated = replica.state.members, replica.state.period.rotated
        leader, is_ready = replica.presumed_leader, replica.may_propose
        return Leadership(
            replica.term, leader, is_ready, members.voters, rotated, members.bans, members.reserve
        )

    def snapshot(self) -> bytes:
        """Return the data of the stable checkpoint."""
        base = self._replica.state.base
        return b"" if base is None else base.data


PBFT = PbftProtocol("pbft", PbftReplica)
