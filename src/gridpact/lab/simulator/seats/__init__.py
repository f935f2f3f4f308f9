"""Simulation of a PBFT network whose validators join and leave."""

from gridpact.lab.simulator.seats.mutants import BROKEN_SEATS
from gridpact.lab.simulator.seats.trial import SeatsTrial

__all__ = ["BROKEN_SEATS", "SeatsTrial"]
