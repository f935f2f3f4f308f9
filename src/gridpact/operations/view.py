"""Read-only views of a ledger's state, from which duties and agents derive transactions."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Hashable, Iterator, Mapping
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any, NamedTuple, cast

from gridpact.core.codec import Wire, decode
from gridpact.core.errors import InvariantError
from gridpact.core.model import Clock, Party, Role
from gridpact.ledger.app.transaction_types import KINDS, LEAVES
from gridpact.ledger.kernel import Entry, State
from gridpact.ledger.policy.moves import PAUSE
from gridpact.ledger.rules.genesis import Genesis, Market
from gridpact.ledger.rules.keys import CLOCK, of_kind, of_zone, party_key
from gridpact.ledger.rules.terms import StateReader, terms_key
from gridpact.ledger.rules.timetable import DayPlan, list_plans, schedule_key
from gridpact.ledger.rules.transactions import Claim, Kind
from gridpact.ledger.succession.types import IMPORT
from gridpact.node.storage.store import LedgerStore


class DeferredTransaction(NamedTuple):
    """An accepted transaction that takes effect at the next barrier."""

    sender: str
    kind: Kind
    body: Wire
    payload: Wire | None


class LedgerView(ABC):
    """The state of a ledger after one block."""

    def __init__(self, genesis: Genesis) -> None:
        self.genesis = genesis

    @abstractmethod
    def value(self, key: str) -> Wire | None:
        """Return the value under a key, or None."""

    @abstractmethod
    def keys(self, prefix: str) -> list[str]:
        """Return the keys that start with a prefix, sorted."""

    def get[WireType: Wire](self, key: str, wire_type: type[WireType]) -> WireType | None:
        """Return the value under a key, or None; raise InvariantError if it has another type."""
        value = self.value(key)
        if value is None or isinstance(value, wire_type):
            return value
        raise InvariantError(f"{key} is a {type(value).__name__}, not a {wire_type.__name__}")

    def scan[WireType: Wire](self, prefix: str, wire_type: type[WireType]) -> dict[str, WireType]:
        """Return the values whose keys start with a prefix, sorted by key."""
        return {key: cast("WireType", self.get(key, wire_type)) for key in self.keys(prefix)}

    def list_names(self, prefix: str) -> list[str]:
        """Return the names that follow a prefix in the keys, such as the parties after `party/`."""
        return [key.removeprefix(prefix) for key in self.keys(prefix)]

    def scan_by_name[WireType: Wire](
        self, prefix: str, wire_type: type[WireType]
    ) -> dict[str, WireType]:
        """Return the result of `scan` by the names that follow the prefix."""
        values = self.scan(prefix, wire_type)
        return {key.removeprefix(prefix): value for key, value in values.items()}

    def pending(self, *kinds: Kind) -> list[DeferredTransaction]:
        """Return the deferred transactions of the given kinds, or of all kinds.

        Their effects are not in the state yet, so a duty that ignores them repeats itself.
        """
        deferred = []
        for key, claim in self.scan("claim/", Claim).items():
            if not kinds or claim.kind in kinds:
                rule = KINDS[claim.kind]
                payload = None if rule.payload is None else decode(rule.payload, claim.payload)
                body = decode(rule.body, claim.body)
                deferred.append(
                    DeferredTransaction(key.split("/")[1], Kind(claim.kind), body, payload)
                )
        return deferred

    def list_plans(self, market: Market) -> list[DayPlan]:
        """Return a market's unfinished days in chronological order."""
        return list_plans(self, market)

    def recall[Result](
        self, name: Hashable, compute: Callable[..., Result], *args: object
    ) -> Result:
        """Return `compute(state, *args)`, possibly as it was cached under a name.

        The result must depend only on the arguments and on the values of `state.get`.
        """
        return compute(self, *args)

    @property
    def phase(self) -> int:
        """Number of the last barrier."""
        return cast("Clock", self.value(CLOCK)).phase

    @property
    def is_moving(self) -> bool:
        """Whether the state is on its way to a successor, so that no ordinary work is accepted."""
        return self.value(PAUSE) is not None or self.value(IMPORT) is not None

    def party(self, name: str) -> Party | None:
        """Return a registered party, or None."""
        return self.get(party_key(name), Party)

    def holders(self, role: Role) -> list[str]:
        """Return the parties that hold a role, sorted by name."""
        parties = self.scan("party/", Party)
        return [key.partition("/")[2] for key, party in parties.items() if party.roles & role]


