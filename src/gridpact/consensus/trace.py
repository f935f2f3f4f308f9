"""Trace format for the deterministic replay of a replica.

A trace holds a magic string, the version of gridpact, an `Origin`, one `Step` per event, and an
`End` if the host shut down cleanly. Each is framed with its length and checksums, so a crash can
damage only the last frame. A step records the results of the signer and the verifier, so replay
needs no keys. This module only encodes and decodes; the caller owns the file and the clock.

Validators also create their replicas with `replica_of`, so a replay runs the same code.
"""

import hashlib
import struct
import zlib
from collections.abc import Iterator
from typing import Annotated

import msgspec

from gridpact.consensus.engines import REPLICA_ENGINES, protocol_of
from gridpact.consensus.protocol import Origin
from gridpact.consensus.state_machine import (
    Decide,
    Effect,
    Event,
    Finality,
    Judge,
    Replica,
    Signer,
    Verifier,
)
from gridpact.core.errors import InputError, Problem
from gridpact.core.version import __version__

TRACE = "trace"
"""File name of a validator's first trace. Later starts write `trace-1`, `trace-2` and so on."""
DIGEST_BYTES = 8
"""Length of an effect digest. It only detects divergence and need not resist collisions."""
UNNAMED_RELEASE = "0.2.0 or earlier"
"""Stands for the version in a trace of format 1, which does not record it."""
_MAGIC, _MAGIC_1 = b"gridpact trace 2\n", b"gridpact trace 1\n"
_Version = Annotated[str, msgspec.Meta(pattern=r"^[0-9][0-9A-Za-z.+!_-]{0,39}\Z")]
_SIZES = struct.Struct("<II")
"""Length and checksum of a frame's body."""
_CHECK = struct.Struct("<I")
"""Checksum of the frame header, which distinguishes truncation from corruption."""


class Step(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=1):
    """One event and the digests of its effects."""

    now_ms: int
    event: Event | None
    """The event, or None for the call to `start`."""
    signatures: list[bytes]
    """Signatures that the signer returned, in order."""
    verdicts: list[bool]
    """Results that the verifier returned, in order."""
    digests: list[bytes] | None
    """Digest of each effect, in order; None if the step raised an exception."""


class End(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=2):
    """Marks a clean shutdown of the host."""

    state: bytes
    """Hash of the replica's final state, from `ConsensusProtocol.state_hash`."""


_encode = msgspec.msgpack.Encoder().encode
_version = msgspec.msgpack.Decoder(_Version).decode
_origin = msgspec.msgpack.Decoder(Origin).decode
_frame = msgspec.msgpack.Decoder(Step | End).decode


def replica_of(origin: Origin, signer: Signer, verifier: Verifier) -> Replica:
    """Create a replica from its initial inputs."""
    return protocol_of(origin.kind).replica(origin, signer, verifier)


class _DecideWithoutProof(msgspec.Struct, frozen=True, array_like=True, tag="Decide"):
    """The encoding of a `Decide` without a proof, kept so that old traces' digests match."""

    height: int
    payload: bytes
    finality: Finality


class _DecideWithProof(_DecideWithoutProof, frozen=True, array_like=True, tag="Decide"):
    """The encoding of a `Decide` with a proof."""

    proof: bytes


def digest(effect: Effect) -> bytes:
    """Return a short hash of an effect. `Decide.acknowledged` is excluded: old traces lack it."""
    hashed: object = effect
    if type(effect) is Decide:
        fields = effect.height, effect.payload, effect.finality
        hashed = (
            _DecideWithProof(*fields, effect.proof)
            if effect.proof
            else _DecideWithoutProof(*fields)
        )
    elif type(effect) is Judge:
        # Empty fields at the end are omitted, because old traces lack them.
        count = 5 if effect.rotated else 4 if effect.keys else 3
        hashed = ("Judge", *msgspec.structs.astuple(effect)[:count])
    return hashlib.sha256(_encode(hashed)).digest()[:DIGEST_BYTES]


