"""Offline proofs over two chains: an entry, its slave block, the anchor, the master's block.

Whoever knows one record of the master chain needs neither ledger.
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
from gridpact.ledger.kernel.proofs import ProofError, ProofFile, Proved, check_proof


class AnchoredFile(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """What `prove --anchored` writes; JSON with bytes in base64."""

    format: Literal["gridpact-anchored"]
    version: Literal[1]
    claim: ProofFile
    """Under a record of the slave chain."""
    later: list[bytes]
    """Records after that one, up to the anchored one: each names the one before it."""
    anchor: ProofFile
    """Of the anchor, under a record of the master chain."""


@dataclass(frozen=True, slots=True)
class ProvedOverAnchor:
    """What such a proof has shown."""

    proved: Proved
    """On the slave chain."""
    height: int
    """Of the anchored block."""
    master_height: int
    """Of the master's block whose record is known."""


def anchored_bytes(file: AnchoredFile) -> bytes:
    """Return the file's bytes."""
    return msgspec.json.format(msgspec.json.encode(file), indent=1) + b"\n"


def read_anchored(data: bytes) -> AnchoredFile:
    """Read a proof over two chains; ProofError when it is none."""
    try:
        return msgspec.json.decode(data, type=AnchoredFile)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise ProofError(f"not a proof over two chains: {error}") from error


def check_anchored(file: AnchoredFile, root: bytes) -> ProvedOverAnchor:
    """Follow every hash from a record of the master chain down to the entry.

    Args:
        file: untrusted.
        root: hash of the master's record, from a source that the reader trusts.
    Raises:
        ProofError: a hash does not fit, and which.
    """
    master = check_proof(file.anchor, root)
    if master.state is None or master.state.value is None:
        raise ProofError("what is proved on the master chain is no anchor")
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
