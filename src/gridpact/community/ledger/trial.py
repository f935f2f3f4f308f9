"""A state on which the office tries transactions with the ledger's own rules."""

from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING

from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Entry
from gridpact.ledger.kernel.memory_state import PlainState

if TYPE_CHECKING:
    from gridpact.community.ledger.state import LedgerState


class _Overlay(Mapping[str, Entry]):
    """The entries of a state with changes on top."""

    def __init__(self, base: LedgerState, changes: Mapping[str, Entry | None]) -> None:
        self._base = base
        self._changes = changes
        self.get_unpacked = changes.get  # Drafts try this before `get`.

    def get(self, key: str) -> Entry | None:  # type: ignore[override]
        return self._changes[key] if key in self._changes else self._base.get(key)

    def __getitem__(self, key: str) -> Entry:
        if (entry := self.get(key)) is None:
            raise KeyError(key)
        return entry

    def list_keys(self, prefix: str) -> list[str]:
        entries = {**dict(self._base.scan(prefix)), **self._changes}
        return sorted(key for key, entry in entries.items() if entry and key.startswith(prefix))

    def __iter__(self) -> Iterator[str]:
        return iter(self.list_keys(""))

    def __len__(self) -> int:
        return len(self.list_keys(""))


class TrialState(PlainState):
    """Collects the writes of committed drafts, and neither copies nor changes the state below."""

    def __init__(self, base: LedgerState) -> None:
        super().__init__(LEAVES.values())
        self.changes: dict[str, Entry | None] = {}
        """The written entries; None stands for a deleted one."""
        self.entries = _Overlay(base, self.changes)  # type: ignore[assignment]
        self._base = base
        self._listed: dict[str, dict[str, bool]] = {}

    def group(self, name: str) -> Iterable[str]:
        """Return the keys of a group in arbitrary order."""
        listed = dict.fromkeys(self._base.list_group(name), True) | self._listed.get(name, {})
        return [key for key, is_present in listed.items() if is_present]

    def apply(
        self, writes: Mapping[str, Entry | None], listed: Mapping[str, Mapping[str, bool]]
    ) -> None:
        """Record the writes of a draft."""
        self.changes.update(writes)
        for name, keys in listed.items():
            self._listed.setdefault(name, {}).update(keys)
