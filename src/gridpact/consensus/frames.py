"""Signed frames that carry protocol messages between two replicas of one chain.

An incoming frame is accepted only if it names this chain, its sender is known and is the connected
peer, it is signed for this receiver, and its body matches the protocol's message schema. The
signature covers the receiver so that a vote for one replica cannot be replayed to another.
"""

from collections.abc import Collection, Mapping

import msgspec

from gridpact.consensus.state_machine import Reason, RotatingSigner, Signer, Suspect, Verifier

FRAME_VERSION = 1
CHAIN_ID_BYTES = 32
CHAIN_BYTES = 8
"""Length of the chain ID prefix in a frame. The signature covers the full ID."""
FRAME_MAX = 1 << 20
"""Maximum size of a frame, in bytes."""
PAYLOAD_MAX = 1 << 18
"""Maximum size of a proposal, in bytes. Several fit into one frame."""
EVIDENCE_MAX = 256
"""Number of bytes of an invalid frame that are kept as evidence."""
_TAG = b"gridpact/frame/v1"


class Frame(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    """The wire envelope of a message."""

    version: int
    chain: bytes
    sender: str
    body: bytes
    signature: bytes


class CertifiedKeys:
    """A `Verifier` that uses the keys certified by membership changes, and else the host's keys.

    Args:
        keys: Certified keys by name. Later additions take effect at once.
    """

    def __init__(self, verifier: Verifier, keys: Mapping[str, bytes]) -> None:
        self._verifier, self._keys = verifier, keys

    def verify(self, sender: str, data: bytes, signature: bytes) -> bool:
        """Return whether `sender` signed the data."""
        key = self._keys.get(sender)
        if key is None:
            return self._verifier.verify(sender, data, signature)
        return self.verify_key(key, data, signature)

    def verify_key(self, key: bytes, data: bytes, signature: bytes) -> bool:
        """Return whether the holder of a public key signed the data."""
        return self._verifier.verify_key(key, data, signature)


class Framing[Message]:
    """Encodes, signs, verifies and decodes the frames of one replica.

    Args:
        chain: Chain ID, 32 bytes.
        name: Name of this replica.
        grammar: Tagged union of all message types of the protocol.
        verifier: Verifies the signatures of all replicas.
    """

    def __init__(
        self, chain: bytes, name: str, grammar: object, signer: Signer, verifier: Verifier
    ) -> None:
        self.chain, self._chain_prefix, self._name = chain, chain[:CHAIN_BYTES], name
        self._signer, self._verifier = signer, verifier
        self.first_keys = verifier
        """Verifies with the keys that the validators had before any membership change."""
        self._prefixes: dict[tuple[str, str], bytes] = {}
        """Cached prefix of the signed bytes for each (sender, receiver)."""
        self._encode = msgspec.msgpack.Encoder().encode
        self._open = msgspec.msgpack.Decoder(Frame).decode
        self._decode = msgspec.msgpack.Decoder(grammar).decode

    def use_keys(self, keys: Mapping[str, bytes]) -> None:
        """Sign and verify with these certified keys from now on; see `CertifiedKeys`."""
        self._verifier = CertifiedKeys(self.first_keys, keys)
        if isinstance(self._signer, RotatingSigner):
            self._signer.use_key(keys.get(self._name))

    def seal(self, message: Message, peer: str) -> bytes:
        """Return the signed frame of a message, valid only for the given peer."""
        body = self._encode(message)
        signature = self._signer.sign(self._bytes_to_sign(self._name, peer, body))
        return self._encode(Frame(FRAME_VERSION, self._chain_prefix, self._name, body, signature))

    def signature(self, message: Message, peer: str) -> bytes:
        """Return the bare signature of a message for a peer, which may be this replica."""
        return self._signer.sign(self._bytes_to_sign(self._name, peer, self._encode(message)))

    def vouches(self, sender: str, receiver: str, message: Message, signature: bytes) -> bool:
        """Return whether `sender` signed this message for `receiver`.

        This lets a third party verify a relayed message.
        """
        signed = self._bytes_to_sign(sender, receiver, self._encode(message))
        return self._verifier.verify(sender, signed, signature)

    def open(self, peer: str, data: bytes, known: Collection[str]) -> Message | Suspect:
        """Return the message in a frame, or a `Suspect` if the frame is invalid.

        Args:
            peer: The peer whose connection delivered the frame.
            known: Names of the permitted senders.
        """
        if len(data) > FRAME_MAX:
            return Suspect(peer, Reason.OVERSIZED, data[:EVIDENCE_MAX])
        try:
            frame = self._open(data)
        except msgspec.MsgspecError, UnicodeDecodeError, RecursionError:
            return Suspect(peer, Reason.MALFORMED, data[:EVIDENCE_MAX])
        # ours: require the canonical encoding. MessagePack has longer encodings of the same value,
        # and corruption can produce one.
        if frame.version != FRAME_VERSION or self._encode(frame) != data:
            return Suspect(peer, Reason.MALFORMED, data[:EVIDENCE_MAX])
        if frame.chain != self._chain_prefix:
            return Suspect(peer, Reason.FOREIGN_CHAIN, data[:EVIDENCE_MAX])
        if frame.sender not in known:
            return Suspect(peer, Reason.UNKNOWN_SENDER, data[:EVIDENCE_MAX])
        signed = self._bytes_to_sign(frame.sender, self._name, frame.body)
        if frame.sender != peer or not self._verifier.verify(peer, signed, frame.signature):
            return Suspect(peer, Reason.FORGED, data[:EVIDENCE_MAX])
        try:
            message: Message = self._decode(frame.body)
        except msgspec.MsgspecError, UnicodeDecodeError, RecursionError:
            return Suspect(peer, Reason.MALFORMED, data[:EVIDENCE_MAX])
        return message

    def read_unverified(self, data: bytes) -> Message | None:
        """Return the message in a frame that `open` found forged, or None if it is malformed."""
        try:
            message: Message = self._decode(self._open(data).body)
        except msgspec.MsgspecError, UnicodeDecodeError, RecursionError:
            return None
        return message

    def _bytes_to_sign(self, sender: str, receiver: str, body: bytes) -> bytes:
        """Return `build_signed_bytes(...)` for this chain, using the cached prefix."""
        prefix = self._prefixes.get((sender, receiver))
        if prefix is None:
            prefix = self._prefixes[sender, receiver] = build_signed_bytes(
                self.chain, sender, receiver
            )
        return prefix + body


def build_signed_bytes(chain: bytes, sender: str, receiver: str, body: bytes = b"") -> bytes:
    """Return the bytes to sign. Names contain no NUL byte, so the encoding is unambiguous."""
    names = (sender.encode(), b"\x00", receiver.encode(), b"\x00")
    return b"".join((_TAG, chain, *names, body))


def body_of(data: bytes) -> bytes:
    """Return the encoded message in the bytes from `build_signed_bytes`."""
    return data[len(_TAG) + CHAIN_ID_BYTES :].split(b"\x00", 2)[-1]


def signature_of(data: bytes) -> bytes:
    """Return the signature of a frame that `Framing.open` has accepted."""
    return _read(data).signature


_read = msgspec.msgpack.Decoder(Frame).decode
