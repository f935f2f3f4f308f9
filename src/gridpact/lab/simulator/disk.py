"""Simulated disk on which a crash may leave any prefix of the write in progress."""

from itertools import accumulate

HEAD_BYTES = 8
"""Size of a record's header: its length and the checksum that reveals a torn write."""


class Disk:
    """Durable records and at most one write in progress."""

    __slots__ = ("records", "slowdown", "writing")

    def __init__(self) -> None:
        self.records: list[bytes] = []
        """Durable records, in write order."""
        self.writing: tuple[bytes, ...] = ()
        self.slowdown = 1
        """Factor by which a write takes longer."""

    def finish(self) -> None:
        """Make the write in progress durable."""
        self.records.extend(self.writing)
        self.writing = ()

    def crash(self, kept_permille: int) -> None:
        """Tear the write in progress and keep only its complete records."""
        ends = list(accumulate(HEAD_BYTES + len(record) for record in self.writing))
        kept = ends[-1] * kept_permille // 1000 if ends else 0
        self.records += [
            record for record, end in zip(self.writing, ends, strict=True) if end <= kept
        ]
        self.writing = ()
