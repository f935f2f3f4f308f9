"""Offline proofs across two chains: from a child chain entry via its anchor to the master chain.

A verifier needs one trusted block hash of the master chain and neither ledger.
"""

from __future__ import annotations

import itertools
from dataclasses import dataclass
from typing import Literal

import msgspec

from gridpact.core.codec import CodecError, decode
from gridpact.ledger.anchoring.transactions import anchor_key
from gridpact.ledger.anchoring.types import Anchor
from gridpact.ledger.kernel.blocks import read_record, record_hash
from gridpact.ledger.kernel.proofs import ProofError, ProofFile, VerifiedProof, check_proof


class AnchoredFile(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The file that `prove --anchored` writes: JSON with bytes in base64."""

    format: Literal["gridpact-anchored"]
    version: Literal[1]
    claim: ProofFile
    """Proof of the entry under a block record of the child chain."""
    later: list[bytes]
    """Subsequent records up to the anchored one, linked by their parent hashes."""
    anchor: ProofFile
    """Proof of the anchor under a block record of the master chain."""


@dataclass(frozen=True, slots=True)
class ProvedOverAnchor:
    """The verified content of an anchored proof."""

    proved: VerifiedProof
    """Verified claim on the child chain."""
    height: int
    """Height of the anchored child chain block."""
    master_height: int
    """Height of the trusted master chain block."""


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
    """Verify every hash from a master chain block down to the child chain entry.

    Args:
        file: untrusted proof.
        root: block hash of the master chain, obtained from a trusted source.

    Raises:
        ProofError: a hash does not match; the message says which.
    """
    master = check_proof(file.anchor, root)
    if master.state is None or master.state.value is None:
        raise ProofError("the master chain proof does not contain an anchor")
    try:
        records = [read_record(data) for data in (file.claim.record, *file.later)]
        anchor = decode(Anchor, master.state.value)
    except CodecError as error:
        raise ProofError(f"an anchor or a block record cannot be read: {error}") from error
    for record, following in itertools.pairwise(records):
        if following.parent != record_hash(record):
            raise ProofError(f"block {following.height} does not follow block {record.height}")
    last = records[-1]
    if master.state.key != anchor_key(last.genesis, last.height):
        raise ProofError(f"{master.state.key!r} is not the anchor of block {last.height}")
    if anchor.record != record_hash(last):
        raise ProofError(
            f"block {last.height} was rewritten: the master chain holds the record "
            f"{anchor.record.hex()}, the proof is about {record_hash(last).hex()}"
        )
    proved = check_proof(file.claim, record_hash(records[0]))
    return ProvedOverAnchor(proved, last.height, master.record.height)
