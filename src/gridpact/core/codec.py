"""Canonical encoding, in which each value has exactly one byte string and so one hash.

Values are MessagePack arrays of signed 64-bit integers, bytes and ASCII text. MessagePack decoders
also accept longer forms of the same number and drop surplus fields, so `decode` re-encodes its
result and compares. Hashed data contain no floats, maps or default values.
"""

import hashlib
import re
from typing import Annotated, Any

import msgspec
from msgspec import Meta

from gridpact.core.errors import GridpactError
from gridpact.core.units import INT64_MAX, INT64_MIN, QUANTITY_MAX

Int64 = Annotated[int, Meta(ge=INT64_MIN, le=INT64_MAX)]
"""Any integer that can be encoded."""
Natural = Annotated[int, Meta(ge=0, le=INT64_MAX)]
"""A non-negative count, time or amount."""
Quantity = Annotated[int, Meta(ge=0, le=QUANTITY_MAX)]
"""A price or an energy of one order, reading or tariff: below 2^31."""
SignedQuantity = Annotated[int, Meta(ge=-QUANTITY_MAX, le=QUANTITY_MAX)]
"""A price that may be below zero."""
PositiveQuantity = Annotated[int, Meta(ge=1, le=QUANTITY_MAX)]
Hash = Annotated[bytes, Meta(min_length=32, max_length=32)]
"""A SHA-256 digest."""
PublicKey = Annotated[bytes, Meta(min_length=32, max_length=32)]
"""An Ed25519 verify key."""
Name = Annotated[str, Meta(pattern=r"^[a-z0-9][a-z0-9._-]{0,47}\Z")]
"""Identifier of a party, meter, market or region: lower case ASCII, at most 48 characters."""
Text = Annotated[str, Meta(max_length=200, pattern=r"^[ -~]*\Z")]
"""Human-readable printable ASCII, at most 200 characters."""


class Wire(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    """Base of everything that is encoded canonically. Subclasses have no default values."""


def plus[WireType: Wire](value: WireType, **more: int) -> WireType:
    """Return a copy of `value` with the given numbers added to its fields."""
    sums = {name: getattr(value, name) + number for name, number in more.items()}
    return msgspec.structs.replace(value, **sums)


class CodecError(GridpactError):
    """Bytes that are not the canonical encoding of the expected type."""


_BEYOND_64 = re.compile(rb"\xcf[\x80-\xff]")
"""Prefix of MessagePack integers from 2^63 on. Other data can contain the same bytes, so a match is
confirmed by decoding."""
_DIGITS_TO_ZERO = bytes.maketrans(b"123456789", b"000000000")
_LONG_NUMBER = b"0" * len(str(INT64_MAX))
_encoder = msgspec.msgpack.Encoder()
_decoders: dict[type, msgspec.msgpack.Decoder[Any]] = {}


def encode(value: Wire) -> bytes:
    """Encode `value` into its canonical bytes.

    Raises:
        CodecError: a number is outside signed 64 bits.
    """
    try:
        data = _encoder.encode(value)
    except OverflowError as error:
        raise CodecError(
            f"{type(value).__name__} contains a number that does not fit in 64 bits"
        ) from error
    # Searching for the integer is several times as fast as searching for the one-byte string.
    if (
        0xCF in data
        and _BEYOND_64.search(data)
        # Long lists of times and hashes often match by chance. Ruling out numbers of 19 digits is
        # several times as fast as walking through all items.
        and _LONG_NUMBER in msgspec.json.encode(value).translate(_DIGITS_TO_ZERO)
        and _exceeds_int64(msgspec.msgpack.decode(data))
    ):
        raise CodecError(f"{type(value).__name__} contains a number that does not fit in 64 bits")
    return data


def encode_small(value: Wire) -> bytes:
    """Encode like `encode`, but skip the check for numbers beyond signed 64 bits."""
    return _encoder.encode(value)


def _exceeds_int64(items: list[object]) -> bool:
    """Return whether any number in nested lists exceeds the signed 64-bit range."""
    for item in items:
        if type(item) is int:
            if item > INT64_MAX:
                return True
        elif type(item) is list and _exceeds_int64(item):
            return True
    return False


def decode[WireType: Wire](wire_type: type[WireType], data: bytes) -> WireType:
    """Decode the value that `data` canonically encodes.

    Raises:
        CodecError: wrong shape, a value out of range, surplus bytes or fields, or a longer form
            than `encode` would give.
    """
    decoder = _decoders.get(wire_type)
    if decoder is None:
        decoder = msgspec.msgpack.Decoder(wire_type)
        _decoders[wire_type] = decoder
    try:
        value: WireType = decoder.decode(data)
        reencoded = _encoder.encode(value)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError, OverflowError) as error:
        raise CodecError(f"not a {wire_type.__name__}: {error}") from error
    if reencoded != data:
        raise CodecError(f"not the canonical encoding of a {wire_type.__name__}")
    return value


def sha256(data: bytes) -> bytes:
    """Return the SHA-256 digest of `data`; the ledger uses no other hash function."""
    return hashlib.sha256(data).digest()


def tagged_hash(tag: bytes, data: bytes) -> bytes:
    """Return the SHA-256 digest of `data` with a domain separation tag.

    The tag is length-prefixed, so the boundary between tag and data is unambiguous.
    """
    return hashlib.sha256(len(tag).to_bytes(1, "big") + tag + data).digest()
