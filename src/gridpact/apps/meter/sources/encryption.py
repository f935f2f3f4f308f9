"""Decryption of DLMS general-glo-ciphering messages (AES-128-GCM, IEC 62056-5-3)."""

from typing import Annotated

from msgspec import Meta

from gridpact.apps.meter.factor import ScaledSource
from gridpact.apps.meter.sources.decoder import DecodeError

HexKey = Annotated[str, Meta(pattern=r"^([0-9a-fA-F]{32})?\Z")]
CIPHERED = b"\xdb\x08"
"""Start of an encrypted message: its tag and the length of the meter's system title."""
WRONG_KEY = "`key` in [source] does not decrypt it. Compare it with the grid operator's key"
_TITLE_END = 10
_AUTHENTICATED, _ENCRYPTED = 0x10, 0x20
_TAG_BYTES = 12


class Keys(ScaledSource, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """A source whose meter may encrypt its messages, with the keys in hexadecimal."""

    key: HexKey = ""
    """Encryption key (GUEK)."""
    authentication_key: HexKey = ""
    """Authentication key (GAK). Without it, the tag of a message is not verified."""

    def __repr__(self) -> str:
        return f"{type(self).__name__}(...)"  # Keys must not reach logs.


def read_length(data: bytes, offset: int) -> tuple[int, int]:
    """Decode a variable-length A-XDR length; return it and the offset after it."""
    first = int.from_bytes(data[offset : offset + 1])
    if first < 0x80:
        return first, offset + 1
    end = offset + 1 + (first & 0x7F)
    return int.from_bytes(data[offset + 1 : end]), end


def ciphered_size(message: bytes) -> int:
    """Return the total size that the header of an encrypted message declares, in bytes."""
    return sum(read_length(message, _TITLE_END))


def decrypt(message: bytes, keys: Keys) -> bytes:
    """Decrypt a message. Unless its tag is verified, a wrong key yields random bytes.

    Raises:
        DecodeError: the message is incomplete, the key is missing, or the tag is wrong.
    """
    from cryptography.exceptions import InvalidTag
    from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

    length, start = read_length(message, _TITLE_END)
    if length < 5 + _TAG_BYTES or len(message) != start + length:
        raise DecodeError("a part of it is missing. Check the cable and the adapter")
    if not keys.key:
        raise DecodeError("it is encrypted. Set `key` in [source] to the grid operator's key")
    security = message[start]
    if not security & _ENCRYPTED:
        raise DecodeError(f"its security mode {security:#04x} is not supported")
    nonce = message[2:_TITLE_END] + message[start + 1 : start + 5]
    ciphertext, tag = message[start + 5 :], b""
    if security & _AUTHENTICATED:
        ciphertext, tag = ciphertext[:-_TAG_BYTES], ciphertext[-_TAG_BYTES:]
    aes = algorithms.AES128(bytes.fromhex(keys.key))
    if not (tag and keys.authentication_key):
        # GCM encrypts in counter mode from block 2; block 1 only serves the tag.
        return Cipher(aes, modes.CTR(nonce + (2).to_bytes(4))).decryptor().update(ciphertext)
    decryptor = Cipher(aes, modes.GCM(nonce, tag, min_tag_length=_TAG_BYTES)).decryptor()
    decryptor.authenticate_additional_data(
        bytes([security]) + bytes.fromhex(keys.authentication_key)
    )
    try:
        return decryptor.update(ciphertext) + decryptor.finalize()
    except InvalidTag as error:
        raise DecodeError(
            "its authentication tag is wrong. Check `key` and `authentication_key` in [source], "
            "then the cable"
        ) from error
