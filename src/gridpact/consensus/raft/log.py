"""The in-memory Raft log: a snapshot, the entries after it, and their configurations."""

from typing import TYPE_CHECKING

from gridpact.consensus.configuration import Configuration
from gridpact.consensus.raft.messages import (
    BATCH_BYTES,
    ENTRIES_MAX,
    Append,
    InstallSnapshot,
)
from gridpact.core.codec import decode
from gridpact.core.errors import invariant

if TYPE_CHECKING:
    from gridpact.consensus.raft.messages import Entry
    from gridpact.consensus.raft.records import Snapshot, Stored


def _name_voters(configurations: list[tuple[int, Configuration]]) -> frozenset[str]:
    sides = (side for _, logged in configurations for side in (logged.voters, logged.before))
    return frozenset(voter.name for side in sides for voter in side)


class Log:
    """A log indexed from 1. Entries up to the snapshot's index have been compacted."""

    __slots__ = ("configurations", "entries", "last_index", "snapshot", "voters")

    def __init__(self, stored: Stored) -> None:
        self.snapshot: Snapshot = stored.snapshot
        self.entries: list[Entry] = []
        self.last_index = stored.snapshot.index
        """Index of the last entry, or of the snapshot if there are no entries."""
        self.configurations: list[tuple[int, Configuration]] = [
            (stored.snapshot.index, stored.snapshot.configuration)
        ]
        """Ordered (index, configuration) pairs of the snapshot and each configuration entry."""
        self.voters = _name_voters(self.configurations)
        """The voters of all these configurations."""
        self.replace_from(stored.snapshot.index + 1, stored.entries)

    @property
    def last_term(self) -> int:
        """Term of the last entry, or of the snapshot if there are no entries."""
        return self.entries[-1].term if self.entries else self.snapshot.term

    def term_at(self, index: int) -> int:
        """Return the term of an entry, or -1 if it is compacted or beyond the end."""
        if index > self.last_index:
            return -1
        offset = index - self.snapshot.index - 1
        if offset >= 0:
            return self.entries[offset].term
        return self.snapshot.term if offset == -1 else -1

    def entry(self, index: int) -> Entry:
        """Return the entry at an index, which must be in the log."""
        return self.entries[index - self.snapshot.index - 1]

    def replace_from(self, first: int, entries: list[Entry]) -> None:
        """Replace everything from index `first` onwards with these entries."""
        offset = first - self.snapshot.index - 1
        invariant(0 <= offset <= len(self.entries), f"entries at {first} leave a gap")
        if offset < len(self.entries):
            del self.entries[offset:]
            # A configuration is rolled back together with its entry.
            while self.configurations[-1][0] >= first:
                self.configurations.pop()
            self.voters = _name_voters(self.configurations)
        self.entries.extend(entries)
        self.last_index = first + len(entries) - 1
        for index, entry in enumerate(entries, start=first):
            if entry.configuration:
                self.configurations.append((index, decode(Configuration, entry.payload)))
                self.voters |= _name_voters(self.configurations[-1:])

    def batch(self, first: int) -> list[Entry]:
        """Return as many entries from `first` onwards as fit into one message."""
        offset = first - self.snapshot.index - 1
        entries = self.entries[offset : offset + ENTRIES_MAX]
        size = 0
        for count, entry in enumerate(entries):
            size += len(entry.payload)
            if size > BATCH_BYTES and count:
                return entries[:count]
        return entries

    def first_of_term(self, index: int) -> int:
        """Return the first uncompacted index that has the same term as the entry at `index`."""
        term = self.term_at(index)
        while index > self.snapshot.index + 1 and self.term_at(index - 1) == term:
            index -= 1
        return index

    def conflict_hint(self, previous: int, commit: int) -> int:
        """Return the conflict hint: the end of this log, or the start of the conflicting term."""
        if previous > self.last_index:
            return self.last_index + 1
        return max(self.first_of_term(previous), commit + 1)

    def configuration_at(self, index: int) -> Configuration:
        """Return the last configuration at or before an index."""
        for entry_index, configuration in reversed(self.configurations):
            if entry_index <= index:
                return configuration
        return self.configurations[0][1]

    def conflicts_with_committed(self, message: Append | InstallSnapshot, commit: int) -> bool:
        """Return whether a leader's message conflicts with an entry at or below `commit`."""
        if isinstance(message, InstallSnapshot):
            return self._differs(message.index, message.index_term, commit)
        previous = message.previous_index
        if previous > commit:
            return False
        if self._differs(previous, message.previous_term, commit):
            return True
        for index, entry in enumerate(message.entries, start=previous + 1):
            if index > commit:
                return False
            if self._differs(index, entry.term, commit):
                return True
        return False

    def _differs(self, index: int, term: int, commit: int) -> bool:
        return self.snapshot.index <= index <= commit and self.term_at(index) != term

    def compact(self, snapshot: Snapshot) -> None:
        """Replace the log prefix with a snapshot."""
        if snapshot.keeps_rest:
            del self.entries[: snapshot.index - self.snapshot.index]
        else:
            self.entries.clear()
        later = [pair for pair in self.configurations if pair[0] > snapshot.index]
        kept = later if snapshot.keeps_rest else []
        self.configurations = [(snapshot.index, snapshot.configuration), *kept]
        self.voters = _name_voters(self.configurations)
        self.snapshot = snapshot
        self.last_index = snapshot.index + len(self.entries)
