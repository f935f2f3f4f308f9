"""The keyed hash from which the salts of a member's entries are derived."""

from collections.abc import Callable
from functools import lru_cache
from hashlib import sha256


@lru_cache(maxsize=2**14)
def hmac_of(secret: bytes) -> Callable[[bytes], bytes]:
    """Return an HMAC-SHA256 function with precomputed pads for a key of at most 64 bytes."""
    padded = secret.ljust(64, b"\x00")
    inner = sha256(bytes(byte ^ 0x36 for byte in padded))
    outer = sha256(bytes(byte ^ 0x5C for byte in padded))

    def digest(data: bytes) -> bytes:
        hashed, keyed = inner.copy(), outer.copy()
        hashed.update(data)
        keyed.update(hashed.digest())
        return keyed.digest()

    return digest
