"""Salted hashes of a member's name, IBAN and VAT status, which bind its id to a person."""

from gridpact.core.codec import Hash, Name, Natural, Wire, sha256

IDENTITY = "identity"
IDENTITY_CHANGE = "identity-change"
IDENTITIES_SINCE = 10
"""First rules version with the hashes."""
FIELDS = ("name", "iban", "vat")


class RecordIdentity(Wire, frozen=True):
    """Records the hashes of a member's name, IBAN and VAT status."""

    owner: Name
    submitted_ms: Natural


class IdentityHashes(Wire, frozen=True):
    """The hashes of a member's name, IBAN and VAT status, under a salt that the office keeps."""

    name: Hash
    iban: Hash
    vat: Hash


class Identity(IdentityHashes, frozen=True):
    """The hashes of a member's name, IBAN and VAT status, and the times since which they hold."""

    name_since_s: Natural
    iban_since_s: Natural
    vat_since_s: Natural


class IdentityChange(Wire, frozen=True):
    """The fields of a member that the latest notice of changed identities is about."""

    fields: list[Name]


def identity_key(member: str) -> str:
    """Return the state key of a member's `Identity`."""
    return f"{IDENTITY}/{member}"


def identity_change_key(member: str) -> str:
    """Return the state key of a member's `IdentityChange`."""
    return f"{IDENTITY_CHANGE}/{member}"


def hash_field(opening: bytes, text: str) -> bytes:
    """Return the hash of a field's text, whose spaces, tabs and line breaks do not count.

    >>> hash_field(bytes(32), "AT61 1904") == hash_field(bytes(32), "AT611904")
    True
    """
    return sha256(opening + encode_field(text))


def encode_field(text: str) -> bytes:
    """Return a field's text as it is hashed. XML may change white space, and so may a printer."""
    return text.encode().translate(None, b" \t\r\n")
