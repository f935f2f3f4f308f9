"""The state's entries in memory, with the slots and days that nobody writes packed into bytes.

A market's delivered days wait for their readings for weeks. Decoded, they would take ten times
their encoded size. Packing changes no value, salt or root, so replicas may pack at different times.
"""

import sys
from array import array
from bisect import bisect_left
from collections.abc import Container, Iterable, Iterator, Mapping, MutableMapping
from typing import overload

from gridpact.core.codec import Wire, decode
from gridpact.ledger.kernel.namespaces import Entry, Namespace, of_slot

DECODED_BYTES_MAX = 2**20
"""Encoded bytes that are written between two rounds of packing, and that reads may keep decoded."""


class _Pack:
    """All members' entries of one namespace and one slot or day."""

    __slots__ = ("_data", "_offsets", "_wire_type", "cache", "owners")

    def __init__(self, wire_type: type[Wire]) -> None:
        self.owners: list[str] = []
        """Owners of the entries, sorted."""
        self.cache: dict[str, Entry] = {}
        """Entries that were read lately, by owner."""
        self._wire_type = wire_type
        self._data = bytearray()
        self._offsets = array("I")
        """For each owner, where its salt starts, where its value starts, and where that ends."""

    def add(self, owner: str, entry: Entry) -> None:
        """Add the entry of an owner who has none yet."""
        start = len(self._data)
        self._data += entry.salt + entry.encoded
        offsets = (start, start + len(entry.salt), len(self._data))
        if not self.owners or self.owners[-1] < owner:  # Stores list their keys in this order.
            self.owners.append(sys.intern(owner))
            self._offsets.extend(offsets)
            return
        index = bisect_left(self.owners, owner)
        self.owners.insert(index, sys.intern(owner))
        self._offsets[3 * index : 3 * index] = array("I", offsets)

    def read(self, owner: str) -> Entry | None:
        """Decode an owner's entry, or return None if it has none."""
        index = bisect_left(self.owners, owner)
        if index == len(self.owners) or self.owners[index] != owner:
            return None
        start, middle, end = self._offsets[3 * index : 3 * index + 3]
        encoded = bytes(self._data[middle:end])
        # The phase only saves deriving a salt again, so it is forgotten here as it is on disk.
        return Entry(decode(self._wire_type, encoded), bytes(self._data[start:middle]), -1, encoded)


