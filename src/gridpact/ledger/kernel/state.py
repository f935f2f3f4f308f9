"""Key-value state with double-entry accounts and atomic staged writes (`Draft`).

Every leaf of the state map is `sha256(salt || value)`. Public values have no salt. Personal values
are salted, so that the tree can be published and an erased value cannot be recovered by guessing.
Apart from accounts and secrets, the kernel does not interpret values.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from hashlib import sha256
from typing import ClassVar

import msgspec

from gridpact.core.codec import CodecError, Hash, Int64, Natural, Wire, encode, encode_small
from gridpact.core.errors import InvariantError
from gridpact.core.units import INT64_MAX, INT64_MIN
from gridpact.ledger.kernel.archive import ArchivedEntry, archive_leaf
from gridpact.ledger.kernel.entries import Entries
from gridpact.ledger.kernel.namespaces import Entry as Entry  # noqa: PLC0414
from gridpact.ledger.kernel.namespaces import Namespace as Namespace  # noqa: PLC0414
from gridpact.ledger.kernel.namespaces import Privacy as Privacy  # noqa: PLC0414
from gridpact.ledger.kernel.salts import hmac_of
from gridpact.ledger.kernel.trees import Frontier, leaf_hash, merkle_root


class Account(Wire, frozen=True):
    """A party's balance. In every mode, orders must leave available >= -limit."""

    NO_LIMIT: ClassVar[int] = -1
    """Value of `limit_nano` for an account with unlimited credit."""
    DEBT_MAX: ClassVar[int] = 2**62
    """Maximum debt that orders may cause on an unlimited account. The rest of the 64-bit range is
    reserved for settlement, so that no debtor can block it with an overflow.
    """

    mode: Natural
    limit_nano: Int64
    """0 for prepaid, n for a credit limit, NO_LIMIT for postpaid."""
    available_nano: Int64
    """Spendable balance. A negative balance is a debt, which the next deposit pays off."""
    escrow_nano: Natural
    """Amount reserved for open orders and contracts."""

    def can_hold(self, amount_nano: int) -> bool:
        """Whether `amount_nano` may move from available to escrow."""
        limit = self.DEBT_MAX if self.limit_nano == self.NO_LIMIT else self.limit_nano
        return self.available_nano - amount_nano >= -limit


class Secret(Wire, frozen=True):
    """A member's secret, from which the salts of all its owned entries are derived."""

    secret: Hash


_OWNED, _SEALED = Privacy.OWNED, Privacy.SEALED
"""Aliases that avoid the slow enum attribute lookup for every write."""


