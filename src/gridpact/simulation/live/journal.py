"""Journal of members' price limits and external meters in a live run, stored beside its ledger."""

import os
from collections.abc import Iterator, Sequence
from pathlib import Path

import msgspec

from gridpact.core.errors import StoreError
from gridpact.core.files import write_atomically


class Began(msgspec.Struct, frozen=True, tag="began"):
    """First journal entry, with the initial state of the run."""

    first_day: str
    """First day of the run, as an ISO date."""
    registers_wh: dict[str, tuple[int, int]]
    """Initial (import, export) register values of each member's meter."""


class LimitChange(msgspec.Struct, frozen=True, tag="limits"):
    """A member set its standing limits, or cleared them so that its agent quotes again."""

    from_s: int
    """The change applies to slots that start at or after this time."""
    participant: str
    limits: tuple[int | None, int | None] | None
    """(minimum selling price, maximum buying price), in micro-currency per kWh."""


class MeterChange(msgspec.Struct, frozen=True, tag="metered"):
    """A member connected or disconnected an external meter, effective from a slot."""

    from_s: int
    participant: str
    outside: bool


class Silent(msgspec.Struct, frozen=True, tag="silent"):
    """A journal entry that only earlier releases wrote; it is read and ignored."""


class ClockWait(msgspec.Struct, frozen=True, tag="waited"):
    """The simulation has finished a wait for its clock; see `gridpact.simulation.live.replay`."""

    height: int
    """Height of the ledger at that moment."""


Note = Began | LimitChange | MeterChange | Silent | ClockWait
_LINE = msgspec.json.Decoder(Note)


class Journal:
    """An append-only file of entries, each synced to disk."""

    def __init__(self, path: Path) -> None:
        self._path = path

    def write(self, note: Note) -> None:
        """Append an entry, replacing a partial last line left by a full disk or power failure.

        Raises:
            StoreError: the file could not be written.
        """
        try:
            with self._path.open("a+b") as file:
                file.seek(max(0, file.tell() - 1))
                if file.read() != b"\n":
                    file.seek(0)
                    file.truncate(file.read().rfind(b"\n") + 1)
                file.write(msgspec.json.encode(note) + b"\n")
                file.flush()
                os.fsync(file.fileno())
        except OSError as error:
            text = (
                f"cannot be written: {error.strerror}; free some disk space, or choose another "
                "folder"
            )
            raise StoreError(f"{self._path}: {text}") from error

    def begin(self, notes: Sequence[Note]) -> None:
        """Replace all entries atomically.

        Raises:
            StoreError: the file could not be written.
        """
        write_atomically(self._path, b"".join(msgspec.json.encode(note) + b"\n" for note in notes))

    def read(self) -> Iterator[Note]:
        """Yield the entries in order, skipping a partial last line.

        Raises:
            StoreError: the file is damaged.
        """
        if not self._path.exists():
            return
        for number, line in enumerate(self._path.read_bytes().split(b"\n")[:-1], 1):
            try:
                yield _LINE.decode(line)
            except msgspec.DecodeError as error:
                text = f"is damaged ({error}); correct or delete this line"
                raise StoreError(f"{self._path}:{number}: {text}") from error


class Changes[Value]:
    """Per-member settings, each effective from a given slot."""

    def __init__(self) -> None:
        self._made: dict[str, list[tuple[int, Value | None]]] = {}

    def add(self, name: str, from_s: int, value: Value | None) -> None:
        """Set a value for slots that start at or after `from_s`; None clears it."""
        self._made.setdefault(name, []).append((from_s, value))

    def at(self, start_s: int) -> dict[str, Value]:
        """Return the values that apply to a slot, by member."""
        current = {}
        for name, history in self._made.items():
            effective = [value for from_s, value in history if from_s <= start_s]
            if effective and effective[-1] is not None:
                current[name] = effective[-1]
        return current

    def latest(self) -> dict[str, Value]:
        """Return the values that were set last, by member, even if they do not apply yet."""
        values = {name: history[-1][1] for name, history in self._made.items()}
        return {name: value for name, value in values.items() if value is not None}
