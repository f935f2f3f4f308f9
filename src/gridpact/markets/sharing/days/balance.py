"""The audit's check that a settled day balances, computed from the state alone."""

from collections.abc import Iterable

from gridpact.ledger.days.types import CommunityDay, MemberDay
from gridpact.ledger.kernel import State


def unbalanced_days(state: State, keys: Iterable[str]) -> list[str]:
    """Describe each day on which members received more or less energy than they delivered.

    Args:
        keys: the state keys that changed. Days allocated by the grid operator are not checked.
    """
    violations = []
    for key in keys:
        entry = state.entries.get(key) if key.startswith("day/") else None
        day = entry.value if entry is not None else None
        if not isinstance(day, CommunityDay) or day.ended or day.stated:
            continue
        points = [
            point
            for member_key in state.group(f"member-{key}")
            for value in (state.entries[member_key].value,)
            if isinstance(value, MemberDay)
            for point in value.points
        ]
        got_wh = sum(point.allocated_wh for point in points)
        sold_wh = sum(point.sold_wh for point in points)
        if not got_wh == sold_wh == sum(day.shared_wh):
            violations.append(
                f"{key}: members received {got_wh} Wh of shared energy and supplied {sold_wh} Wh"
            )
    return violations