class Leg(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """One account's balance changes in a double-entry posting; positive amounts credit it."""

    account: str
    available_nano: int
    escrow_nano: int


_encode_leg = msgspec.msgpack.Encoder().encode


class Document(msgspec.Struct, frozen=True, gc=False):
    """A personal record outside the state, such as a bill line, committed to by a Merkle tree."""

    owner: str
    series: str
    index: int
    salt: bytes
    data: bytes


class Event(msgspec.Struct, frozen=True, gc=False):
    """The result of a deferred transaction at its barrier."""

    subject: str
    verdict: int


class AmountOverflowError(Exception):
    """A posting would leave the signed 64-bit range; the kernel turns it into a verdict."""


def account_key(party: str) -> str:
    """Return the state key of a party's account."""
    return f"account/{party}"


def system_key(name: str) -> str:
    """Return the state key of a system account: bank, grid, fund or network.<region>."""
    return f"system/{name}"


def secret_key(party: str) -> str:
    """Return the state key of a party's secret."""
    return f"secret/{party}"


def owner_of(key: str) -> str:
    """Return the owner of an owned key, which is its second segment."""
    return key.split("/", 2)[1]


class State:
    """All entries and their group indexes. Transactions change them only by `Draft.commit`."""

    def __init__(self, namespaces: Iterable[Namespace]) -> None:
        self.namespaces = {namespace.name: namespace for namespace in namespaces}
        self.entries = Entries(self.namespaces)

    def namespace(self, key: str) -> Namespace:
        """Return the namespace that `key` belongs to; KeyError when there is none."""
        return self.namespaces[key.partition("/")[0]]

    def group(self, name: str) -> Iterable[str]:
        """Return the keys of a group in arbitrary order."""
        return self.entries.list_group(name)

    def draft(self, phase: int) -> Draft:
        """Begin a transaction in the given phase."""
        return Draft(self, phase)

    def put(self, key: str, entry: Entry) -> None:
        """Set one entry and add its key to its group."""
        self.entries.add(key, entry)

    def apply(
        self, writes: Mapping[str, Entry | None], listed: Mapping[str, Mapping[str, bool]]
    ) -> None:
        """Set entries, or remove those mapped to None.

        Args:
            listed: for each group, whether each written key belongs to it afterwards.
        """
        self.entries.apply(writes, listed)


class Draft:
    """The staged writes of one transaction, which reach the state only on `commit`.

    Handlers read and write through a draft, so a rejection at any point changes nothing.
    """

    __slots__ = (
        "_deleted_secrets",
        "_hmacs",
        "_listed",
        "archived",
        "day_cache",
        "documents",
        "events",
        "legs",
        "phase",
        "rules_version",
        "state",
        "writes",
    )

    def __init__(self, state: State, phase: int) -> None:
        self.state = state
        self.phase = phase
        """Number of the current phase; a barrier increments it."""
        self.rules_version = 0
        """Version of the rules under which a barrier moves its slots; 0 outside a barrier."""
        self.day_cache: dict[str, object] | None = None
        """Inputs that all slots of a day share, by day; None unless a barrier is moving slots."""
        self.writes: dict[str, Entry | None] = {}
        self.legs: list[Leg] = []
        self.documents: list[Document] = []
        self.events: list[Event] = []
        self.archived: list[ArchivedEntry] = []
        self._listed: dict[str, dict[str, bool]] = {}
        self._hmacs: dict[str, Callable[[bytes], bytes]] = {}
        self._deleted_secrets: dict[str, bytes] = {}
        """Secrets deleted by this draft, by owner. They are still needed to salt its postings."""

    def fork(self) -> Draft:
        """Return a scratch copy of the staged writes; changes to it do not affect this draft."""
        copy: Draft = self.state.draft(self.phase)
        copy.rules_version = self.rules_version
        copy.writes = dict(self.writes)
        copy._listed = {name: dict(keys) for name, keys in self._listed.items()}
        copy._deleted_secrets = dict(self._deleted_secrets)
        return copy

    def entry(self, key: str) -> Entry | None:
        """Return the entry under `key`, or None, including staged writes."""
        if key in self.writes:
            return self.writes[key]
        return self.state.entries.get(key)

    def get[WireType: Wire](self, key: str, wire_type: type[WireType]) -> WireType | None:
        """Return the value under `key`, or None, including staged writes.

        Raises:
            InvariantError: the value has another type, which indicates a wrong key.
        """
        writes = self.writes  # inlines `entry`, because this is the hottest path
        entries = self.state.entries
        entry = writes[key] if key in writes else entries.get_unpacked(key) or entries.get(key)
        if entry is None:
            return None
        value = entry.value
        if not isinstance(value, wire_type):
            raise InvariantError(f"{key} is a {type(value).__name__}, not a {wire_type.__name__}")
        return value

    def require[WireType: Wire](self, key: str, wire_type: type[WireType]) -> WireType:
        """Return the value under `key`, which must exist.

        Raises:
            InvariantError: the key is absent.
        """
        value = self.get(key, wire_type)
        if value is None:
            raise InvariantError(f"{key} is missing from the state")
        return value

    def group(self, name: str) -> list[str]:
        """Return the keys of a group, including staged writes, sorted for determinism."""
        if name not in self._listed:
            return sorted(self.state.group(name))
        keys = set(self.state.group(name))
        for key, present in self._listed[name].items():
            (keys.add if present else keys.discard)(key)
        return sorted(keys)

    def put(self, key: str, value: Wire, salt: bytes = b"", *, added: Wire | None = None) -> None:
        """Stage one value. Pass `salt` for sealed namespaces only.

        Args:
            added: the part of the value that is not stored yet. Only its range is checked, so that
                a list that grows item by item is not searched again for each item.

        Raises:
            AmountOverflowError: an integer in the value exceeds 64 bits.
            InvariantError: the salt does not match the namespace's privacy.
        """
        state, writes, phase = self.state, self.writes, self.phase
        namespace = state.namespace(key)
        privacy = namespace.privacy
        if (privacy is _SEALED) != bool(salt):
            raise InvariantError(
                f"{key}: the salt must be given for sealed entries only, and this one is {privacy}"
            )
        before = writes[key] if key in writes else state.entries.get(key)
        if privacy is _OWNED:
            # The salt depends only on the secret, key and phase, so reusing it just saves an HMAC.
            if before is not None and before.phase == phase:
                salt = before.salt
            else:
                salt = self.derived_salt(owner_of(key), key)
        encoded = check_range(value if added is None else added)
        writes[key] = Entry(value, salt, phase, encoded if added is None else encode_small(value))
        # Invariant: a key that has an entry, stored or staged, is already listed in its group.
        if before is None and namespace.group is not None:
            self._listed.setdefault(namespace.group(key), {})[key] = True

    def adopt(self, key: str, entry: Entry) -> None:
        """Stage an entry of another chain with its salt, so that its commitment stays the same."""
        group_of = self.state.namespace(key).group
        if group_of is not None:
            self._listed.setdefault(group_of(key), {})[key] = True
        self.writes[key] = entry

    def replace(self, key: str, value: Wire) -> None:
        """Stage a public, ungrouped value whose integers are known to be in range."""
        self.writes[key] = Entry(value, b"", self.phase, encode_small(value))

    def delete(self, key: str) -> None:
        """Remove one entry."""
        entry = self.entry(key)
        if entry is not None and isinstance(entry.value, Secret):
            self._deleted_secrets[owner_of(key)] = entry.value.secret
        self.writes[key] = None
        group_of = self.state.namespace(key).group
        if group_of is not None:
            self._listed.setdefault(group_of(key), {})[key] = False

    def put_or_delete(self, key: str, value: Wire | None) -> None:
        """Write the value, or delete any existing entry if the value is None."""
        if value is not None:
            self.put(key, value)
        elif self.entry(key) is not None:
            self.delete(key)

    def derived_salt(self, owner: str, purpose: str) -> bytes:
        """Compute HMAC-SHA256(owner's secret, purpose || phase number).

        Without the secret, a commitment cannot be opened by trying candidate values.
        """
        key = secret_key(owner)
        hmac = self._hmacs.get(key)
        if hmac is None or key in self.writes:
            hmac = self._hmacs[key] = hmac_of(self.require(key, Secret).secret)
        return hmac(self._salt_label(purpose))

    def _salt_label(self, purpose: str) -> bytes:
        return purpose.encode() + self.phase.to_bytes(8, "big")

    def post(self, *legs: Leg) -> None:
        """Stage a double-entry posting, whose legs must sum to zero.

        Raises:
            InvariantError: the legs do not balance, or an escrow would become negative.
            AmountOverflowError: an amount or a balance would exceed 64 bits, now or when the escrow
                is released.
        """
        balance = 0
        moved: dict[str, Account] = {}
        for leg in legs:
            available_change, escrow_change = leg.available_nano, leg.escrow_nano
            balance += available_change + escrow_change
            account = moved.get(leg.account) or self.require(leg.account, Account)
            available = account.available_nano + available_change
            escrow = account.escrow_nano + escrow_change
            if not (
                INT64_MIN <= available_change <= INT64_MAX
                and INT64_MIN <= escrow_change <= INT64_MAX
                and INT64_MIN <= available <= INT64_MAX
                and INT64_MIN <= escrow <= INT64_MAX
                and INT64_MIN <= available + escrow <= INT64_MAX
            ):
                raise AmountOverflowError(leg.account)
            if escrow < 0:
                raise InvariantError(f"escrow of {leg.account} would be {escrow} nano")
            moved[leg.account] = Account(account.mode, account.limit_nano, available, escrow)
        if balance:
            raise InvariantError(f"postings do not balance: {legs}")
        # Accounts are written only after every leg has passed, so a failed posting stages nothing.
        for key, account in moved.items():
            self.put(key, account)
        self.legs.extend(legs)

    def append(self, owner: str, series: str, index: int, value: Wire) -> bytes:
        """Store a personal record outside the state and return its leaf data, salt || record."""
        salt = self.derived_salt(owner, f"{series}/{index}")
        data = check_range(value)
        self.documents.append(Document(owner, series, index, salt, data))
        return salt + data

    def extend(
        self, owner: str, series: str, count: int, frontier: Sequence[bytes], values: Sequence[Wire]
    ) -> list[bytes]:
        """Append personal records to a series stored outside the state.

        Args:
            series: state key of the value that commits to the records.
            count: number of existing records.
            frontier: Merkle frontier of the existing records.

        Returns:
            The new frontier, to be stored in the value under `series`.
        """
        tree = Frontier(count, tuple(frontier))
        leaves = [
            leaf_hash(self.append(owner, series, index, value))
            for index, value in enumerate(values, count)
        ]
        return list(tree.extend(leaves).hashes)

    def archive(self, keys: Iterable[str]) -> bytes:
        """Delete entries and return the Merkle root of their commitments, in the given order."""
        leaves = []
        for key in keys:
            entry = self.entry(key)
            if entry is not None:
                leaves.append(archive_leaf(key, entry.content()))
            self.delete(key)
        return merkle_root(leaves)

    def postings_hash(self, purpose: bytes) -> bytes:
        """Return the receipt's commitment to all legs; empty if there are none.

        Each leg is salted from its owner's secret, so a receipt reveals no amounts while a member
        can still open its own leg. `purpose` is the transaction id.
        """
        if not self.legs:
            return b""
        commitments = []
        label = self._salt_label("posting/" + purpose.hex())
        for leg in self.legs:
            salt = b""
            if not leg.account.startswith("system/"):
                owner = owner_of(leg.account)
                secret = self._deleted_secrets.get(owner)
                salt = hmac_of(secret or self.require(secret_key(owner), Secret).secret)(label)
            commitments.append(sha256(salt + _encode_leg(leg)).digest())
        return sha256(b"".join(commitments)).digest()

    def commit(self) -> None:
        """Apply the staged writes to the state."""
        self.state.apply(self.writes, self._listed)
        if self._deleted_secrets:
            hmac_of.cache_clear()  # an erased member's secret must not stay in memory


def check_range(value: Wire) -> bytes:
    """Encode a value for storage.

    Raises:
        AmountOverflowError: an integer in the value exceeds 64 bits.
    """
    try:
        return encode(value)
    except CodecError as error:
        raise AmountOverflowError(str(error)) from error
