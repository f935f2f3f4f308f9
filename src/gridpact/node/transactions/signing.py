"""The one place that counts nonces, numbers barriers and signs transactions."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from msgspec.structs import replace
from nacl.utils import random

from gridpact.core.codec import Wire
from gridpact.ledger.kernel.envelope import SALT_BYTES, envelope_signed_by, sealed_payload
from gridpact.ledger.rules.transactions import Barrier, Kind, MovePhase

NEVER_S = 2**40
"""Default expiry time of a transaction, which is effectively never."""


def _random_salt(_nonce: int) -> bytes:
    return random(SALT_BYTES)


@dataclass(frozen=True, slots=True)
class Author:
    """A party and its signing function."""

    party: str
    sign: Callable[[bytes], bytes]
    salt: Callable[[int], bytes] = _random_salt
    """Returns the payload salt for a nonce; simulations derive it from their seed."""


class TransactionRequest(NamedTuple):
    """An unsigned transaction and its author."""

    author: Author
    kind: Kind
    body: Wire
    payload: Wire | None
    expiry_s: int = NEVER_S


class Position(NamedTuple):
    """The ledger's phase number and nonces at the time when transactions were planned."""

    phase: int
    nonces: dict[str, int]
    """Last used nonce by party; a missing party has used none."""


def number_transactions(
    written: Sequence[TransactionRequest], position: Position
) -> list[tuple[TransactionRequest, int]]:
    """Pair each transaction with its nonce, and number phase changes and barriers left at 0."""
    phase, nonces = position.phase, dict(position.nonces)
    numbered = []
    for transaction in written:
        party, body = transaction.author.party, transaction.body
        nonces[party] = nonces.get(party, 0) + 1
        if isinstance(body, MovePhase | Barrier):
            phase = body.number or phase + 1
            numbered.append((transaction._replace(body=replace(body, number=phase)), nonces[party]))
        else:
            numbered.append((transaction, nonces[party]))
    return numbered


def sign_transaction(
    genesis_hash: bytes, transaction: TransactionRequest, nonce: int
) -> tuple[bytes, bytes]:
    """Return a transaction's signed envelope and its sealed payload."""
    author, kind, body, payload, expiry_s = transaction
    sealed = b"" if payload is None else sealed_payload(author.salt(nonce), payload)
    envelope = envelope_signed_by(
        author.sign,
        genesis_hash=genesis_hash,
        sender=author.party,
        nonce=nonce,
        kind=int(kind),
        expiry_s=expiry_s,
        body=body,
        sealed=sealed,
    )
    return envelope, sealed
