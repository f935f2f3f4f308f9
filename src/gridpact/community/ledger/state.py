"""The state of a community's ledger after one block, with typed and indexed reads."""

import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from datetime import date
from functools import cached_property
from typing import TYPE_CHECKING, Any, cast

from gridpact.community.ledger.disk import MEMBER_DAYS, DiskEntries
from gridpact.core.model import Bill, CreditNote
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.days.types import (
    CommunityDay,
    DayEnergy,
    Issued,
    MemberDay,
    Membership,
    issued_key,
)
from gridpact.ledger.kernel import Entry
from gridpact.ledger.kernel.key_parts import (
    BillKey,
    parse_bill_key,
    parse_last_part,
    parse_namespace,
)
from gridpact.ledger.kernel.state import owner_of
from gridpact.operations.view import EntriesView

if TYPE_CHECKING:
    from gridpact.core.codec import Wire
    from gridpact.ledger.rules.genesis import Genesis

Block = tuple[int, bytes | None]
"""Height and record of a ledger's last block."""
_DAILY = MEMBER_DAYS | {"day", "day-prices"}
"""Namespaces whose keys end with a day. They hold most of the state, and are indexed by day."""


class _Group(dict[str, Entry]):
    """The entries of a namespace or of one of its days. States share the unchanged groups."""

    def __init__(self, entries: Mapping[str, Entry]) -> None:
        super().__init__(entries)
        self.results: dict[object, Any] = {}
        """Values that were derived from these entries."""


class _SettledDays(Mapping[date, CommunityDay]):
    """The sums and prices by day. Those of an archived day are decoded on each use."""

    def __init__(self, entries: dict[date, Entry]) -> None:
        self._entries = entries

    def __getitem__(self, day: date) -> CommunityDay:
        return cast("CommunityDay", self._entries[day].value)

    def __contains__(self, day: object) -> bool:
        return day in self._entries

    def __iter__(self) -> Iterator[date]:
        return iter(self._entries)

    def __len__(self) -> int:
        return len(self._entries)


