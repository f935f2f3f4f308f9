"""A ledger view for an engine in another process, which can only be read key by key."""

from collections import defaultdict
from collections.abc import Sequence

from gridpact.core.codec import Wire
from gridpact.core.model import PRICE_AUTHORITY, Party, Phase
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import claim_key, metering_key, party_key
from gridpact.ledger.rules.meters import service_key
from gridpact.node import EnginePort
from gridpact.operations.view import LedgerView


class UnfetchedError(Exception):
    """A duty needs state entries that must first be fetched; duties can simply be called again."""

    def __init__(self, keys: Sequence[str]) -> None:
        super().__init__(f"not fetched: {keys[0]}")
        self.keys = keys


class RemoteView(LedgerView):
    """Cache of the state entries of a remote ledger, to which only the simulation writes.

    Args:
        members: IDs of all members.
    """

    def __init__(self, genesis: Genesis, members: Sequence[str]) -> None:
        super().__init__(genesis)
        self._members = sorted(members)
        self._values: dict[str, Wire | None] = {}
        self._needs: dict[Phase | None, set[str]] = defaultdict(set)
        """Keys that each step has needed, with `{}` in place of its slot's start."""

    def clear(self) -> None:
        """Forget the entries that a transaction may have changed; registered meters never do."""
        metered = (name for name in self._members if self._values.get(metering_key(name)))
        fixed = {key(name) for name in metered for key in (metering_key, service_key)}
        self._values = {key: self._values[key] for key in self._values.keys() & fixed}

    async def fetch(
        self, engine: EnginePort, keys: Sequence[str], step: Phase | None, start_s: int
    ) -> None:
        """Fetch uncached state keys, and prefetch those that `step` read for earlier slots."""
        needs, suffix = self._needs[step], f"/{start_s}"
        missing = sorted({*keys, *(need.format(start_s) for need in needs)} - self._values.keys())
        # Keys that end with another number, such as another slot's start, will not recur.
        patterns = (
            key.removesuffix(suffix) + "/{}" if key.endswith(suffix) else key for key in keys
        )
        needs.update(need for need in patterns if not need.rpartition("/")[2].isdigit())
        self._values.update(zip(missing, await engine.values(missing), strict=True))

    def value(self, key: str) -> Wire | None:
        """Return the value under a key, or None; raise UnfetchedError if it is unknown."""
        if key in self._values:
            return self._values[key]
        namespace, _, rest = key.partition("/")
        owner, slash, suffix = rest.partition("/")
        # A duty that reads one member's entry goes on to read those of all members.
        owners = self._members if owner in self._members else ()
        raise UnfetchedError([key, *(f"{namespace}/{name}{slash}{suffix}" for name in owners)])

    def keys(self, prefix: str) -> list[str]:
        """Return the keys with a prefix, as far as they can be derived without a scan.

        These are the members' keys, or that of the price authority's latest deferred transaction.
        """
        candidates = [prefix + name for name in self._members]
        if prefix == "claim/":
            party = self.get(party_key(PRICE_AUTHORITY), Party)
            candidates = [claim_key(PRICE_AUTHORITY, party.nonce if party else 0)]
        if not self._values.keys() >= set(candidates):
            raise UnfetchedError(candidates)
        return [key for key in candidates if self._values[key] is not None]
