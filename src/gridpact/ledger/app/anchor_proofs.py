"""Offline proofs across two chains: from a child chain entry via its anchor to the parent chain.

A verifier needs one trusted block hash of the parent chain and neither ledger.
"""

import itertools
from dataclasses import dataclass
from typing import Literal

import msgspec

from gridpact.core.codec import CodecError, decode
from gridpact.ledger.anchoring.communities import BLOCK_ANCHOR, BlockAnchor, block_anchor_key
from gridpact.ledger.anchoring.transactions import anchor_key
from gridpact.ledger.anchoring.types import Anchor
from gridpact.ledger.kernel.blocks import read_record, record_hash
from gridpact.ledger.kernel.proofs import ProofError, ProofFile, VerifiedProof, check_proof


class AnchoredFile(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The file that `ledger prove --anchored` writes: JSON with bytes in base64."""

    format: Literal["gridpact-anchored"]
    version: Literal[1]
    claim: ProofFile
    """Proof of the entry under a block record of the child chain."""
    later: list[bytes]
    """Subsequent records up to the anchored one, linked by their parent hashes."""
    anchor: ProofFile
    """Proof of the anchor under a block record of the parent chain."""


@dataclass(frozen=True, slots=True)
class ProvedOverAnchor:
    """The verified content of an anchored proof."""

    proved: VerifiedProof
    """Verified claim on the child chain."""
    height: int
    """Height of the anchored child chain block."""
    master_height: int
    """Height of the trusted parent chain block."""


def anchored_bytes(file: AnchoredFile) -> bytes:
    """Serialize an anchored proof as a JSON file."""
    return msgspec.json.format(msgspec.json.encode(file), indent=1) + b"\n"


def read_anchored(data: bytes) -> AnchoredFile:
    """Parse an anchored proof, or raise ProofError."""
    try:
        return msgspec.json.decode(data, type=AnchoredFile)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise ProofError(f"not an anchored proof: {error}") from error


def check_anchored(file: AnchoredFile, root: bytes) -> ProvedOverAnchor:
    """Verify every hash from a parent chain block down to the child chain entry.

    Args:
        file: untrusted proof.
        root: block hash of the parent chain, obtained from a trusted source.

    Raises:
        ProofError: a hash does not match; the message says which.
    """
    parent = check_proof(file.anchor, root)
    if parent.state is None or parent.state.value is None:
        raise ProofError("the parent chain proof does not contain an anchor")
    key, value = parent.state.key, parent.state.value
    try:
        records = [read_record(data) for data in (file.claim.record, *file.later)]
        is_single = key.startswith(f"{BLOCK_ANCHOR}/")
        anchored = (decode(BlockAnchor, value) if is_single else decode(Anchor, value)).record
    except CodecError as error:
        raise ProofError(f"an anchor or a block record cannot be read: {error}") from error
    for record, following in itertools.pairwise(records):
        if following.parent != record_hash(record):
            raise ProofError(f"block {following.height} does not follow block {record.height}")
    last = records[-1]
    # The last part of a single block's key is its branch.
    single = block_anchor_key(last.genesis, last.height, 0).removesuffix("0")
    if key != anchor_key(last.genesis, last.height) and not key.startswith(single):
        raise ProofError(f"{parent.state.key!r} is not the anchor of block {last.height}")
    if anchored != record_hash(last):
        raise ProofError(
            f"block {last.height} was rewritten: the parent chain holds the record "
            f"{anchored.hex()}, the proof is about {record_hash(last).hex()}"
        )
    proved = check_proof(file.claim, record_hash(records[0]))
    return ProvedOverAnchor(proved, last.height, parent.record.height)
