"""Messages between CometBFT 0.38 and its remote signer (package `tendermint.privval`).

Numbers are those of the public interface definition. What is signed has fields of fixed length,
which nothing else of ours uses: it is written by hand, below.
"""

from __future__ import annotations

import struct
from typing import Annotated

from gridpact.node.cometbft.messages import PublicKey, Timestamp
from gridpact.node.cometbft.protobuf import Message, Unsigned, delimited, encode, tagged, varint

PREVOTE_TYPE, PRECOMMIT_TYPE, PROPOSAL_TYPE = 1, 2, 32
"""Types of what is signed."""
_FIXED64 = 1
_NO_TIME, _NO_KEY = Timestamp(), PublicKey()


class PartSetHeader(Message, frozen=True):
    """In how many parts a block is sent, and the hash over them."""

    total: Annotated[Unsigned, 1] = 0
    hash: Annotated[bytes, 2] = b""


class BlockId(Message, frozen=True):
    """A block; empty: none."""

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
    """A block that a proposer offers."""

    type: Annotated[int, 1] = 0
    height: Annotated[int, 2] = 0
    round: Annotated[int, 3] = 0
    pol_round: Annotated[int, 4] = 0
    """Round in which it had enough prevotes; -1: none."""
    block_id: Annotated[BlockId, 5] = BlockId()
    timestamp: Annotated[Timestamp, 6] = _NO_TIME
    signature: Annotated[bytes, 7] = b""


class SignerError(Message, frozen=True):
    """Why the signer refuses; CometBFT does not ask again."""

    code: Annotated[int, 1] = 0
    description: Annotated[str, 2] = ""


class PubKeyRequest(Message, frozen=True):
    """Which key?"""

    chain_id: Annotated[str, 1] = ""


class PubKeyResponse(Message, frozen=True):
    """This one."""

    pub_key: Annotated[PublicKey, 1] = _NO_KEY
    error: Annotated[SignerError | None, 2] = None


class SignVoteRequest(Message, frozen=True):
    """Sign this vote."""

    vote: Annotated[Vote, 1] = Vote()
    chain_id: Annotated[str, 2] = ""


class SignedVoteResponse(Message, frozen=True):
    """The vote with its signature."""

    vote: Annotated[Vote, 1] = Vote()
    error: Annotated[SignerError | None, 2] = None


class SignProposalRequest(Message, frozen=True):
    """Sign this proposal."""

    proposal: Annotated[Proposal, 1] = Proposal()
    chain_id: Annotated[str, 2] = ""


class SignedProposalResponse(Message, frozen=True):
    """The proposal with its signature."""

    proposal: Annotated[Proposal, 1] = Proposal()
    error: Annotated[SignerError | None, 2] = None


class Ping(Message, frozen=True):
    """Still there? Request and response."""


class PrivvalMessage(Message, frozen=True):
    """Exactly one of these."""

    pub_key_request: Annotated[PubKeyRequest | None, 1] = None
    pub_key_response: Annotated[PubKeyResponse | None, 2] = None
    sign_vote_request: Annotated[SignVoteRequest | None, 3] = None
    signed_vote_response: Annotated[SignedVoteResponse | None, 4] = None
    sign_proposal_request: Annotated[SignProposalRequest | None, 5] = None
    signed_proposal_response: Annotated[SignedProposalResponse | None, 6] = None
    ping_request: Annotated[Ping | None, 7] = None
    ping_response: Annotated[Ping | None, 8] = None


# What is signed


def vote_bytes(chain_id: str, vote: Vote) -> bytes:
    """Return what the signature of a vote covers, its length first."""
    return delimited(
        _number(1, vote.type)
        + _fixed(2, vote.height)
        + _fixed(3, vote.round)
        + _block(4, vote.block_id)
        + tagged(5, encode(vote.timestamp))
        + _text(6, chain_id)
    )


def extension_bytes(chain_id: str, vote: Vote) -> bytes:
    """Return what the signature of a vote's extension covers, its length first."""
    extension = tagged(1, vote.extension) if vote.extension else b""
    return delimited(
        extension + _fixed(2, vote.height) + _fixed(3, vote.round) + _text(4, chain_id)
    )


def proposal_bytes(chain_id: str, proposal: Proposal) -> bytes:
    """Return what the signature of a proposal covers, its length first."""
    return delimited(
        _number(1, PROPOSAL_TYPE)
        + _fixed(2, proposal.height)
        + _fixed(3, proposal.round)
        + _number(4, proposal.pol_round)
        + _block(5, proposal.block_id)
        + tagged(6, encode(proposal.timestamp))
        + _text(7, chain_id)
    )


def is_nil(block_id: BlockId) -> bool:
    """Tell whether it names no block."""
    return block_id == BlockId()


def _number(number: int, value: int) -> bytes:
    return varint(number << 3) + varint(value % 2**64) if value else b""


def _fixed(number: int, value: int) -> bytes:
    return varint(number << 3 | _FIXED64) + struct.pack("<q", value) if value else b""


def _text(number: int, value: str) -> bytes:
    return tagged(number, value.encode()) if value else b""


def _block(number: int, block_id: BlockId) -> bytes:
    return b"" if is_nil(block_id) else tagged(number, encode(block_id))