class EntriesView(LedgerView):
    """A view of state entries that were read into memory."""

    def __init__(self, genesis: Genesis, entries: Mapping[str, Entry]) -> None:
        super().__init__(genesis)
        self._entries = entries

    def value(self, key: str) -> Wire | None:
        """Return the value under a key, or None."""
        entry = self._entries.get(key)
        return None if entry is None else entry.value

    def keys(self, prefix: str) -> list[str]:
        """Return the keys that start with a prefix, sorted; this scans the whole state."""
        return sorted(key for key in self._entries if key.startswith(prefix))


class _RecordingReader:
    """A reader that notes the keys that it is asked for, also the absent ones."""

    def __init__(self, state: StateReader, keys: set[str]) -> None:
        self._state = state
        self._keys = keys

    def get[WireType: Wire](self, key: str, wire_type: type[WireType]) -> WireType | None:
        self._keys.add(key)
        return self._state.get(key, wire_type)


class StateView(EntriesView):
    """A view of the live state of an engine in this process; it is valid until the next block."""

    def __init__(self, genesis: Genesis, state: State) -> None:
        super().__init__(genesis, state.entries)
        self._state = state
        self._results: dict[Hashable, tuple[object, Any]] = {}
        self._plans: tuple[object, list[DayPlan]] = (None, [])

    def list_plans(self, market: Market) -> list[DayPlan]:
        """Return a market's unfinished days, which several duties ask for in each round."""
        name = market.market
        sources = (market, self.value(schedule_key(name)), self.value(terms_key(name)))
        if sources != self._plans[0]:
            self._plans = (sources, list_plans(self, market))
        return self._plans[1].copy()

    def recall[Result](
        self, name: Hashable, compute: Callable[..., Result], *args: object
    ) -> Result:
        """Return a cached result, unless its arguments or an entry behind any result changed."""
        watched = self._state.entries.watched
        if self not in watched:
            watched[self] = set()
            self._results.clear()
        cached = self._results.get(name)
        if cached is None or cached[0] != args:
            reader = _RecordingReader(self, watched[self])
            cached = self._results[name] = (args, compute(reader, *args))
        result: Result = cached[1]
        return result

    def keys(self, prefix: str) -> list[str]:
        """Return the keys that start with a prefix, from the namespace's index if it has one."""
        name, slash, rest = prefix.partition("/")
        group_of = LEAVES[name].group if slash else None
        if group_of is of_kind or (group_of is of_zone and rest.count("/") == 1):
            group = name if group_of is of_kind else of_zone(prefix)
            return sorted(key for key in self._state.group(group) if key.startswith(prefix))
        return self._state.entries.list_keys(prefix)


class StoreView(LedgerView):
    """A view that reads entries from a store on demand, while another process writes to it."""

    def __init__(self, store: LedgerStore) -> None:
        super().__init__(store.genesis)
        self.store = store
        self._values: dict[str, Wire | None] = {}

    def value(self, key: str) -> Wire | None:
        """Return the value under a key, or None."""
        if key not in self._values:
            encoded = self.store.encoded_value(key)
            wire_type = LEAVES[key.partition("/")[0]].wire_type
            self._values[key] = None if encoded is None else decode(wire_type, encoded)
        return self._values[key]

    def keys(self, prefix: str) -> list[str]:
        """Return the keys that start with a prefix, sorted."""
        return self.store.keys_with_prefix(prefix)


@contextmanager
def read_ledger(folder: Path) -> Iterator[StoreView]:
    """Open a snapshot of a ledger. Keep it briefly, because a reader blocks checkpoints."""
    with closing(LedgerStore.open(folder, writable=False)) as store, store.one_moment():
        yield StoreView(store)
