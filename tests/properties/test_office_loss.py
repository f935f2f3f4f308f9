"""Random losses of a community's folder, and a fault that they must expose."""

from collections import Counter

import pytest
from tests.properties.office_driver import run_sequence
from tests.properties.office_loss_driver import KINDS, SharingLoss
from tests.support.searches import cases

from gridpact.node.office_copy.status import CopyStatus


@cases("seed", range(3, 6), range(6, 39))
def test_all_that_has_left_is_restored_and_the_next_month_is_the_twins(seed):
    run_sequence(seed, Counter(), KINDS[seed % len(KINDS)])


def test_files_that_are_not_held_back_are_caught(monkeypatch):
    monkeypatch.setattr(CopyStatus, "has_confirmed", lambda *_: True)

    def run_sequences():
        for seed in range(1, 30):
            run_sequence(seed, Counter(), SharingLoss)

    with pytest.raises(AssertionError, match="has left, but is not restored"):
        run_sequences()
