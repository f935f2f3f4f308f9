"""Random numbers for all members of a slot at once, as hashes of (seed, slot, participant).

A member's numbers depend neither on the other members nor on their order, and involve no floats.
"""

from hashlib import sha256
from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    from collections.abc import Iterable

    from numpy.typing import NDArray

    from gridpact.core.quantize import IntArray

_HALF_BITS, _HALF_MASK = np.uint64(32), np.uint64(2**32 - 1)


def hash_members(tag: bytes, seed: int, start_s: int, ids: Iterable[bytes]) -> NDArray[np.uint64]:
    """Return each participant's `tagged_hash` as four big-endian words, with shape (4, ids)."""
    prefix = bytes([len(tag)]) + tag + seed.to_bytes(8, "big") + start_s.to_bytes(8, "big")
    begin, digests = sha256(prefix).copy, []
    for name in ids:
        hasher = begin()
        hasher.update(name)
        digests.append(hasher.digest())
    return np.frombuffer(b"".join(digests), ">u8").reshape(-1, 4).T.astype(np.uint64, order="C")


def draw(words: NDArray[np.uint64], choices: IntArray | int) -> IntArray:
    """Map each random 64-bit word to an integer from 0 to `choices` - 1.

    The result is word x choices // 2^64, whose bias is at most `choices` / 2^64. `choices` must be
    below 2^32.
    """
    factor = np.asarray(choices, np.uint64)
    # Multiply by halves, because the full product does not fit 64 bits.
    carry = (words & _HALF_MASK) * factor >> _HALF_BITS
    drawn: IntArray = ((words >> _HALF_BITS) * factor + carry >> _HALF_BITS).astype(np.int64)
    return drawn
