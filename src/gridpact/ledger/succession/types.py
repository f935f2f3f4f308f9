"""Transactions and state with which one chain hands its state to the next."""

from gridpact.core.codec import Hash, Name, Natural, Text, Wire
from gridpact.core.model.certificates import Flag

HANDOVER = "handover"
"""State key of a frozen chain's `Handover`."""
IMPORT = "import"
"""State key of a successor's `PendingImport`, which is absent once everything is imported."""
NOTHING = bytes(32)
"""Root of an empty list of entries."""


class Freeze(Wire, frozen=True):
    """Ends a chain, and hands its state over to a successor."""

    keeps_market: Flag
    """1 if the successor continues the same market, with its open slots."""
    archived: Hash
    """Root of the archived entries, which are carried last. An audit of the successor compares
    them with the archives' own roots, which are part of the state.
    """


class Handover(Wire, frozen=True):
    """The record that a chain is frozen."""

    root: Hash
    """Root of all carried entries."""


class PendingImport(Wire, frozen=True):
    """The progress of a successor's import."""

    root: Hash
    """Root of the entries that are still missing."""
    imported: Natural
    """Number of import transactions so far."""


class CarriedEntry(Wire, frozen=True):
    """A state entry with the salt and encoding that it had on the predecessor."""

    key: str
    salt: bytes
    value: bytes
    lines: list[tuple[bytes, bytes]]
    """Salt and encoding of each line, if the value is a bill or a statement."""


class CarriedRow(Wire, frozen=True):
    """An archived entry with its position; see `ArchivedEntry`."""

    entry: CarriedEntry
    period: Name
    index: Natural
    erased: bytes


class ImportState(Wire, frozen=True):
    """Imports the next carried entries: first those of the body, then those of the payload."""

    participant: Text
    """Member that owns the payload's entries; empty if they are public. Erasing this member deletes
    the payload.
    """
    parties: list[CarriedEntry]
    """Parties and meters, which an audit needs even after payloads were erased."""
    rest: Hash
    """Hash-chain root of the entries that remain to be imported after this transaction."""


class CarriedEntries(Wire, frozen=True):
    """Payload of `ImportState`."""

    entries: list[CarriedEntry]
    archived: list[CarriedRow]
