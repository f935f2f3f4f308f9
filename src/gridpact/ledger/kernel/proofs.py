"""Offline proofs, which a member can verify with only a block hash.

A proof contains the block record, the Merkle path from its root to one leaf, and the opening of
that leaf. All of it is untrusted until it has been verified against the block hash.
"""

from dataclasses import dataclass
from typing import Literal

import msgspec

from gridpact.core.codec import CodecError, decode, encode, sha256
from gridpact.core.errors import GridpactError
from gridpact.ledger.kernel.archive import Archive, ArchivePath, archive_key, archive_leaf
from gridpact.ledger.kernel.blocks import Receipt, Record, read_record, record_hash
from gridpact.ledger.kernel.statemap import MapProof, verify_map_proof
from gridpact.ledger.kernel.trees import leaf_hash, verify_inclusion
from gridpact.ledger.kernel.versions import version_problem


class ProofError(GridpactError):
    """A proof is malformed or fails verification."""


class ProvedDocument(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A personal record whose salted hash is in a tree that the state value commits to."""

    salt: bytes
    data: bytes


class StateClaim(msgspec.Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """A claim that a state key has a given value or is absent."""

    key: str
    salt: bytes
    value: bytes | None
    """Canonical value, or None if the key is absent from the live state."""
    path: bytes
    """Canonical `MapProof` of the key, or of its archive."""
    documents: list[ProvedDocument]
    archive: ArchivePath | None = None
    """Set if the entry has left the live state."""


class TransactionClaim(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A claim that a block includes a transaction with a given receipt."""

    envelope: bytes
    receipt: bytes
    index: int
    envelope_path: list[bytes]
    receipt_path: list[bytes]


class ProofFile(msgspec.Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """The file that `ledger prove` writes and `verify` reads: JSON with bytes in base64."""

    format: Literal["gridpact-proof"]
    version: Literal[1, 2, 3]
    """Format version: 3 for an archived entry, else 2 with the genesis and 1 without."""
    record: bytes
    claim: Literal["state", "transaction"]
    state: StateClaim | None
    transaction: TransactionClaim | None
    genesis: bytes = b""
    """Canonical genesis, which defines the currency. The record contains its hash."""


class _Head(msgspec.Struct):
    """The fields shared by all proof versions; decoding skips the others."""

    format: Literal["gridpact-proof"]
    version: int


@dataclass(frozen=True, slots=True)
class VerifiedProof:
    """The verified content of a proof."""

    record: Record
    state: StateClaim | None
    transaction: TransactionClaim | None
    receipt: Receipt | None


def read_proof(data: bytes) -> ProofFile:
    """Parse a proof file.

    Raises:
        ProofError: the data is not JSON, is not a proof, or has an unsupported version.
    """
    try:
        head = msgspec.json.decode(data, type=_Head)
        if problem := version_problem("proof version", head.version, [1, 2, 3]):
            raise ProofError(problem)
        return msgspec.json.decode(data, type=ProofFile)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise ProofError(f"not a gridpact proof: {error}") from error


def check_proof(proof: ProofFile, root: bytes) -> VerifiedProof:
    """Verify every hash from `root` down to the claim.

    Args:
        proof: untrusted proof.
        root: block hash, obtained from a trusted source.

    Raises:
        ProofError: a hash does not match; the message says which.
    """
    try:
        record = read_record(proof.record)
    except CodecError as error:
        raise ProofError(f"the block record cannot be read: {error}") from error
    if record_hash(record) != root:
        raise ProofError(
            f"the proof is for the block hash {record_hash(record).hex()}, not for the given root "
            f"{root.hex()}"
        )
    if record.state_root != sha256(record.market_root + record.engine_root):
        raise ProofError("the block's state root does not match its market and engine roots")
    if proof.claim == "state" and proof.state is not None and proof.transaction is None:
        _check_state(proof.state, record)
        return VerifiedProof(record, proof.state, None, None)
    if proof.claim == "transaction" and proof.transaction is not None and proof.state is None:
        return VerifiedProof(
            record, None, proof.transaction, _check_transaction(proof.transaction, record)
        )
    raise ProofError(f"the proof's content does not match its declared type {proof.claim!r}")


def _check_state(claim: StateClaim, record: Record) -> None:
    try:
        path = decode(MapProof, claim.path)
    except CodecError as error:
        raise ProofError(f"the path is malformed: {error}") from error
    content = None if claim.value is None else sha256(claim.salt + claim.value)
    key = claim.key
    if claim.archive is not None:
        _check_archived(key, content, claim.archive)
        key, content = archive_key(claim.archive.period), sha256(claim.archive.value)
    if not verify_map_proof(record.market_root, key.encode(), content, path):
        assertion = "is absent" if claim.value is None else "has the given value"
        raise ProofError(f"the path does not show that {claim.key!r} {assertion}")


def _check_archived(key: str, content: bytes | None, path: ArchivePath) -> None:
    try:
        archive = decode(Archive, path.value)
    except CodecError as error:
        raise ProofError(f"the archive is malformed: {error}") from error
    if content is None or not verify_inclusion(
        archive_leaf(key, content),
        path.index,
        archive.entries,
        path.siblings,
        archive.compute_root(),
    ):
        raise ProofError(f"the archive does not hold {key!r} with the given value")


def _check_transaction(claim: TransactionClaim, record: Record) -> Receipt:
    count = record.transactions
    for name, data, path, root in (
        ("envelope", claim.envelope, claim.envelope_path, record.transactions_root),
        ("receipt", claim.receipt, claim.receipt_path, record.receipts_root),
    ):
        if not verify_inclusion(leaf_hash(data), claim.index, count, path, root):
            raise ProofError(f"the {name} is not at index {claim.index} of the block")
    try:
        receipt = decode(Receipt, claim.receipt)
    except CodecError as error:
        raise ProofError(f"the receipt is malformed: {error}") from error
    if receipt.transaction != sha256(claim.envelope):
        raise ProofError("the receipt belongs to another transaction")
    return receipt


def proof_bytes(proof: ProofFile) -> bytes:
    """Serialize a proof as a JSON file."""
    return msgspec.json.format(msgspec.json.encode(proof), indent=1) + b"\n"


def state_proof(
    record: Record,
    claim: StateClaim,
) -> ProofFile:
    """Make a proof about one state key."""
    version: Literal[1, 3] = 1 if claim.archive is None else 3
    return ProofFile("gridpact-proof", version, encode(record), "state", claim, None)


def transaction_proof(record: Record, claim: TransactionClaim) -> ProofFile:
    """Make a proof about one transaction."""
    return ProofFile("gridpact-proof", 1, encode(record), "transaction", None, claim)
