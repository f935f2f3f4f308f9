"""Our reading of composite-score DPoS: a block needs N/2 votes of the other N - 1 delegates.

Source: [WANG24], 3.3.2. Ours: the messages and leader changes are those of our SDBFT, and the
delegates exchange no hashes before they vote. `PROTOCOL.md` describes the effect.
"""

from collections.abc import Sequence

import msgspec

from gridpact.consensus.configuration import Configuration
from gridpact.consensus.quorum import half
from gridpact.consensus.sdbft import SdbftReplica
from gridpact.consensus.sdbft.certificates import is_approved, read_certificate
from gridpact.consensus.sdbft.messages import Approval
from gridpact.consensus.state_machine import Verifier
from gridpact.consensus.votes import Signatures, Vouches, build_vouch_check


def has_enough_votes(
    approval: Approval, approvals: Signatures, delegates: Sequence[str], vouches: Vouches
) -> bool:
    """Return whether at least N/2 delegates other than the proposer have signed an approval.

    Together with the proposer they are always a strict majority.
    """
    proposer = delegates[approval.turn % len(delegates)]
    votes = [(name, signature) for name, signature in approvals if name != proposer]
    return is_approved(approval, votes, delegates, vouches, half)


def proves(
    proof: bytes, subject: bytes, chain: bytes, members: Configuration, verifier: Verifier
) -> bool:
    """Return whether an untrusted certificate proves the commit of the block with ID `subject`."""
    try:
        certificate = read_certificate(proof)
    except msgspec.MsgspecError, UnicodeDecodeError:
        return False
    approval = Approval(certificate.height, certificate.turn, certificate.digest, subject)
    delegates = [voter.name for voter in members.voters]
    vouches = build_vouch_check(chain, verifier)
    return has_enough_votes(approval, certificate.approvals, delegates, vouches)


class PaperScoreReplica(SdbftReplica):
    """An SDBFT delegate that casts no vote for its own block, and needs N/2 votes for it."""

    enough = staticmethod(half)

    def _count(self, delegate: str, signature: bytes) -> None:
        if delegate != self.name:
            super()._count(delegate, signature)

    def _is_signed(self, approval: Approval, approvals: Signatures) -> bool:
        return has_enough_votes(approval, approvals, self.delegates, self._framing.vouches)
