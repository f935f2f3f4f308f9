"""Frames: a protocol's message on its way between two replicas, signed and bound to one chain.

What comes in is believed only as far as the frame shows: the right chain, a known sender who is
the peer on the other end of the link, its signature for this very receiver, and a body in the
protocol's grammar. Without the receiver, a vote given to one could be handed to another.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Generic, TypeVar

import msgspec

from gridpact.consensus.state_machine import Reason, Signer, Suspect, Verifier

FRAME_VERSION = 1
CHAIN_BYTES = 8
"""Of the chain's name in a frame; the signature covers the whole name."""
FRAME_MAX = 1 << 20
"""Bytes of the largest frame."""
PAYLOAD_MAX = 1 << 18
"""Bytes of one proposal, which a frame has room for several times."""
EVIDENCE_MAX = 256
"""Bytes of a bad frame that are kept."""
_TAG = b"gridpact/frame/v1"

Message = TypeVar("Message")


class Frame(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    """What goes over a link."""

    version: int
    chain: bytes
    sender: str
    body: bytes
    signature: bytes


class Framing(Generic[Message]):
    """Writes and reads the frames of one replica.

    Args:
        chain: name of the chain, 32 bytes.
        name: of this replica.
        grammar: all messages of the protocol, as a tagged union.
        verifier: of everybody's frames.
    """

    def __init__(
        self, chain: bytes, name: str, grammar: object, signer: Signer, verifier: Verifier
    ) -> None:
        self._chain, self._mark, self._name = chain, chain[:CHAIN_BYTES], name
        self._signer, self._verifier = signer, verifier
        self._prefixes: dict[tuple[str, str], bytes] = {}
        """What a signature covers before the body, by sender and receiver."""
        self._encode = msgspec.msgpack.Encoder().encode
        self._open = msgspec.msgpack.Decoder(Frame).decode
        self._decode = msgspec.msgpack.Decoder(grammar).decode

    def seal(self, message: Message, peer: str) -> bytes:
        """Return the frame of a message for one peer, who cannot show it to others as their own."""
        body = self._encode(message)
        signature = self._signer.sign(self._signed(self._name, peer, body))
        return self._encode(Frame(FRAME_VERSION, self._mark, self._name, body, signature))

    def signature(self, message: Message, peer: str) -> bytes:
        """Sign a message for one peer, which may be oneself, without a frame around it."""
        return self._signer.sign(self._signed(self._name, peer, self._encode(message)))

    def vouches(self, sender: str, receiver: str, message: Message, signature: bytes) -> bool:
        """Return whether a signature is the sender's over this message for that receiver.

        So whoever hears of a message from others can tell that it was said.
        """
        signed = self._signed(sender, receiver, self._encode(message))
        return self._verifier.verify(sender, signed, signature)

    def open(self, peer: str, data: bytes, known: Collection[str]) -> Message | Suspect:
        """Read a frame, or return why its peer is suspected.

        Args:
            peer: whose link it came over.
            known: who may send.
        """
        if len(data) > FRAME_MAX:
            return Suspect(peer, Reason.OVERSIZED, data[:EVIDENCE_MAX])
        try:
            frame = self._open(data)
        except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError):
            return Suspect(peer, Reason.MALFORMED, data[:EVIDENCE_MAX])
        # ours: MessagePack has longer forms of the same value; a damaged frame may be one
        if frame.version != FRAME_VERSION or self._encode(frame) != data:
            return Suspect(peer, Reason.MALFORMED, data[:EVIDENCE_MAX])
        if frame.chain != self._mark:
            return Suspect(peer, Reason.FOREIGN_CHAIN, data[:EVIDENCE_MAX])
        if frame.sender not in known:
            return Suspect(peer, Reason.UNKNOWN_SENDER, data[:EVIDENCE_MAX])
        signed = self._signed(frame.sender, self._name, frame.body)
        if frame.sender != peer or not self._verifier.verify(peer, signed, frame.signature):
            return Suspect(peer, Reason.FORGED, data[:EVIDENCE_MAX])
        try:
            message: Message = self._decode(frame.body)
        except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError):
            return Suspect(peer, Reason.MALFORMED, data[:EVIDENCE_MAX])
        return message

    def _signed(self, sender: str, receiver: str, body: bytes) -> bytes:
        """See `signed`."""
        prefix = self._prefixes.get((sender, receiver))
        if prefix is None:
            prefix = self._prefixes[sender, receiver] = signed(self._chain, sender, receiver)
        return prefix + body


def signed(chain: bytes, sender: str, receiver: str, body: bytes = b"") -> bytes:
    """Return what a signature covers; names have no zero byte, so nothing is ambiguous."""
    names = (sender.encode(), b"\x00", receiver.encode(), b"\x00")
    return b"".join((_TAG, chain, *names, body))


def signature_of(data: bytes) -> bytes:
    """Return the signature in a frame that `Framing.open` has taken."""
    return _read(data).signature


_read = msgspec.msgpack.Decoder(Frame).decode
