"""A run from top to bottom. `trader.py` is the file to read first."""

from gridpact.simulation.runner.genesis import genesis_of
from gridpact.simulation.runner.run import run_scenario
from gridpact.simulation.runner.stored_results import moved_to
from gridpact.simulation.runner.trader import DayTrader, Progress

__all__ = ["DayTrader", "Progress", "genesis_of", "moved_to", "run_scenario"]
