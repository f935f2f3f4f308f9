"""The built-in village as a live demonstration."""

from __future__ import annotations

from dataclasses import replace

from gridpact.core.model import Scenario
from gridpact.simulation.scenario import builtin_scenario

DAYS_OF_A_LEDGER = 2
"""Going on executes them all again, for 5 to 10 seconds a day."""


def demo_scenario() -> Scenario:
    """Return the village whose homes guests can take over.

    Without power flow and carbon, which follow simulated meters: a guest may bring a real one.
    """
    return replace(builtin_scenario(), days=DAYS_OF_A_LEDGER, network=None, carbon=None)
