"""Result codes of the certificate check."""

from enum import IntEnum


class ClearingVerdict(IntEnum):
    """Result of a certificate check; failures are listed in the order in which they are tested."""

    ACCEPTED = 0
    BIDS_WRONG = 1
    """Terms, bids, weights or gap do not pass their own checks; the certificate was not read."""
    SHAPE_WRONG = 2
    """Counts differ from those of the bids, or packed numbers are not canonical."""
    OVERFLOW = 3
    """A dual is so large that 64 bits could not hold its products."""
    LIMIT_BROKEN = 4
    """A variable of the plan is outside its bounds."""
    GREEN_UNBALANCED = 5
    """The green energy balance does not hold."""
    POWER_UNBALANCED = 6
    """The load is not met exactly."""
    STORAGE_WRONG = 7
    """A storage content does not follow from the previous one."""
    TRADE_UNBALANCED = 8
    """Sales and purchases of a period differ."""
    COST_WRONG = 9
    """A claimed cost differs from the plan's cost."""
    GAP_TOO_WIDE = 10
    """The duals do not prove that the plan is within the published gap of the best."""
    ALONE_LIMIT_BROKEN = 11
    """This and the following codes are the same failures in a stand-alone plan."""
    ALONE_GREEN_UNBALANCED = 12
    ALONE_POWER_UNBALANCED = 13
    ALONE_STORAGE_WRONG = 14
    ALONE_COST_WRONG = 15
    ALONE_GAP_TOO_WIDE = 16
    """A microgrid's disagreement point is not proved to be its stand-alone optimum."""
    SURPLUS_NEGATIVE = 17
    """The joint plan costs more than the stand-alone plans."""
    TRADE_WITHOUT_SURPLUS = 18
    """Energy is traded although the surplus is zero."""
    TRANSFERS_WRONG = 19
    """The window's transfers do not follow the bargaining rule."""
    FIRST_TRANSFERS_WRONG = 20
    """The first period's transfers do not follow the bargaining rule."""


ALONE = {
    ClearingVerdict.LIMIT_BROKEN: ClearingVerdict.ALONE_LIMIT_BROKEN,
    ClearingVerdict.GREEN_UNBALANCED: ClearingVerdict.ALONE_GREEN_UNBALANCED,
    ClearingVerdict.POWER_UNBALANCED: ClearingVerdict.ALONE_POWER_UNBALANCED,
    ClearingVerdict.STORAGE_WRONG: ClearingVerdict.ALONE_STORAGE_WRONG,
    ClearingVerdict.COST_WRONG: ClearingVerdict.ALONE_COST_WRONG,
    ClearingVerdict.GAP_TOO_WIDE: ClearingVerdict.ALONE_GAP_TOO_WIDE,
}
"""The stand-alone counterpart of each failure code."""