def begin_bytes(origin: Origin) -> bytes:
    """Return the encoded header of a trace."""
    return _MAGIC + frame_bytes(__version__) + frame_bytes(origin)


def frame_bytes(frame: str | Origin | Step | End) -> bytes:
    """Encode one frame with its length and checksums."""
    body = _encode(frame)
    sizes = _SIZES.pack(len(body), zlib.crc32(body))
    return b"".join((sizes, _CHECK.pack(zlib.crc32(sizes)), body))


def read_trace(data: bytes | memoryview, where: str) -> tuple[Origin, Iterator[Step | End]]:
    """Read a trace, ignoring a truncated last frame.

    Args:
        where: Name of the trace, for error messages.

    Raises:
        InputError: The data is not a trace or is corrupt. The iterator also raises it on
            corruption.
    """
    _, bodies = _read_header(memoryview(data), where)
    offset, body = next(bodies, (len(_MAGIC), memoryview(b"")))
    try:
        origin = _origin(body)
        if origin.kind not in REPLICA_ENGINES:
            known = ", ".join(REPLICA_ENGINES)
            raise _corruption_error(where, offset, f"{origin.kind!r} is not one of: {known}")
        stored = msgspec.convert(origin.stored, protocol_of(origin.kind).stored)
    except msgspec.MsgspecError as error:
        raise _corruption_error(where, offset, str(error)) from error
    return msgspec.structs.replace(origin, stored=stored), _decode_frames(bodies, where)


def read_release(data: bytes | memoryview, where: str) -> str:
    """Return the version of gridpact that recorded a trace; raise like `read_trace`."""
    return _read_header(memoryview(data), where)[0]


def _read_header(view: memoryview, where: str) -> tuple[str, Iterator[tuple[int, memoryview]]]:
    """Return the recording release, and the frames from the `Origin` on."""
    bodies = _split_frames(view, where)
    if view[: len(_MAGIC_1)] == _MAGIC_1:
        return UNNAMED_RELEASE, bodies
    if view[: len(_MAGIC)] != _MAGIC:
        text = (
            "is not a trace that this release can read; pass a validator's `trace` file, "
            "or delete the file if it is empty"
        )
        raise InputError([Problem(where, text)])
    offset, body = next(bodies, (len(_MAGIC), memoryview(b"")))
    try:
        return _version(body), bodies
    except (msgspec.MsgspecError, UnicodeDecodeError) as error:
        raise _corruption_error(where, offset, str(error)) from error


def _decode_frames(bodies: Iterator[tuple[int, memoryview]], where: str) -> Iterator[Step | End]:
    for offset, body in bodies:
        try:
            yield _frame(body)
        except (msgspec.MsgspecError, UnicodeDecodeError) as error:
            raise _corruption_error(where, offset, str(error)) from error


def _split_frames(data: memoryview, where: str) -> Iterator[tuple[int, memoryview]]:
    """Yield the offset and body of every complete frame."""
    offset = len(_MAGIC)
    while (body_start := offset + _SIZES.size + _CHECK.size) <= len(data):
        size, checksum = _SIZES.unpack_from(data, offset)
        (check,) = _CHECK.unpack_from(data, offset + _SIZES.size)
        if zlib.crc32(data[offset : offset + _SIZES.size]) != check:
            raise _corruption_error(where, offset, "wrong checksum")
        body = data[body_start : body_start + size]
        if len(body) < size:
            return
        if zlib.crc32(body) != checksum:
            raise _corruption_error(where, body_start, "wrong checksum")
        yield offset, body
        offset = body_start + size


def _corruption_error(where: str, offset: int, reason: str) -> InputError:
    text = f"damaged at byte {offset}: {reason}; copy it again from its validator, or leave it out"
    return InputError([Problem(where, text)])
