"""A working state that nobody has to prove: the same values, without salts and commitments."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from gridpact.core.codec import Wire
from gridpact.ledger.kernel.state import Draft, Entry, State, check_range


class PlainDraft(Draft):
    """A draft that hashes nothing. It refuses what any other would."""

    __slots__ = ("records",)

    def __init__(self, state: State, phase: int) -> None:
        super().__init__(state, phase)
        self.records: list[tuple[str, Sequence[Wire]]] = []
        """Personal records beside the state, by series, in place of documents."""

    def put(self, key: str, value: Wire, salt: bytes = b"") -> None:
        """Write one value; a salt is left out."""
        check_range(value)
        self.writes[key] = Entry(value, b"", self.phase, b"")
        group_of = self.state.namespace(key).group
        if group_of is not None:
            self._listed.setdefault(group_of(key), {})[key] = True

    def replace(self, key: str, value: Wire) -> None:
        """Write a value that is in no group and whose numbers are known to be in range."""
        self.writes[key] = Entry(value, b"", self.phase, b"")

    def extend(
        self, owner: str, series: str, count: int, frontier: Sequence[bytes], values: Sequence[Wire]
    ) -> list[bytes]:
        """Keep more personal records; nothing commits to them."""
        for value in values:
            check_range(value)
        self.records.append((series, values))
        return []

    def archive(self, keys: Iterable[str]) -> bytes:
        """Remove entries."""
        for key in keys:
            self.delete(key)
        return b""

    def postings_hash(self, purpose: bytes) -> bytes:
        """Return nothing: receipts do not commit to postings."""
        return b""


class PlainState(State):
    """A state whose drafts are plain."""

    def draft(self, phase: int) -> PlainDraft:
        """Begin a transaction, given the number of the current phase."""
        return PlainDraft(self, phase)
