"""The ranking at the top of a report lists both ends and no member twice."""

import re
from string import ascii_lowercase

import pytest
from tests.unit.simulation.reports.pages import Page

from gridpact.core.units import NANO_PER_CURRENCY
from gridpact.simulation.reports.winners import winners_lists


@pytest.mark.parametrize(
    ("gains", "lists"),
    [
        ([5], {"Gained most": "a"}),
        ([0.004, 0, -0.004], {}),
        ([9, 8, 0], {"Gained most": "ab", "Gained least": "c"}),
        ([9, 0, 0, 0, 0], {"Gained most": "a", "Gained least": "edcb"}),
        ([9, 8, 0, 0, -1], {"Gained most": "ab", "Lost most": "e"}),
        ([-1, -2], {"Lost least": "a", "Lost most": "b"}),
        (range(12, 0, -1), {"Gained most": "abcde", "Gained least": "lkjih"}),
    ],
)
def test_names_both_ends_and_nobody_twice(gains, lists):
    page = Page()
    gains_nano = [round(gain * NANO_PER_CURRENCY) for gain in gains]
    page.feed(winners_lists(dict(zip(ascii_lowercase, gains_nano, strict=False)), {}, {}, 2))
    names = [re.sub(r"[^a-z]", "", element.text) for element in page.all("ol")]
    assert dict(zip([element.text for element in page.all("h2")], names, strict=True)) == lists
