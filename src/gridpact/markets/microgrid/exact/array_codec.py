"""Compact canonical encoding of integer arrays (frame-of-reference coding).

A column is its minimum (8 bytes, little-endian, signed), a width w of 0..8 bytes, and each number's
offset from the minimum in w bytes, little-endian. The width is the smallest that fits all offsets.
Unlike varints, fixed widths can be decoded a whole column at a time.
"""

from math import prod
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import invariant

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray

HEAD = 9
"""Size of a column's header, in bytes."""
SIZE_MAX = 2**62
"""Exclusive bound on the magnitude of packed numbers, so that differences fit 64 bits."""


def pack(columns: IntArray) -> bytes:
    """Encode each row of the first axis as one column; magnitudes must be below 2^62."""
    return b"".join(map(_pack_column, columns))


def _pack_column(column: IntArray) -> bytes:
    minimum, maximum = int(column.min()), int(column.max())
    invariant(minimum > -SIZE_MAX and maximum < SIZE_MAX, f"{minimum}..{maximum} cannot be packed")
    width = -(-(maximum - minimum).bit_length() // 8)
    offsets = np.ascontiguousarray(column.reshape(-1) - minimum).astype("<i8").view(np.uint8)
    digits = offsets.reshape(-1, 8)[:, :width]
    return minimum.to_bytes(8, "little", signed=True) + bytes([width]) + digits.tobytes()


def unpack(data: bytes, shape: tuple[int, ...]) -> IntArray | None:
    """Decode an array of this shape; return None if the bytes are not canonical."""
    count = prod(shape[1:])
    digits = np.zeros((shape[0], count, 8), np.uint8)
    heads: list[tuple[int, int]] = []
    start = 0
    for column in digits:
        head = data[start : start + HEAD]
        start += HEAD
        if len(head) < HEAD or head[8] > 8 or len(data) < start + head[8] * count:
            return None
        width = head[8]
        heads.append((int.from_bytes(head[:8], "little", signed=True), width))
        if width:
            read = np.frombuffer(data, np.uint8, width * count, start)
            column[:, :width] = read.reshape(count, width)
        start += width * count
    offsets = digits.view("<i8").reshape(shape[0], count)
    if start != len(data) or not _is_canonical(offsets, heads):
        return None
    minima = np.array([head[0] for head in heads], np.int64)
    values: IntArray = offsets + minima[:, np.newaxis]
    return values.reshape(shape)


def _is_canonical(offsets: IntArray, heads: list[tuple[int, int]]) -> bool:
    """Return whether each column has a zero offset, a minimal width and values in range.

    A 64-bit offset that is negative as a signed number fails the zero-offset check.
    """
    lows, highs = offsets.min(axis=1).tolist(), offsets.max(axis=1).tolist()
    return all(
        low == 0
        and -(-high.bit_length() // 8) == width
        and abs(minimum) < SIZE_MAX
        and minimum + high < SIZE_MAX
        for low, high, (minimum, width) in zip(lows, highs, heads, strict=True)
    )
