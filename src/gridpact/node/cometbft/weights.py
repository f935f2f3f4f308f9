"""Validator updates for CometBFT, excluding those that would halt the network."""

from collections.abc import Mapping

from gridpact.core.errors import InvariantError
from gridpact.node.cometbft.messages import ValidatorUpdate
from gridpact.node.protobuf.types import PublicKey

TOTAL_WEIGHT_MAX = (2**63 - 1) // 8
"""CometBFT's own limit for the sum of voting weights."""


def weight_changes(
    current: Mapping[bytes, int], wanted: Mapping[bytes, int]
) -> list[ValidatorUpdate]:
    """Return the updates that turn one validator set into another; weight 0 removes a key.

    CometBFT halts on a duplicate key, on the removal of an absent key and on an empty set. Each of
    these is either rejected here or impossible by construction.

    Raises:
        InvariantError: the set would be empty, a weight is below 1, or the total exceeds the limit.
    """
    if not wanted:
        raise InvariantError(
            "the validator set would be empty; CometBFT needs at least one validator"
        )
    if min(wanted.values()) < 1 or sum(wanted.values()) > TOTAL_WEIGHT_MAX:
        raise InvariantError(
            f"weights {sorted(wanted.values())} must each be at least 1, and at most "
            f"{TOTAL_WEIGHT_MAX} in total"
        )
    return [
        ValidatorUpdate(PublicKey(key), wanted.get(key, 0))
        for key in sorted(current.keys() | wanted.keys())
        if current.get(key) != wanted.get(key)
    ]
