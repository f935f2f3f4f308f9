"""Cooperative shares among the office's other events."""

from collections import Counter

from tests.properties.office_driver import run_sequence
from tests.properties.office_share_driver import ShareSequence
from tests.support.searches import cases


@cases("seed", [12], range(1, 12))
def test_shares_agree_with_the_model(seed):
    run_sequence(seed, Counter(), ShareSequence)
