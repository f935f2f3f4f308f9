"""The working state: keys to values, double-entry accounts, drafts that apply whole or not at all.

Every leaf of the state map is `sha256(salt || value)`. Public values have no salt; personal ones
are salted, so that the tree can be published and a forgotten value cannot be guessed back. The
kernel knows accounts and nothing else of what the values mean.
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum
from functools import lru_cache
from typing import ClassVar

import msgspec

from gridpact.core.codec import (
    CodecError,
    Hash,
    Int64,
    Natural,
    Wire,
    WireType,
    encode,
    encode_small,
    sha256,
)
from gridpact.core.errors import InvariantError
from gridpact.core.units import INT64_MAX, INT64_MIN
from gridpact.ledger.kernel.trees import Frontier, leaf_hash, merkle_root


class Account(Wire, frozen=True):
    """Money of one party. The rule of all modes is available >= -limit."""

    NO_LIMIT: ClassVar[int] = -1
    """Limit of an account that may go below zero as far as it must."""
    DEBT_MAX: ClassVar[int] = 2**62
    """As far as orders may bring it there: the rest of the 64 bits is for settlement, which nobody
    may be able to stop by owing too much."""

    mode: Natural
    limit_nano: Int64
    """0 for prepaid, n for a credit limit, NO_LIMIT for postpaid."""
    available_nano: Int64
    """Free to use; below zero it is a receivable that the next deposit pays."""
    escrow_nano: Natural
    """Held for open orders and contracts."""

    def can_hold(self, amount_nano: int) -> bool:
        """Whether `amount_nano` may move from available to escrow."""
        limit = self.DEBT_MAX if self.limit_nano == self.NO_LIMIT else self.limit_nano
        return self.available_nano - amount_nano >= -limit


class Secret(Wire, frozen=True):
    """A member's secret, from which the salts of everything derived about it come."""

    secret: Hash


class Privacy(Enum):
    """Who may read a namespace's values."""

    PUBLIC = "public"
    """everybody; no salt."""
    OWNED = "owned"
    """the owner named by the key's second part; salted from the owner's secret."""
    SEALED = "sealed"
    """whoever has the payload it came from; the payload's salt serves."""


@dataclass(frozen=True, slots=True)
class Namespace:
    """One kind of key, `<name>/...`, and what its values are."""

    name: str
    wire_type: type[Wire]
    privacy: Privacy
    group: Callable[[str], str] | None = None
    """Name of the set that a key is listed in, so that barriers find what they work on."""


class Entry(msgspec.Struct, frozen=True, gc=False):
    """A value with its salt."""

    value: Wire
    salt: bytes
    """Empty for public values."""
    phase: int
    """Number of the phase in which it was written; an owned value written again in the same
    phase has the same salt."""
    encoded: bytes
    """Canonical bytes of the value: the map, the store and archives all need them."""

    def content(self) -> bytes:
        """Return what the state map holds under the key: sha256(salt || canonical value)."""
        return sha256(self.salt + self.encoded)