class LedgerState(Mapping[str, Entry]):
    """Live and archived entries by key. A state is never changed after its creation.

    Lookups, scans and iteration also reach the entries on disk; see `DiskEntries`.
    """

    def __init__(
        self,
        entries: dict[str, Entry],
        previous: LedgerState | None = None,
        block: Block = (-1, None),
        disk: DiskEntries | None = None,
    ) -> None:
        """Index entries.

        Args:
            previous: a similar state. Only the entries that differ from it are indexed again.
            block: the block that led to this state. A simulated state has none.
            disk: the remaining entries.
        """
        self.loaded: Mapping[str, Entry] = entries
        """The entries in memory."""
        self._disk = disk or DiskEntries()
        self._deleted: frozenset[str] = frozenset()
        """Keys that a simulated state lacks, although they may be on disk."""
        self.block = block
        self.results: dict[str, Any] = {}
        """Values that callers have derived from exactly this state, and want to use again."""
        old: Mapping[str, Entry] = previous.loaded if previous else {}
        self._groups: dict[str, dict[str, _Group]] = {
            name: dict(groups)
            for name, groups in (previous._groups if previous else {}).items()  # noqa: SLF001
        }
        changed = [key for key, entry in entries.items() if old.get(key) is not entry]
        if len(entries) - sum(key not in old for key in changed) < len(old):  # Keys were removed.
            changed += old.keys() - entries.keys()
        copied = set()
        for key in changed:
            namespace = parse_namespace(key)
            day = parse_last_part(key) if namespace in _DAILY else ""
            groups = self._groups.setdefault(namespace, {})
            if (namespace, day) not in copied:
                copied.add((namespace, day))
                groups[day] = _Group(groups.get(day, {}))
            if key in entries:
                groups[day][key] = entries[key]
            else:
                del groups[day][key]

    def get(self, key: str) -> Entry | None:  # type: ignore[override]
        """Return the entry under a key, or None."""
        entry = self.loaded.get(key)
        return self._disk.find(key) if entry is None and key not in self._deleted else entry

    def __getitem__(self, key: str) -> Entry:
        if (entry := self.get(key)) is None:
            raise KeyError(key)
        return entry

    def __contains__(self, key: object) -> bool:
        return isinstance(key, str) and self.get(key) is not None

    def __iter__(self) -> Iterator[str]:
        return (key for key, _ in self.scan(""))

    def __len__(self) -> int:
        return sum(1 for _ in self)

    def __bool__(self) -> bool:
        return bool(self.loaded)  # Otherwise a truth test would count the entries on disk.

    def with_changes(self, changes: Mapping[str, Entry | None]) -> LedgerState:
        """Return a simulated state in which entries are set, or deleted if they are None."""
        entries = {key: entry for key, entry in {**self.loaded, **changes}.items() if entry}
        state = LedgerState(entries, self, disk=self._disk)
        state._deleted = self._deleted.union(key for key, entry in changes.items() if not entry)
        return state

    def scan(self, prefix: str) -> Iterator[tuple[str, Entry]]:
        """Yield the keys that start with a prefix and their entries, in any order."""
        loaded = self.list_loaded(parse_namespace(prefix)) if "/" in prefix else self.loaded.items()
        yield from (item for item in loaded if item[0].startswith(prefix))
        yield from self._scan_disk(prefix)

    def _scan_disk(self, prefix: str) -> Iterator[tuple[str, Entry]]:
        for key, entry in self._disk.scan(prefix):
            if key not in self.loaded and key not in self._deleted:
                yield key, entry

    def list_entries(self, namespace: str) -> Iterator[tuple[str, Entry]]:
        """Yield the keys and entries of a namespace."""
        yield from self.list_loaded(namespace)
        yield from self._scan_disk(f"{namespace}/")

    def list_loaded(self, namespace: str) -> Iterator[tuple[str, Entry]]:
        """Yield the keys and entries of a namespace, without those on disk."""
        for group in self._groups.get(namespace, {}).values():
            yield from group.items()

    def select[WireType: Wire](
        self, namespace: str, wire_type: type[WireType]
    ) -> dict[str, WireType]:
        """Return the values of a namespace by key, sorted by key."""
        return _select_values(self.list_entries(namespace), wire_type)

    def count(self, namespace: str) -> int:
        """Return the number of entries in a namespace."""
        return sum(1 for _ in self.list_entries(namespace))

    def list_days(self, *namespaces: str) -> list[date]:
        """Return the days that have an entry in any of these namespaces, in order."""
        groups = (item for name in namespaces for item in self._groups.get(name, {}).items())
        return sorted({date.fromisoformat(day) for day, group in groups if group})

    @cached_property
    def days(self) -> Mapping[date, CommunityDay]:
        """The sums and prices of the settled days, in order."""
        entries = sorted(self.list_loaded("day"), key=lambda item: item[0])
        return _SettledDays({_parse_day(key): entry for key, entry in entries})

    @cached_property
    def open_days(self) -> frozenset[date]:
        """The settled days that have not ended."""
        archived = self._disk.archive.day_entries  # Only a simulation can open one of these again.
        return frozenset(
            _parse_day(key)
            for key, entry in self.list_loaded("day")
            if archived.get(key) is not entry and not cast("CommunityDay", entry.value).ended
        )

    @property
    def memberships(self) -> dict[str, Membership]:
        """The members' terms by member id."""
        terms = self.select("membership", Membership)
        return {owner_of(key): value for key, value in terms.items()}

    @cached_property
    def bills(self) -> dict[BillKey, Bill]:
        """The members' bills, sorted by member and name. This reads all archived periods."""
        return self._index_with_archive("bill", Bill)

    @property
    def live_bills(self) -> dict[BillKey, Bill]:
        """The members' bills that are not archived, sorted by member and name."""
        return self._index_bills("bill", Bill)

    @property
    def credit_notes(self) -> dict[BillKey, CreditNote]:
        """The corrections of a market's daily bills, without those of archived days."""
        return self._index_bills("credit", CreditNote)

    @cached_property
    def issued(self) -> dict[BillKey, Issued]:
        """The numbers and totals of each closed bill. This reads all archived periods."""
        return self._index_with_archive("issued", Issued)

    def stream_issued(self) -> Iterator[tuple[BillKey, Issued]]:
        """Yield the items of `issued` in any order, without keeping the archived ones decoded."""
        yield from self._index_bills("issued", Issued).items()
        for name, entries in self._disk.archive.issued.items():
            for member, entry in entries.items():
                yield BillKey(member, name), cast("Issued", entry.value)

    def is_issued(self, key: BillKey) -> bool:
        """Return whether `issued` has a bill, without reading the archive."""
        archived = self._disk.archive.issued.get(key.name, ())
        return key.member in archived or issued_key(*key) in self.loaded

    @cached_property
    def issued_periods(self) -> frozenset[str]:
        """The names of the bills that are closed for any member."""
        live = (parse_last_part(key) for key, _ in self.list_loaded("issued"))
        return frozenset((*live, *self._disk.archive.issued))

    def summarize_day[Result](
        self, namespace: str, day: date, summarize: Callable[[Mapping[str, Any]], Result]
    ) -> Result:
        """Apply a function to a day's values by member id, once for each version of them."""

        def compute(group: _Group) -> Result:
            return summarize({_get_owner(key): entry.value for key, entry in group.items()})

        return self._derive(namespace, day.isoformat(), summarize, compute)

    def is_unsettled(self, day: date) -> bool:
        """Return whether any readings of a day have changed since it was settled."""
        read, settled = (
            self._derive(namespace, day.isoformat(), "versions", _list_versions)
            for namespace in ("energy", "member-day")
        )
        return not read.items() <= settled.items()

    def list_group(self, name: str) -> list[str]:
        """Return the keys in one of the indexes that the ledger's rules use; see `State.group`."""
        namespace = parse_namespace(name)
        if namespace in self._disk.live:
            return _index_keys(key for key, _ in self.list_entries(namespace)).get(name, [])
        day = parse_last_part(name) if namespace in _DAILY else ""
        return self._derive(namespace, day, "indexes", _index_keys).get(name, [])

    def _index_bills[WireType: Wire](
        self, namespace: str, wire_type: type[WireType]
    ) -> dict[BillKey, WireType]:
        def index(group: _Group) -> dict[BillKey, WireType]:
            values = _select_values(group.items(), wire_type)
            return {parse_bill_key(key): value for key, value in values.items()}

        return self._derive(namespace, "", "bills", index)

    def _index_with_archive[WireType: Wire](
        self, namespace: str, wire_type: type[WireType]
    ) -> dict[BillKey, WireType]:
        if not (archived := self._disk.archive.period_entries):
            return self._index_bills(namespace, wire_type)
        values = _select_values((*archived.items(), *self.list_loaded(namespace)), wire_type)
        return {parse_bill_key(key): values[key] for key in values if key not in self._deleted}

    def _derive[Result](
        self, namespace: str, day: str, name: object, compute: Callable[[_Group], Result]
    ) -> Result:
        group = self._groups.get(namespace, {}).get(day) or _Group({})
        if name not in group.results:
            group.results[name] = compute(group)
        return cast("Result", group.results[name])


