"""The demo village with only its first households, which is much quicker to found and to bill.

`python -m tests.support.small_village MODULE ARGUMENTS` runs a module with that village.
"""

import asyncio
import runpy
import sys
from contextlib import contextmanager

from tests.support.searches import sized

from gridpact.apps.demo import processes
from gridpact.lab.demo_village.founding import create_village
from gridpact.lab.demo_village.opening import open_market
from gridpact.lab.demo_village.presets import find_preset
from gridpact.lab.demo_village.village import list_households

HOMES = sized(18, 99)
PROGRAM = (sys.executable, "-m", "tests.support.small_village")
FAULT_PATHS = (
    "/demo/validators/bank/off",
    "/demo/validators/bank/on",
    "/demo/blocks/sign-twice",
    "/demo/blocks/edit",
    "/demo/blocks/restore",
    "/demo/readings/change",
    "/demo/readings/restore",
)


@contextmanager
def shrink_village():
    households = list_households()  # Every caller gets this same cached list.
    removed, households[HOMES:] = households[HOMES:], []
    try:
        yield
    finally:
        households += removed


def found_village(folder, begin_hour, paper=""):
    """Found the village on one process and a stepped clock; return its node."""
    create_village(folder, 0, begin_hour, preset=find_preset(paper))
    return asyncio.run(open_market(folder, begin_hour))


if __name__ == "__main__":
    processes.PROGRAM = (*PROGRAM, "gridpact.apps.demo")
    del sys.argv[0]
    with shrink_village():
        runpy.run_module(sys.argv[0], run_name="__main__")
