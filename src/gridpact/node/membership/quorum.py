"""The quorum rule of each consensus engine."""

from bisect import bisect_left
from collections.abc import Collection, Mapping
from functools import partial

from gridpact.consensus.engines import ENGINES, protocol_of
from gridpact.consensus.quorum import byzantine_quorum, majority
from gridpact.consensus.state_machine import Finality


def has_quorum(engine: str, weights: Mapping[str, int], names: Collection[str]) -> bool:
    """Return whether these validators can commit a block without the others.

    >>> five = dict.fromkeys("abcde", 1)
    >>> [has_quorum(engine, five, "abc") for engine in ("raft", "pbft", "cometbft")]
    [True, False, False]
    """
    return _is_quorum(engine, weights, sum(weights.get(name, 0) for name in set(names)))


def compute_quorum_weight(engine: str, weights: Mapping[str, int]) -> int:
    """Return the smallest voting weight that commits a block.

    >>> weights = dict(zip("abcde", (24, 29, 27, 25, 22)))
    >>> [compute_quorum_weight(engine, weights) for engine in ("raft", "pbft", "cometbft")]
    [64, 79, 85]
    """
    candidates = range(sum(weights.values()) + 1)
    return bisect_left(candidates, True, key=partial(_is_quorum, engine, weights))


def count_tolerated_faults(engine: str, peers: int) -> int:
    """Return how many of a validator's peers may be Byzantine; a report needs one peer more.

    A synchronous protocol tolerates any minority. Raft tolerates no Byzantine peer, but gets the
    margin of the other engines, so that a single peer cannot stop a validator for good.

    >>> [count_tolerated_faults(engine, 4) for engine in ("raft", "pbft", "cometbft", "sdbft")]
    [1, 1, 1, 2]
    """
    if ENGINES[engine].protocol and protocol_of(engine).finality is Finality.SYNCHRONOUS:
        return peers // 2
    return peers // 3


def _is_quorum(engine: str, weights: Mapping[str, int], weight: int) -> bool:
    total = sum(weights.values())
    if not ENGINES[engine].protocol:
        return 3 * weight > 2 * total  # CometBFT
    if protocol_of(engine).finality is not Finality.BYZANTINE:
        return majority(weight, total)
    faulty = sum(sorted(weights.values(), reverse=True)[: (len(weights) - 1) // 3])
    return byzantine_quorum(weight, total, faulty)
