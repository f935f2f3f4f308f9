"""The proof of a decision: signatures of more than half of the delegates."""

from __future__ import annotations

from collections.abc import Callable, Sequence

import msgspec

from gridpact.consensus.configuration import Configuration
from gridpact.consensus.quorum import majority
from gridpact.consensus.sdbft.messages import Approval
from gridpact.consensus.sdbft.records import Decided
from gridpact.consensus.state_machine import Verifier
from gridpact.consensus.votes import Digest, Number, Signatures, Vouches, signers, vouching


class Certificate(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """What shows others that a block was decided; the block's subject comes from elsewhere."""

    height: Number
    turn: Number
    digest: Digest
    approvals: Signatures


_encode = msgspec.msgpack.Encoder().encode
read_certificate = msgspec.msgpack.Decoder(Certificate).decode


def certificate_bytes(decided: Decided, digest: bytes) -> bytes:
    """Return the proof of a decision whose payload has this digest."""
    return _encode(Certificate(decided.height, decided.turn, digest, decided.approvals))


Enough = Callable[[int, int], bool]
"""Whether so many of so many delegates decide."""


def is_approved(
    approval: Approval,
    approvals: Signatures,
    delegates: Sequence[str],
    vouches: Vouches,
    enough: Enough = majority,
) -> bool:
    """Return whether enough delegates have signed an approval.

    Args:
        approvals: names and signatures, from anybody.
        enough: how many are; in SDBFT more than half.
    """
    leader = delegates[approval.turn % len(delegates)]
    signed = signers(approval, approvals, leader, delegates, vouches)
    return enough(len(signed), len(delegates))


def proves(
    proof: bytes,
    subject: bytes,
    chain: bytes,
    members: Configuration,
    verifier: Verifier,
    enough: Enough = majority,
) -> bool:
    """See `ConsensusProtocol.proves`, and `is_approved`."""
    try:
        held = read_certificate(proof)
    except (msgspec.MsgspecError, UnicodeDecodeError):
        return False
    approval = Approval(held.height, held.turn, held.digest, subject)
    delegates = [voter.name for voter in members.voters]
    return is_approved(approval, held.approvals, delegates, vouching(chain, verifier), enough)
