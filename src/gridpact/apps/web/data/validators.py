"""The names of validators on pages, and the validators that signed a block."""

from contextlib import suppress

import msgspec

from gridpact.consensus.pbft.certificates import read_proof
from gridpact.consensus.sdbft.certificates import read_certificate
from gridpact.core.text.translation import Message, verbatim
from gridpact.node.storage.store import LedgerStore

LABELS = {
    "operator": Message("Office"),
    "utility": Message("Utility", context="validator"),
    "town": Message("Town", context="validator"),
    "cooperative": Message("Cooperative", context="validator"),
    "bank": Message("Bank", context="validator"),
}
"""The validator ids that have a translated name and a drawing, in the order of the page."""


def label_validator(name: str) -> Message:
    """Return the translated name of a validator; most have only their id."""
    return LABELS.get(name) or verbatim(name)


def rank_validator(name: str) -> tuple[int, int, str]:
    """Return the sort key of a validator, by which `validator-10` follows `validator-9`."""
    return [*LABELS, name].index(name), len(name), name


def read_signers(store: LedgerStore, height: int) -> frozenset[str]:
    """Return the validators in a block's stored commit proof, without verifying it.

    A node stores the first signatures that form a quorum, so an absent validator may have signed
    too. Raft has no signatures, and CometBFT keeps them outside the ledger.
    """
    proof = store.decision_proof(height)
    with suppress(msgspec.MsgspecError, UnicodeDecodeError):
        return frozenset(name for name, _ in read_proof(proof).certificate.signatures)
    with suppress(msgspec.MsgspecError, UnicodeDecodeError):
        return frozenset(name for name, _ in read_certificate(proof).approvals)
    return frozenset()
