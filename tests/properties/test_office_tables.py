"""Edited and older member tables among the office's other events."""

from collections import Counter

from tests.properties.office_driver import run_sequence
from tests.properties.office_table_driver import TableSequence
from tests.support.searches import cases


@cases("seed", [0, 101], range(1, 12))
def test_documents_agree_with_the_model(seed):
    run_sequence(seed, Counter(), TableSequence)
