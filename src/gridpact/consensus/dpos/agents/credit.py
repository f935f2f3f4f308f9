"""Credit of validators, their rights by it, and the lottery that draws agents.

Source: [SUN23], 3.2. Ours: all numbers, and that tickets cost a bounded number of hashes.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from hashlib import sha256
from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.consensus.votes import Number

UNIT = 1000
"""One, in thousandths."""
FIRST_CREDIT = UNIT // 2
REWARD, PUNISHMENT = 20, 100
"""Of credit: for a turn that was led to its end; for one that was lost, or in which nobody saw the
member."""
ACCURACY, CREDIT, BLOCKS = 400, 300, 300
"""Weights of the comprehensive evaluation CA."""
TRIES = 32
"""Most hashes that a ticket costs, so no machine wins by being faster."""
ODDS = 16
"""One of so many tries wins for who has everything to its credit; a third of that for who has
nothing."""
_DRAWS = 1 << 32


class Merit(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """Credit and turns of a validator."""

    credit: Annotated[int, Meta(ge=0, le=UNIT)] = FIRST_CREDIT
    turns: Number = 0
    """That it has led to their end."""


def settled(
    held: Mapping[str, Merit], proposer: str, punished: Collection[str]
) -> dict[str, Merit]:
    """Return the merits after a turn.

    >>> settled({"a": Merit(), "b": Merit(50)}, "a", ["b"])
    {'a': Merit(credit=520, turns=1), 'b': Merit(credit=0, turns=0)}
    """
    after = dict(held)
    for name in punished:
        if name in after:
            after[name] = Merit(max(0, after[name].credit - PUNISHMENT), after[name].turns)
    if proposer in after:
        own = after[proposer]
        after[proposer] = Merit(min(UNIT, own.credit + REWARD), own.turns + 1)
    return after


def rights(held: Mapping[str, Merit]) -> dict[str, int]:
    """Return the supervisor right of each, W = CA (1 + D) up to a factor that all share.

    Ours: the accuracy of past carbon intensities counts as full, since the ledger alone knows it.
    """
    most = max((one.turns for one in held.values()), default=0)
    return {
        name: (ACCURACY * UNIT + CREDIT * one.credit + BLOCKS * _share(one, most))
        * (UNIT + one.credit)
        for name, one in held.items()
    }


def ranked(names: Iterable[str], held: Mapping[str, Merit], seed: bytes) -> list[str]:
    """Return these by their right, the highest first; ties by hash."""
    right = rights(held)
    return sorted(names, key=lambda name: (-right[name], _hash(seed, name, 0), name))


def draw(seed: bytes, name: str, held: Mapping[str, Merit]) -> int | None:
    """Return a number that makes a validator an agent; None when none of its tries does."""
    return next((nonce for nonce in range(TRIES) if wins(seed, name, nonce, held)), None)


def wins(seed: bytes, name: str, nonce: int, held: Mapping[str, Merit]) -> bool:
    """Return whether a number makes a validator an agent.

    Source: agents follow "the reliability of the nodes and the number of blocks".
    """
    if name not in held or nonce >= TRIES:
        return False
    own, most = held[name], max(one.turns for one in held.values())
    target = _DRAWS * (UNIT + own.credit + _share(own, most)) // (3 * UNIT * ODDS)
    return int.from_bytes(_hash(seed, name, 1 + nonce)[:4], "big") < target


def _share(one: Merit, most: int) -> int:
    return UNIT * one.turns // most if most else 0


def _hash(seed: bytes, name: str, number: int) -> bytes:
    return sha256(b"%b%d/%b" % (seed, number, name.encode())).digest()
