"""What people and devices decided during a run, beside its ledger.

A market that goes on trades the stored part again, and must decide as it did then.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Generic, TypeVar

import msgspec

from gridpact.core.errors import StoreError
from gridpact.core.files import write_atomically

Value = TypeVar("Value")


class Began(msgspec.Struct, frozen=True, tag="began"):
    """First line: where the run begins."""

    first_day: str
    """ISO."""
    registers_wh: dict[str, tuple[int, int]]
    """What each member's meter showed before: import, export."""


class Limited(msgspec.Struct, frozen=True, tag="limits"):
    """A member has set its limits, or lets its agent quote again."""

    from_s: int
    """Counts for slots that start from here on."""
    participant: str
    limits: tuple[int | None, int | None] | None
    """Sells above, buys below, micro-currency per kWh."""


class Metered(msgspec.Struct, frozen=True, tag="metered"):
    """A member's readings come from outside from a slot on, or no longer."""

    from_s: int
    participant: str
    outside: bool


class Silent(msgspec.Struct, frozen=True, tag="silent"):
    """Members whose devices had not reported a slot when it was settled."""

    start_s: int
    participants: list[str]


Note = Began | Limited | Metered | Silent
_LINE = msgspec.json.Decoder(Note)


class Journal:
    """Appends notes to a file and makes each durable."""

    def __init__(self, path: Path) -> None:
        self._path = path

    def write(self, note: Note) -> None:
        """Append a note, in the place of one that a full disk or a power cut left unfinished.

        Raises:
            StoreError: the disk refused.
        """
        try:
            with self._path.open("a+b") as file:
                file.seek(0)
                file.truncate(file.read().rfind(b"\n") + 1)
                file.write(msgspec.json.encode(note) + b"\n")
                file.flush()
                os.fsync(file.fileno())
        except OSError as error:
            text = f"cannot be written: {error.strerror}; make room, or choose another folder"
            raise StoreError(f"{self._path}: {text}") from error

    def begin(self, notes: Sequence[Note]) -> None:
        """Replace all notes.

        Raises:
            StoreError: the disk refused.
        """
        write_atomically(self._path, b"".join(msgspec.json.encode(one) + b"\n" for one in notes))

    def read(self) -> Iterator[Note]:
        """Yield the notes in order, but for one that was not written to its end.

        Raises:
            StoreError: the file is damaged.
        """
        if not self._path.exists():
            return
        for number, line in enumerate(self._path.read_bytes().split(b"\n")[:-1], 1):
            try:
                yield _LINE.decode(line)
            except msgspec.DecodeError as error:
                text = f"{self._path}:{number}: is damaged ({error}); begin the market anew"
                raise StoreError(text) from error


class Changes(Generic[Value]):
    """What members have set, each from a slot on."""

    def __init__(self) -> None:
        self._made: dict[str, list[tuple[int, Value | None]]] = {}

    def add(self, name: str, from_s: int, value: Value | None) -> None:
        """Set a value for slots that start from `from_s` on; None takes it back."""
        self._made.setdefault(name, []).append((from_s, value))

    def at(self, start_s: int) -> dict[str, Value]:
        """Return the values by member that count for a slot."""
        found = {}
        for name, made in self._made.items():
            known = [value for from_s, value in made if from_s <= start_s]
            if known and known[-1] is not None:
                found[name] = known[-1]
        return found
