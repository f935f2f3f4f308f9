"""The demo's process that completes the village after its pages have opened."""

import math
import os
from typing import TYPE_CHECKING

from gridpact.apps.demo.processes import wait_until_well
from gridpact.community import folder_lock
from gridpact.lab.demo_village.founding import locate_validators
from gridpact.lab.demo_village.history import name_deputy, write_history
from gridpact.node.client import outages

if TYPE_CHECKING:
    from pathlib import Path


def complete_village(folder: Path) -> None:
    """Enter the past months, and let any validators name a deputy."""
    os.nice(10)  # The market and the pages come first.
    outages.QUORUM_S = outages.STOPPED_S = math.inf  # Guests may switch validators off for long.
    folder_lock.LOCK_WAIT_S = math.inf
    # Without a running node, the first command would open the ledger itself.
    wait_until_well(folder)
    if homes := locate_validators(folder):
        name_deputy(homes)
    write_history(folder)
