"""SDBFT commit certificates: the signatures of a majority of the delegates."""

from collections.abc import Callable, Sequence

import msgspec

from gridpact.consensus.configuration import Configuration
from gridpact.consensus.quorum import majority
from gridpact.consensus.sdbft.messages import Approval
from gridpact.consensus.sdbft.records import Decided
from gridpact.consensus.state_machine import Verifier
from gridpact.consensus.votes import Digest, Number, Signatures, Vouches, build_vouch_check, signers


class Certificate(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """The proof that a block was committed. The verifier supplies the application's block ID."""

    height: Number
    turn: Number
    digest: Digest
    approvals: Signatures


_encode = msgspec.msgpack.Encoder().encode
read_certificate = msgspec.msgpack.Decoder(Certificate).decode


def certificate_bytes(decided: Decided, digest: bytes) -> bytes:
    """Encode the certificate of a committed block whose payload has this digest."""
    return _encode(Certificate(decided.height, decided.turn, digest, decided.approvals))


Enough = Callable[[int, int], bool]
"""Quorum rule: whether this many approvals, out of this many delegates, commit a block."""


def is_approved(
    approval: Approval,
    approvals: Signatures,
    delegates: Sequence[str],
    vouches: Vouches,
    enough: Enough = majority,
) -> bool:
    """Return whether a quorum of delegates has signed an approval.

    Args:
        approvals: Untrusted pairs of (name, signature).
        enough: The quorum rule; a majority in SDBFT.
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
    """Return whether an untrusted certificate proves the commit of the block with ID `subject`."""
    try:
        certificate = read_certificate(proof)
    except msgspec.MsgspecError, UnicodeDecodeError:
        return False
    approval = Approval(certificate.height, certificate.turn, certificate.digest, subject)
    delegates = [voter.name for voter in members.voters]
    return is_approved(
        approval, certificate.approvals, delegates, build_vouch_check(chain, verifier), enough
    )
