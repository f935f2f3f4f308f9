"""The built-in village as a live demonstration."""

from dataclasses import replace

from gridpact.core.model import Scenario
from gridpact.simulation.scenario import builtin_scenario

DAYS_OF_A_LEDGER = 2
"""Days per ledger, which bounds the size of the folder."""


def demo_scenario() -> Scenario:
    """Return the village scenario in which guests can take over homes.

    Power flow and carbon are disabled, because they use simulated meter values and a guest may
    connect a real meter.
    """
    return replace(builtin_scenario(), days=DAYS_OF_A_LEDGER, network=None, carbon=None)
