"""The energy sums that visitors may see, none of which describes a single household.

A visitor can subtract what the page shows: one series from another, the chart from the total, and
today's page from yesterday's. Therefore every such difference has to cover enough members too.
"""

import numpy as np

from gridpact.community.views.energy.day_table import (
    BOUGHT,
    EXPORT,
    IMPORT,
    OWN_SOLAR,
    QUALITY,
    SOLD,
    DayTable,
    Rows,
)
from gridpact.operations.agents import scarcity

MEMBERS_MIN = scarcity.MEMBERS_MIN


def sum_public_rows(table: DayTable) -> Rows:
    """Add up a day's members, with zero in place of each sum that describes too few of them."""
    if not table.members:
        return table.sum_members()
    members, sums = np.stack(list(table.members.values())), table.sum_members()
    is_shared_public = np.ones(len(table.times), dtype=np.bool_)
    for metered, shared in ((IMPORT, BOUGHT), (EXPORT, SOLD)):
        active = np.count_nonzero(members[:, metered], axis=0)
        sharing = np.count_nonzero(members[:, shared], axis=0)
        with_rest = np.count_nonzero(members[:, metered] - members[:, shared], axis=0)
        sums[metered, active < MEMBERS_MIN] = 0
        # The shared energy is a part of both directions, and often equals one of them.
        is_shared_public &= scarcity.may_publish_shared(sharing, with_rest)
    sums[BOUGHT:, ~is_shared_public] = 0
    # A grid operator's allocation may differ between the two sides by one member's amount.
    sums[SOLD] = sums[BOUGHT]
    sums[[OWN_SOLAR, QUALITY]] = 0
    # Two versions of a slot can differ by one member, so only the first is ever shown.
    sums[:, sorted(table.revised)] = 0
    return sums
