"""The demo village with only its first households, which is much quicker to found and to bill."""

from contextlib import contextmanager
from unittest.mock import patch

from tests.support.searches import sized

from gridpact.lab.demo_village import history
from gridpact.lab.demo_village.village import list_households

HOMES = sized(18, 99)


@contextmanager
def shrink_village():
    households = list_households()  # Every caller gets this same cached list.
    removed, households[HOMES:] = households[HOMES:], []
    outage = {(f"m{HOMES // 2}", day) for _, day in history.OUTAGE}
    try:
        with patch.object(history, "OUTAGE", outage):
            yield
    finally:
        households += removed
