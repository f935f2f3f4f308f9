"""Simulated signatures: hashes keyed with a secret that only the signer's replica holds.

They are unforgeable by construction and ten times as fast as Ed25519. The protocol tests also run
with real signatures.
"""

import hashlib

SIGNATURE_BYTES = 64
"""Length of an Ed25519 signature, so that messages have their real size."""
KEY_BYTES = 32


class KeyedSigner:
    """Signs as one replica."""

    __slots__ = ("keyed",)

    def __init__(self, key: bytes) -> None:
        self.keyed = hashlib.blake2b(key=key, digest_size=SIGNATURE_BYTES)

    def sign(self, data: bytes) -> bytes:
        """Return the keyed hash of `data`."""
        keyed = self.keyed.copy()
        keyed.update(data)
        return keyed.digest()


class Keyring:
    """Holds the keys of all replicas, provides their signers and verifies signatures.

    Args:
        secret: master secret of this run, which no replica sees.
    """

    __slots__ = ("_secret", "_signers")

    def __init__(self, secret: bytes) -> None:
        self._secret = hashlib.blake2b(secret).digest()
        self._signers: dict[str, KeyedSigner] = {}

    def signer(self, name: str) -> KeyedSigner:
        """Return the signer of a replica, which its twins share."""
        if name not in self._signers:
            key = hashlib.blake2b(name.encode(), key=self._secret, digest_size=KEY_BYTES)
            self._signers[name] = KeyedSigner(key.digest())
        return self._signers[name]

    def verify(self, sender: str, data: bytes, signature: bytes) -> bool:
        """Return whether `signature` is the keyed hash of `data` under the sender's key."""
        signer = self._signers.get(sender)
        return signer is not None and signer.sign(data) == signature

    def public_key(self, name: str) -> bytes:
        """Return the public key of a replica, which here is its name."""
        return name.encode()

    def verify_key(self, key: bytes, data: bytes, signature: bytes) -> bool:
        """Return whether `signature` is the keyed hash of `data` by the holder of a public key."""
        return self.verify(key.decode(), data, signature)