class Leg(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """One side of a posting set."""

    account: str
    available_nano: int
    escrow_nano: int


class Document(msgspec.Struct, frozen=True, gc=False):
    """A personal record that is not state: a bill line. Its salted hash is in a bill's tree."""

    owner: str
    series: str
    index: int
    salt: bytes
    data: bytes


class Event(msgspec.Struct, frozen=True, gc=False):
    """What became of something that waited for a barrier."""

    subject: str
    verdict: int


class AmountOverflowError(Exception):
    """A posting would leave the signed 64-bit range; the kernel turns it into a verdict."""


def account_key(party: str) -> str:
    """Name the state key of a party's account."""
    return f"account/{party}"


def system_key(name: str) -> str:
    """Name the state key of an account without an owner: bank, grid, fund, network.<region>."""
    return f"system/{name}"


def secret_key(party: str) -> str:
    """Name the state key of a party's secret."""
    return f"secret/{party}"


def owner_of(key: str) -> str:
    """Return the party that an owned key belongs to: its second part."""
    return key.split("/", 2)[1]


class State:
    """All entries, with the groups that the namespaces ask for. Only `Draft.commit` changes it."""

    def __init__(self, namespaces: Iterable[Namespace]) -> None:
        self.namespaces = {namespace.name: namespace for namespace in namespaces}
        self.entries: dict[str, Entry] = {}
        self._groups: dict[str, dict[str, None]] = {}

    def namespace(self, key: str) -> Namespace:
        """Return the namespace that `key` belongs to; KeyError when there is none."""
        return self.namespaces[key.partition("/")[0]]

    def group(self, name: str) -> Iterable[str]:
        """Return the keys listed under `name`, in arbitrary order."""
        return self._groups.get(name, ())

    def draft(self, phase: int) -> Draft:
        """Begin a transaction, given the number of the current phase."""
        return Draft(self, phase)

    def put(self, key: str, entry: Entry) -> None:
        """Set one entry and list its key."""
        self.entries[key] = entry
        group_of = self.namespace(key).group
        if group_of is not None:
            self._groups.setdefault(group_of(key), {})[key] = None

    def apply(
        self, writes: Mapping[str, Entry | None], listed: Mapping[str, Mapping[str, bool]]
    ) -> None:
        """Set and remove entries.

        Args:
            listed: by group, whether each key that was written is listed in it afterwards.
        """
        entries = self.entries
        for key, entry in writes.items():
            if entry is None:
                entries.pop(key, None)
            else:
                entries[key] = entry
        for name, keys in listed.items():
            members = self._groups.setdefault(name, {})
            for key, present in keys.items():
                if present:
                    members[key] = None
                else:
                    members.pop(key, None)
            if not members:
                del self._groups[name]


class Draft:
    """What one transaction would do. Nothing of it is in the state before `commit`.

    Handlers read and write through a draft, so a refusal at any point changes nothing.
    """

    __slots__ = ("_departed", "_listed", "documents", "events", "legs", "phase", "state", "writes")

    def __init__(self, state: State, phase: int) -> None:
        self.state = state
        self.phase = phase
        """Number of the current phase; a barrier raises it."""
        self.writes: dict[str, Entry | None] = {}
        self.legs: list[Leg] = []
        self.documents: list[Document] = []
        self.events: list[Event] = []
        self._listed: dict[str, dict[str, bool]] = {}
        self._departed: dict[str, bytes] = {}
        """Secrets that this draft removes; they still salt the postings it made before."""

    def fork(self) -> Draft:
        """Return a draft that goes on from here, of which nothing comes back."""
        copy: Draft = self.state.draft(self.phase)
        copy.writes = dict(self.writes)
        copy._listed = {name: dict(keys) for name, keys in self._listed.items()}
        copy._departed = dict(self._departed)
        return copy

    def entry(self, key: str) -> Entry | None:
        """Return the entry as this draft leaves it."""
        if key in self.writes:
            return self.writes[key]
        return self.state.entries.get(key)

    def get(self, key: str, wire_type: type[WireType]) -> WireType | None:
        """Return the value under `key`, or None.

        Raises:
            InvariantError: the value has another type; a bug in the keys.
        """
        writes = self.writes  # as `entry`, written out: nothing is called more often
        entry = writes[key] if key in writes else self.state.entries.get(key)
        if entry is None:
            return None
        value = entry.value
        if not isinstance(value, wire_type):
            raise InvariantError(f"{key} is a {type(value).__name__}, not a {wire_type.__name__}")
        return value

    def require(self, key: str, wire_type: type[WireType]) -> WireType:
        """Return the value under `key`, which must be there.

        Raises:
            InvariantError: it is not.
        """
        value = self.get(key, wire_type)
        if value is None:
            raise InvariantError(f"{key} is missing from the state")
        return value

    def group(self, name: str) -> list[str]:
        """Return the keys listed under `name` as this draft leaves them, sorted."""
        keys = set(self.state.group(name))
        for key, present in self._listed.get(name, {}).items():
            (keys.add if present else keys.discard)(key)
        return sorted(keys)

    def put(self, key: str, value: Wire, salt: bytes = b"") -> None:
        """Write one value; `salt` is given for sealed namespaces only.

        Raises:
            AmountOverflowError: a number of it would leave 64 bits.
            InvariantError: the salt does not fit the namespace.
        """
        namespace = self.state.namespace(key)
        privacy = namespace.privacy
        if (privacy is Privacy.SEALED) != bool(salt):
            raise InvariantError(f"{key}: salt does not fit {privacy}")
        if privacy is Privacy.OWNED:
            before = self.entry(key)
            if before is not None and before.phase == self.phase:
                salt = before.salt
            else:
                salt = self.derived_salt(owner_of(key), key)
        self.writes[key] = Entry(value, salt, self.phase, check_range(value))
        if namespace.group is not None:
            self._listed.setdefault(namespace.group(key), {})[key] = True

    def replace(self, key: str, value: Wire) -> None:
        """Write a public value that is in no group and whose numbers are known to be in range."""
        self.writes[key] = Entry(value, b"", self.phase, encode_small(value))

    def delete(self, key: str) -> None:
        """Remove one entry."""
        held = self.entry(key)
        if held is not None and isinstance(held.value, Secret):
            self._departed[owner_of(key)] = held.value.secret
        self.writes[key] = None
        group_of = self.state.namespace(key).group
        if group_of is not None:
            self._listed.setdefault(group_of(key), {})[key] = False

    def put_or_delete(self, key: str, value: Wire | None) -> None:
        """Write a value, or remove what is left of one that is no more."""
        if value is not None:
            self.put(key, value)
        elif self.entry(key) is not None:
            self.delete(key)

    def derived_salt(self, owner: str, purpose: str) -> bytes:
        """Compute HMAC-SHA256(owner's secret, purpose || phase number).

        Nobody without the secret can try values against the commitment.
        """
        return self._salted(self.require(secret_key(owner), Secret).secret, purpose)

    def _salted(self, secret: bytes, purpose: str) -> bytes:
        return hmac_of(secret)(purpose.encode() + self.phase.to_bytes(8, "big"))

    def post(self, *legs: Leg) -> None:
        """Move money. A set that does not sum to zero cannot be posted.

        Raises:
            InvariantError: the set does not balance, or an escrow would go below zero.
            AmountOverflowError: an amount or a balance would leave 64 bits, or a balance would
                when its escrow comes back.
        """
        balance = 0
        moved: dict[str, Account] = {}
        for leg in legs:
            balance += leg.available_nano + leg.escrow_nano
            account = moved.get(leg.account) or self.require(leg.account, Account)
            available = account.available_nano + leg.available_nano
            escrow = account.escrow_nano + leg.escrow_nano
            amounts = (leg.available_nano, leg.escrow_nano, available, escrow, available + escrow)
            if min(amounts) < INT64_MIN or max(amounts) > INT64_MAX:
                raise AmountOverflowError(leg.account)
            if escrow < 0:
                raise InvariantError(f"escrow of {leg.account} would be {escrow} nano")
            moved[leg.account] = Account(account.mode, account.limit_nano, available, escrow)
        if balance:
            raise InvariantError(f"postings do not balance: {legs}")
        for key, account in moved.items():
            self.put(key, account)
        self.legs.extend(legs)

    def append(self, owner: str, series: str, index: int, value: Wire) -> bytes:
        """Keep a personal record beside the state; return salt and record, for a tree over them."""
        salt = self.derived_salt(owner, f"{series}/{index}")
        data = check_range(value)
        self.documents.append(Document(owner, series, index, salt, data))
        return salt + data

    def extend(
        self, owner: str, series: str, count: int, frontier: Sequence[bytes], values: Sequence[Wire]
    ) -> list[bytes]:
        """Keep more personal records of a series beside the state.

        Args:
            series: state key of the value that commits to them.
            count: of the records that are there.
            frontier: subtree hashes of the tree over those.
        Returns:
            The subtree hashes after them, for the value that commits to the series.
        """
        tree = Frontier(count, tuple(frontier))
        for index, value in enumerate(values, start=count):
            tree = tree.append(leaf_hash(self.append(owner, series, index, value)))
        return list(tree.hashes)

    def archive(self, keys: Iterable[str]) -> bytes:
        """Remove entries, and return a root over what they held, in this order."""
        leaves = []
        for key in keys:
            entry = self.entry(key)
            if entry is not None:
                leaves.append(leaf_hash(key.encode() + b"\x00" + entry.content()))
            self.delete(key)
        return merkle_root(leaves)

    def postings_hash(self, purpose: bytes) -> bytes:
        """Commit to all legs, for the receipt; empty without legs.

        Each leg is hashed with a salt of its owner, so a receipt tells nobody an amount and a
        member can show its own. `purpose` is the transaction's id.
        """
        if not self.legs:
            return b""
        commitments = []
        what = "posting/" + purpose.hex()
        for leg in self.legs:
            salt = b""
            if not leg.account.startswith("system/"):
                owner = owner_of(leg.account)
                secret = self._departed.get(owner)
                salt = self._salted(secret, what) if secret else self.derived_salt(owner, what)
            commitments.append(sha256(salt + msgspec.msgpack.encode(leg)))
        return sha256(b"".join(commitments))

    def commit(self) -> None:
        """Make the state what this draft says."""
        self.state.apply(self.writes, self._listed)
        if self._departed:
            hmac_of.cache_clear()  # or who is forgotten would stay in memory


@lru_cache(maxsize=2**14)
def hmac_of(secret: bytes) -> Callable[[bytes], bytes]:
    """Return HMAC-SHA256 under a secret of 64 bytes at most, whose own blocks are hashed once."""
    padded = secret.ljust(64, b"\x00")
    inner = hashlib.sha256(bytes(byte ^ 0x36 for byte in padded))
    outer = hashlib.sha256(bytes(byte ^ 0x5C for byte in padded))

    def digest(data: bytes) -> bytes:
        hashed, keyed = inner.copy(), outer.copy()
        hashed.update(data)
        keyed.update(hashed.digest())
        return keyed.digest()

    return digest


def check_range(value: Wire) -> bytes:
    """Encode a value that is about to be kept.

    Raises:
        AmountOverflowError: a sum in it has left 64 bits.
    """
    try:
        return encode(value)
    except CodecError as error:
        raise AmountOverflowError(str(error)) from error
