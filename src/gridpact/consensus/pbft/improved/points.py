"""Reputation points, which determine the members of the voting committee.

Our copy of [SUN23] says only that performance moves validators between a consensus group and a
reserve. Ours: the rules. A member that attests every checkpoint keeps its seat, even if Byzantine
leaders omit its attestations.
"""

from collections.abc import Collection, Iterable, Mapping

BFT_VALIDATORS_MIN = 4
"""Minimum number of validators that tolerates one Byzantine fault. With fewer, all of them vote."""
PRESENT = 1
"""Points for attesting a checkpoint."""
ABSENT = -2
"""Points for missing a checkpoint, and for each time that a member is replaced as leader.

Fewer than a third of the leaders omit attestations, so the gains under the other leaders exceed
these losses.
"""


def group_size(validators: int) -> int:
    """Return the committee size 3f + 1. A larger committee would tolerate no more faults.

    >>> [group_size(count) for count in (1, 3, 4, 5, 6, 7, 8, 100)]
    [1, 3, 4, 4, 4, 7, 7, 100]
    """
    return validators if validators < BFT_VALIDATORS_MIN else 3 * ((validators - 1) // 3) + 1


def next_points(
    current: Mapping[str, int], present: Collection[str], replaced: Iterable[str]
) -> dict[str, int]:
    """Return the points after a turn, clamped between 0 and the committee size.

    Args:
        current: Points of all validators before the turn.
        present: Validators that attested the turn's checkpoint.
        replaced: Leaders replaced by a view change, once per replacement.
    """
    points = {name: current[name] + (PRESENT if name in present else ABSENT) for name in current}
    for name in replaced:
        points[name] += ABSENT
    max_points = group_size(len(current))
    return {name: min(max(0, count), max_points) for name, count in points.items()}


def next_group(current: Collection[str], points: Mapping[str, int]) -> list[str]:
    """Return the next committee, sorted by name.

    A member with points keeps its seat. One without loses it to the reserve validator with the most
    points.

    Args:
        current: The current committee.
        points: Points of all validators.
    """

    def rank(name: str) -> tuple[bool, int, bool, str]:
        is_member = name in current
        return not (is_member and points[name]), -points[name], not is_member, name

    return sorted(sorted(points, key=rank)[: group_size(len(points))])
