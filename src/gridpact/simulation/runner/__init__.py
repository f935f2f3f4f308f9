"""Batch simulation of a scenario. Start reading at `trader.py`."""

from gridpact.simulation.runner.genesis import genesis_of
from gridpact.simulation.runner.run import run_scenario
from gridpact.simulation.runner.stored_results import moved_to
from gridpact.simulation.runner.trader import DayTrader

__all__ = ["DayTrader", "genesis_of", "moved_to", "run_scenario"]
