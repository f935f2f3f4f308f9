"""Votes that others can check: who has signed the same message for the same receiver.

A frame's signature is made out to one receiver. Whoever collects enough of them has a certificate:
with the receiver's name anybody can check it again.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable
from typing import Annotated, Any

import msgspec
from msgspec import Meta

from gridpact.consensus.configuration import VOTERS_MAX
from gridpact.consensus.frames import PAYLOAD_MAX, signed
from gridpact.consensus.state_machine import Verifier

Number = Annotated[int, Meta(ge=0, le=2**62)]
Digest = Annotated[bytes, Meta(min_length=32, max_length=32)]
Subject = Annotated[bytes, Meta(min_length=1, max_length=64)]
"""What the application calls a block."""
Payload = Annotated[bytes, Meta(min_length=1, max_length=PAYLOAD_MAX)]
Signatures = Annotated[list[tuple[str, bytes]], Meta(max_length=VOTERS_MAX)]
"""(voter, its signature), by name."""

Vouches = Callable[[str, str, Any, bytes], bool]
"""Whether a sender has signed this message for a receiver: see `Framing.vouches`."""


def vouching(chain: bytes, verifier: Verifier) -> Vouches:
    """Return `Framing.vouches` for somebody who is no replica."""

    def vouches(sender: str, receiver: str, message: object, signature: bytes) -> bool:
        body = msgspec.msgpack.encode(message)
        return verifier.verify(sender, signed(chain, sender, receiver, body), signature)

    return vouches


def signers(
    message: object,
    signatures: Iterable[tuple[str, bytes]],
    receiver: str,
    members: Container[str],
    vouches: Vouches,
) -> set[str]:
    """Return the members who have signed a message for a receiver.

    Args:
        message: what they should have signed.
        signatures: names and signatures, from anybody.
        vouches: checks one of them.
    """
    return {
        name
        for name, signature in signatures
        if name in members and vouches(name, receiver, message, signature)
    }
