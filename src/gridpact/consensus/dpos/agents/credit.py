"""Validator credit, supervisor rights, and the lottery that draws agents.

Source: [SUN23], 3.2. Ours: all formulas and constants, as our copy lacks them, and the bound on the
hashes that a ticket may cost.
"""

from collections.abc import Collection, Iterable, Mapping
from hashlib import sha256
from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.consensus.votes import Number

UNIT = 1000
"""Fixed-point scale: values are in thousandths."""
FIRST_CREDIT = UNIT // 2
REWARD, PUNISHMENT = 20, 100
"""Credit gained for completing a turn, and lost for a failed turn, absence or equivocation."""
ACCURACY, CREDIT, BLOCKS = 400, 300, 300
"""Our weights of accuracy, credit and completed turns in a validator's score, which the paper calls
"comprehensive evaluation" CA."""
TRIES = 32
"""Maximum number of hashes per ticket, so that faster hardware gives no advantage."""
ODDS = 16
"""Lottery odds: one hash wins with probability 1 / ODDS for a validator with full merit, and a
third of that with zero merit."""
_DRAWS = 1 << 32
Accuracy = tuple[tuple[str, int], ...]
"""Pairs of (validator, accuracy of its carbon results in thousandths), sorted by name."""


class Merit(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """A validator's credit and number of completed turns."""

    credit: Annotated[int, Meta(ge=0, le=UNIT)] = FIRST_CREDIT
    turns: Number = 0
    """Number of turns that the validator has led to completion."""


def update_merits(
    merits: Mapping[str, Merit], proposer: str, punished: Collection[str]
) -> dict[str, Merit]:
    """Return each validator's credit and turn count after rewarding and punishing for a turn.

    >>> update_merits({"a": Merit(), "b": Merit(50)}, "a", ["b"])
    {'a': Merit(credit=520, turns=1), 'b': Merit(credit=0, turns=0)}
    """
    updated = dict(merits)
    for name in punished:
        if name in updated:
            updated[name] = Merit(max(0, updated[name].credit - PUNISHMENT), updated[name].turns)
    if proposer in updated:
        merit = updated[proposer]
        updated[proposer] = Merit(min(UNIT, merit.credit + REWARD), merit.turns + 1)
    return updated


def rights(merits: Mapping[str, Merit], accuracy: Accuracy = ()) -> dict[str, int]:
    """Return each validator's ranking score, the supervisor right W = CA (1 + D).

    Ours: the formula, as our copy says only that a higher evaluation gives a higher right. An
    unknown accuracy counts as 1. Credit counts only up to the accuracy; otherwise a member with
    only wrong results would outrank every reserve validator after nine turns.
    """
    max_turns = max((merit.turns for merit in merits.values()), default=0)
    known, right = dict(accuracy), {}
    for name, merit in merits.items():
        accurate = known.get(name, UNIT)
        credit = min(merit.credit, accurate)
        evaluation = ACCURACY * accurate + CREDIT * credit + BLOCKS * _share(merit, max_turns)
        right[name] = evaluation * (UNIT + credit)
    return right


def sort_by_right(
    names: Iterable[str], merits: Mapping[str, Merit], seed: bytes, accuracy: Accuracy = ()
) -> list[str]:
    """Sort validators by descending supervisor right, breaking ties by hash."""
    right = rights(merits, accuracy)
    return sorted(names, key=lambda name: (-right[name], _hash(seed, name, 0), name))


def draw(seed: bytes, name: str, merits: Mapping[str, Merit]) -> int | None:
    """Return a winning lottery nonce for a validator, or None if all its tries lose."""
    return next((nonce for nonce in range(TRIES) if wins(seed, name, nonce, merits)), None)


def wins(seed: bytes, name: str, nonce: int, merits: Mapping[str, Merit]) -> bool:
    """Return whether a nonce wins the lottery and makes the validator an agent.

    Source: [SUN23], 3.2, where agents depend on reliability and produced blocks. Ours: the odds.
    """
    if name not in merits or nonce >= TRIES:
        return False
    merit, max_turns = merits[name], max(other.turns for other in merits.values())
    target = _DRAWS * (UNIT + merit.credit + _share(merit, max_turns)) // (3 * UNIT * ODDS)
    return int.from_bytes(_hash(seed, name, 1 + nonce)[:4], "big") < target


def _share(merit: Merit, max_turns: int) -> int:
    return UNIT * merit.turns // max_turns if max_turns else 0


def _hash(seed: bytes, name: str, number: int) -> bytes:
    return sha256(b"%b%d/%b" % (seed, number, name.encode())).digest()
