"""The ranking at the top of a report lists both ends and no member twice."""

import re
from string import ascii_lowercase

import pytest
from tests.unit.simulation.reports.pages import Page

from gridpact.core.units import NANO_PER_CURRENCY
from gridpact.simulation.reports.winners import ends_text, winners_lists


@pytest.mark.parametrize(
    ("gains", "lists"),
    [
        ([5], {"Gained most": "a"}),
        ([0.004, 0, -0.004], {}),
        ([9, 8, 0], {"Gained most": "ab", "Unchanged": "c"}),
        ([9, 0, 0, 0, 0], {"Gained most": "a", "Unchanged": "edcb"}),
        ([9, 8, 0, 0, -1], {"Gained most": "ab", "Lost most": "e"}),
        ([0, -2], {"Unchanged": "a", "Lost most": "b"}),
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


@pytest.mark.parametrize("gain_nano", [NANO_PER_CURRENCY, -NANO_PER_CURRENCY])
def test_the_terminal_names_no_member_that_is_unchanged(gain_nano):
    (line,) = ends_text({"ann": 0, "ben": gain_nano}, {}, "EUR")
    assert ("ann" in line, "ben" in line) == (False, True)
