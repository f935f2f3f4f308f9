"""Cases in which the consensus of [WANG24], section 3.3.2, forks while stricter ones do not.

No delegate is faulty unless a test says so, but messages between the halves may be delayed.
"""

from __future__ import annotations

from typing import Any

import pytest
from tests.unit.consensus.pbft_world import world_of

from gridpact.consensus.dpos.hardened.protocol import SCORE
from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.paper_protocols import PAPERS
from gridpact.lab.studies.delegates.partition import run_partition

PAPER, SDBFT = PAPERS["score-dpos"], PAPERS["sdbft"]


def forks(protocol: Any, names: str, side: str) -> bool:
    """Return whether two delegates commit different blocks at one height."""
    world, _ = world_of(names, protocol=protocol)
    try:
        run_partition(world, side)
    except Violation as violation:
        return violation.rule == "state machine agreement"
    return False


def test_two_halves_of_four_fork_without_a_fault() -> None:
    """Source: "no less than N/2 of the affirmative votes"."""
    assert forks(PAPER, "abcd", "01")


@pytest.mark.parametrize("protocol", [SDBFT, SCORE], ids=["more than half", "hardened"])
def test_halves_of_four_decide_nothing_where_more_is_needed(protocol: Any) -> None:
    assert not forks(protocol, "abcd", "01")


@pytest.mark.parametrize("protocol", [PAPER, SDBFT], ids=["half", "more than half"])
def test_one_delegate_that_approves_twice_forks_three(protocol: Any) -> None:
    """Delegate `a` equivocates. In a group of odd size, half rounds up to a majority."""
    assert forks(protocol, "abca", "01")


def test_one_delegate_that_approves_twice_does_not_fork_the_hardened_profile() -> None:
    assert not forks(SCORE, "abcda", "012")
