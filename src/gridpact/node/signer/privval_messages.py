"""Messages between CometBFT 0.38 and its remote signer (package `tendermint.privval`).

Field numbers follow the public interface definition. The canonical sign bytes use fixed-width
fields, which no other message here needs, so they are encoded by hand below.
"""

import struct
from typing import Annotated

from gridpact.node.protobuf.codec import (
    Message,
    Unsigned,
    encode,
    encode_bytes_field,
    prefix_length,
    varint,
)
from gridpact.node.protobuf.types import PublicKey, Timestamp

PREVOTE_TYPE, PRECOMMIT_TYPE, PROPOSAL_TYPE = 1, 2, 32
"""Values of CometBFT's `SignedMsgType`."""
_FIXED64 = 1
_NO_TIME, _NO_KEY = Timestamp(), PublicKey()


class PartSetHeader(Message, frozen=True):
    """The number of parts in which a block is sent, and their hash."""

    total: Annotated[Unsigned, 1] = 0
    hash: Annotated[bytes, 2] = b""


class BlockId(Message, frozen=True):
    """Identifier of a block; empty means nil."""

    hash: Annotated[bytes, 1] = b""
    parts: Annotated[PartSetHeader, 2] = PartSetHeader()


class Vote(Message, frozen=True):
    """A prevote or a precommit."""

    type: Annotated[int, 1] = 0
    height: Annotated[int, 2] = 0
    round: Annotated[int, 3] = 0
    block_id: Annotated[BlockId, 4] = BlockId()
    timestamp: Annotated[Timestamp, 5] = _NO_TIME
    validator_address: Annotated[bytes, 6] = b""
    validator_index: Annotated[int, 7] = 0
    signature: Annotated[bytes, 8] = b""
    extension: Annotated[bytes, 9] = b""
    extension_signature: Annotated[bytes, 10] = b""


class Proposal(Message, frozen=True):
    """A proposer's block proposal."""

    type: Annotated[int, 1] = 0
    height: Annotated[int, 2] = 0
    round: Annotated[int, 3] = 0
    pol_round: Annotated[int, 4] = 0
    """Proof-of-lock round, in which the block had a quorum of prevotes; -1 for none."""
    block_id: Annotated[BlockId, 5] = BlockId()
    timestamp: Annotated[Timestamp, 6] = _NO_TIME
    signature: Annotated[bytes, 7] = b""


class SignerError(Message, frozen=True):
    """The signer's reason for a rejection, which CometBFT does not retry."""

    code: Annotated[int, 1] = 0
    description: Annotated[str, 2] = ""


class PubKeyRequest(Message, frozen=True):
    """Request for the validator's public key."""

    chain_id: Annotated[str, 1] = ""


class PubKeyResponse(Message, frozen=True):
    """The validator's public key."""

    pub_key: Annotated[PublicKey, 1] = _NO_KEY
    error: Annotated[SignerError | None, 2] = None


class SignVoteRequest(Message, frozen=True):
    """Request to sign a vote."""

    vote: Annotated[Vote, 1] = Vote()
    chain_id: Annotated[str, 2] = ""


class SignedVoteResponse(Message, frozen=True):
    """The vote with its signature."""

    vote: Annotated[Vote, 1] = Vote()
    error: Annotated[SignerError | None, 2] = None


class SignProposalRequest(Message, frozen=True):
    """Request to sign a proposal."""

    proposal: Annotated[Proposal, 1] = Proposal()
    chain_id: Annotated[str, 2] = ""


class SignedProposalResponse(Message, frozen=True):
    """The proposal with its signature."""

    proposal: Annotated[Proposal, 1] = Proposal()
    error: Annotated[SignerError | None, 2] = None


class Ping(Message, frozen=True):
    """Keep-alive message, used as both request and response."""


class PrivvalMessage(Message, frozen=True):
    """Envelope in which exactly one field is set."""

    pub_key_request: Annotated[PubKeyRequest | None, 1] = None
    pub_key_response: Annotated[PubKeyResponse | None, 2] = None
    sign_vote_request: Annotated[SignVoteRequest | None, 3] = None
    signed_vote_response: Annotated[SignedVoteResponse | None, 4] = None
    sign_proposal_request: Annotated[SignProposalRequest | None, 5] = None
    signed_proposal_response: Annotated[SignedProposalResponse | None, 6] = None
    ping_request: Annotated[Ping | None, 7] = None
    ping_response: Annotated[Ping | None, 8] = None


# Canonical sign bytes


def vote_bytes(chain_id: str, vote: Vote) -> bytes:
    """Return the length-prefixed sign bytes of a vote."""
    return prefix_length(
        _varint_field(1, vote.type)
        + _fixed64_field(2, vote.height)
        + _fixed64_field(3, vote.round)
        + _block_id_field(4, vote.block_id)
        + encode_bytes_field(5, encode(vote.timestamp))
        + _string_field(6, chain_id)
    )


def extension_bytes(chain_id: str, vote: Vote) -> bytes:
    """Return the length-prefixed sign bytes of a vote extension."""
    extension = encode_bytes_field(1, vote.extension) if vote.extension else b""
    return prefix_length(
        extension
        + _fixed64_field(2, vote.height)
        + _fixed64_field(3, vote.round)
        + _string_field(4, chain_id)
    )


def proposal_bytes(chain_id: str, proposal: Proposal) -> bytes:
    """Return the length-prefixed sign bytes of a proposal."""
    return prefix_length(
        _varint_field(1, PROPOSAL_TYPE)
        + _fixed64_field(2, proposal.height)
        + _fixed64_field(3, proposal.round)
        + _varint_field(4, proposal.pol_round)
        + _block_id_field(5, proposal.block_id)
        + encode_bytes_field(6, encode(proposal.timestamp))
        + _string_field(7, chain_id)
    )


def is_nil(block_id: BlockId) -> bool:
    """Return whether the block ID is nil."""
    return block_id == BlockId()


def _varint_field(number: int, value: int) -> bytes:
    return varint(number << 3) + varint(value % 2**64) if value else b""


def _fixed64_field(number: int, value: int) -> bytes:
    return varint(number << 3 | _FIXED64) + struct.pack("<q", value) if value else b""


def _string_field(number: int, value: str) -> bytes:
    return encode_bytes_field(number, value.encode()) if value else b""


def _block_id_field(number: int, block_id: BlockId) -> bytes:
    return b"" if is_nil(block_id) else encode_bytes_field(number, encode(block_id))