def _parse_day(key: str) -> date:
    return date.fromisoformat(parse_last_part(key))


def _get_owner(key: str) -> str:
    return sys.intern(owner_of(key))  # The summaries of all days then share one string.


def _list_versions(group: _Group) -> dict[str, int]:
    return {
        _get_owner(key): cast("DayEnergy | MemberDay", entry.value).version
        for key, entry in group.items()
    }


def _select_values[WireType: Wire](
    entries: Iterable[tuple[str, Entry]], wire_type: type[WireType]
) -> dict[str, WireType]:
    values = ((key, entry.value) for key, entry in sorted(entries, key=lambda item: item[0]))
    return {key: value for key, value in values if isinstance(value, wire_type)}


def _index_keys(keys: Iterable[str]) -> dict[str, list[str]]:
    """Sort keys into the indexes in which the ledger's rules look for them."""
    indexes: dict[str, list[str]] = {}
    for key in keys:
        if name_index := LEAVES[parse_namespace(key)].group:
            indexes.setdefault(name_index(key), []).append(key)
    return indexes


class IndexedView(EntriesView):
    """A view that finds the keys of a namespace without a scan of the whole state."""

    def __init__(self, genesis: Genesis, state: LedgerState) -> None:
        super().__init__(genesis, state)
        self._state = state

    def keys(self, prefix: str) -> list[str]:
        """Return the keys that start with a prefix, sorted."""
        return sorted(key for key, _ in self._state.scan(prefix))

    def scan[WireType: Wire](self, prefix: str, wire_type: type[WireType]) -> dict[str, WireType]:
        """Return the values whose keys start with a prefix, sorted by key."""
        return _select_values(self._state.scan(prefix), wire_type)
