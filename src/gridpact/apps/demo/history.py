"""The demo's process that completes the village after its pages have opened."""

from __future__ import annotations

import math
import os
from typing import TYPE_CHECKING

from gridpact.lab.demo_village.founding import locate_validators
from gridpact.lab.demo_village.history import name_deputy, write_history
from gridpact.node.client import outages

if TYPE_CHECKING:
    from pathlib import Path


def run(folder: Path) -> None:
    """Enter the past months, and let any validators name a deputy first."""
    os.nice(10)  # the market and the pages come first
    outages.QUORUM_S = math.inf  # A guest may switch the validators off for any time.
    if homes := locate_validators(folder):
        name_deputy(homes)
    write_history(folder)
