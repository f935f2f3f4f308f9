"""Ledger kernel: accounts, Merkle trees, blocks and proofs, independent of any market."""

from gridpact.ledger.kernel.state import (
    Account,
    AmountOverflowError,
    Document,
    Draft,
    Entry,
    Event,
    Leg,
    Namespace,
    Privacy,
    Secret,
    State,
    account_key,
    owner_of,
    secret_key,
    system_key,
)

__all__ = [
    "Account",
    "AmountOverflowError",
    "Document",
    "Draft",
    "Entry",
    "Event",
    "Leg",
    "Namespace",
    "Privacy",
    "Secret",
    "State",
    "account_key",
    "owner_of",
    "secret_key",
    "system_key",
]
