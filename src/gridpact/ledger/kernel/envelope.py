"""Transactions: a public envelope on the chain, a private payload beside it.

The envelope names the payload by `sha256(salt || payload)`. Whoever must execute it holds both;
after retention the payload can go, and the envelope still proves what was agreed to.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Annotated

import msgspec
from msgspec import Meta
from nacl.bindings import crypto_sign, crypto_sign_BYTES

from gridpact.core.codec import (
    CodecError,
    Name,
    Natural,
    Wire,
    WireType,
    decode,
    encode,
    sha256,
    tagged_hash,
)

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
    """Exactly one above the sender's last."""
    expiry_s: Natural
    """Start of the last slot, in seconds UTC, in which the transaction is still wanted."""
    public: bytes
    """Canonical bytes of the kind's public body."""
    payload_hash: Annotated[bytes, Meta(max_length=32)]
    """sha256(salt || payload), or empty for kinds without payload."""
    signature: Annotated[bytes, Meta(min_length=64, max_length=64)]
    """Ed25519 over `signing_digest`."""


class Transaction(msgspec.Struct, frozen=True, gc=False):
    """A decoded envelope with the bytes it came from."""

    raw: bytes
    """Canonical bytes of the envelope; what blocks contain."""
    envelope: Envelope
    id: bytes
    """sha256 of `raw`."""
    body: Wire
    """The public body, decoded for its kind."""
    digest: bytes
    """What the signature is over."""


def signing_digest(genesis_hash: bytes, raw: bytes) -> bytes:
    """Hash what the sender signs: the chain and all of the envelope but the signature.

    Args:
        genesis_hash: 32 bytes, so that no other length can be confused with it.
        raw: canonical bytes of an envelope. Its seven unsigned fields are the bytes between the
            array header and the signature field, so they need not be encoded again.
    """
    return sha256(_SIGN_TAG + genesis_hash + b"\x97" + raw[1 : -crypto_sign_BYTES - 2])


def countersign_digest(genesis_hash: bytes, statement: bytes) -> bytes:
    """Hash what a party signs to agree to a statement, given by its hash, on one chain."""
    return tagged_hash(_COUNTERSIGN_TAG, genesis_hash + statement)


def countersign(genesis_hash: bytes, signing_key: bytes, statement: bytes) -> bytes:
    """Sign a statement, given the 64-byte Ed25519 secret key as libsodium keeps it."""
    digest = countersign_digest(genesis_hash, statement)
    return crypto_sign(digest, signing_key)[:crypto_sign_BYTES]


def sealed_payload(salt: bytes, payload: Wire) -> bytes:
    """Return the bytes that lie beside the chain: salt || canonical payload."""
    return salt + encode(payload)


def open_payload(kind: type[WireType], sealed: bytes) -> WireType:
    """Decode the payload inside sealed bytes.

    Raises:
        CodecError: too short for a salt, or not canonical.
    """
    if len(sealed) <= SALT_BYTES:
        raise CodecError(f"a sealed payload is longer than {SALT_BYTES} bytes")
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
    """Canonical bytes of a signed envelope.

    Args:
        signing_key: the 64-byte Ed25519 secret key as libsodium keeps it (seed || public key).
        sealed: `sealed_payload(...)`, or empty for a kind without payload.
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
    """Return the same where a key only signs, and is not handed out."""
    raw = unsigned_envelope(
        sender=sender, nonce=nonce, kind=kind, expiry_s=expiry_s, body=body, sealed=sealed
    )
    return raw[:-crypto_sign_BYTES] + sign(signing_digest(genesis_hash, raw))


def unsigned_envelope(
    *, sender: str, nonce: int, kind: int, expiry_s: int, body: Wire, sealed: bytes
) -> bytes:
    """Return the same with zeros in place of the signature."""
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