class Entries(MutableMapping[str, Entry]):
    """Entries by key, and their keys by group.

    A group of `of_slot` is either packed as a whole or not at all, and a write unpacks it.
    Iterating over the values decodes all of them, so use `list_keys` or `list_group` instead.
    """

    __slots__ = (
        "_cached_bytes",
        "_decoded",
        "_groups",
        "_namespaces",
        "_packs",
        "_written",
        "_written_bytes",
        "get_unpacked",
        "watched",
    )

    def __init__(self, namespaces: Mapping[str, Namespace]) -> None:
        self._namespaces = namespaces
        self._decoded: dict[str, Entry] = {}
        self.get_unpacked = self._decoded.get
        """Like `get`, but quicker, and returns None for a packed entry too."""
        self.watched: dict[object, set[str]] = {}
        """For each reader, the keys behind its cached results. Writing one removes the reader."""
        self.clear()

    def clear(self) -> None:
        """Remove all entries."""
        self._decoded.clear()
        self.watched.clear()
        self._groups: dict[str, dict[str, None]] = {}
        """Keys of the groups that are not packed."""
        self._packs: dict[str, dict[str, _Pack]] = {}
        """Packs by the parts of their keys before and after the owner."""
        self._written: set[str] = set()
        """Keys that blocks have written since the last round of packing."""
        self._written_bytes = 0
        self._cached_bytes = 0

    @overload
    def get(self, key: str, /) -> Entry | None: ...
    @overload
    def get[Default](self, key: str, /, default: Entry | Default) -> Entry | Default: ...
    def get(self, key: str, /, default: object = None) -> object:
        """Return the entry under a key, or the default."""
        entry = self._decoded.get(key)
        if entry is not None:
            return entry
        if not self._packs:
            return default
        name, _, rest = key.partition("/")
        if name not in self._packs:
            return default
        owner, _, suffix = rest.partition("/")
        pack = self._packs[name].get(suffix)
        if pack is None:
            return default
        return pack.cache.get(owner) or self._read(pack, owner) or default

    def __getitem__(self, key: str) -> Entry:
        entry = self.get(key)
        if entry is None:
            raise KeyError(key)
        return entry

    def __contains__(self, key: object) -> bool:
        return isinstance(key, str) and self.get(key) is not None

    def __setitem__(self, key: str, entry: Entry) -> None:
        self.watched.clear()
        self._unpack(key)
        self._decoded[key] = entry

    def __delitem__(self, key: str) -> None:
        self.watched.clear()
        self._unpack(key)
        del self._decoded[key]

    def __iter__(self) -> Iterator[str]:
        yield from self._decoded
        for name in self._packs:
            yield from self._iterate_packed(name)

    def __len__(self) -> int:
        return len(self._decoded) + sum(len(pack.owners) for pack in self._list_packs())

    def __or__(self, other: Mapping[str, Entry]) -> dict[str, Entry]:
        return {**self.copy(), **other}

    def __ror__(self, other: Mapping[str, Entry]) -> dict[str, Entry]:
        return {**other, **self.copy()}

    def copy(self) -> dict[str, Entry]:
        """Return all entries, decoded."""
        return dict(self) if self._packs else self._decoded.copy()

    def list_keys(self, prefix: str) -> list[str]:
        """Return the keys that start with a prefix, sorted."""
        keys = [key for key in self._decoded if key.startswith(prefix)]
        name, _, rest = prefix.partition("/")
        owner, has_owner, _ = rest.partition("/")
        packed: Iterable[str]
        if has_owner:
            packs = self._packs.get(name, {}).items()
            packed = (f"{name}/{owner}/{suffix}" for suffix, pack in packs if owner in pack.owners)
        else:
            names = (other for other in self._packs if other.startswith(name))
            packed = (key for other in names for key in self._iterate_packed(other))
        return sorted([*keys, *(key for key in packed if key.startswith(prefix))])

    def list_group(self, group: str) -> Iterable[str]:
        """Return the keys of a group in arbitrary order."""
        if group in self._groups:
            return self._groups[group]
        name, _, suffix = group.partition("/")
        pack = self._packs.get(name, {}).get(suffix)
        return () if pack is None else [f"{name}/{owner}/{suffix}" for owner in pack.owners]

    def add(self, key: str, entry: Entry) -> None:
        """Set one entry and list its key in its group."""
        self[key] = entry
        group_of = self._namespaces[key.partition("/")[0]].group
        if group_of is not None:
            self._groups.setdefault(group_of(key), {})[key] = None

    def load(self, key: str, entry: Entry) -> None:
        """Add a stored entry to a state that nothing has written yet, and pack it if possible."""
        name, _, rest = key.partition("/")
        owner, has_suffix, suffix = rest.partition("/")
        namespace = self._namespaces[name]
        if namespace.group is not of_slot or not has_suffix:
            # An entry that is still encoded would be decoded at each use.
            is_decoded = isinstance(entry, Entry)
            self.add(
                key, entry if is_decoded else Entry(entry.value, entry.salt, -1, entry.encoded)
            )
            return
        packs = self._packs.setdefault(name, {})
        if suffix not in packs:
            packs[suffix] = _Pack(namespace.wire_type)
        packs[suffix].add(owner, entry)

    def apply(
        self, writes: Mapping[str, Entry | None], listed: Mapping[str, Mapping[str, bool]]
    ) -> None:
        """Set or remove entries and update their groups; see `State.apply`."""
        for reader, read_keys in list(self.watched.items()):
            if not read_keys.isdisjoint(writes):
                del self.watched[reader]
        decoded = self._decoded
        for key, entry in writes.items():
            if self._packs and key not in decoded:
                self._unpack(key, replaced=writes)
            if entry is None:
                decoded.pop(key, None)
            else:
                decoded[key] = entry
        for name, keys in listed.items():
            members = self._groups.setdefault(name, {})
            for key, present in keys.items():
                if present:
                    members[key] = None
                else:
                    members.pop(key, None)
            if not members:
                del self._groups[name]

    def pack_idle(self, changes: Mapping[str, Entry | None]) -> None:
        """Note the changes of a block, and now and then pack the groups that have had none."""
        self._written.update(changes)
        self._written_bytes += sum(len(entry.encoded) for entry in changes.values() if entry)
        if self._written_bytes <= DECODED_BYTES_MAX:
            return
        for group, keys in list(self._groups.items()):
            namespace = self._namespaces[next(iter(keys)).partition("/")[0]]
            if namespace.group is of_slot and self._written.isdisjoint(keys):
                for key in sorted(self._groups.pop(group)):
                    self.load(key, self._decoded[key])
                    del self._decoded[key]
        self._written.clear()
        self._written_bytes = 0

    def _read(self, pack: _Pack, owner: str) -> Entry | None:
        entry = pack.read(owner)
        if entry is None:
            return None
        self._cached_bytes += len(entry.encoded)
        if self._cached_bytes > DECODED_BYTES_MAX:
            self._cached_bytes = 0
            for other in self._list_packs():
                other.cache.clear()
        # The cache belongs to the pack, so a write that unpacks it leaves no outdated copy behind.
        pack.cache[owner] = entry
        return entry

    def _unpack(self, key: str, replaced: Container[str] = ()) -> None:
        """Decode the group of a key if it is packed, except for the keys about to be replaced."""
        name, _, rest = key.partition("/")
        suffix = rest.partition("/")[2]
        if name not in self._packs or (pack := self._packs[name].get(suffix)) is None:
            return
        keys = {f"{name}/{owner}/{suffix}": owner for owner in pack.owners}
        for packed, owner in keys.items():
            if packed not in replaced and (entry := pack.cache.get(owner) or pack.read(owner)):
                self._decoded[packed] = entry
        self._groups[of_slot(key)] = dict.fromkeys(keys)
        del self._packs[name][suffix]

    def _iterate_packed(self, name: str) -> Iterator[str]:
        for suffix, pack in self._packs[name].items():
            for owner in pack.owners:
                yield f"{name}/{owner}/{suffix}"

    def _list_packs(self) -> list[_Pack]:
        return [pack for packs in self._packs.values() for pack in packs.values()]
