"""Checks for energy that is counted twice, because two columns or series measure the same."""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.text.translation import Message, join_messages, verbatim

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.layout import Term

DIFFERENCE_MAX = 0.15
"""Sum of the slots' differences, relative to the energy, up to which two curves may be the same.
A register and samples of its power can differ by a tenth."""
DRIFT_MAX = 0.005
"""The same limit for the difference of the running totals, which tells neighbouring roofs apart."""
LEVELS_MIN = 8
"""Number of different values below which two curves may be equal by chance."""
NEIGHBOURS = 8
"""Number of curves with the next smaller totals with which each is compared, for linear time."""


def is_same_curve(first_wh: IntArray, second_wh: IntArray) -> bool:
    """Test whether two curves have nearly the same energy in every slot."""
    difference_wh, total_wh = first_wh - second_wh, first_wh.sum()
    return bool(
        np.abs(difference_wh).sum() < DIFFERENCE_MAX * total_wh
        and np.abs(difference_wh.cumsum()).max() < DRIFT_MAX * total_wh
        and len(np.unique(first_wh)) >= LEVELS_MIN
    )


def find_copies(curves_wh: Sequence[IntArray]) -> set[int]:
    """Return the indices of the curves that are nearly the same as another one."""
    order = sorted(range(len(curves_wh)), key=lambda index: int(curves_wh[index].sum()))
    copies: set[int] = set()
    for rank, index in enumerate(order):
        for other in order[max(rank - NEIGHBOURS, 0) : rank]:
            if is_same_curve(curves_wh[index], curves_wh[other]):
                copies |= {index, other}
                break
    return copies


def counts_twice(terms: Sequence[Term], terms_wh: Sequence[IntArray]) -> bool:
    """Test whether some summands of a series seem to measure the same energy."""
    if len(terms) < 2:
        return False
    total_wh = np.sum(terms_wh, axis=0)
    net_wh = sum(wh for term, wh in zip(terms, terms_wh, strict=True) if term.sign)
    # Netting changes the curve of an import or export, so any overlap with it is suspect.
    if np.minimum(net_wh, total_wh - net_wh).any():
        return True
    has_total = any(is_same_curve(wh, total_wh - wh) for wh in terms_wh)
    # Three equal curves are the phases of an inverter.
    return has_total or len(find_copies(terms_wh)) not in {0, 3}


def describe_double_count(names: str) -> Message:
    """Return the warning about columns or series that are added up, with its remedy."""
    fault = Message(
        "{names} are added up, but seem to measure the same energy, which then counts twice",
        names=names,
    )
    remedy = verbatim("unless they are separate meters, skip one with --set 'columns.NAME=unused'")
    in_browser = Message("unless they are separate meters, skip one under “Map columns”")
    return join_messages("; ", fault, remedy.in_browser(in_browser))
