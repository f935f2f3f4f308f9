"""Traces: what a replica began with, what it was given, and what it did, so that it does it again.

A trace begins with a mark and an `Origin`; then comes a `Step` for each event, in order, and an
`End` when the host was closed. Each of them is a frame with its length and checksums, so that a
crash leaves a whole trace but for the last frame. A step holds what the signer and the verifier
answered: playing it needs no key. Here are bytes only; who writes has the file and the clock.

`replica_of` is how validators make their replicas too: what is played is what ran.
"""

from __future__ import annotations

import hashlib
import struct
import zlib
from collections.abc import Iterator

import msgspec

from gridpact.consensus.engines import REPLICA_ENGINES, protocol_of
from gridpact.consensus.protocol import Origin
from gridpact.consensus.state_machine import (
    Decide,
    Effect,
    Event,
    Finality,
    Replica,
    Signer,
    Verifier,
)
from gridpact.core.errors import InputError, Problem

TRACE = "trace"
"""Name of the first trace in a validator's folder; each start makes one more, `trace-1` and on."""
DIGEST_BYTES = 8
"""Enough to see a difference; nobody gains by a collision."""
_MARK = b"gridpact trace 1\n"
_SIZES = struct.Struct("<II")
"""Length of a frame's body and its checksum."""
_CHECK = struct.Struct("<I")
"""Checksum of those two: what is cut off is told from what is damaged."""


class Step(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=1):
    """One event and what came of it."""

    now_ms: int
    event: Event | None
    """None: the replica was started."""
    signatures: list[bytes]
    """That the signer gave, in order."""
    verdicts: list[bool]
    """Of the verifier, in order."""
    digests: list[bytes] | None
    """Of each effect, in order; None: the step raised something."""


class End(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=2):
    """The host was closed."""

    state: bytes
    """See `ConsensusProtocol.state_hash`."""


_encode = msgspec.msgpack.Encoder().encode
_origin = msgspec.msgpack.Decoder(Origin).decode
_frame = msgspec.msgpack.Decoder(Step | End).decode


def replica_of(origin: Origin, signer: Signer, verifier: Verifier) -> Replica:
    """Make the replica that begins so."""
    return protocol_of(origin.kind).replica(origin, signer, verifier)


class _Unproved(msgspec.Struct, frozen=True, array_like=True, tag="Decide"):
    """A `Decide` as it was written before decisions carried proofs: old traces have its digest."""

    height: int
    payload: bytes
    finality: Finality


class _Proved(_Unproved, frozen=True, array_like=True, tag="Decide"):
    """The same with a proof."""

    proof: bytes


def digest(effect: Effect) -> bytes:
    """Tell one effect from another; of a `Decide` old traces do not know who acknowledged."""
    said: Effect | _Unproved = effect
    if type(effect) is Decide:
        plain = effect.height, effect.payload, effect.finality
        said = _Proved(*plain, effect.proof) if effect.proof else _Unproved(*plain)
    return hashlib.sha256(_encode(said)).digest()[:DIGEST_BYTES]


def begin_bytes(origin: Origin) -> bytes:
    """Return how a trace begins."""
    return _MARK + frame_bytes(origin)


def frame_bytes(frame: Origin | Step | End) -> bytes:
    """Return the bytes of one step, or of the end."""
    body = _encode(frame)
    sizes = _SIZES.pack(len(body), zlib.crc32(body))
    return b"".join((sizes, _CHECK.pack(zlib.crc32(sizes)), body))


def read_trace(data: bytes | memoryview, where: str) -> tuple[Origin, Iterator[Step | End]]:
    """Read a trace; a last frame that was cut is left out.

    Args:
        where: name of the trace, for messages.
    Raises:
        InputError: no trace, or a damaged one; the latter also while the frames are read.
    """
    view = memoryview(data)
    if view[: len(_MARK)] != _MARK:
        text = (
            "is no trace that this release reads; name a file `trace` of a validator, and "
            "remove it when it is empty"
        )
        raise InputError([Problem(where, text)])
    bodies = _bodies(view, where)
    place, body = next(bodies, (len(_MARK), memoryview(b"")))
    try:
        origin = _origin(body)
        if origin.kind not in REPLICA_ENGINES:
            known = ", ".join(REPLICA_ENGINES)
            raise _damaged(where, place, f"{origin.kind!r} is not one of: {known}")
        stored = msgspec.convert(origin.stored, protocol_of(origin.kind).stored)
    except msgspec.MsgspecError as error:
        raise _damaged(where, place, str(error)) from error
    return msgspec.structs.replace(origin, stored=stored), _frames(bodies, where)


def _frames(bodies: Iterator[tuple[int, memoryview]], where: str) -> Iterator[Step | End]:
    for place, body in bodies:
        try:
            yield _frame(body)
        except (msgspec.MsgspecError, UnicodeDecodeError) as error:
            raise _damaged(where, place, str(error)) from error


def _bodies(data: memoryview, where: str) -> Iterator[tuple[int, memoryview]]:
    """Give place and body of every whole frame."""
    place = len(_MARK)
    while (first := place + _SIZES.size + _CHECK.size) <= len(data):
        size, checksum = _SIZES.unpack_from(data, place)
        (check,) = _CHECK.unpack_from(data, place + _SIZES.size)
        if zlib.crc32(data[place : place + _SIZES.size]) != check:
            raise _damaged(where, place, "wrong checksum")
        body = data[first : first + size]
        if len(body) < size:
            return
        if zlib.crc32(body) != checksum:
            raise _damaged(where, first, "wrong checksum")
        yield place, body
        place = first + size


def _damaged(where: str, place: int, why: str) -> InputError:
    text = f"damaged at byte {place}: {why}; copy it again from its validator, or leave it out"
    return InputError([Problem(where, text)])
