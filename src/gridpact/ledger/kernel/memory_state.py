"""State without salts or commitments, for runs that need the values but no proofs."""

from collections.abc import Iterable, Sequence

from gridpact.core.codec import Wire
from gridpact.ledger.kernel.state import Draft, Entry, State, check_range


class PlainDraft(Draft):
    """A draft that skips hashing but rejects the same writes as `Draft`."""

    __slots__ = ("records",)

    def __init__(self, state: State, phase: int) -> None:
        super().__init__(state, phase)
        self.records: list[tuple[str, Sequence[Wire]]] = []
        """Off-state personal records as (series, values); used instead of `documents`."""

    def put(self, key: str, value: Wire, salt: bytes = b"", *, added: Wire | None = None) -> None:
        """Write one value and ignore the salt."""
        check_range(value if added is None else added)
        self.writes[key] = Entry(value, b"", self.phase, b"")
        group_of = self.state.namespace(key).group
        if group_of is not None:
            self._listed.setdefault(group_of(key), {})[key] = True

    def replace(self, key: str, value: Wire) -> None:
        """Write an ungrouped value whose integers are known to be in range."""
        self.writes[key] = Entry(value, b"", self.phase, b"")

    def extend(
        self, owner: str, series: str, count: int, frontier: Sequence[bytes], values: Sequence[Wire]
    ) -> list[bytes]:
        """Append personal records without committing to them."""
        for value in values:
            check_range(value)
        self.records.append((series, values))
        return []

    def archive(self, keys: Iterable[str]) -> bytes:
        """Delete the entries and return an empty root."""
        for key in keys:
            self.delete(key)
        return b""

    def postings_hash(self, purpose: bytes) -> bytes:
        """Return an empty hash, since these receipts do not commit to postings."""
        return b""


class PlainState(State):
    """A state that creates `PlainDraft` instances."""

    def draft(self, phase: int) -> PlainDraft:
        """Begin a transaction in the given phase."""
        return PlainDraft(self, phase)
