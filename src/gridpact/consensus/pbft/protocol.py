"""PBFT as the host knows it."""

from __future__ import annotations

import hashlib
from bisect import bisect_left
from collections.abc import Sequence
from typing import Any

import msgspec

from gridpact.consensus.configuration import Configuration, weights_of
from gridpact.consensus.frames import Framing
from gridpact.consensus.pbft.certificates import Checker, proof_bytes, read_proof
from gridpact.consensus.pbft.messages import PbftMessage, Proof
from gridpact.consensus.pbft.reconfiguration import Succession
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
from gridpact.consensus.votes import vouching

PATIENCE_MS = 2_000
"""See `PbftProtocol`. Too little costs a change of the leader, never a block."""
PATIENCE_PER_MESSAGE = 50
"""The same as a multiple of how long a message takes."""


class PbftProtocol:
    """See `ConsensusProtocol`.

    Args:
        name: of the engine.
        replica_kind: `PbftReplica`, or one with the same steps.
        grammar: all its messages.
        patience_ms: least time that a decision may take.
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
        """See `ConsensusProtocol.recover`."""
        return recover(first, records), self.promises.passed(PbftPosition(), records)

    def replica(self, origin: Origin, signer: Signer, verifier: Verifier) -> PbftReplica:
        """See `ConsensusProtocol.replica`."""
        framing: Framing[Any] = Framing(
            origin.chain, origin.name, self.promises.grammar, signer, verifier
        )
        patience_ms = max(self._patience_ms, PATIENCE_PER_MESSAGE * origin.one_way_ms)
        return self.replica_kind(origin.name, origin.stored, origin.contacts, patience_ms, framing)

    def view(self, replica: PbftReplica) -> PbftView:
        """See `ConsensusProtocol.view`."""
        return PbftView(replica)

    def shortened(self, first: Configuration, records: Sequence[bytes]) -> list[bytes]:
        """See `ConsensusProtocol.shortened`."""
        stored = recover(first, records)
        kept: list[PbftRecord] = []
        if stored.base is not None:
            succession = Succession(
                self.replica_kind.members_kind(weights_of(first.voters)), stored.changes
            )
            kept += [
                Decided(one.view, one.height, one.payload, one.certificate)
                for one in succession.changes_until(stored.base.height)
            ]
            kept.append(stored.base)
        kept += stored.decided
        if stored.locked is not None:
            if stored.prepared is not None:
                kept.append(stored.prepared)
            kept.append(Locked(stored.locked.view, stored.locked.height, stored.locked))
        if stored.view:
            kept.append(stored.entered or Left(stored.view, stored.height))
        if stored.accepted is not None and stored.accepted != stored.prepared:
            kept.append(stored.accepted)
        return [record_bytes(record) for record in kept]

    def completed(self, height: int, kept: Kept) -> bytes:
        """See `ConsensusProtocol.completed`: the first proof of an epoch says how it began."""
        held = read_proof(kept(height))
        changes = held.changes
        while epoch := epoch_of((changes[0] if changes else held.certificate).view):
            earlier = _first_of(epoch, height, kept).changes
            if not earlier:
                return b""
            changes = [*earlier, *changes]
        return proof_bytes(Proof(held.certificate, changes))

    def proves(
        self,
        proof: bytes,
        subject: bytes,
        chain: bytes,
        members: Configuration,
        verifier: Verifier,
    ) -> bool:
        """See `ConsensusProtocol.proves`."""
        try:
            held = read_proof(proof)
        except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError):
            return False
        succession = Succession(self.replica_kind.members_kind(weights_of(members.voters)))
        checker = Checker(succession, vouching(chain, verifier))
        for change in held.changes:
            if not checker.follows(change):
                return False
            succession.add(change)
        return held.certificate.subject == subject and checker.is_committed(held.certificate)

    def state_hash(self, replica: PbftReplica) -> bytes:
        """See `ConsensusProtocol.state_hash`."""
        held = replica.state
        state = (
            held.view,
            held.entered,
            held.accepted,
            held.locked,
            held.base,
            held.decided,
            held.succession.changes_until(held.height),
        )
        return hashlib.sha256(msgspec.msgpack.encode(state)).digest()


def _first_of(epoch: int, height: int, kept: Kept) -> Proof:
    """Return the first proof in an epoch, or after it, that a ledger keeps up to a height."""

    def epoch_at(place: int) -> int:
        return epoch_of(read_proof(kept(place)).certificate.view)

    return read_proof(kept(bisect_left(range(height), epoch, lo=1, key=epoch_at)))


class PbftView(View):
    """See `View`."""

    def __init__(self, replica: PbftReplica) -> None:
        self._replica = replica

    def leadership(self) -> Leadership:
        """See `View.leadership`."""
        replica = self._replica
        voters = replica.state.members.voters
        return Leadership(replica.term, replica.leader, replica.may_propose, voters)


PBFT = PbftProtocol("pbft", PbftReplica)
