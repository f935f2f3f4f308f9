"""Verification of quorum certificates: signatures of one message for one receiver.

A frame's signature is bound to its receiver. A replica that collects a quorum of them has a
certificate, which anyone can verify given the collector's name.
"""

from collections.abc import Callable, Container, Iterable
from typing import Annotated, Any

import msgspec
from msgspec import Meta

from gridpact.consensus.configuration import VOTERS_MAX
from gridpact.consensus.frames import PAYLOAD_MAX, build_signed_bytes
from gridpact.consensus.state_machine import Verifier

Number = Annotated[int, Meta(ge=0, le=2**62)]
Digest = Annotated[bytes, Meta(min_length=32, max_length=32)]
Subject = Annotated[bytes, Meta(min_length=1, max_length=64)]
"""The application's ID of a block."""
Payload = Annotated[bytes, Meta(min_length=1, max_length=PAYLOAD_MAX)]
Signatures = Annotated[list[tuple[str, bytes]], Meta(max_length=VOTERS_MAX)]
"""Pairs of (voter, signature), sorted by name."""

Vouches = Callable[[str, str, Any, bytes], bool]
"""Checks that a sender signed a message for a receiver; see `Framing.vouches`."""


def build_vouch_check(chain: bytes, verifier: Verifier) -> Vouches:
    """Return the equivalent of `Framing.vouches` for a verifier that is not a replica."""

    def vouches(sender: str, receiver: str, message: object, signature: bytes) -> bool:
        body = msgspec.msgpack.encode(message)
        return verifier.verify(sender, build_signed_bytes(chain, sender, receiver, body), signature)

    return vouches


def signers(
    message: object,
    signatures: Iterable[tuple[str, bytes]],
    receiver: str,
    members: Container[str],
    vouches: Vouches,
) -> set[str]:
    """Return the members that validly signed a message for a receiver.

    Args:
        message: The message that should have been signed.
        signatures: Untrusted pairs of (name, signature).
        vouches: Verifies one signature.
    """
    # A set, so that a repeated signature counts only once towards a quorum.
    return {
        name
        for name, signature in signatures
        if name in members and vouches(name, receiver, message, signature)
    }
