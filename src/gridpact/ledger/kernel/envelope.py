"""Transaction format: a public on-chain envelope and a private off-chain payload.

The envelope commits to the payload by `sha256(salt || payload)`. Replicas need both to execute the
transaction. After the retention period the payload can be erased, and the envelope still proves the
agreement.
"""

from collections.abc import Callable
from typing import Annotated

import msgspec
from msgspec import Meta
from nacl.bindings import crypto_sign, crypto_sign_BYTES

from gridpact.core.codec import CodecError, Name, Natural, Wire, decode, encode, sha256, tagged_hash

ENVELOPE_VERSION = 1
SALT_BYTES = 32
_SIGN_TAG = b"gridpact/tx/v1"
_COUNTERSIGN_TAG = b"gridpact/countersign/v1"


class Envelope(Wire, frozen=True):
    """The public part of a transaction."""

    version: Natural
    kind: Natural
    sender: Name
    nonce: Annotated[int, Meta(ge=1, le=2**62)]
    """The sender's previous nonce plus one."""
    expiry_s: Natural
    """Start of the last slot in which the transaction is valid, in Unix seconds."""
    public: bytes
    """Canonical bytes of the kind's public body."""
    payload_hash: Annotated[bytes, Meta(max_length=32)]
    """sha256(salt || payload), or empty for kinds without payload."""
    signature: Annotated[bytes, Meta(min_length=64, max_length=64)]
    """Ed25519 over `signing_digest`."""


class Transaction(msgspec.Struct, frozen=True, gc=False):
    """A decoded envelope together with its encoding."""

    raw: bytes
    """Canonical bytes of the envelope, as stored in blocks."""
    envelope: Envelope
    id: bytes
    """sha256 of `raw`."""
    body: Wire
    """The public body, decoded for its kind."""
    digest: bytes
    """Digest covered by the signature."""


def signing_digest(genesis_hash: bytes, raw: bytes) -> bytes:
    """Return the digest to sign: the chain id and all envelope fields but the signature.

    Args:
        genesis_hash: exactly 32 bytes, which keeps the concatenation unambiguous.
        raw: canonical bytes of an envelope. Its seven signed fields lie between the array header
            and the signature field, so they need not be encoded again.
    """
    # 0x97 is the MessagePack header of a 7-element array; the signature has a 2-byte bin8 header.
    return sha256(_SIGN_TAG + genesis_hash + b"\x97" + raw[1 : -crypto_sign_BYTES - 2])


def countersign_digest(genesis_hash: bytes, statement: bytes) -> bytes:
    """Return the digest that a party signs to endorse a statement hash on one chain."""
    return tagged_hash(_COUNTERSIGN_TAG, genesis_hash + statement)


def countersign(genesis_hash: bytes, signing_key: bytes, statement: bytes) -> bytes:
    """Sign a statement with a 64-byte Ed25519 secret key in libsodium's format."""
    digest = countersign_digest(genesis_hash, statement)
    return crypto_sign(digest, signing_key)[:crypto_sign_BYTES]


def sealed_payload(salt: bytes, payload: Wire) -> bytes:
    """Return the sealed payload that is stored off-chain: salt || canonical payload."""
    return salt + encode(payload)


def open_payload[WireType: Wire](kind: type[WireType], sealed: bytes) -> WireType:
    """Decode a sealed payload.

    Raises:
        CodecError: the bytes are too short to hold a salt and a payload, or are not canonical.
    """
    if len(sealed) <= SALT_BYTES:
        raise CodecError(f"a sealed payload must be longer than {SALT_BYTES} bytes")
    return decode(kind, sealed[SALT_BYTES:])


def sign_envelope(
    *,
    genesis_hash: bytes,
    signing_key: bytes,
    sender: str,
    nonce: int,
    kind: int,
    expiry_s: int,
    body: Wire,
    sealed: bytes,
) -> bytes:
    """Build and sign an envelope and return its canonical bytes.

    Args:
        signing_key: 64-byte Ed25519 secret key in libsodium's format (seed || public key).
        sealed: result of `sealed_payload`, or empty for a transaction type without payload.
    """
    return envelope_signed_by(
        lambda digest: crypto_sign(digest, signing_key)[:crypto_sign_BYTES],
        genesis_hash=genesis_hash,
        sender=sender,
        nonce=nonce,
        kind=kind,
        expiry_s=expiry_s,
        body=body,
        sealed=sealed,
    )


def envelope_signed_by(
    sign: Callable[[bytes], bytes],
    *,
    genesis_hash: bytes,
    sender: str,
    nonce: int,
    kind: int,
    expiry_s: int,
    body: Wire,
    sealed: bytes,
) -> bytes:
    """Build an envelope and sign it through a callback, for keys that cannot be exported."""
    raw = unsigned_envelope(
        sender=sender, nonce=nonce, kind=kind, expiry_s=expiry_s, body=body, sealed=sealed
    )
    return raw[:-crypto_sign_BYTES] + sign(signing_digest(genesis_hash, raw))


def unsigned_envelope(
    *, sender: str, nonce: int, kind: int, expiry_s: int, body: Wire, sealed: bytes
) -> bytes:
    """Encode an envelope with an all-zero signature."""
    return encode(
        Envelope(
            ENVELOPE_VERSION,
            kind,
            sender,
            nonce,
            expiry_s,
            encode(body),
            sha256(sealed) if sealed else b"",
            bytes(crypto_sign_BYTES),
        )
    )
